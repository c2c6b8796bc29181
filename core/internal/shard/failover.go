package shard

import (
	"errors"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file runs CLUSTER FAILOVER. A request is repeated until the configuration shows its outcome,
// because the primary may refuse or miss it, and a proposal may lose a race.

// Failovers changes the shard's primary on purpose: because a client asks for it, or because this
// node must step aside (step_aside.go).
type Failovers struct {
	requests []failoverRequest
	// leaving is set while the node prepares to shut down.
	leaving bool
	// clockAhead is set while the wall clock is far ahead of those of most other nodes.
	clockAhead bool
	// told is set while a client wants this node to be the primary; see handBack.
	told bool

	*member
	data  *dataLog
	dirty *env.Dirty
	marks *marks.Set
}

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
	errNotInSync command.Error = "ERR This replica is not in sync. Wait until it is, " +
		"or accept the loss of writes with CLUSTER FAILOVER TAKEOVER"
	errStarting   command.Error = "ERR This replica has just started, and the voters have not registered that yet. Try again"
	errIncomplete command.Error = "ERR This replica has not finished its full sync, so it has no complete copy of the data"
	errReverting  command.Error = "LOADING This node restarts to load the keys that it had before its unfinished full sync. Try again"
	errNoProposal command.Error = "ERR This replica cannot propose a failover now. Try again"
	errLeaving    command.Error = "ERR This replica is shutting down, or its disk has failed"
	errOvertaken  command.Error = "ERR Another node has become the primary, or this node has left the shard"
	errRevised    command.Error = "ERR The shard's in-sync set has changed meanwhile, so its primary may be alive"
	errNoHandover command.Error = "ERR The failover has timed out, but may still complete. " +
		"If the primary does not answer, use CLUSTER FAILOVER FORCE"
	errPrimaryRuns command.Error = "ERR The primary is running, and REPLICAOF NO ONE cannot detach its replica. " +
		"To switch roles, send CLUSTER FAILOVER. For a detached copy, start a new node on a dump"
	errUndecided command.Error = "ERR The failover has timed out, but may still complete. It needs a majority of the voters. " +
		"If they are lost for good, stop the other nodes and run 'embernode recover'"
)

// Begin starts CLUSTER FAILOVER on a replica, or TAKEOVER on a restarted primary. FORCE on a primary
// only records that a client wants it to stay one.
func (f *Failovers) Begin(mode command.Failover) error {
	switch {
	case mode == command.Forced && f.ownShard().Primary == f.cluster.ID():
		f.told = true
		return replication.ErrIsPrimary
	case f.machine == nil && f.Status.Replica():
		return errStarting
	case f.machine == nil:
		return replication.ErrNotDecidable
	case mode == command.Resignation:
		f.dirty.Cluster = true
		return f.Resign("a client has sent SENTINEL FAILOVER")
	case f.Status.Primary && (mode != command.Takeover || !f.Status.Recovering):
		return replication.ErrIsPrimary
	case !f.HasQuorum():
		return errNoQuorum
	case mode != command.Takeover && !f.machine.InSync():
		return errNotInSync
	case mode == command.Coordinated && f.fitness() >= replication.Stopping:
		return errLeaving
	}
	own := f.ownShard()
	request := failoverRequest{mode: mode, before: own, began: f.at.Now}
	switch err := f.attempt(&request); {
	case errors.Is(err, replication.ErrNotInSync):
		return errNotInSync
	case errors.Is(err, replication.ErrIncomplete):
		if _, reverts := f.machine.NeedsOldCopy(); reverts {
			return errReverting
		}
		return errIncomplete
	case errors.Is(err, replication.ErrNotDecidable):
		return errNoProposal
	case err != nil:
		return err
	}
	f.requests = append(f.requests, request)
	f.told = true
	f.dirty.Cluster = true
	return nil
}

