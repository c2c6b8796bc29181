package cluster

import (
	"fmt"
	"maps"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
)

// Invariant: the nodes agree on the configuration. Raft's safety properties hold, a version has the
// same content on every node, and no node's version decreases.

// agreements watches from outside that the nodes agree on the configuration: raft's promises hold,
// a version has one content wherever it is in force, and at no node does a version fall.
type agreements struct {
	// groups are the consensus groups that there have been.
	groups map[groupName]*consensus.Safety
	// contents are the hashes of the configurations that nodes have had in force, and who had each
	// first.
	contents map[versionName]content
}

// groupName names a consensus group: that of a generation of a cluster.
type groupName struct {
	cluster    topology.ClusterID
	generation uint64
}

type versionName struct {
	groupName
	version uint64
}

type content struct {
	hash uint64
	by   *driver
	// known says that another node has had it too.
	known bool
	// state is the configuration, where somebody changes it.
	state *topology.State
}

// forget forgets the configurations that only one node has had, whose disk has lost them: there may
// be others of their versions.
func (a *agreements) forget(index int) {
	//unordered: what remains does not depend on the order
	maps.DeleteFunc(a.contents, func(_ versionName, c content) bool { return c.by.index == index && !c.known })
}

// watched is what was seen of a node in this life.
type watched struct {
	state    *topology.State
	progress consensus.Progress
	places
	// installed has the versions that came into force, where somebody changes the configuration.
	installed []installed
}

// places are the raft ids that a node has had in this life: the highest of each group. It is in one
// of them, and had the id left there before it came to that for the last time.
type places struct {
	highest map[groupName]uint64
	in      groupName
	left    uint64
}

// check checks that a node has a raft id that it never had before: under an earlier one it may have
// voted, and does not know any more for whom.
func (p *places) check(group groupName, id uint64) error {
	if p.highest == nil {
		p.highest = map[groupName]uint64{}
	}
	if group != p.in {
		p.in, p.left = group, p.highest[group]
	}
	if id == 0 {
		return nil
	}
	if id <= p.left || id < p.highest[group] {
		return fmt.Errorf("it has raft id %d, and has had %d before", id, max(p.left, p.highest[group]))
	}
	p.highest[group] = id
	return nil
}

func newAgreements() agreements {
	return agreements{groups: map[groupName]*consensus.Safety{}, contents: map[versionName]content{}}
}

// check looks at a node after a step, if anything about it has changed.
func (a *agreements) check(d *driver, all []*driver) (check string, err error) {
	if state := d.node.State(); state != d.watched.state {
		before := d.watched.state
		d.watched.state = state
		if before != nil && before.Cluster != state.Cluster {
			d.watched.installed = nil
		}
		if d.cluster.reconfigures() {
			d.watched.installed = append(d.watched.installed, installed{state.Version, d.cluster.World.Now()})
		}
		if err := a.checkVersion(d, before, state); err != nil {
			return "configuration versions", err
		}
	}
	if progress := d.node.Consensus().Progress(); progress != d.watched.progress {
		d.watched.progress = progress
		return "consensus", a.checkGroup(d, all)
	}
	return "", nil
}

// checkVersion checks a configuration that has just come into force, after another one or at the
// start.
func (a *agreements) checkVersion(d *driver, before, state *topology.State) error {
	stamp := state.Stamp()
	name := versionName{nameOf(state), state.Version}
	if first, known := a.contents[name]; !known {
		first = content{hash: stamp.Hash, by: d}
		if d.cluster.reconfigures() {
			first.state = state
		}
		a.contents[name] = first
	} else if first.hash != stamp.Hash {
		return fmt.Errorf("version %d has two contents: that of %s, and another one at %s", state.Version, first.by.host.Name(), d.host.Name())
	} else if first.by.index != d.index && !first.known {
		first.known = true
		a.contents[name] = first
	}
	if before == nil || before.Cluster != state.Cluster {
		return nil
	}
	if err := state.CheckSuccessor(before); err != nil {
		return fmt.Errorf("at %s: %w", d.host.Name(), err)
	}
	d.voidOthers(before, state)
	return nil
}

// checkGroup checks what raft promises of the group that a node is in.
func (a *agreements) checkGroup(d *driver, all []*driver) error {
	name := nameOf(d.node.State())
	if err := d.node.Consensus().Check(); err != nil {
		return fmt.Errorf("at %s: %w", d.host.Name(), err)
	}
	if err := d.watched.places.check(name, d.node.Consensus().ID()); err != nil {
		return fmt.Errorf("at %s: %w", d.host.Name(), err)
	}
	safety := a.groups[name]
	if safety == nil {
		safety = &consensus.Safety{}
		a.groups[name] = safety
	}
	var up []*consensus.Machine
	for i, other := range all { // a disk that has lost what it had promised to keep proves nothing
		if other != nil && other.node != nil && other.host.Up() && nameOf(other.node.State()) == name && !other.cluster.struck(i) {
			up = append(up, other.node.Consensus())
		}
	}
	return safety.Observe(d.node.Consensus(), up)
}

func nameOf(state *topology.State) groupName { return groupName{state.Cluster, state.Generation} }

// checkAgreement checks that all nodes that have come to rest ended with the same configuration.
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
