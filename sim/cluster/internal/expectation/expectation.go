// Package expectation says what the healed nodes of a run can achieve without the others. The
// checks of liveness demand that much, and the clients and operators skip what lies beyond it. It
// knows a run only through package facts.
package expectation

import (
	"errors"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
	"github.com/ember-cluster/ember/storage"
)

// Tracker derives the Goal of a run.
type Tracker struct {
	*facts.Run
	// expected caches the result of Goal.
	expected *Goal
	// steady is valid if only a change that Run.Changes counts, or the end of one boot, can outdate
	// expected. That is the usual case, and saves a visit to every node after each event.
	steady struct {
		valid   bool
		changes int
		// source is the boot whose configuration is expected.State, or nil.
		source *facts.Node
	}
}

// Invalidate makes the next call of Goal derive it again, because the members have changed.
func (t *Tracker) Invalidate() { t.expected = nil }

// Goal is the state that the cluster must reach after the heal. Anything missing is a stall,
// unless this package shows that the healed nodes cannot achieve it alone.
type Goal struct {
	// Nodes is set for each node that must be up.
	Nodes []bool
	// Together is set for those that must also form one cluster. The others have left it or never
	// joined.
	Together []bool
	// State is the configuration from which the other fields are derived.
	State *topology.State
	// Serving is set if the nodes must serve the slots that they own.
	Serving bool
	// Served has the slots that must be served. Operations on other slots may fail.
	Served slots.Set
	// Stuck is set for healthy nodes that cannot serve, because they need an unhealed node or a
	// configuration change that has no quorum.
	Stuck []bool
}

// Goal returns the current goal. It is cached, because it is called often and rarely
// changes.
func (t *Tracker) Goal() *Goal {
	s := &t.steady
	unchanged := s.valid && s.changes == t.Changes && !t.PartlyHealed
	sourceRuns := s.source == nil || s.source.IsUp()
	if t.expected != nil && unchanged && sourceRuns {
		return t.expected
	}
	if t.expected == nil || !t.expected.holds(t) {
		t.expected = t.newGoal()
	}
	s.changes = t.Changes
	s.source, s.valid = t.expected.steadySource(t)
	return t.expected
}

// steadySource returns the first boot that has the goal's configuration. It returns false if the
// goal also depends on the time or on the state of a log.
func (e *Goal) steadySource(t *Tracker) (source *facts.Node, steady bool) {
	if t.PartlyHealed || e.State == nil {
		return nil, false
	}
	for i, n := range t.Nodes {
		mayBeGone := t.StartErrors[i] != nil || (n != nil && n.ID() != t.IDs[i])
		if mayBeGone || (e.Together[i] && t.hasYetToJoin(i, e.State)) {
			return nil, false
		}
		if !n.IsUp() || !t.Healed(i) || t.Leaving[i] {
			continue
		}
		if n.State().Cluster != e.State.Cluster {
			return nil, false
		}
		if source == nil && n.State() == e.State {
			source = n
		}
	}
	return source, true
}

func (e *Goal) holds(t *Tracker) bool {
	if e.State != t.Reference() {
		return false
	}
	for i := range t.Nodes {
		if e.Together[i] && (t.Leaving[i] || t.leftOut(i, e.State)) {
			return false
		}
	}
	hasQuorum := t.PartlyHealed && t.HasQuorum(e)
	for i, expected := range e.Nodes {
		if expected != (t.Healed(i) && !t.Gone(i)) {
			return false
		}
		if t.PartlyHealed && e.Together[i] && e.State != nil {
			if shard, _ := e.State.ShardOf(t.IDs[i]); e.Stuck[i] == t.canServe(e, shard, hasQuorum) {
				return false
			}
		}
	}
	return true
}

