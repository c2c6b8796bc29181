package drill

import (
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/report"
	"github.com/ember-cluster/ember/sim/cluster/internal/respconn"
	"github.com/ember-cluster/ember/transport"
)

// probeTimeout is how long the probe waits for a reply.
const probeTimeout = 3 * time.Second

// A Probe is a client that keeps trying to write to every shard, so that a run shows exactly when
// each shard serves. An ordinary client shows an outage only if it happens to write, and prolongs
// it by its own timeouts.
//
// The probe sends a SET to each shard at a fixed interval, whether or not the earlier ones have
// been answered. It always knows the newest configuration, and uses a connection on which nothing
// waits. Its writes are no part of the history that is checked for linearizability.
type Probe struct {
	// Writes are in order of their calls.
	Writes []facts.Write

	env      *env.Env
	interval time.Duration
	host     *sim.Host
	bus      transport.Bus
	// next is when the next writes are due, by the host's clock.
	next        time.Duration
	connections []*probeConnection
	// byStream has the same connections, and byAddress has them in the same order. None of the maps
	// is iterated.
	byStream  map[transport.StreamID]*probeConnection
	byAddress map[transport.Address][]*probeConnection
	targets   map[topology.ShardID]*target
}

// target is what the probe remembers of a shard.
type target struct {
	// key is in one of the stable slots, which the shard has in state and which are not migrating.
	// It is empty if there are none.
	key    string
	stable slots.Set
	state  *topology.State
	// servedAt is the time of the latest acknowledgement.
	servedAt time.Duration
}

type probeConnection struct {
	respconn.Conn
	to transport.Address
	// target is nil if the connection is idle. Otherwise write is an index in Probe.Writes.
	target *target
	write  int
}

// NewProbe adds a probe's host to the world. The probes of a run are numbered from 0.
func NewProbe(e *env.Env, interval time.Duration, number int) *Probe {
	p := &Probe{
		env: e, interval: interval, targets: map[topology.ShardID]*target{},
		byStream: map[transport.StreamID]*probeConnection{}, byAddress: map[transport.Address][]*probeConnection{},
	}
	boot := func(h *sim.Host) sim.Process {
		p.bus = h.Listen(1)
		return p
	}
	name, address := "probe", [4]byte{10, 0, 3, 3}
	if number > 0 {
		name += "-" + strconv.Itoa(number)
		address = [4]byte{10, 2, byte(number / 256), byte(number)}
	}
	p.host = e.World.AddHost(name, report.Program(boot), sim.HostOptions{Address: netip.AddrFrom4(address)})
	return p
}

// HostName returns the name of the probe's host.
func (p *Probe) HostName() string { return p.host.Name() }

// ServedSince reports whether each shard has acknowledged a write since a time.
func (p *Probe) ServedSince(since time.Duration) bool {
	state := p.env.NewestState()
	return state == nil || !slices.ContainsFunc(state.Shards(), func(shard topology.Shard) bool {
		t := p.targets[shard.ID]
		return t != nil && t.key != "" && t.servedAt < since
	})
}

// NextDeadline implements sim.Process.
func (p *Probe) NextDeadline() time.Duration { return p.next }

// Handle implements sim.Process.
func (p *Probe) Handle(e sim.Event) {
	if e.Kind == sim.EventDeadline {
		p.writeAll()
		return
	}
	switch c := p.byStream[e.Stream]; {
	case c == nil:
	case e.Kind == sim.EventStreamData:
		p.receive(c, e.Data)
	case e.Kind == sim.EventStreamClosed:
		// After a power loss the idle connections are dead too, and each would cost an interval.
		if c.target != nil {
			p.closeIf(func(other *probeConnection) bool { return other.to == c.to && other.target == nil })
		}
		p.drop(c)
	}
}

