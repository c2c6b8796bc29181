package scenarios

import (
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// A player echoes every datagram. It does no other work, so a run measures only the framework.
type player struct{ bus transport.Bus }

// Handle implements sim.Process.
func (p player) Handle(e sim.Event) {
	if e.Kind == sim.EventDatagram {
		p.bus.SendDatagram(e.From, e.Data)
	}
}

// NextDeadline implements sim.Process.
func (player) NextDeadline() time.Duration { return sim.Never }

// bareBenchmark runs five pairs of players with twenty datagrams in flight per pair.
func bareBenchmark(bool) (uint64, time.Duration, error) {
	const pairs, balls, port = 5, 20, 1
	world := sim.New(sim.Config{Seed: 1})
	for pair := range pairs {
		name := string(rune('a' + pair))
		other := world.AddHost(name+"1", sim.ProgramFunc(func(h *sim.Host) sim.Process { return player{h.Listen(port)} }), sim.HostOptions{})
		world.AddHost(name+"2", sim.ProgramFunc(func(h *sim.Host) sim.Process {
			p := player{h.Listen(port)}
			for range balls {
				p.bus.SendDatagram(netip.AddrPortFrom(other.Address(), port), make([]byte, 32))
			}
			return p
		}), sim.HostOptions{})
	}
	world.Run(5 * time.Second)
	if failure := world.Failure(); failure != nil {
		return 0, 0, failure
	}
	return world.Events(), world.Now(), nil
}
