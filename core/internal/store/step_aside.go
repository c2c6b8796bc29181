package store

import (
	"errors"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file takes a node out of its shard's way when it shuts down or its disk fails:
//
//	primary ─hands over─► in-sync replica ─asks to leave─► replica that no write waits for
//
// A node with a failed disk takes the second step only if it cannot store entries: it can if just
// its node log has failed.

// fitness returns how far the node can do its work as a member of its shard.
func (s *Store) fitness() replication.Fitness {
	nodeLogFailed := s.cluster.LogFailure() != nil
	switch {
	case s.Status.LogFailed, nodeLogFailed && !s.canAck():
		return replication.Stalled
	case s.leaving:
		return replication.Stopping
	case nodeLogFailed:
		return replication.Impaired
	}
	return replication.Fit
}

// reportFitness passes the node's fitness to the machine, and makes a primary resign if it cannot
// accept or commit writes.
func (s *Store) reportFitness() {
	fitness := s.fitness()
	s.machine.SetFitness(fitness)
	if s.Status.Primary && fitness == replication.Stalled {
		s.marks.HitIf(s.Resign("its disk has failed") == nil, marks.FailedDiskResigned)
	}
}

// Resign makes a primary hand over to its best replica; see replication.Machine.Resign. It does not
// begin without a majority of the voters, because the primary would give up its lease in vain.
func (s *Store) Resign(why string) error {
	if s.machine == nil || !s.HasQuorum() {
		return replication.ErrNotDecidable
	}
	return s.machine.Resign(s.at.Now, why)
}

// HasQuorum reports whether a majority of the voters can vote, as far as this node knows.
func (s *Store) HasQuorum() bool {
	return s.cluster.State().HasQuorum(func(id wire.NodeID) bool {
		return s.cluster.Health(id) != topology.Failed && (id != s.cluster.ID() || s.cluster.LogFailure() == nil)
	})
}

// SetLeaving sets whether the node is about to shut down.
func (s *Store) SetLeaving(leaving bool) { s.leaving = leaving }

// StepAside takes a leaving node's next step. It reports whether the node should wait, because its
// shard still depends on it and that can change.
func (s *Store) StepAside() bool {
	if s.machine == nil || !s.cluster.BootDurable() || !s.HasQuorum() {
		return false
	}
	if s.machine.PrimaryTerm() == 0 {
		return s.machine.AwaitsRemoval() || s.machine.TakesOver()
	}
	err := s.Resign("it is shutting down")
	return err == nil || errors.Is(err, replication.ErrNotInSync)
}