// handBack makes a standby resign if it is the primary although no client has asked for that. Only
// a replica that is no standby can succeed it.
func (f *Failovers) handBack() {
	if f.told && len(f.requests) == 0 && f.ownShard().Primary != f.cluster.ID() {
		f.told = false
	}
	if !f.told && f.Status.Primary {
		_ = f.Resign("it was started with replicaof") // the next step tries again
	}
}

// Await passes the outcome of the failover that has just begun to done.
func (f *Failovers) Await(done membership.Outcome) { f.requests[len(f.requests)-1].done = done }

// attempt makes the next attempt. FORCE first asks a live primary to hand over, because
// clients would otherwise wait for the grace period.
func (f *Failovers) attempt(r *failoverRequest) error {
	lease := f.timing.Lease
	r.retryAt = f.at.Now + lease/4
	switch {
	case r.mode == command.Takeover && (f.at.Now == r.began || (f.Status.Replica() && !f.machine.TakesOver())):
		return f.machine.TakeOver()
	case r.mode == command.Takeover:
	case r.mode == command.Replacement: // see replacesPrimary
	case r.mode == command.Forced && (f.at.Now >= r.began+lease/2 ||
		f.cluster.Health(r.before.Primary) == topology.Failed):
		return f.machine.Force()
	default:
		f.cluster.Send(r.before.Primary, wire.KindReplication, []byte{handoverRequest})
	}
	return nil
}

// advance ends the requests that have an outcome, and repeats the others.
func (f *Failovers) advance() {
	for i := 0; i < len(f.requests); {
		ended, err := f.advanceRequest(&f.requests[i])
		if !ended {
			i++
			continue
		}
		done := f.requests[i].done
		f.requests = slices.Delete(f.requests, i, i+1)
		if done != nil {
			done(f.cluster.State().Version, err)
			f.dirty.Replies = true
		}
	}
}

func (f *Failovers) advanceRequest(r *failoverRequest) (ended bool, err error) {
	own := f.ownShard()
	restarted, late := r.before.Primary == f.cluster.ID(), f.at.Now >= r.began+f.DecisionTimeout()
	switch {
	case own.ID != r.before.ID:
		return true, errOvertaken
	case restarted && (own.Primary != r.before.Primary || f.machine.Epoch() > 0),
		!restarted && own.Primary == f.cluster.ID():
		return true, nil
	case own.Primary != r.before.Primary:
		return true, errOvertaken
	// The operator accepted the loss of what the replica lacked then. Since that, a live primary
	// may have removed it from the in-sync set and acknowledged more.
	case r.mode == command.Takeover && !restarted && own.Revision != r.before.Revision:
		return true, errRevised
	case r.mode == command.Replacement && f.heardPrimaryAfter(r.began+f.timing.Lease/4):
		return true, errPrimaryRuns
	case f.at.Now < r.retryAt:
	case late && r.mode == command.Coordinated && !f.machine.TakesOver():
		return true, errNoHandover
	case late:
		return true, errUndecided
	case r.mode != command.Takeover && !f.machine.InSync():
		return true, errNotInSync
	default:
		_ = f.attempt(r) // if this error persists, the request times out
	}
	return false, nil
}

// replacesPrimary reports whether a client waits for this replica to replace a primary that has failed.
// The machine then takes over by the rules of an automatic failover.
func (f *Failovers) replacesPrimary() bool {
	return slices.ContainsFunc(f.requests, func(r failoverRequest) bool { return r.mode == command.Replacement })
}

// heardPrimaryAfter reports whether a message of the primary has arrived at or after a time. The caller
// leaves a margin for the messages that the primary has sent before it failed.
func (f *Failovers) heardPrimaryAfter(at time.Duration) bool {
	return f.machine.HearsAt(at + f.timing.Lease) // a message counts for a lease
}

func (f *Failovers) deadline() time.Duration {
	deadline := step.Never
	for i := range f.requests {
		deadline = min(deadline, f.requests[i].retryAt)
	}
	return deadline
}