// writeAll sends a write to each shard. After the faults it goes on only until each has served.
func (p *Probe) writeAll() {
	p.closeIf(func(c *probeConnection) bool {
		return c.target != nil && p.env.Now() >= p.Writes[c.write].Call+probeTimeout
	})
	p.next = p.host.Now() + p.interval
	goesOn := p.env.InChaos()
	if p.env.Reference() != nil && !p.env.Reading {
		state := p.env.NewestState()
		for _, shard := range state.Shards() {
			t := p.targetOf(state, shard.ID)
			primary := p.env.Facts.IndexOf(shard.Primary)
			if t.key != "" && primary >= 0 && t.servedAt < p.env.Chaos {
				p.write(t, layout.Route(p.env.Addresses[primary]))
				goesOn = true
			}
		}
	}
	if !goesOn {
		p.closeIf(func(*probeConnection) bool { return true })
		p.next = sim.Never
	}
}

func (p *Probe) targetOf(state *topology.State, shard topology.ShardID) *target {
	t := p.targets[shard]
	if t == nil {
		t = &target{}
		p.targets[shard] = t
	}
	if t.state != state {
		t.state = state
		if stable := stableSlots(state, shard); stable != t.stable {
			t.stable = stable
			t.key = keyIn(&stable)
		}
	}
	return t
}

func (p *Probe) write(t *target, to transport.Address) {
	c := p.idleConnection(to)
	c.target = t
	c.write = len(p.Writes)
	p.Writes = append(p.Writes, facts.Write{Slot: slots.Of([]byte(t.key)), Call: p.env.Now()})
	c.Send(resp.AppendCommand(nil, "SET", t.key, "1"))
}

// idleConnection returns the oldest connection to an address on which nothing waits, or a new one.
func (p *Probe) idleConnection(to transport.Address) *probeConnection {
	for _, c := range p.byAddress[to] {
		if c.target == nil {
			return c
		}
	}
	c := &probeConnection{to: to}
	c.Open(p.bus, to)
	p.connections = append(p.connections, c)
	p.byAddress[to] = append(p.byAddress[to], c)
	p.byStream[c.Stream] = c
	return c
}

func (p *Probe) receive(c *probeConnection, data []byte) {
	c.Receive(data)
	var reply resp.Value
	complete, err := c.Next(&reply)
	switch {
	case err != nil || c.target == nil:
		p.env.Facts.Unusable.Emit(facts.UnusableBytes(p.host.Name(), data))
	case complete:
		p.finish(c, !reply.IsError())
	}
}

// finish ends the write that waits on a connection.
func (p *Probe) finish(c *probeConnection, acknowledged bool) {
	w := &p.Writes[c.write]
	w.End = p.env.Now()
	w.Answered = acknowledged
	if acknowledged {
		c.target.servedAt = w.End
	}
	c.target = nil
}

func (p *Probe) closeIf(closes func(*probeConnection) bool) {
	for _, c := range slices.Clone(p.connections) {
		if closes(c) {
			c.Close()
			p.drop(c)
		}
	}
}

func (p *Probe) drop(c *probeConnection) {
	if c.target != nil {
		p.finish(c, false)
	}
	isDropped := func(other *probeConnection) bool { return other == c }
	p.connections = slices.DeleteFunc(p.connections, isDropped)
	p.byAddress[c.to] = slices.DeleteFunc(p.byAddress[c.to], isDropped)
	delete(p.byStream, c.Stream)
}

// stableSlots returns the slots of a shard that are not migrating.
func stableSlots(state *topology.State, shard topology.ShardID) slots.Set {
	stable := state.SlotsOf(shard)
	for _, migration := range state.Migrations() {
		if migration.Source == shard || migration.Target == shard {
			stable = stable.Subtract(migration.Slots)
		}
	}
	for _, open := range state.OpenSlots() {
		stable.Remove(open.Slot)
	}
	return stable
}

// keyIn returns a key in one of some slots, or "" if there are none.
func keyIn(set *slots.Set) string {
	if set.Empty() {
		return ""
	}
	key := append(make([]byte, 0, 16), "probe"...)
	for i := int64(0); ; i++ {
		if numbered := strconv.AppendInt(key, i, 10); set.Contains(slots.Of(numbered)) {
			return string(numbered)
		}
	}
}