func (t *Tracker) newGoal() *Goal {
	e := &Goal{
		Nodes: make([]bool, len(t.Nodes)), Together: make([]bool, len(t.Nodes)), Stuck: make([]bool, len(t.Nodes)),
		State: t.Reference(),
	}
	for i := range t.Nodes {
		e.Nodes[i] = t.Healed(i) && !t.Gone(i)
		e.Together[i] = e.Nodes[i] && !t.Leaving[i] && !t.leftOut(i, e.State)
	}
	allHealed := t.allHealed()
	hasQuorum := !allHealed && t.HasQuorum(e)
	for i := range t.Nodes {
		if !e.Together[i] || e.State == nil {
			continue
		}
		shard, _ := e.State.ShardOf(t.IDs[i])
		e.Stuck[i] = !allHealed && !t.canServe(e, shard, hasQuorum)
		if !e.Stuck[i] {
			e.Served = e.Served.Union(e.State.SlotsOf(shard.ID))
		}
	}
	e.Serving = e.Served.Len() > 0
	if t.FullCoverage {
		e.Serving = e.Served.Len() == slots.Count
	}
	return e
}

// CanServe reports whether the healed nodes can serve a shard in which they have a member.
//
// With a raft quorum, they can if all in-sync members are among them. Otherwise they need an
// in-sync member that has not restarted, because a missing member may have more data than a
// restarted one. If the primary is missing, that member's settings must also let it take over.
//
// Without a quorum the configuration cannot change. No member may then be missing, have restarted,
// or wait for the outcome of its proposal to take over.
func (t *Tracker) CanServe(e *Goal, shard topology.Shard) bool {
	return t.allHealed() || t.canServe(e, shard, t.HasQuorum(e))
}

func (t *Tracker) allHealed() bool {
	return !t.PartlyHealed && !slices.ContainsFunc(t.Members, func(n facts.Member) bool { return n.Unhealed })
}

// canServe is CanServe for a run in which some node is not healed.
func (t *Tracker) canServe(e *Goal, shard topology.Shard, hasQuorum bool) bool {
	missing := func(id topology.NodeID) bool {
		i := t.IndexOf(id)
		return i < 0 || !e.Together[i]
	}
	unchanged := func(id topology.NodeID) bool {
		n := t.Running(id)
		if n == nil || missing(id) {
			return false
		}
		known, _ := e.State.Node(id)
		replica, inSync := shard.InSyncReplica(id)
		return known.Boot == n.Boot() && (!inSync || shard.Revision == 0 || replica.Boot == known.Boot)
	}
	if t.NeedsTakeover(t.Running(shard.Primary)) {
		return false
	}
	present := slices.DeleteFunc(slices.Clone(shard.Members), missing)
	// A node that a wipe has replaced may never return to its shard.
	if n := t.Running(shard.Primary); n != nil && len(t.FormerIDs) > 0 {
		if int64(len(present)) < n.Settings.MinInSync {
			return false
		}
	}
	// Under min-in-sync auto, whichever member leads needs one other.
	if len(present) == 1 {
		if n := t.Running(present[0]); n != nil && n.Settings.AdaptsMinInSync() && n.MinInSync() > 1 {
			return false
		}
	}
	// A primary with an empty, restored or unsynced log waits for every member, until an operator
	// steps in.
	if n := t.Running(shard.Primary); n != nil && n.Replication() != nil {
		mayBeOld := t.LostSynced(n.Index) || n.Replication().End().Epoch == 0 || shard.Unsynced
		if awaited := n.Replication().Status().AwaitedMember; mayBeOld && !awaited.IsZero() && missing(awaited) {
			return false
		}
	}
	if hasQuorum {
		return !slices.ContainsFunc(shard.InSync, missing) ||
			slices.ContainsFunc(shard.InSync, func(id topology.NodeID) bool {
				return unchanged(id) && (!missing(shard.Primary) || t.Running(id).MayTakeOver())
			})
	}
	return !slices.ContainsFunc(shard.Members, func(id topology.NodeID) bool {
		return !unchanged(id) || proposesItself(t.Running(id))
	})
}

