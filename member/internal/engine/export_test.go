package engine

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// SetNamedSeeds does what a lookup of the seeds' names does.
func (p *Process) SetNamedSeeds(found []netip.AddrPort, unresolved ...string) {
	p.seeds.named, p.seeds.nextAt = resolution{found, unresolved}, 0
	p.step(func() {})
}

// Votes reports whether the member is a voter of a cluster and has caught up, and no change of the voters is under way.
func (p *Process) Votes() bool {
	status := p.node.Consensus().Status()
	return isFormed(p.node.State()) && slices.Contains(status.Voters, p.node.ID()) && len(status.Outgoing) == 0
}

// PlantedBugs break a member's lease when they are called after each event.
var PlantedBugs = map[string]func(p *Process){
	"a new owner does not wait": func(p *Process) {
		if l := p.leasing.current; l != nil {
			l.gains = nil
		}
	},
	"the wait allows for no drift": func(p *Process) {
		if l := p.leasing.current; l != nil {
			limit := p.host.Now() + longestLeaseIn(l.state)
			l.gains = slices.Clone(l.gains)
			for i := range l.gains {
				l.gains[i].from = min(l.gains[i].from, limit)
			}
		}
	},
	"a suspension goes unnoticed": func(p *Process) {
		if l := p.leasing.current; l != nil {
			l.wallEnd = p.host.Wall() + time.Hour.Milliseconds()
		}
	},
}

// PlantedMoveBugs break a member's moves when they are called after each event.
var PlantedMoveBugs = map[string]func(p *Process){
	"the source serves while its commit is pending": func(p *Process) {
		if o := p.mover.outgoing; o != nil && o.phase == committing {
			reopened := *p.mover.gate.rules.Load()
			reopened.open = reopened.open.Union(reopened.moving)
			p.mover.gate.publish(&reopened)
		}
	},
	"the target does not save its labels": func(p *Process) {
		if l := p.mover.labels; len(p.mover.incoming) > 0 {
			_ = (&labels{cluster: l.cluster, transit: l.transit.Union(l.copies.slots())}).save(p.host.Disk()) // the next event tries again
		}
	},
}

// Weights returns the weights of all members.
func (p *Process) Weights() (weights []int) {
	for _, n := range p.node.State().Nodes() {
		weights = append(weights, weightOf(n))
	}
	return weights
}

// FormatLevel returns the cluster's format level.
func (p *Process) FormatLevel() topology.Format { return p.node.State().Format() }

// MovePhases are the phases of the source, those of the target, and the Drop after a move.
var MovePhases = []string{"beginning", "offering", "draining", "copying", "committing", "preparing", "ready", "imported", "dropping"}

// InPhase reports whether the member is in a phase of a move, and returns the other end if it has one.
func (p *Process) InPhase(phase string) (other ID, ok bool) {
	index := slices.Index(MovePhases, phase)
	if o := p.mover.outgoing; o != nil && int(o.phase) == index {
		return ID(o.target.ID.String()), true
	}
	for _, in := range p.mover.incoming {
		if in.phase >= preparing && in.phase <= imported && int(in.phase)+int(committing) == index {
			return ID(in.source.String()), true
		}
	}
	return "", phase == "dropping" && len(p.mover.dropping.runs) > 0
}

// Moving reports whether the configuration has a migration, or the member has a stale copy.
func (p *Process) Moving() bool { return p.node.State().Migrating() || !p.mover.holdings.stale.Empty() }

// SlowDown makes a member's chunks small, and passes its tasks to later, which runs them after a while.
func (p *Process) SlowDown(chunkSize int, later func(task func())) {
	p.mover.chunkSize = chunkSize
	p.mover.executor = delayed{inline{p}, later}
}

type delayed struct {
	inline
	later func(func())
}

func (x delayed) start(work func()) {
	x.later(func() {
		work()
		x.wake()
	})
}

var ErrNoWholeSlot = errNoWholeSlot

// StartedSlots returns the primary's slots that have a state.
func (p *Process) StartedSlots() slots.Set { return p.mover.holdings.current }

// WriteWithoutStep is Write for a caller of Member.Write behind whom others have queued.
func (p *Process) WriteWithoutStep(key string, entry []byte, done func([]byte, error)) error {
	err := p.appendWrite(slotOf(key), entry, done)
	if err == nil {
		p.deferStep()
	}
	return err
}

// HasDeferredStep reports whether a write waits for a later caller's step.
func (m *Member) HasDeferredStep() bool {
	m.turnstile.Lock()
	defer m.turnstile.Unlock()
	return !m.deferredUntil.IsZero()
}

// Queued returns the number of callers that wait for their turn.
func (m *Member) Queued() int { return int(m.queued.Load()) }

// RefuseUntilStep makes a request wait for an Export that the step of the same turn ends. It returns
// the channel on which the caller would wait.
func (m *Member) RefuseUntilStep(ctx context.Context) <-chan struct{} {
	const slot slots.Slot = 0
	changed, _ := m.attempt(ctx, slot, nil, func(p *Process) error {
		runner := p.replicator.runner
		runner.busy.Add(slot)
		p.replicator.dirty = true
		p.outcomes = append(p.outcomes, func() {
			p.step(func() { runner.busy.Remove(slot) })
		})
		return &waitError{slot, "Export"}
	})
	return changed
}
