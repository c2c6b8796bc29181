package cluster

import (
	"fmt"
	"maps"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
)

// Invariant: the nodes agree on the configuration. Raft's safety properties hold, a version has the
// same content on every node, and no node's version decreases.

// agreements holds what the nodes have reported about the configuration.
type agreements struct {
	// groups has a safety checker for each raft group seen so far.
	groups map[groupName]*consensus.Safety
	// versions has the content of each configuration version that a node has applied.
	versions map[versionName]versionContent
}

// groupName identifies a raft group. There is one for each generation of a cluster.
type groupName struct {
	cluster    topology.ClusterID
	generation uint64
}

type versionName struct {
	groupName
	version uint64
}

type versionContent struct {
	hash uint64
	// by is the first node that applied the version.
	by *driver
	// shared is set once a second node has applied it.
	shared bool
	// state is the configuration itself. It is kept only in runs that reconfigure the cluster.
	state *topology.State
}

// forget drops the versions that only one node has applied, after that node's disk has lost them.
// The cluster may commit other contents under the same version numbers.
func (a *agreements) forget(index int) {
	//unordered: the remaining keys do not depend on the order
	maps.DeleteFunc(a.versions, func(_ versionName, c versionContent) bool { return c.by.index == index && !c.shared })
}

// observedConfig is what the checker has seen of a node during one boot.
type observedConfig struct {
	state    *topology.State
	progress consensus.Progress
	raftIDs
	// applied lists the versions that the node has applied, in runs that reconfigure the cluster.
	applied []appliedVersion
}

// raftIDs tracks the raft IDs that a node has used during one boot.
type raftIDs struct {
	// highest is the node's highest ID in each group.
	highest map[groupName]uint64
	// group is the node's current group.
	group groupName
	// floor is the highest ID that the node had in that group before it last entered it.
	floor uint64
}

// check checks that a node does not reuse a raft ID, because it may have voted under that ID and
// forgotten the vote.
func (p *raftIDs) check(group groupName, id uint64) error {
	if p.highest == nil {
		p.highest = map[groupName]uint64{}
	}
	if group != p.group {
		p.group, p.floor = group, p.highest[group]
	}
	if id == 0 {
		return nil
	}
	if id <= p.floor || id < p.highest[group] {
		return fmt.Errorf("the node has raft ID %d after it already used ID %d", id, max(p.floor, p.highest[group]))
	}
	p.highest[group] = id
	return nil
}

func newAgreements() agreements {
	return agreements{groups: map[groupName]*consensus.Safety{}, versions: map[versionName]versionContent{}}
}

// check checks a node after a step that changed its configuration or its raft progress.
func (a *agreements) check(d *driver, all []*driver) (check string, err error) {
	if state := d.node.State(); state != d.observed.state {
		before := d.observed.state
		d.observed.state = state
		d.cluster.milestones.observe(d.cluster, state)
		if before != nil && before.Cluster != state.Cluster {
			d.observed.applied = nil
		}
		if d.cluster.reconfigures() {
			d.observed.applied = append(d.observed.applied, appliedVersion{state.Version, d.cluster.World.Now()})
		}
		if err := a.checkVersion(d, before, state); err != nil {
			return "configuration versions", err
		}
	}
	if progress := d.node.Consensus().Progress(); progress != d.observed.progress {
		d.observed.progress = progress
		return "consensus", a.checkGroup(d, all)
	}
	return "", nil
}

// checkVersion checks a configuration that the node has just applied. At startup, before is nil.
func (a *agreements) checkVersion(d *driver, before, state *topology.State) error {
	stamp := state.Stamp()
	name := versionName{groupOf(state), state.Version}
	if first, known := a.versions[name]; !known {
		first = versionContent{hash: stamp.Hash, by: d}
		if d.cluster.reconfigures() {
			first.state = state
		}
		a.versions[name] = first
	} else if first.hash != stamp.Hash {
		return fmt.Errorf("configuration version %d differs between %s and %s", state.Version, first.by.host.Name(), d.host.Name())
	} else if first.by.index != d.index && !first.shared {
		first.shared = true
		a.versions[name] = first
	}
	if before == nil || before.Cluster != state.Cluster {
		return nil
	}
	if err := state.CheckSuccessor(before); err != nil {
		return fmt.Errorf("at %s: %w", d.host.Name(), err)
	}
	d.dropUnaskedKeys(before, state)
	return nil
}

// checkGroup checks raft's safety properties for the node's group.
func (a *agreements) checkGroup(d *driver, all []*driver) error {
	name := groupOf(d.node.State())
	if err := d.node.Consensus().Check(); err != nil {
		return fmt.Errorf("at %s: %w", d.host.Name(), err)
	}
	if err := d.observed.raftIDs.check(name, d.node.Consensus().ID()); err != nil {
		return fmt.Errorf("at %s: %w", d.host.Name(), err)
	}
	safety := a.groups[name]
	if safety == nil {
		safety = &consensus.Safety{}
		a.groups[name] = safety
	}
	var up []*consensus.Machine
	for i, other := range all { // a disk that has lost synced data is no evidence
		if other != nil && other.node != nil && other.host.Up() && groupOf(other.node.State()) == name && !other.cluster.lostSynced(i) {
			up = append(up, other.node.Consensus())
		}
	}
	return safety.Observe(d.node.Consensus(), up)
}

func groupOf(state *topology.State) groupName { return groupName{state.Cluster, state.Generation} }

// checkAgreement checks that all converged nodes ended with the same configuration.
func (c *Cluster) checkAgreement() error {
	e := c.expect()
	var first *driver
	for i, d := range c.nodes {
		switch {
		case !e.together[i]:
		case first == nil:
			first = d
		case string(first.node.State().Append(nil)) != string(d.node.State().Append(nil)):
			return fmt.Errorf("%s and %s ended with different configurations", first.host.Name(), d.host.Name())
		}
	}
	return nil
}
