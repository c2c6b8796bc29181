//go:build linux && (amd64 || arm64)

package kernel

import (
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"github.com/ember-cluster/ember/transport"
)

// sharedNetwork holds what the packets of the simulated network cannot carry from host to host.
type sharedNetwork struct {
	// dialers lets the accepting end of a stream find the dialing end.
	dialers map[transport.StreamID]*socket
	// largeDatagrams holds the datagrams that do not fit in a packet.
	largeDatagrams map[uint64][]byte
}

func newSharedNetwork() sharedNetwork {
	return sharedNetwork{dialers: map[transport.StreamID]*socket{}, largeDatagrams: map[uint64][]byte{}}
}

// network is the state of a process's sockets.
type network struct {
	listen  func(port uint16) transport.Bus
	buses   map[uint16]transport.Bus
	bound   []*socket        // the sockets that have claimed a port or a name
	looped  []loopedDatagram // are on their way over the loopback interface
	streams map[transport.StreamID]*socket
	waiter  *poll.Waiter

	lastPort          uint16
	lastAutomaticName int // of a Unix socket
}

// startNetwork connects a new process to the simulated network. listen is Program.Listen.
func (p *process) startNetwork(listen func(port uint16) transport.Bus) {
	if listen == nil {
		listen = p.host.Listen
	}
	p.network = network{listen: listen, buses: map[uint16]transport.Bus{}, streams: map[transport.StreamID]*socket{}}
	p.waiter = poll.NewWaiter(&p.kernel.mutex, func() bool { return p.dead })
	// A script of version 1 keeps the TCP of step functions, on whose timeouts and resets its bug
	// may depend.
	if !p.kernel.options.Version1 {
		p.host.World().Network().UseTCP(p.host.Address())
	}
}

// networkEvent handles an event if it concerns the network.
func (p *process) networkEvent(e *sim.Event) {
	switch e.Kind {
	case sim.EventDatagram:
		p.datagramArrived(e)
	case sim.EventStreamOpened, sim.EventStreamData, sim.EventStreamClosed:
		p.streamChanged(e)
	case sim.EventTimer:
		if e.Token == loopbackToken {
			p.loopedDatagramArrived()
		}
	}
}
