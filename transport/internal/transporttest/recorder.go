package transporttest

import (
	"bytes"
	"testing"

	"github.com/ember-cluster/ember/transport"
)

// A datagram is a received datagram.
type datagram struct {
	from transport.Address
	data []byte
}

// A stream is what a Recorder has received for one stream.
type stream struct {
	id      transport.StreamID
	peer    transport.Address
	inbound bool
	opened  bool
	data    []byte
	closed  bool
	reason  error
	// closedLocally is set after CloseStream, when no more data may arrive.
	closedLocally bool
}

// A Recorder is a Receiver that records its calls and fails the test if their order violates the
// contract.
type Recorder struct {
	t    *testing.T
	name string
	// echo, if set, is the bus on which everything is sent back from within the call.
	echo transport.Bus
	// closer, if set, is the bus on which a stream is closed from within its first StreamData call.
	closer transport.Bus

	datagrams []datagram
	// streams are in order of first appearance.
	streams []*stream
	// silent is set when no more calls are allowed.
	silent bool
}

func newRecorder(t *testing.T, name string) *Recorder {
	return &Recorder{t: t, name: name}
}

// find returns the stream with the given ID, or nil.
func (r *Recorder) find(id transport.StreamID) *stream {
	for _, s := range r.streams {
		if s.id == id {
			return s
		}
	}
	return nil
}

// inbound returns the n-th inbound stream, counting from 0, or an empty record if there is none
// yet.
func (r *Recorder) inbound(n int) *stream {
	for _, s := range r.streams {
		if s.inbound {
			if n == 0 {
				return s
			}
			n--
		}
	}
	return &stream{}
}

// got is like find but returns an empty record for an unknown stream.
func (r *Recorder) got(id transport.StreamID) *stream {
	if s := r.find(id); s != nil {
		return s
	}
	return &stream{}
}

func (r *Recorder) check(holds bool, what string, id transport.StreamID) {
	r.t.Helper()
	if r.silent {
		r.t.Errorf("%s: called after Close (stream %d)", r.name, id)
	}
	if !holds {
		r.t.Errorf("%s: stream %d: %s", r.name, id, what)
	}
}

// Datagram implements transport.Receiver.
func (r *Recorder) Datagram(from transport.Address, data []byte) {
	r.check(true, "", 0)
	r.datagrams = append(r.datagrams, datagram{from, bytes.Clone(data)})
	if r.echo != nil {
		r.echo.SendDatagram(from, data)
	}
}

// StreamOpened implements transport.Receiver.
func (r *Recorder) StreamOpened(id transport.StreamID, peer transport.Address, inbound bool) {
	r.check(id != 0, "the id is zero", id)
	r.check(r.find(id) == nil, "opened twice, or after it was closed", id)
	r.streams = append(r.streams, &stream{id: id, peer: peer, inbound: inbound, opened: true})
}

// StreamData implements transport.Receiver.
func (r *Recorder) StreamData(id transport.StreamID, data []byte) {
	s := r.got(id)
	r.check(s.opened && !s.closed, "data before StreamOpened or after StreamClosed", id)
	r.check(len(data) > 0, "empty data", id)
	r.check(!s.closedLocally, "data after CloseStream", id)
	s.data = append(s.data, data...)
	if r.closer != nil {
		r.closer.CloseStream(id)
		s.closedLocally = true
	}
	if r.echo != nil {
		r.echo.SendStream(id, data)
	}
}

// StreamClosed implements transport.Receiver.
func (r *Recorder) StreamClosed(id transport.StreamID, reason error) {
	s := r.find(id)
	if s == nil { // a failed open
		s = &stream{id: id}
		r.streams = append(r.streams, s)
	}
	r.check(!s.closed, "closed twice", id)
	s.closed, s.reason = true, reason
	if r.echo != nil {
		r.echo.CloseStream(id) // does nothing
	}
}
