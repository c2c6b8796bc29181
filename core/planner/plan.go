package planner

import (
	"crypto/sha1"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Change is one step towards the policy.
type Change struct {
	// Command is an AddMember, a Detach, a Forget or a BeginMigration.
	Command topology.Command
	// Subject is the node that moves or is forgotten, or the primary that receives slots.
	Subject topology.NodeID
	// Ask are the nodes that must consent, because only they know their disks and their keys.
	Ask []topology.NodeID
	// Text describes the change for the log.
	Text string
}

// Next returns the next change towards the cluster's policy, or nil if there is none for now.
func Next(state *topology.State, conditions func(topology.NodeID) Condition) *Change {
	return NewLayout(state, conditions).Next()
}

// Next returns the next change, or nil. It may change the layout's spares, so call it once.
func (l *Layout) Next() *Change {
	if l.policy.Members == 0 || l.state.AssignedSlots() == 0 {
		return nil
	}
	if l.state.Databases() > 0 {
		return l.forget() // in standalone mode every node is a member of the one shard
	}
	for _, rule := range []func() *Change{l.forget, l.fill, l.release, l.form, l.balance} {
		if change := rule(); change != nil {
			return change
		}
	}
	return nil
}

// change returns a change that needs the consent of its subject and of the primaries of the shards,
// as far as those nodes are up.
func change(command topology.Command, subject *node, text string, shards ...*shard) *Change {
	c := &Change{Command: command, Subject: subject.ID, Text: text}
	asked := []*node{subject}
	for _, s := range shards {
		asked = append(asked, s.primary)
	}
	for _, n := range asked {
		if n.up && !slices.Contains(c.Ask, n.ID) {
			c.Ask = append(c.Ask, n.ID)
		}
	}
	return c
}

// freshID returns an ID for a shard or a migration. It is unique, because only one change is
// committed for each version.
func (l *Layout) freshID() [20]byte {
	return sha1.Sum(wire.AppendUint64(wire.AppendUint64(slices.Clone(l.state.Cluster[:]), l.state.Generation),
		l.state.Version))
}

// forget removes a node that has a successor, or that is drained and stays down. No other failed
// node is forgotten, because it may return. The raft leader replaces a voter first (topology.Replaced).
func (l *Layout) forget() *Change {
	for _, n := range l.nodes {
		var why string
		switch {
		case n.successor != nil:
			why = fmt.Sprintf("node %v has replaced it at %v", n.successor.ID, n)
		case n.draining && n.lost && !l.undrained(n) && l.conditions(n.ID).Health == topology.Failed:
			why = fmt.Sprintf("it is drained and has stopped at %v", n)
		default:
			continue
		}
		if !n.pinned && !slices.Contains(l.state.Voters(), n.ID) && l.dispensable(n) {
			text := fmt.Sprintf("node %v is forgotten, because %s", n.ID, why)
			return change(topology.Forget{Node: n.ID, Shard: n.Shard, Epoch: n.shard.Epoch}, n, text, n.shard)
		}
	}
	return nil
}

// dispensable reports whether a failed node certainly has no data that the cluster lacks. A
// successor is no proof that the node's disk is gone, because addresses are reused.
func (l *Layout) dispensable(n *node) bool {
	s := n.shard
	if !s.active { // after `recover`, a shard may have orphans that the configuration does not show
		return l.state.Generation == 1 && (n != s.primary || len(s.Members) == 1)
	}
	if !s.primary.up || slices.Contains(s.InSync, n.ID) {
		return false
	}
	// With too few nodes the shard is never complete. A successor that has never restarted has had
	// no other address, so it is a new node, and the shard has all that it can get.
	copies, heir := len(s.copies()), n.successor
	if copies >= l.policy.Members {
		return true
	}
	heirHasCopy := heir != nil && heir.shard == s && heir.synced
	return copies >= 2 && heirHasCopy && heir.Boot == 1
}