// proposesItself reports whether a replica awaits the outcome of its takeover. It renews no lease
// until then, because the proposal may still commit.
func proposesItself(n *facts.Node) bool {
	repl := n.Replication()
	return repl != nil && repl.TakesOver() && repl.Status().AwaitsProposal
}

// NeedsTakeover reports whether a restarted primary has only part of a full sync, and no other
// member has any log. Only an operator may accept those data.
func (t *Tracker) NeedsTakeover(n *facts.Node) bool {
	if !n.IsUp() {
		return false
	}
	repl := n.Replication()
	return repl != nil && repl.PrimaryTerm() > 0 && repl.Incomplete() &&
		!slices.ContainsFunc(repl.Shard().Members, func(id topology.NodeID) bool {
			return mayHaveLog(t.Running(id))
		})
}

// mayHaveLog reports whether a node has a position in its shard's log, or may find one when it has
// recovered. The keys of a dump have one until they change.
func mayHaveLog(n *facts.Node) bool {
	if n == nil || n.Replication() == nil {
		return true
	}
	repl := n.Replication()
	return !repl.Incomplete() && n.OrDump(repl.End()).Epoch > 0
}

// leftOut reports whether a new node is excused from joining, because its log has failed, it was
// never told to join, or the node that it was told to meet has left the cluster.
func (t *Tracker) leftOut(index int, state *topology.State) bool {
	return t.hasYetToJoin(index, state) && (t.LogFailed(index) || t.Abandoned[index] || t.joinedFormerMember(index, state))
}

// hasYetToJoin reports whether a node has begun outside the cluster, and is not a member.
func (t *Tracker) hasYetToJoin(index int, state *topology.State) bool {
	if !t.Members[index].Empty || state == nil {
		return false
	}
	_, member := state.Node(t.IDs[index])
	return !member
}

// joinedFormerMember reports whether a node has formed a separate cluster with a node that was
// removed or has lost its disk, and has no seed peers that would lead it out again.
func (t *Tracker) joinedFormerMember(index int, state *topology.State) bool {
	n := t.Nodes[index]
	if n == nil || n.State().Cluster == state.Cluster || t.Members[index].HasSeeds {
		return false
	}
	return slices.ContainsFunc(t.Nodes, func(other *facts.Node) bool {
		if other == nil || other == n {
			return false
		}
		if !t.Leaving[other.Index] && !t.Gone(other.Index) {
			return false
		}
		_, member := n.State().Node(other.ID())
		return member
	})
}

// AllMembersHave reports whether each running member of a configuration has it. Convergence does
// not imply that, because it ignores a node that was told to leave, which may have stayed.
func (t *Tracker) AllMembersHave(state *topology.State) bool {
	return !slices.ContainsFunc(state.Nodes(), func(member topology.Node) bool {
		n := t.Running(member.ID)
		return n != nil && n.State().Stamp() != state.Stamp()
	})
}

// Healed reports whether the heal includes a node.
func (t *Tracker) Healed(index int) bool { return !t.Members[index].Unhealed }

// Gone reports whether a node is permanently lost: a fault destroyed synced data on its disk, and
// it now refuses to start or has a new identity. A node that replaces a wiped one is gone too while
// it has not joined after the heal.
func (t *Tracker) Gone(index int) bool {
	n := t.Nodes[index]
	refused := t.StartErrors[index] != nil && isDamage(t.StartErrors[index])
	reborn := n.IsUp() && n.ID() != t.IDs[index]
	return (refused || reborn || t.failsToRejoin(index)) && t.Oracle.Holds(spec.DamagedDisk, t.NodeCase(index))
}

func (t *Tracker) failsToRejoin(index int) bool {
	isReplacement := len(t.FormerIDs) > 0 && t.Members[index].Empty && t.Members[index].HasSeeds
	return isReplacement && t.PartlyHealed && t.hasYetToJoin(index, t.Reference())
}

// IsGone is like Gone, but takes a node's ID.
func (t *Tracker) IsGone(id topology.NodeID) bool {
	index := t.IndexOf(id)
	return index >= 0 && t.Gone(index)
}

