package embertest

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/transport"
)

// machine is the process on a machine of a hosted application. It puts a gateway between the
// program and its connections to the nodes.
type machine struct {
	*gateway
	program sim.Process
	// arrived has the events that have passed the gateway, and not reached the program.
	arrived []sim.Event
}

func bootMachine(w *world, h *sim.Host, program goroutines.Program) *machine {
	m := &machine{}
	m.gateway = newGateway(w, h, m)
	program.Listen = func(port uint16) transport.Bus { return followedBus{h.Listen(port), m.gateway} }
	m.program = program.Boot(h)
	return m
}

// NextDeadline implements sim.Process.
func (m *machine) NextDeadline() time.Duration { return m.program.NextDeadline() }

// Handle implements sim.Process.
func (m *machine) Handle(e sim.Event) {
	if m.byID[e.Stream] != nil {
		m.gateway.Handle(e)
	} else {
		m.program.Handle(e)
	}
	if len(m.arrived) > 0 && m.world.chaos.struck == m.world.Now() {
		// An aimed fault must begin before the program sees the reply.
		m.host.After(time.Nanosecond, 0)
		return
	}
	for _, e := range m.arrived {
		m.program.Handle(e)
	}
	m.arrived = nil
}

// opened implements receiver. The number of a connection is the ID of its stream.
func (m *machine) opened(conn int) {
	m.arrived = append(m.arrived, sim.Event{Kind: sim.EventStreamOpened, Stream: transport.StreamID(conn)})
}

// received implements receiver. It joins the replies of a pipeline.
func (m *machine) received(conn int, data []byte) {
	id, last := transport.StreamID(conn), len(m.arrived)-1
	if last >= 0 && m.arrived[last].Kind == sim.EventStreamData && m.arrived[last].Stream == id {
		m.arrived[last].Data = append(m.arrived[last].Data, data...)
	} else if len(data) > 0 {
		m.arrived = append(m.arrived, sim.Event{Kind: sim.EventStreamData, Stream: id, Data: slices.Clone(data)})
	}
}

// closed implements receiver.
func (m *machine) closed(conn int, reason error) {
	m.arrived = append(m.arrived, sim.Event{Kind: sim.EventStreamClosed, Stream: transport.StreamID(conn), Reason: reason})
}

// followedBus shows a gateway what a program sends to the nodes.
type followedBus struct {
	transport.Bus
	gateway *gateway
}

func (b followedBus) OpenStream(to transport.Address) transport.StreamID {
	id := b.Bus.OpenStream(to)
	if slices.Contains(b.gateway.world.addrs, to.String()) {
		b.gateway.follow(int(id), b.Bus, id, to.String())
	}
	return id
}

func (b followedBus) SendStream(id transport.StreamID, data []byte) {
	b.Bus.SendStream(id, data)
	if s := b.gateway.byID[id]; s != nil {
		b.gateway.recordRequests(s, string(data))
	}
}

func (b followedBus) CloseStream(id transport.StreamID) {
	if s := b.gateway.byID[id]; s != nil {
		b.gateway.close(s)
	} else {
		b.Bus.CloseStream(id)
	}
}
