package shardhost

import (
	"errors"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// HasQuorum reports whether a majority of the voters can vote, as far as this node knows.
func (h *Host) HasQuorum() bool {
	cluster := h.node.Cluster
	return cluster.State().HasQuorum(func(id wire.NodeID) bool {
		return h.isLive(id) && (id != cluster.ID() || cluster.LogFailure() == nil)
	})
}

func (h *Host) isLive(id wire.NodeID) bool { return h.node.Cluster.Health(id) != topology.Failed }

// Resign makes a primary hand over to its best replica; see replication.Machine.Resign. It does not
// begin without a majority of the voters, because the primary would give up its lease in vain.
func (h *Host) Resign(why string) error {
	if h.machine == nil || !h.HasQuorum() {
		return replication.ErrNotDecidable
	}
	return h.machine.Resign(h.node.At.Now, why)
}

// Cede is Resign for a replica that is as good as the primary; see replication.Machine.Cede.
func (h *Host) Cede(successor wire.NodeID, why string) error {
	if h.machine == nil || !h.HasQuorum() {
		return replication.ErrNotDecidable
	}
	return h.machine.Cede(h.node.At.Now, successor, why)
}

// StepAside takes the next step of a node that is about to stop, and whose fitness says so. It
// reports whether the node should wait, because its shard still depends on it and that can change.
func (h *Host) StepAside() bool {
	if h.machine == nil || !h.node.Cluster.BootDurable() || !h.HasQuorum() {
		return false
	}
	if h.machine.PrimaryTerm() == 0 {
		return h.machine.AwaitsRemoval() || h.machine.TakesOver()
	}
	err := h.Resign("it is shutting down")
	return err == nil || errors.Is(err, replication.ErrNotInSync)
}

// PassLeadership makes raft's leader transfer that role to a live voter. It reports whether this
// node still leads, and a transfer is in progress.
func (h *Host) PassLeadership() bool {
	return h.node.Cluster.Consensus().Resign(h.node.At.Now, h.isLive)
}
