// Package proposals checks that the nodes behave as if a proposed change might commit, as long as
// it can. A proposal whose outcome is unknown can commit at any later time, so these checks do not
// wait for one that does:
//
//	a new member of the in-sync set   the primary needs it for commits and for the lease
//	the abort of an import            the target accepts no keys
//	SETSLOT NODE                      the source has no keys
//	DELSLOTS                          the owner does not serve the slots
//
// And no part of a node goes on waiting for a proposal that has ended.
package proposals

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Watch subscribes the package's checks to a run.
func Watch(cluster *monitor.Cluster) {
	watchReleases(cluster)
	proposals := &proposalAccount{}
	cluster.Watched.Subscribe(func(m *monitor.Monitor) {
		b := &boot{Monitor: m, proposals: proposals}
		m.Proposes.Subscribe(b.record)
		m.Stepped.Subscribe(b.checkProposals)
	})
}

// boot checks one boot of a node.
type boot struct {
	*monitor.Monitor
	proposals *proposalAccount
	// forwards is set once the node log has failed. From then on the node may send its proposals
	// through a peer, and checkProposals cannot see whether one is pending.
	forwards bool
}

// proposalAccount has the proposals of all nodes and boots that would change the newest
// configuration.
type proposalAccount struct {
	pending []topology.Command
	// triedOn is that configuration.
	triedOn *topology.State
}

// record is called when the node proposes a change.
func (b *boot) record(change topology.Command) {
	switch c := change.(type) {
	case topology.Reconfigure:
		own, _ := b.State().Shard(c.Shard)
		joins := func(r topology.InSyncReplica) bool { return !slices.Contains(own.InSync, r.Node) }
		// Of the unclean changes, only a replica's answer to an offer must keep the primary's
		// writes.
		offered := slices.ContainsFunc(b.Received, func(message tap.Message) bool { return message.Kind == tap.Offer })
		if (c.Unclean && !offered) || !slices.ContainsFunc(c.InSync, joins) {
			return
		}
	case topology.CloseImports:
		if b.forgetsTarget(&c) {
			return
		}
	case topology.TransferSlots:
	default:
		return
	}
	a := b.proposals
	a.pending = append(a.pending, change)
	a.triedOn = nil
}

// forgetsTarget reports whether the node proposes the change to forget another node, the target's
// primary. That primary cannot know of the proposal, and the operator has given up its keys.
func (b *boot) forgetsTarget(change *topology.CloseImports) bool {
	target, _ := b.State().Shard(change.Target)
	primary := b.Run.Latest(target.Primary)
	return target.Primary != b.ID() && primary != nil && b.Run.Leaving[primary.Index]
}

// checkProposals checks a node after each step.
func (b *boot) checkProposals(*facts.Step) {
	a := b.proposals
	// A node whose log has failed forwards its proposals, and Idle does not count those.
	b.forwards = b.forwards || b.Driver.LogFailed(core.NodeLog)
	if b.AwaitsProposal() && !b.ExcusesUnder(spec.Proposals, spec.FailedNodeLog.If(b.forwards)) && b.Idle() {
		b.Failf("pending proposal", "waits for the outcome of a proposal, but has none pending")
	}
	if len(a.pending) == 0 || (b.Now.Repl != nil && b.Now.Term == 0) {
		return
	}
	newest := b.Run.LastCommitted(b.State())
	own := b.Shard()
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
	if current, _ := newest.Shard(own.ID); current.Primary != b.ID() {
		return
	}
	for _, change := range a.pending {
		switch c := change.(type) {
		case topology.Reconfigure:
			b.checkProposedMembers(&c)
		case topology.CloseImports:
			// A loading node accepts no keys, and has yet to check whether it reuses a boot number.
			if slot, _ := c.Slots.Next(0); c.Target == own.ID && b.Imports(slot) && !b.Loading() {
				b.Failf("pending proposal", "accepts keys of slot %d, although %v can still commit", slot, change)
			}
		case topology.TransferSlots:
			if slot, _ := c.Slots.Next(0); c.Source == own.ID && b.ServesKeys() && b.Space().Count(slot) > 0 && b.KeptKeys() {
				b.Failf("pending proposal", "has keys of slot %d, although %v can still commit", slot, change)
			}
		}
	}
}

// checkProposedMembers checks a primary while a proposal that adds members can still commit. (R2)
func (b *boot) checkProposedMembers(change *topology.Reconfigure) {
	now := &b.Now
	if change.Shard != now.Shard.ID || change.Epoch != now.Epoch || change.Revision != now.Shard.Revision {
		return
	}
	for _, listed := range change.InSync {
		if slices.Contains(now.Shard.InSync, listed.Node) || !slices.Contains(now.Shard.Members, listed.Node) {
			continue
		}
		p := b.Peer(listed.Node, now.Epoch)
		if now.Committed > p.Durable || now.Repl.Status().Confirmed > p.Stamp || !now.Repl.NeedsAcks() {
			b.Failf("pending proposal", "commits or keeps its lease without %s, although %v can still commit",
				b.Run.NameOf(listed.Node), change)
		}
	}
}
