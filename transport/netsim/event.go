package netsim

import (
	"time"

	"github.com/ember-cluster/ember/transport"
)

// A Delivery is a future event of the network. The Scheduler's owner must hand it back exactly
// once: either to Deliver, or to Arrive and then to Receive or Discard.
type Delivery struct{ number uint32 }

type eventKind uint8

const (
	onDatagram    eventKind = iota + 1 // a datagram reaches a socket
	onConnect                          // a SYN reaches its destination
	onAccept                           // the reply to a SYN reaches the opener
	onRead                             // stream data or the FIN can be read
	onAcknowledge                      // an acknowledgement is retried across a cut link
	onUnknown                          // data reaches a host that no longer knows the stream
	onReset                            // a reset arrives from the other side
	onTimeout                          // a side has heard nothing from its peer for too long
	onClosed                           // a process is notified that its stream is closed
	onKeepAlive                        // a side may have to send a keep-alive probe
)

// An event is the state that a Delivery refers to.
type event struct {
	kind    eventKind
	side    uint8 // streams: the end at which it happens
	attempt uint8 // streams: retransmissions so far

	host       int32 // where it happens
	socket     int32 // datagrams: the destination
	connection int32
	// generation is the connection's. If they differ, the event belongs to an earlier connection
	// and is ignored.
	generation uint32
	ticket     uint32 // onRead: the flow's ticket
	next       uint32 // next in the free list

	from   transport.Address // datagrams: the sender
	since  time.Duration     // time of the send, or for streams of the first attempt
	link   *link             // the link that it crosses, if any
	reason error             // for the receiver's StreamClosed
	data   []byte            // datagrams: the payload, in a buffer that is reused with the entry
}

// prepare allocates an event for the caller to fill in and schedule. Only its kind and its empty
// buffer are set. The pointer is valid until the next prepare.
func (n *Network) prepare(kind eventKind) (Delivery, *event) {
	number := n.freeEvent
	if number == 0 {
		number = uint32(len(n.events))
		n.events = append(n.events, event{})
	}
	slot := &n.events[number]
	n.freeEvent = slot.next
	n.pending++
	buffer := slot.data[:0]
	*slot = event{}
	slot.kind, slot.data = kind, buffer
	return Delivery{number}, slot
}

// schedule schedules a copy of o, including its data.
func (n *Network) schedule(at time.Duration, o event) Delivery {
	d, slot := n.prepare(o.kind)
	o.data = append(slot.data, o.data...)
	*slot = o
	n.scheduler.Schedule(at, d)
	return d
}

// retry reschedules an event that could not happen yet.
func (n *Network) retry(at time.Duration, d Delivery) { n.scheduler.Schedule(at, d) }

// Discard releases a delivery that will not be received.
func (n *Network) Discard(d Delivery) {
	slot := &n.events[d.number]
	if slot.kind == 0 {
		panic("netsim: a delivery was handed back twice")
	}
	slot.kind, slot.next = 0, n.freeEvent // prepare clears the other fields
	n.freeEvent = d.number
	n.pending--
}

// Deliver calls Arrive and, if something has arrived, Receive.
func (n *Network) Deliver(d Delivery) {
	if _, ok := n.Arrive(d); ok {
		n.Receive(d)
	}
}

// Arrive runs the part of a delivery that happens on the wire and in the operating system. If
// something has arrived for a process, it returns the host's index and true. The caller must then
// call Receive or Discard, in arrival order for each host. Otherwise the delivery is finished.
func (n *Network) Arrive(d Delivery) (host int, ok bool) {
	o := &n.events[d.number]
	if o.kind == 0 {
		panic("netsim: a delivery was handed back twice")
	}
	host = int(o.host)
	switch {
	case o.kind == onDatagram:
		ok = n.datagramArrives(d, o)
	case n.connections[o.connection].generation != o.generation:
		n.Discard(d)
	default:
		ok = n.streamArrives(d, o)
	}
	return host, ok
}

// Receive passes an arrived delivery to its Receiver.
func (n *Network) Receive(d Delivery) {
	o := &n.events[d.number]
	switch {
	case o.kind == onDatagram:
		n.receiveDatagram(d, o)
	case n.connections[o.connection].generation != o.generation:
		n.Discard(d)
	default:
		n.receiveStream(d, o)
	}
}
