package engine

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// A lease says which slots a member holds, and until when. It never changes, and it stays correct
// however old it gets, so any goroutine may use it.
//
// The owner renews its lease by committing an empty change. When that succeeds, its configuration
// has every change that was committed before it began. A change that it does not know of was thus
// committed later, and the new owner learns of that later still. The new owner waits for a whole
// lease from then, and more for the drift of the clocks:
//
//	old owner  ──┬── renewal ──────────────────────┤ the lease ends
//	raft         └──► commit ── claim ──┐
//	new owner                           └──► waits ─────────────┤ holds the slots
type lease struct {
	state *topology.State
	// shard is the member's own in state.
	shard topology.Shard
	// end is when the last renewal runs out. wallEnd is the same by the wall clock, in Unix
	// milliseconds, because the monotonic clock may stop while a machine is suspended.
	end     time.Duration
	wallEnd int64
	// gains are the slots that an earlier owner may still hold.
	gains []gain
}

// A gain is some slots that a member has got, and when it begins to hold them.
type gain struct {
	slots slots.Set
	from  time.Duration
}

const (
	// longestLease names the cluster-wide setting with the longest Options.Lease that a member has
	// ever used, in nanoseconds. New owners wait by that, so the members need not agree.
	longestLease = "member-lease"
	// driftPercent is how much faster one member's clock may run than another's.
	driftPercent = 10
	// renewalsPerLease leaves time for one renewal to be lost.
	renewalsPerLease = 3
)

func longestLeaseIn(state *topology.State) time.Duration {
	text, _ := state.Setting(longestLease)
	nanoseconds, _ := strconv.ParseInt(text, 10, 64) // 0 if it is not set
	return time.Duration(nanoseconds)
}

// holds reads the host's clocks, and returns the epoch if the member holds the key's slot.
func (l *lease) holds(key string, h *sim.Host) (epoch uint64, ok bool) {
	slot, now := slotOf(key), h.Now()
	if l == nil || !l.validAt(now, h.Wall()) || !l.state.IsPrimaryOf(slot, l.shard.Primary) {
		return 0, false
	}
	for i := range l.gains {
		if g := &l.gains[i]; now < g.from && g.slots.Contains(slot) {
			return 0, false
		}
	}
	return l.shard.Epoch, true
}

// validAt reports whether the last renewal still lasts.
func (l *lease) validAt(now time.Duration, wall int64) bool { return now < l.end && wall < l.wallEnd }

// gaining returns the slots that an earlier owner may still hold. l may be nil.
func (l *lease) gaining(now time.Duration) (set slots.Set) {
	if l == nil {
		return set
	}
	for i := range l.gains {
		if g := &l.gains[i]; now < g.from {
			set = set.Union(g.slots)
		}
	}
	return set
}

// in returns the lease of a member that has learned of a newer configuration. l may be nil. given
// are slots that their last owner has stopped serving before it moved them.
func (l *lease) in(state *topology.State, self topology.NodeID, now time.Duration, given slots.Set) *lease {
	next := &lease{state: state}
	next.shard, _ = state.ShardOf(self)
	gained := state.SlotsOf(next.shard.ID)
	if l != nil && l.state.Cluster == state.Cluster {
		next.end, next.wallEnd = l.end, l.wallEnd
		next.gains = slices.DeleteFunc(slices.Clone(l.gains), func(g gain) bool { return g.from <= now })
		gained = gained.Subtract(keptSlots(l.state, state, next.shard.ID)).Subtract(given)
	}
	if wait := longestLeaseIn(state) * (100 + driftPercent) / 100; !gained.Empty() {
		next.gains = append(next.gains, gain{gained, now + wait})
	}
	return next
}

// keptSlots returns the slots that a shard has owned all the time from one configuration to a later
// one. Comparing the owners would miss a slot that has left and come back, but each move gives the
// slot a new copy.
func keptSlots(before, after *topology.State, shard topology.ShardID) (kept slots.Set) {
	for r, placement := range after.Placements() {
		if placement.Home.Shard != shard {
			continue
		}
		for old, was := range before.Placements() {
			if was.Home == placement.Home && old.First <= r.Last && r.First <= old.Last {
				kept.AddRange(slots.Range{First: max(old.First, r.First), Last: min(old.Last, r.Last)})
			}
		}
	}
	return kept
}

// leasing is a member's use of leases.
type leasing struct {
	// duration is Options.Lease.
	duration time.Duration
	// current is nil until the member has a view, and if duration is 0.
	current *lease
	// renewAt is when the next renewal is due.
	renewAt time.Duration
}

// Holds is [Member.Holds].
func (p *Process) Holds(key string) (epoch uint64, ok bool) {
	if p.mover != nil {
		return p.mover.gate.holds(key)
	}
	return p.lease().holds(key, p.host)
}

// lease returns the member's lease, or nil if it has none or has stopped.
func (p *Process) lease() *lease {
	if p.stopped {
		return nil
	}
	return p.leasing.current
}

// updateLease brings the lease up to the node's configuration.
func (p *Process) updateLease() {
	if l := &p.leasing; l.current == nil || l.current.state != p.node.State() {
		l.current = l.current.in(p.node.State(), p.node.ID(), p.host.Now(), p.mover.imported(p.node.State()))
	}
}

func (p *Process) renewalDeadline() time.Duration {
	if p.leasing.current == nil {
		return sim.Never
	}
	return p.leasing.renewAt
}

// renewLease begins a renewal if one is due. It does not wait for the earlier ones, which may be
// lost. If it fails, the next one follows.
func (p *Process) renewLease() {
	l, began, beganWall := &p.leasing, p.at.Now, p.at.Wall
	if began < p.renewalDeadline() {
		return
	}
	l.renewAt = began + l.duration/renewalsPerLease
	// A member with State serves a slot as soon as it gets it, so it needs a lease before.
	if p.owned().Empty() && p.mover == nil && !p.stalls.failing {
		return
	}
	p.stalls.onRenewalBegun(began)
	var change topology.Command = topology.SetSetting{Name: "member-renewal"} // it is never set
	if state := p.node.State(); longestLeaseIn(state) < l.duration {
		change = state.Guard(topology.SetSetting{Name: longestLease, Value: strconv.FormatInt(int64(l.duration), 10)})
	}
	cluster := p.node.State().Cluster
	p.node.ProposeWithOutcome(change, func(_ uint64, err error) {
		if err != nil || p.node.State().Cluster != cluster {
			return
		}
		p.updateLease()
		p.stalls.onRenewed(p.at.Now, l.current.end)
		if renewed := *l.current; began+l.duration > renewed.end {
			renewed.end, renewed.wallEnd = began+l.duration, beganWall+l.duration.Milliseconds()
			l.current = &renewed
		}
	})
}
