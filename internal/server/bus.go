package server

import (
	"bytes"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/seal"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/udp"
)

// bus is the event loop's side of the cluster bus. It has one port for each bind address, or none
// (see needsBus). Only the loop may call its methods, unless a method says otherwise.
type bus struct {
	// dualStack is set if bind has every IPv4 address. The socket for every IPv6 address then serves both.
	dualStack bool
	ports     []transport.Bus
	// sockets are the raw ports, and sealed are their wrappers if a cluster secret is set.
	sockets []*udp.Bus
	sealed  []*seal.Bus
	// tls is nil unless nodes use TLS between each other. Any goroutine may use these three.
	tls            atomic.Pointer[udp.TLS]
	tlsFailures    atomic.Uint64
	lastTLSFailure atomic.Pointer[tlsFailure]
	// tunnels say whether datagrams travel over TCP without TLS. A node always accepts that, so that
	// a running cluster can change over.
	tunnels udp.Tunnels
	// maxInbound is each port's share of config.MaxInboundStreams.
	maxInbound int
	// poller reads the streams on the loop. If it is nil, each has a goroutine that reads it.
	poller clientio.StreamPoller
	// toNode and toPort translate between the ports' stream IDs and the node's.
	toNode map[portStream]core.StreamID
	toPort map[core.StreamID]portStream
	// lastInbound is the ID of the newest inbound stream, without the core.InboundStream bit.
	lastInbound core.StreamID
}

// portStream identifies a stream on one port.
type portStream struct {
	port int
	id   transport.StreamID
}

func newBus() *bus {
	return &bus{toNode: map[portStream]core.StreamID{}, toPort: map[core.StreamID]portStream{}}
}

// pair records that the two IDs refer to the same stream.
func (b *bus) pair(node core.StreamID, stream portStream) {
	b.toNode[stream], b.toPort[node] = node, stream
}

// inbound assigns a node stream ID to a stream that a peer has opened.
func (b *bus) inbound(stream portStream) core.StreamID {
	b.lastInbound++
	node := b.lastInbound | core.InboundStream
	b.pair(node, stream)
	return node
}

// forget removes a stream's mapping and returns its node stream ID, if it still had one.
func (b *bus) forget(stream portStream) (core.StreamID, bool) {
	node, ok := b.toNode[stream]
	delete(b.toNode, stream)
	delete(b.toPort, node)
	return node, ok
}

// portTo returns the index of the first port that can reach an address.
func (b *bus) portTo(to netip.Addr) int {
	hasFamily := func(port transport.Bus) bool { return port.LocalAddress().Addr().Unmap().Is4() == to.Is4() }
	// Linux routes nothing from a loopback address to another host.
	reaches := func(port transport.Bus) bool {
		return hasFamily(port) && (to.IsLoopback() || !port.LocalAddress().Addr().IsLoopback())
	}
	if i := slices.IndexFunc(b.ports, reaches); i >= 0 {
		return i
	}
	return max(slices.IndexFunc(b.ports, hasFamily), 0)
}

// maxDatagram returns the largest datagram that every port can send.
func (b *bus) maxDatagram() int {
	most := transport.MaxDatagram
	for _, port := range b.ports {
		most = min(most, port.MaxDatagram())
	}
	return most
}

// sendDatagram may be called from any goroutine, because the ports do not change once they are
// open.
func (b *bus) sendDatagram(to netip.AddrPort, data []byte) {
	if len(b.ports) > 0 {
		b.ports[b.portTo(to.Addr())].SendDatagram(to, data)
	}
}

func (b *bus) openStream(node core.StreamID, to netip.AddrPort) {
	port := b.portTo(to.Addr())
	b.pair(node, portStream{port, b.ports[port].OpenStream(to)})
}

// sendStream sends data, or drops it if the peer has closed the stream.
func (b *bus) sendStream(node core.StreamID, data []byte) {
	if stream, ok := b.toPort[node]; ok {
		b.ports[stream.port].SendStream(stream.id, data)
	}
}

