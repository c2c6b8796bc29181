package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// leastNoticeTime is enough for a shard to go on without a member that has crashed.
const leastNoticeTime = 3 * time.Second

// WaitInSync waits until this member is in sync in a shard that takes writes, or no shard needs it. Report that your
// service is ready only then, because a rolling restart would otherwise stop the last member that
// has the state. It needs [Options.Replicas].
//
// It says nothing about other shards, and one member may be down. A spare waits at least for
// [Options.FailureTimeout] after its start, in case it replaces a member whose failure is not known yet.
// It also waits while another machine has all copies of a shard.
func (m *Member) WaitInSync(ctx context.Context) error {
	const interval = 20 * time.Millisecond
	for {
		var err error
		if m.do(func(p *Process) { err = p.CheckInSync() }) != nil {
			return ErrNotRunning
		}
		if err == nil || errors.Is(err, errNoReplicas) {
			return err
		}
		select {
		case <-time.After(interval):
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", err, ctx.Err())
		}
	}
}

// CheckInSync returns nil if [Member.WaitInSync] would return now, and otherwise says what that
// waits for.
func (p *Process) CheckInSync() error {
	r, state := p.replicator, p.node.State()
	own, _ := state.ShardOf(p.node.ID())
	// It may be the replacement of a member whose failure nobody has noticed yet.
	isNew := p.host.Now() < p.bootedAt+max(p.failureTimeout(), leastNoticeTime)
	switch {
	case p.placer == nil:
		return errNoReplicas
	case p.stopped || p.view == nil || !isFormed(state):
		return ErrNotRunning
	case p.weight == 0:
		return nil
	case !state.HasCopies(own.ID) && (isNew || slices.ContainsFunc(state.Shards(), p.placer.needsSpare)):
		return errors.New("member: the member has no state yet, and a shard may need it for a copy, or for one on another machine")
	case !isListed(&own, p.node.ID(), p.node.Boot()):
		return errors.New("member: the member is not in its shard's in-sync set yet")
	case r.machine == nil || !r.applier.idle():
		return errors.New("member: the service has yet to import the shard's state")
	case r.divergence.differs:
		return errors.New("member: the member's state differs from its primary's")
	case state.HasCopies(own.ID):
		return r.checkWritable()
	}
	return nil
}

// checkWritable returns nil if the member's shard takes writes, as far as the member can tell.
func (r *replicator) checkWritable() error {
	isPrimary := r.term != 0
	switch l := r.local; {
	case !r.hasEnoughInSync() || l.liveCopies(&r.shard) < l.timing.Minimum:
		return errors.New("member: a write needs a second member of the shard to be in sync")
	case isPrimary && !r.isLeased():
		return errors.New("member: the primary waits for the other members of its shard")
	case r.isLoading():
		return errors.New("member: the member has yet to load its slots")
	case !isPrimary && !r.machine.HearsAt(r.local.host.Now()):
		return errors.New("member: the shard's primary is silent")
	}
	return nil
}

// needsSpare reports whether a shard lacks a copy, or has all on one machine other than this member's.
func (pl *placer) needsSpare(shard topology.Shard) bool {
	state := pl.local.node.State()
	if !state.HasCopies(shard.ID) {
		return false
	}
	isApartFromPrimary := func(id topology.NodeID) bool {
		n, _ := state.Node(id)
		primary, _ := state.Node(shard.Primary)
		return n.Domain() != primary.Domain() || n.Host != primary.Host
	}
	isConfined := !slices.ContainsFunc(shard.InSync, isApartFromPrimary)
	return !pl.isComplete(&shard) || isConfined && isApartFromPrimary(pl.local.node.ID())
}
