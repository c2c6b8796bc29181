package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: as long as a proposed change can still commit, the nodes behave as if it might. A
// proposal whose outcome is unknown can commit at any later time, so these checks do not wait for
// one that does:
//
//	a new member of the in-sync set   the primary needs it for commits and for the lease
//	the abort of an import            the target accepts no keys
//	SETSLOT NODE                      the source has no keys
//
// And no part of a node goes on waiting for a proposal that has ended.

// proposalAccount has the proposals of all nodes and boots that would change the newest
// configuration.
type proposalAccount struct {
	pending []topology.Command
	// triedOn is that configuration.
	triedOn *topology.State
}

// Proposed is called by the node when it proposes a change.
func (d *driver) Proposed(change topology.Command) {
	switch c := change.(type) {
	case topology.Reconfigure:
		d.monitor.checkRenewal(&c)
		if own, _ := d.node.State().Shard(c.Shard); !slices.ContainsFunc(c.InSync, func(r topology.InSyncReplica) bool { return !slices.Contains(own.InSync, r.Node) }) {
			return
		}
	case topology.CloseImports, topology.TransferSlots:
	default:
		return
	}
	a := &d.cluster.promises.proposals
	a.pending = append(a.pending, change)
	a.triedOn = nil
}

// checkRenewal checks a restarted primary that proposes to continue with its log. It must not if a
// replica has applied more, because its directory is then an older copy. (R8)
func (m *monitor) checkRenewal(change *topology.Reconfigure) {
	now := &m.now
	renews := !change.Unclean && change.Primary == m.d.node.ID() && change.Epoch == now.shard.Epoch
	restartedWithLog := now.term > 0 && now.epoch == 0 && now.end.Epoch > 0
	if !renews || !restartedWithLog {
		return
	}
	for _, id := range now.shard.Members {
		if applied := m.peer(id, now.shard.Epoch).last.Applied; facts.Precedes(now.end, applied) {
			m.fail("intact log", "continues as the primary at %v, although %s has answered that it has applied %v",
				now.end, m.nameOf(id), applied)
		}
	}
}

// checkProposals checks a node after each step.
func (m *monitor) checkProposals() {
	node, a := m.d.node, &m.d.cluster.promises.proposals
	// A node whose log has failed forwards its proposals, and Idle does not count those.
	m.forwards = m.forwards || m.d.nodeLog.failure != nil
	if !m.forwards && core.Inspect(node).AwaitsProposal() && node.Idle() {
		m.fail("pending proposal", "waits for the outcome of a proposal, but has none pending")
	}
	if len(a.pending) == 0 || (m.now.repl != nil && m.now.term == 0) {
		return
	}
	newest := m.d.cluster.facts.LastCommitted(node.State())
	own, _ := node.State().ShardOf(node.ID())
	if newest == nil || newest.AssignedSlots() == 0 { // the node has left the cluster
		return
	}
	if a.triedOn != newest {
		a.triedOn = newest
		a.pending = slices.DeleteFunc(a.pending, func(change topology.Command) bool {
			_, result := newest.Apply(change)
			return !result.Changed
		})
	}
	if current, _ := newest.Shard(own.ID); current.Primary != node.ID() {
		return
	}
	for _, change := range a.pending {
		switch c := change.(type) {
		case topology.Reconfigure:
			m.checkProposedMembers(&c)
		case topology.CloseImports:
			if slot, _ := c.Slots.Next(0); c.Target == own.ID && node.Imports(slot) {
				m.fail("pending proposal", "accepts keys of slot %d, although %v can still commit", slot, change)
			}
		case topology.TransferSlots:
			if slot, _ := c.Slots.Next(0); c.Source == own.ID && m.d.servesKeys() && node.Space().Count(slot) > 0 && m.d.keptKeys() {
				m.fail("pending proposal", "has keys of slot %d, although %v can still commit", slot, change)
			}
		}
	}
}

// checkProposedMembers checks a primary whose proposal to add members can still commit. (R2)
func (m *monitor) checkProposedMembers(change *topology.Reconfigure) {
	now := &m.now
	if change.Unclean || change.Shard != now.shard.ID || change.Epoch != now.epoch ||
		change.Revision != now.shard.Revision {
		return
	}
	for _, listed := range change.InSync {
		if slices.Contains(now.shard.InSync, listed.Node) || !slices.Contains(now.shard.Members, listed.Node) {
			continue
		}
		p := m.peer(listed.Node, now.epoch)
		if now.committed > p.durable || now.repl.Confirmed() > p.stamp || !now.repl.NeedsAcks() {
			m.fail("pending proposal", "commits or keeps its lease without %s, although %v can still commit",
				m.nameOf(listed.Node), change)
		}
	}
}

// keptKeys reports whether the node's shard has had no loss that can bring back a key whose removal
// was durable.
func (d *driver) keptKeys() bool {
	own, _ := d.node.State().ShardOf(d.node.ID())
	return d.monitor.trusted() &&
		!d.cluster.oracle.Excuses(spec.SoleCopy, spec.Case{Shard: own.ID, To: d.cluster.World.Now()})
}
