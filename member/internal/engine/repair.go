package engine

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// A divergence tracks whether a replica's state differs from its primary's. Such a replica must not
// take over, so it leaves the in-sync set and asks for a full sync. The replicas of a shard take
// turns, and one stays in the set while the shard needs it to accept writes.
//
// If the results keep differing, a repair does not help, and a replica that is always out of sync
// would protect nothing. After a few repairs it therefore stays in the set between one repair and the
// next, as the last choice for a takeover.
type divergence struct {
	// differs is set if a result has differed since the state was last replaced, first at foundAt.
	differs bool
	foundAt time.Duration
	// slots are those in which one has, so that each is logged once.
	slots slots.Set
	// paidAt is when the repairs so far will have used up one repairInterval each.
	paidAt time.Duration
	// isExpected keeps a divergence from failing a simulated run. Only tests set it.
	isExpected bool
}

const (
	// A replica makes promptRepairs repairs at once, and then one in each repairInterval.
	promptRepairs  = 3
	repairInterval = time.Minute
	// repairTurn is how long a replica waits for each one before it, which has left the set by then.
	repairTurn = 250 * time.Millisecond
	// divergedDelay is for how many beats a replica that differs lets the others take over first.
	divergedDelay = 5
)

// wantsRepair reports whether the replica should fetch the state again now. A shard's only replica never
// does, because the primary would have the only copy meanwhile, and a state that differs is better than none.
func (r *replicator) wantsRepair() bool {
	d, hasPeer := &r.divergence, r.local.replicas > 1
	return d.differs && hasPeer && r.local.at.Now >= d.paidAt-(promptRepairs-1)*repairInterval
}

// clear is called when the state is replaced, or becomes the one that counts.
func (d *divergence) clear() { d.slots, d.differs = slots.Set{}, false }

// onDiverged is called when Apply has had another result here than at the primary. That fails a
// simulated run. A real member goes on, because the cause would stop all replicas at once.
func (r *replicator) onDiverged(slot slots.Slot) {
	l, d := r.local, &r.divergence
	err := fmt.Errorf("Apply is not deterministic: in slot %d, its result at a replica differs from that at the primary", slot)
	if !d.isExpected {
		l.failSimulation("deterministic Apply", err)
	}
	l.stats.Failures++
	l.stats.LastFailure = err
	if !d.slots.Contains(slot) {
		d.slots.Add(slot)
		l.logger.Error("the member's state may differ from its primary's", "cause", err)
	}
	if !d.differs {
		d.differs, d.foundAt = true, l.at.Now
	}
}

// repair asks for a full sync if the state differs. A primary has nobody to ask.
func (r *replicator) repair() {
	d, now := &r.divergence, r.local.at.Now
	switch {
	case d.differs && r.term != 0:
		d.clear()
	case r.wantsRepair():
		r.machine.AskForFullSync(now-d.foundAt, repairTurn) // the next step asks again if it must
	}
}

// onFullSync is called for the first page of a full sync.
func (r *replicator) onFullSync() {
	if d := &r.divergence; d.differs {
		d.paidAt = max(d.paidAt, r.local.at.Now) + repairInterval
		r.local.stats.Repairs++
		r.local.logger.Warn("the member fetches the shard's state again, because its own differs")
	}
}