func (b *bus) closeStream(node core.StreamID) {
	if stream, ok := b.toPort[node]; ok {
		b.forget(stream)
		b.ports[stream.port].CloseStream(stream.id)
	}
}

func (b *bus) close() error {
	var failures []error
	for _, port := range b.ports {
		failures = append(failures, port.Close())
	}
	return errors.Join(failures...)
}

// busReceiver forwards one port's input to the loop. The port's goroutines call its methods, and
// so does the loop if it reads the streams.
type busReceiver struct {
	port int
	loop *loop
}

// Watch implements udp.Poller. The loop reads no more while it has tasks left, which applies
// backpressure to the peer.
func (r busReceiver) Watch(socket int, read func()) (stop func(), err error) {
	// With TLS, the stream's goroutine may have called StreamData, which does not wake the loop.
	r.loop.mail.post(func() {})
	return r.loop.bus.poller.Watch(socket, func() {
		if !r.loop.mail.behind() {
			read()
		}
	})
}

// post queues a stream's opening or closing. It waits for room only if the loop never calls the
// port's receiver, because the port makes one call at a time.
func (r busReceiver) post(task func()) {
	if r.loop.bus.poller != nil {
		r.loop.mail.post(task)
	} else {
		r.loop.mail.postWait(0, task)
	}
}

// Datagram implements transport.Receiver. It drops the datagram if the mailbox is full.
func (r busReceiver) Datagram(from transport.Address, data []byte) {
	data = bytes.Clone(data)
	r.loop.mail.tryPost(len(data), func() { r.loop.step(&core.Datagram{From: from, Bytes: data}) })
}

// StreamOpened implements transport.Receiver.
func (r busReceiver) StreamOpened(id transport.StreamID, peer transport.Address, inbound bool) {
	if !inbound {
		return // the node already has an ID for it, and may have sent on it
	}
	r.post(func() {
		r.loop.primary.streamOpened(portStream{r.port, id}, peer)
		r.loop.step(&core.StreamOpened{Stream: r.loop.bus.inbound(portStream{r.port, id}), Peer: peer})
	})
}

// StreamData implements transport.Receiver. A stream's own goroutine blocks while the mailbox is
// full, which applies backpressure to the peer.
func (r busReceiver) StreamData(id transport.StreamID, data []byte) {
	in, _ := streamInputs.Get().(*streamInput)
	if in == nil {
		in = new(streamInput)
		in.task = in.deliver
	}
	in.loop, in.from, in.event.Bytes = r.loop, portStream{r.port, id}, append(in.event.Bytes[:0], data...)
	if r.loop.bus.poller != nil {
		r.loop.mail.postOwn(in.task)
	} else {
		r.loop.mail.postWait(len(data), in.task)
	}
}

// streamInput carries the bytes of a stream to the loop.
type streamInput struct {
	loop  *loop
	from  portStream
	event core.StreamData
	// task is deliver, which is bound only once.
	task func()
}

// streamInputs recycles them. Otherwise a full sync would create as much garbage as there is data.
var streamInputs sync.Pool // of *streamInput

func (in *streamInput) deliver() {
	var open bool
	if in.event.Stream, open = in.loop.bus.toNode[in.from]; !in.loop.primary.receive(in.from, in.event.Bytes) && open {
		in.loop.step(&in.event)
	}
	in.loop = nil
	streamInputs.Put(in)
}

// StreamClosed implements transport.Receiver.
func (r busReceiver) StreamClosed(id transport.StreamID, _ error) {
	r.post(func() {
		r.loop.primary.streamClosed(portStream{r.port, id})
		if node, ok := r.loop.bus.forget(portStream{r.port, id}); ok {
			r.loop.step(&core.StreamClosed{Stream: node})
		}
	})
}
