package view

import (
	"hash/fnv"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/netsim"
)

// pairing matches each receiving record with the record that sent the data. Streams are matched
// exactly, by byte offset. Datagrams can be lost, duplicated, reordered and corrupted, so they are
// matched by their time of sending and their content.
type pairing struct {
	datagrams map[link][]datagram // recently sent, oldest first
	flows     map[transport.StreamID]*flow
	opens     map[transport.StreamID]int // the record that opened each stream end
	closes    map[transport.StreamID]int // the record that closed each stream end
}

// link identifies the datagrams from one host to a port of another.
type link struct {
	from, to int // hosts
	port     uint16
}

type datagram struct {
	record   int
	at       time.Duration
	hash     uint64
	length   int
	received bool
}

// flow tracks the data that one end of a stream has sent.
type flow struct {
	writes   []write // not yet fully read, oldest first
	sent     int     // bytes
	received int     // bytes that the other end has read
}

type write struct {
	record int
	end    int // offset in the flow of the end of this write
}

// maxRemembered is the number of datagrams remembered per link. A datagram that arrives after it
// was evicted is shown without a sender.
const maxRemembered = 256

func newPairing() pairing {
	return pairing{
		datagrams: map[link][]datagram{}, flows: map[transport.StreamID]*flow{},
		opens: map[transport.StreamID]int{}, closes: map[transport.StreamID]int{},
	}
}

// add processes the next record, and adds any messages that it receives to the recorder.
func (p *pairing) add(r *Recorder, number int, record *sim.Record) {
	switch record.Action {
	case sim.ActionSend:
		p.sent(link{r.index(record.Host), r.peer(record), record.Peer.Port()}, number, record.Time, record.Data)
	case sim.Action(sim.EventDatagram):
		route := link{r.peer(record), r.index(record.Host), record.Port}
		if from, ok := p.received(route, r.world.Network().SentAt(), record.Data); ok {
			r.addMessage(from, number)
		}
	case sim.ActionOpen:
		p.opens[record.Stream] = number
	case sim.Action(sim.EventStreamOpened):
		p.opens[record.Stream] = number
		r.addMessageOf(p.opens, netsim.PeerStream(record.Stream), number)
	case sim.ActionWrite:
		f := p.flow(record.Stream)
		f.sent += record.Length
		f.writes = append(f.writes, write{number, f.sent})
	case sim.Action(sim.EventStreamData):
		p.flow(netsim.PeerStream(record.Stream)).read(r, number, record.Length)
	case sim.ActionClose:
		p.closes[record.Stream] = number
	case sim.Action(sim.EventStreamClosed):
		r.addMessageOf(p.closes, netsim.PeerStream(record.Stream), number)
		p.ended(record.Stream)
	}
}

func (r *Recorder) addMessage(from, to int) {
	r.chunk.Messages.From = append(r.chunk.Messages.From, from)
	r.chunk.Messages.To = append(r.chunk.Messages.To, to)
}

func (r *Recorder) addMessageOf(senders map[transport.StreamID]int, stream transport.StreamID, to int) {
	if from, ok := senders[stream]; ok {
		r.addMessage(from, to)
	}
}

// ended frees the state for data that a closed stream end can no longer receive. The other end may
// still have data to read.
func (p *pairing) ended(stream transport.StreamID) {
	delete(p.flows, netsim.PeerStream(stream))
	delete(p.closes, netsim.PeerStream(stream))
}

func (p *pairing) flow(stream transport.StreamID) *flow {
	f := p.flows[stream]
	if f == nil {
		f = &flow{}
		p.flows[stream] = f
	}
	return f
}

// read adds a message from each write that the reading record consumed, in whole or in part.
func (f *flow) read(r *Recorder, number, length int) {
	f.received += length
	for len(f.writes) > 0 {
		first := f.writes[0]
		r.addMessage(first.record, number)
		if first.end > f.received {
			return
		}
		f.writes = f.writes[1:]
		if first.end == f.received {
			return
		}
	}
}

func (p *pairing) sent(route link, number int, at time.Duration, data []byte) {
	list := p.datagrams[route]
	if len(list) == maxRemembered {
		list = slices.Delete(list, 0, maxRemembered/4)
	}
	p.datagrams[route] = append(list, datagram{record: number, at: at, hash: hashOf(data), length: len(data)})
}

// received finds the record that sent a datagram at a time. It prefers the first undelivered datagram
// with the same bytes, then a delivered one (a duplicate), then the first undelivered one of the
// same length (corruption).
func (p *pairing) received(route link, sentAt time.Duration, data []byte) (record int, ok bool) {
	list, hash := p.datagrams[route], hashOf(data)
	for _, fits := range []func(d *datagram) bool{
		func(d *datagram) bool { return d.hash == hash && !d.received },
		func(d *datagram) bool { return d.hash == hash },
		func(d *datagram) bool { return d.length == len(data) && !d.received },
	} {
		for i := range list {
			if d := &list[i]; d.at == sentAt && fits(d) {
				d.received = true
				return d.record, true
			}
		}
	}
	return 0, false
}

func hashOf(data []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(data) // never fails
	return h.Sum64()
}