func isDamage(refusal error) bool {
	var damage *storage.DamageError
	var data facts.BadDataError
	return errors.As(refusal, &damage) || errors.As(refusal, &data) || errors.Is(refusal, core.ErrIdentityLost)
}

// LogFailed reports whether a disk fault has made a node's log fail. The node keeps serving, but it
// cannot persist anything or vote until the log is reopened.
func (t *Tracker) LogFailed(index int) bool {
	n := t.Nodes[index]
	return n != nil && n.Driver.LogFailed(core.NodeLog) && slices.ContainsFunc(t.Plan.Faults, func(f sim.Fault) bool {
		failsIO := f.Kind == sim.FaultDiskFull || f.Kind == sim.FaultDiskWriteError ||
			f.Kind == sim.FaultDiskSyncError || f.Kind == sim.FaultDiskReadError
		return failsIO && f.At <= t.Now() && slices.Contains(f.Hosts, t.Hosts[index].Name())
	})
}

// StuckOpen reports whether a slot stays open forever with keys that no node serves: its target's
// shard is down for good, or it has stopped importing and failed logs leave no quorum to close it.
func (t *Tracker) StuckOpen(slot slots.Slot) bool {
	if t.Now() < t.Chaos {
		return false
	}
	e := t.Goal()
	if e.State == nil {
		return false
	}
	open, isOpen := e.State.OpenSlotOf(slot)
	if !isOpen {
		return false
	}
	shard, _ := e.State.Shard(open.Target)
	target := t.IndexOf(shard.Primary)
	present := target >= 0 && e.Together[target]
	if !t.CanServe(e, shard) || (!present && len(shard.Members) == 1) {
		return true
	}
	return !t.HasQuorum(e) && present && t.Nodes[target] != nil && !t.Nodes[target].Imports(slot)
}

// AnyStuckOpen reports whether StuckOpen holds for some slot.
func (t *Tracker) AnyStuckOpen() bool {
	if t.Now() < t.Chaos || t.Goal().State == nil {
		return false
	}
	return slices.ContainsFunc(t.Goal().State.OpenSlots(), func(open topology.OpenSlot) bool { return t.StuckOpen(open.Slot) })
}

// HasQuorum reports whether a quorum of the raft voters is healthy.
func (t *Tracker) HasQuorum(e *Goal) bool {
	well := func(voter topology.NodeID) bool {
		j := t.IndexOf(voter)
		return j >= 0 && e.Nodes[j] && !t.LogFailed(j) && !t.mayAbstain(e, j)
	}
	// A voter that has learned of its removal no longer votes, even if the others still count it.
	removed := func(voter topology.NodeID) bool {
		n := t.Running(voter)
		return n != nil && e.State != nil && !slices.Contains(e.State.Voters(), voter) && !n.InRaftGroup()
	}
	members := 0
	for i, n := range t.Nodes {
		if !e.Together[i] || n == nil || n.Consensus().Role() == consensus.Observer {
			continue
		}
		// A new learner knows no voters until it has its snapshot, so it can find none missing.
		if n.Consensus().Quorum(func(topology.NodeID) bool { return false }) {
			continue
		}
		members++
		if !n.Consensus().Quorum(func(voter topology.NodeID) bool { return well(voter) && !removed(voter) }) {
			return false
		}
	}
	return members > 0
}

// mayAbstain reports whether a restored voter awaits its readmission while some node cannot vote.
// A configuration with its boot does not end that wait, because the same backup may have run before.
// The voter must learn the result of its own proposal.
func (t *Tracker) mayAbstain(e *Goal, index int) bool {
	n := t.Nodes[index]
	if !t.RestoredVoters[index] || n == nil {
		return false
	}
	if n.BootRegistered() && !n.AwaitsReadmission() {
		return false
	}
	for i, expected := range e.Nodes {
		if !expected || t.LogFailed(i) {
			return true
		}
	}
	return false
}

// RestTime is the virtual time within which converged nodes must run out of work.
const RestTime = time.Minute
