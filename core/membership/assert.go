package membership

import (
	"slices"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file asserts the invariants of the node log and of the way in which configurations are
// proposed and applied.

// asserts reports whether assertions run; see package marks.
func (n *Node) asserts() bool { return n.options.Marks != nil }

// Asserts makes the raft machine run its assertions too.
func (a *stateMachine) Asserts() bool { return a.asserts }

func (n *Node) assert(holds bool, invariant string, values ...uint64) {
	if !holds && n.asserts() {
		marks.FailAssertion(n, invariant, values)
	}
}

// assertAdvanced asserts what holds once the protocols have no work left.
func (n *Node) assertAdvanced() {
	n.assertLog()
	n.assertProposals()
	n.assert(n.raft.committed.machine == n.raft.machine, "the state machine sees the members of the current raft group")
	n.assert(!newer(n.raft.committed.state, n.state) || n.adoption.founding, "the committed version %d is applied",
		n.raft.committed.state.Version)
	n.assert(n.pull.deadline > n.at.Now && n.pull.peer.IsZero() == (n.pull.deadline == step.Never), "a pull ends at its timeout")
	for i := range n.requests.incoming {
		r := &n.requests.incoming[i]
		n.assert(r.version > n.state.Version && r.end > n.at.Now, "a peer's request waits only for its version, %d", r.version)
	}
	for i := range n.requests.outgoing {
		r := &n.requests.outgoing[i]
		awaits := r.version == 0 || r.version > n.state.Version
		n.assert(awaits && r.end > n.at.Now, "a request ends once its version %d is applied, or at its timeout", r.version)
	}
}

func (n *Node) assertLog() {
	l := &n.log
	n.assert(!n.canSend || l.persisted >= l.bootPosition, "the node sends only once its boot, record %d, is durable", l.bootPosition)
	n.assert(l.released <= l.nodeRecord && (l.restart == 0 || l.released <= l.restart),
		"the release before %d has kept the node record %d and raft's checkpoint %d", l.released, l.nodeRecord, l.restart)
	n.assert(len(l.unsynced) == 0 || l.unsynced[0].position > l.persisted, "raft knows as soon as its record is durable")
	awaitsDisk := l.err == nil && n.adoption.position > l.persisted
	n.assert(n.adoption.state == nil || awaitsDisk, "a configuration waits only for its record, %d", n.adoption.position)
	n.assert(!n.adoption.founding || n.adoption.state != nil, "a node founds a cluster only until it has applied it")
	n.assert(n.join.abortPosition == 0 || n.join.abortPosition > l.persisted, "a join ends once its abort is durable")
	if l.err != nil || !n.started {
		return
	}
	last, newest := &l.asserted, n.adoption.newest(n.state)
	n.assert(sameGroup(last.State, newest), "a restart finds the node in its raft group")
	n.assert(last.State.Format() >= newest.Format(), "an earlier release would refuse the node record once the format level has risen")
	n.assert(last.dataLog.ID == n.DataLog.ID && (last.dataLog.Cut || !n.DataLog.Cut), "a restart knows the data log, and whether it is cut")
	joins := n.join.attempt != nil && !n.join.attempt.ended
	n.assert((last.attempt != nil) == joins, "a restart continues a join exactly if it has not ended")
}

func (n *Node) assertProposals() {
	pending := n.proposals.pending
	n.assert(n.log.err == nil || len(pending) == 0, "no proposal waits for a log that has failed")
	if len(pending) == 0 {
		n.assert(!n.voting.proposing && !n.releases.busy && len(n.join.hosting) == 0, "what waits for a proposal has one pending")
		n.assert(!n.registration.proposing || len(n.requests.outgoing) > 0, "a registration is pending here or at a peer")
	}
	n.assert(len(n.releases.waiting) == 0 || n.releases.busy, "a release of slots waits only for the attempt before it")
	for i, p := range pending {
		awaits := (p.barrier && i > 0) || (p.version > n.state.Version && p.deadline > n.at.Now)
		n.assert(!p.committed || awaits, "a proposal completes once its version %d is applied, or at its timeout", p.version)
	}
	for _, f := range n.releases.freezes {
		proposed := slices.ContainsFunc(pending, func(p *proposal) bool { return p.id == f.id })
		n.assert(proposed || f.cancelAt != step.Never, "slots stay frozen only for an attempt that is pending or will be cancelled")
		served := f.slots.Subtract(n.releases.slots)
		n.assert(served.Empty(), "the node serves no frozen slot")
	}
}

// assertInstall asserts that a configuration may replace the current one.
func (n *Node) assertInstall(state *topology.State) {
	_, member := state.Node(n.self)
	n.assert(member, "a node applies only a configuration that has it, unlike version %d", state.Version)
	n.assert(sameGroup(state, n.raft.committed.state), "version %d is of the node's raft group", state.Version)
	n.assert(state.Cluster != n.state.Cluster || newer(state, n.state), "version %d is newer than the current one", state.Version)
	if sameGroup(state, n.state) {
		n.assert(state.Format() >= n.state.Format(), "the format level does not fall in version %d", state.Version)
	} else {
		durable := n.adoption.position <= n.log.persisted || n.log.err != nil
		n.assert(durable, "the node enters another raft group only once record %d is durable", n.adoption.position)
		n.assert(len(n.raftPeers.senders) == 0, "no raft ID of the former group is remembered")
		retired := n.retired.highest(state.Cluster, state.Generation)
		n.assert(n.raft.machine.HighestID() >= retired, "a node that returns to a group never uses its raft ID %d again", retired)
	}
}

// assertInstalled asserts that nothing refers to an earlier configuration.
func (n *Node) assertInstalled() {
	isMember := func(id wire.NodeID) bool { _, ok := n.state.Node(id); return ok }
	n.assert(n.stamp == n.state.Stamp() && n.updates.archive.Has(n.stamp), "peers learn of the new version, and get deltas from it")
	n.assert(!n.bootstrap.pending || n.state.AssignedSlots() == 0, "the node does not take the slots of a cluster that has some")
	peers, nodes := n.peerVersions.members, n.state.Nodes() // both are sorted
	for i := 0; i < len(nodes) && len(peers) > 0; i++ {
		if nodes[i].ID == peers[0].node {
			peers = peers[1:]
		}
	}
	n.assert(len(peers) == 0, "only the versions of members are remembered")
	for _, late := range n.propagation.late {
		n.assert(isMember(late.node), "only a member counts as late")
	}
}

// assertRecord asserts that the node could boot from a record, and keeps it for assertLog.
func (n *Node) assertRecord(record *Record) {
	n.log.asserted = *record
	_, member := record.State.Node(record.Node)
	n.assert(n.log.err == nil, "nothing is appended to a log that has failed")
	n.assert(member && record.Boot >= n.boot, "a node record has this boot, and a configuration with the node")
	n.assert(record.State.Cluster != n.state.Cluster || !newer(n.state, record.State), "the recorded version %d is not outdated",
		record.State.Version)
}

// assertVoters asserts that the node may propose these voters.
func (n *Node) assertVoters(voters []wire.NodeID) {
	n.assert(!n.voting.proposing && !n.Joining(), "a node proposes one change of the voters at a time, and none while it joins")
	n.assert(len(voters) > 0 && !slices.Equal(voters, n.state.Voters()), "the proposed voters are a change")
	for _, id := range voters {
		_, member := n.state.Node(id)
		n.assert(member, "the proposed voters are members")
	}
}

// assertMeet asserts that the node can stand by a request to join, or to abort a join.
func (n *Node) assertMeet(m *meetMessage) {
	if m.kind != meetJoin && m.kind != meetAbort {
		return
	}
	a := n.join.attempt
	n.assert(len(n.state.Nodes()) == 1 && n.hasLoaded(), "only a single node that knows its keys asks to join")
	n.assert(n.log.err == nil && a.recordAt <= n.log.persisted, "a join is requested only once its record, %d, is durable", a.recordAt)
	n.assert(!a.ended && !a.joined && a.aborting == (m.kind == meetAbort), "a node asks only for the outcome that it still wants")
}
