// Package configuration checks that the nodes agree on the configuration, that each change takes
// effect only as it was meant, and that an operator can rely on the reply to one.
package configuration

import (
	"fmt"
	"maps"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Watch subscribes the package's checks to a run.
func Watch(run *facts.Run) {
	all := watchVersions(run)
	watchRaft(run)
	watchRemovals(run)
	watchChanges(run)
	watchFormat(run)
	if run.Reconfigures {
		watchReplies(run, all)
	}
}

// versions checks that a version has the same content on every node, and that no node's version
// decreases.
type versions map[versionName]*version

type versionName struct {
	group   facts.Group
	version uint64
}

type version struct {
	state *topology.State
	// by is the first node that applied the version, and shared is set once a second one has.
	by     *facts.Node
	shared bool
}

func watchVersions(run *facts.Run) versions {
	all := versions{}
	run.Booted.Subscribe(func(n *facts.Node) {
		n.Reconfigured.Subscribe(func(before *topology.State) { all.check(n, before) })
	})
	// A node's disk has lost synced records. The cluster may now commit other contents under the
	// versions that only this node had applied, so the check forgets those.
	run.RolledBack.Subscribe(func(index int) {
		//unordered: the remaining keys do not depend on the order
		maps.DeleteFunc(all, func(_ versionName, v *version) bool { return v.by.Index == index && !v.shared })
	})
	return all
}

// check checks a configuration that the node has just applied. At startup, before is nil.
func (all versions) check(n *facts.Node, before *topology.State) {
	state := n.State()
	name := versionName{facts.GroupOf(state), state.Version}
	switch first := all[name]; {
	case first == nil:
		all[name] = &version{state: state, by: n}
	case first.state.Stamp().Hash != state.Stamp().Hash:
		n.Run.Failf("configuration versions", "configuration version %d differs between %s and %s", state.Version, first.by.Name, n.Name)
	case first.by.Index != n.Index:
		first.shared = true
	}
	if before != nil && before.Cluster == state.Cluster {
		n.Report("configuration versions", state.CheckSuccessor(before))
	}
}

// state returns a version in the group of another, or nil if no node had it at the end of a step.
func (all versions) state(other *topology.State, number uint64) *topology.State {
	if v := all[versionName{facts.GroupOf(other), number}]; v != nil {
		return v.state
	}
	return nil
}

// watchRaft checks raft's safety properties after each step in which a node has made progress.
func watchRaft(run *facts.Run) {
	groups := map[facts.Group]*consensus.Safety{}
	run.Booted.Subscribe(func(n *facts.Node) {
		var progress consensus.Progress
		ids := raftIDs{highest: map[facts.Group]uint64{}}
		n.StepEnds.Subscribe(func(*facts.Step) {
			raft := n.Consensus()
			now := raft.Progress()
			if now == progress {
				return
			}
			progress = now
			group := facts.GroupOf(n.State())
			if groups[group] == nil {
				groups[group] = &consensus.Safety{}
			}
			n.Report("consensus", raft.Check())
			n.Report("consensus", ids.check(group, raft.ID()))
			var up []*consensus.Machine
			if raft.Role() == consensus.Leader { // only its commits are compared with the disks
				up = witnesses(run, group)
			}
			n.Report("consensus", groups[group].Observe(raft, up))
		})
	})
}

// witnesses returns the running members of a group. A disk that has lost synced data is no
// evidence.
func witnesses(run *facts.Run, group facts.Group) []*consensus.Machine {
	machines := make([]*consensus.Machine, 0, len(run.Nodes))
	for n := range run.Up {
		if facts.GroupOf(n.State()) == group && !n.Excuses(spec.NodeLog) {
			machines = append(machines, n.Consensus())
		}
	}
	return machines
}

// raftIDs checks that a boot does not reuse a raft ID, because it may have voted under that ID and
// forgotten the vote.
type raftIDs struct {
	highest map[facts.Group]uint64
	// group is the node's current group, and floor the highest ID that it had there before it last
	// entered it.
	group facts.Group
	floor uint64
}

func (r *raftIDs) check(group facts.Group, id uint64) error {
	if group != r.group {
		r.group = group
		r.floor = r.highest[group]
	}
	if id == 0 {
		return nil
	}
	if id <= r.floor || id < r.highest[group] {
		return fmt.Errorf("the node has raft ID %d after it already used ID %d", id, r.highest[group])
	}
	r.highest[group] = id
	return nil
}
