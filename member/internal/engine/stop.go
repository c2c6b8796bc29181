package engine

import (
	"context"
	"errors"
	"time"

	"github.com/ember-cluster/ember/core/replication"
)

// This file has what Close does with Options.Replicas.

// stepAside waits until the member's shard goes on without it.
func (m *Member) stepAside() {
	const interval, limit = 5 * time.Millisecond, 3 * time.Second
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for end := time.Now().Add(limit); time.Now().Before(end); <-ticker.C {
		needed := false
		_ = m.do(func(p *Process) { p.step(func() { needed = p.replicator.prepareToStop() }) }) // it may have stopped
		if !needed {
			return
		}
	}
}

// prepareToStop takes the next step of a planned stop, and reports whether the shard still needs
// the member: to hand over, to acknowledge entries until it has left the in-sync set, or to pass on
// raft's leadership.
func (r *replicator) prepareToStop() (needed bool) {
	if r.machine == nil {
		return false
	}
	r.stopping = true
	r.reportCondition()
	return r.local.duties.StepAside() || r.local.duties.PassLeadership()
}

// holdsState reports whether the member is in sync in a shard that has slots.
func (r *replicator) holdsState() bool {
	state := r.local.node.State()
	return r.machine != nil && state.HasCopies(r.shard.ID) && hasCopy(state, &r.shard, r.local.node.ID())
}

// warnOfLoss logs if the shard's state may end with this member, which stops now.
func (r *replicator) warnOfLoss() {
	if !r.holdsState() || r.isDurable() {
		return
	}
	l := r.local
	owned := l.node.State().SlotsOf(r.shard.ID).String()
	switch {
	case l.liveCopies(&r.shard) <= 1:
		l.logger.Warn("the member stops with the last live copy of its shard's state", "slots", owned)
	case r.term != 0:
		l.logger.Warn("the primary stops without a successor, so the state is lost if its replicas stop too", "slots", owned)
	}
}

// applyRest runs the replicator's once the runner has stopped.
func (m *Member) applyRest() {
	m.stoppedStats.Lock()
	defer m.stoppedStats.Unlock()
	m.process.replicator.applyRest()
}

// applyRest gives the service of a stopped replica the entries that it has acknowledged. Without a
// majority of the voters it could not take over, which would have done that, and its service may
// have the only copy. It may not have noticed that loss yet, so being still in sync is enough.
func (r *replicator) applyRest() {
	if !r.holdsState() && !r.divergence.isRepairing {
		return
	}
	r.machine.EachPending(func(_ replication.Position, e replication.Entry) { r.Apply(e) })
	if err := r.applier.drain(); err != nil {
		r.local.logger.Error("the service lacks some of the shard's writes", "cause", err)
		return
	}
	r.isComplete = true
}

// drain works off the queue of a member that has stopped.
func (a *applier) drain() error {
	if t := a.attempt; t != nil && t.ended.Load() {
		a.finish(t)
	}
	if a.idle() {
		return nil
	}
	for _, t := range a.runner.tasks {
		if !t.ended.Load() {
			return errors.New(t.latestCall().String() + " has not returned")
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), a.runner.service.Timeout)
	defer cancel()
	return a.workOff(ctx)
}
