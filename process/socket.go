package process

import (
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// A socket is a process's bus. It converts arrivals to events.
type socket struct {
	transport.Bus
	instance *instance
	port     uint16
	closed   bool
}

// Close implements transport.Bus. Events stop immediately, and the port is released asynchronously.
func (s *socket) Close() error {
	if !s.closed {
		s.closed = true
		s.instance.runner.closing.Go(func() { _ = s.Bus.Close() }) // delivery was never guaranteed
	}
	return nil
}

func (s *socket) arrived(e *sim.Event) {
	e.Port = s.port
	s.instance.handle(s, e)
}

// Datagram implements transport.Receiver.
func (s *socket) Datagram(from transport.Address, data []byte) {
	s.arrived(&sim.Event{Kind: sim.EventDatagram, From: from, Data: data})
}

// StreamOpened implements transport.Receiver.
func (s *socket) StreamOpened(id transport.StreamID, peer transport.Address, inbound bool) {
	s.arrived(&sim.Event{Kind: sim.EventStreamOpened, From: peer, Stream: id, Inbound: inbound})
}

// StreamData implements transport.Receiver.
func (s *socket) StreamData(id transport.StreamID, data []byte) {
	s.arrived(&sim.Event{Kind: sim.EventStreamData, Stream: id, Data: data})
}

// StreamClosed implements transport.Receiver.
func (s *socket) StreamClosed(id transport.StreamID, reason error) {
	s.arrived(&sim.Event{Kind: sim.EventStreamClosed, Stream: id, Reason: reason})
}

// unopened is a placeholder for a bus that failed to open. The process crashes as soon as it
// returns.
type unopened struct{ address transport.Address }

func (u unopened) LocalAddress() transport.Address                 { return u.address }
func (u unopened) MaxDatagram() int                                { return transport.MaxDatagram }
func (u unopened) SendDatagram(transport.Address, []byte)          {}
func (u unopened) OpenStream(transport.Address) transport.StreamID { return 0 }
func (u unopened) SendStream(transport.StreamID, []byte)           {}
func (u unopened) CloseStream(transport.StreamID)                  {}
func (u unopened) Close() error                                    { return nil }
