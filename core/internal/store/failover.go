package store

import (
	"errors"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file runs CLUSTER FAILOVER. A request is repeated until the configuration shows its outcome,
// because the primary may refuse or miss it, and a proposal may lose a race.

// failoverRequest is a CLUSTER FAILOVER that has no outcome yet.
type failoverRequest struct {
	mode command.Failover
	// before is the shard when the command ran.
	before         topology.Shard
	began, retryAt time.Duration
	// done receives the outcome. It is nil if no client waits.
	done membership.Outcome
}

const (
	errNoQuorum command.Error = "ERR A failover needs a majority of the voters, and too many of them have failed. " +
		"Start them, or if they are lost for good, stop the other nodes and run 'embernode recover'"
	errNotInSync  command.Error = "ERR This replica is not in sync. Wait until it is, or accept the loss of writes with CLUSTER FAILOVER TAKEOVER"
	errStarting   command.Error = "ERR This replica has just started, and the voters have not registered that yet. Try again"
	errIncomplete command.Error = "ERR This replica has not finished its full sync, so it has no complete copy of the data"
	errNoProposal command.Error = "ERR This replica cannot propose a failover now. Try again"
	errLeaving    command.Error = "ERR This replica is shutting down, or its disk has failed"
	errOvertaken  command.Error = "ERR Another node has become the primary, or this node has left the shard"
	errRevised    command.Error = "ERR The shard's in-sync set has changed meanwhile, so its primary may be alive"
	errNoHandover command.Error = "ERR The failover has timed out, but may still complete. If the primary does not answer, use CLUSTER FAILOVER FORCE"
	errUndecided  command.Error = "ERR The failover has timed out, but may still complete. It needs a majority of the voters. " +
		"If they are lost for good, stop the other nodes and run 'embernode recover'"
)

// FailOver begins CLUSTER FAILOVER on a replica, or TAKEOVER on a restarted primary.
func (s *Store) FailOver(mode command.Failover) error {
	switch {
	case s.machine == nil && s.Status.Replica():
		return errStarting
	case s.machine == nil:
		return replication.ErrNotDecidable
	case mode == command.Resignation:
		s.dirty.Cluster = true
		return s.Resign("a client has sent SENTINEL FAILOVER")
	case s.Status.Primary && (mode != command.Takeover || !s.Status.Recovering):
		return replication.ErrIsPrimary
	case !s.HasQuorum():
		return errNoQuorum
	case mode != command.Takeover && !s.machine.InSync():
		return errNotInSync
	case mode == command.Coordinated && s.fitness() >= replication.Stopping:
		return errLeaving
	}
	own, _ := s.cluster.State().ShardOf(s.cluster.ID())
	request := failoverRequest{mode: mode, before: own, began: s.at.Now}
	switch err := s.attemptFailover(&request); {
	case errors.Is(err, replication.ErrNotInSync):
		return errNotInSync
	case errors.Is(err, replication.ErrIncomplete):
		return errIncomplete
	case errors.Is(err, replication.ErrNotDecidable):
		return errNoProposal
	case err != nil:
		return err
	}
	s.failovers, s.dirty.Cluster = append(s.failovers, request), true
	return nil
}

// AwaitFailover passes the outcome of the failover that has just begun to done.
func (s *Store) AwaitFailover(done membership.Outcome) { s.failovers[len(s.failovers)-1].done = done }

// attemptFailover makes the next attempt. FORCE first asks a live primary to hand over, because
// clients would otherwise wait for the grace period.
func (s *Store) attemptFailover(r *failoverRequest) error {
	lease := s.options.Replication.Lease
	r.retryAt = s.at.Now + lease/4
	switch {
	case r.mode == command.Takeover && (s.at.Now == r.began || s.Status.Replica() && !s.machine.TakesOver()):
		return s.machine.TakeOver()
	case r.mode == command.Takeover:
	case r.mode == command.Forced && (s.at.Now >= r.began+lease/2 || s.cluster.Health(r.before.Primary) == topology.Failed):
		return s.machine.Force()
	default:
		s.cluster.Send(r.before.Primary, wire.KindReplication, []byte{handoverRequest})
	}
	return nil
}

// advanceFailovers ends the requests that have an outcome, and repeats the others.
func (s *Store) advanceFailovers() {
	for i := 0; i < len(s.failovers); {
		ended, err := s.advanceFailover(&s.failovers[i])
		if !ended {
			i++
			continue
		}
		done := s.failovers[i].done
		if s.failovers = slices.Delete(s.failovers, i, i+1); done != nil {
			done(s.cluster.State().Version, err)
			s.dirty.Replies = true
		}
	}
}

func (s *Store) advanceFailover(r *failoverRequest) (ended bool, err error) {
	own, _ := s.cluster.State().ShardOf(s.cluster.ID())
	restarted, late := r.before.Primary == s.cluster.ID(), s.at.Now >= r.began+s.DecisionTimeout()
	switch {
	case own.ID != r.before.ID:
		return true, errOvertaken
	case restarted && (own.Primary != r.before.Primary || s.machine.Epoch() > 0), !restarted && own.Primary == s.cluster.ID():
		return true, nil
	case own.Primary != r.before.Primary:
		return true, errOvertaken
	// The operator accepted the loss of what the replica lacked then. Since that, a live primary
	// may have removed it from the in-sync set and acknowledged more.
	case r.mode == command.Takeover && !restarted && own.Revision != r.before.Revision:
		return true, errRevised
	case s.at.Now < r.retryAt:
	case late && r.mode == command.Coordinated && !s.machine.TakesOver():
		return true, errNoHandover
	case late:
		return true, errUndecided
	case r.mode != command.Takeover && !s.machine.InSync():
		return true, errNotInSync
	default:
		_ = s.attemptFailover(r) // if this error persists, the request times out
	}
	return false, nil
}

func (s *Store) failoverDeadline() time.Duration {
	deadline := step.Never
	for i := range s.failovers {
		deadline = min(deadline, s.failovers[i].retryAt)
	}
	return deadline
}
