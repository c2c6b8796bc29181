package engine

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// A divergence tracks whether a replica's state differs from its primary's. Such a state is never
// served, unless Options.AcceptDivergence is set:
//
//	found by           the member
//	a replay           does not start
//	a replica          does not take over, leaves the in-sync set and asks for a full sync
//	a new primary      stops, so that another member takes over
//
// The replicas of a shard take turns with their repairs, and one stays in the set while the shard needs
// it to accept writes. If the results keep differing, a repair does not help, and a replica that is always
// out of sync would protect nothing. After a few repairs it therefore stays in the set between one repair
// and the next, where it still stores the entries.
type divergence struct {
	// differs is set if a result has differed since the state was last replaced, first at foundAt.
	differs bool
	foundAt time.Duration
	// slots are those in which one has, so that each is logged once.
	slots slots.Set
	// paidAt is when the repairs so far will have used up one repairInterval each.
	paidAt time.Duration
	// isRepairing is set during the full sync of a repair. Each slot has its old value or its new one meanwhile.
	isRepairing bool
	// needsRewrite is set from when a primary accepts its state until a rewrite of it begins.
	needsRewrite bool
	// isExpected keeps a divergence from failing a simulated run. Only tests set it.
	isExpected bool
}

const (
	// A replica makes promptRepairs repairs at once, and then one in each repairInterval.
	promptRepairs  = 3
	repairInterval = time.Minute
	// repairTurn is how long a replica waits for each one before it, which has left the set by then.
	repairTurn = 250 * time.Millisecond
	// divergedDelay is for how many beats a replica that differs lets the others take over first, if it may at all.
	divergedDelay = 5
)

// wantsRepair reports whether the replica should fetch the state again now.
func (r *replicator) wantsRepair() bool {
	d := &r.divergence
	return d.differs && r.local.at.Now >= d.paidAt-(promptRepairs-1)*repairInterval
}

// clear is called when the state is replaced, or becomes the one that counts.
func (d *divergence) clear() { d.slots, d.differs = slots.Set{}, false }

// onDiverged is called when Apply has had another result here than at the primary. That fails a
// simulated run.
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

// refusal returns the error with which a member stops instead of serving a state that differs.
func (d *divergence) refusal() error {
	return fmt.Errorf("in slot %v, Apply gives another result than it did when the entry was written, so the state is wrong. "+
		"Most likely Apply has changed or depends on the time, chance or a map's order, or Export and Import lose a part of the state. "+
		"Run the code that wrote the entry, or move the files %s* out of the directory if another member has the state. "+
		"To serve the state as it is, set Options.AcceptDivergence", d.slots, dataLogName)
}

// repair asks for a full sync if the state differs. A primary has nobody to ask.
func (r *replicator) repair() {
	d, now := &r.divergence, r.local.at.Now
	switch {
	case d.differs && r.term != 0 && r.local.acceptsDivergence:
		d.clear()
		d.needsRewrite = true
	case d.differs && r.term != 0:
		r.local.fatal = d.refusal()
	case r.wantsRepair():
		r.machine.AskForFullSync(now-d.foundAt, repairTurn) // the next step asks again if it must
	}
}

// onFullSync is called for the first page of a full sync.
func (r *replicator) onFullSync() {
	if d := &r.divergence; d.differs {
		d.paidAt = max(d.paidAt, r.local.at.Now) + repairInterval
		d.isRepairing = true
		r.local.stats.Repairs++
		r.local.logger.Warn("the member fetches the shard's state again, because its own differs")
	}
}
