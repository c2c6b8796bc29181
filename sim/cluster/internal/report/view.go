package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
)

// Node is a running node, as the view shows it.
type Node struct {
	Node       *core.Node
	Index      int
	Host       *sim.Host
	Milestones *Milestones
	// AcceptsWrites is the result of facts.Node.AcceptsWrites.
	AcceptsWrites bool
}

// Facts implements view.Subject. It shows the node's role in its shard. Its configuration, its raft
// state and the peers that it suspects are details.
func (n *Node) Facts(f *view.Facts) {
	state := n.Node.State()
	own, _ := state.ShardOf(n.Node.ID())
	role, tone := n.role(&own)
	f.Set("role", role, tone)
	inSync, inSyncTone := "", view.Plain
	if own.Primary == n.Node.ID() && len(own.Members) > 1 {
		inSync = n.namesOf(own.InSync)
		if len(own.InSync) < len(own.Members) {
			inSyncTone = view.Worried
		}
	}
	f.Set("in-sync set", inSync, inSyncTone)
	f.Detail("configuration", fmt.Sprintf("version %d, epoch %d", state.Version, state.Epoch()), view.Plain)
	n.consensusFact(f)
	n.votersFact(f)
	n.suspectsFact(f)
	n.shardFacts(f, own.ID)
	f.Milestones(n.Milestones.all)
	if n.AcceptsWrites {
		f.Share(n.sharedRanges())
	}
}

// shardFacts lists the node under the first shard with slots that it has been in, so that the page
// agrees with the run's initial layout. If the node is in another such shard now, it names that.
func (n *Node) shardFacts(f *view.Facts, own topology.ShardID) {
	m := n.Milestones
	current := ""
	if !n.Node.State().SlotsOf(own).Empty() {
		current = m.ShardName(own)
	}
	first := cmp.Or(m.firstShards[n.Index], current)
	m.firstShards[n.Index] = first
	f.Group(cmp.Or(first, "without slots"))
	if current == first {
		current = ""
	}
	f.Set("moved to", current, view.Plain)
}

// role describes the node's part in its shard, by the node's own configuration.
func (n *Node) role(own *topology.Shard) (string, view.Tone) {
	id := n.Node.ID()
	switch {
	case n.Node.Loading():
		return "loading", view.Worried
	case own.Primary != id && slices.Contains(own.InSync, id):
		return "replica, in sync", view.Plain
	case own.Primary != id:
		return "replica, out of sync", view.Worried
	case n.Node.State().SlotsOf(own.ID).Empty():
		return "primary without slots", view.Plain
	case n.leaseLost(own):
		return "primary, no lease", view.Wrong
	case !n.Node.Serving():
		return "primary, cluster down", view.Wrong
	case len(own.InSync) > 1:
		return "primary, has lease", view.Leading
	}
	return "primary", view.Leading
}

// leaseLost reports whether the node needs a lease to serve and has none.
func (n *Node) leaseLost(own *topology.Shard) bool {
	machine := n.Node.Replication()
	return len(own.Members) > 1 && (machine == nil || !machine.Leased(n.Host.Now()))
}

// suspectsFact shows the nodes that this one does not consider alive.
func (n *Node) suspectsFact(f *view.Facts) {
	var peers []string
	tone := view.Plain
	for i, id := range n.Milestones.Run.IDs {
		switch name := n.Milestones.Run.Hosts[i].Name(); n.Node.Health(id) {
		case topology.Suspected:
			peers = append(peers, name+" suspect")
			tone = max(tone, view.Worried)
		case topology.Failed:
			peers = append(peers, name+" dead")
			tone = view.Wrong
		}
	}
	f.Detail("suspects", strings.Join(peers, ", "), tone)
}

// sharedRanges returns the node's slots as pairs of first and last slot.
func (n *Node) sharedRanges() []int {
	var ranges []int
	for _, r := range n.Node.Owned().Ranges() {
		ranges = append(ranges, int(r.First), int(r.Last))
	}
	return ranges
}

// consensusFact shows the node's raft role.
func (n *Node) consensusFact(f *view.Facts) {
	status := n.Node.Consensus().Status()
	// an observer looks for the leader only when it needs one
	if status.Role == consensus.Observer {
		f.Detail("raft", "observer", view.Plain)
		return
	}
	text := fmt.Sprintf("term %d, %s", status.Term, strings.ToLower(status.Role.String()))
	switch status.Role {
	case consensus.Leader:
		f.Detail("raft", text, view.Leading)
	case consensus.PreCandidate, consensus.Candidate:
		f.Detail("raft", text, view.Worried)
	default:
		leader := "no leader"
		if !status.Leader.IsZero() {
			leader = "follows " + n.Milestones.Run.NameOf(status.Leader)
		}
		f.Detail("raft", text+", "+leader, view.Plain)
	}
}

// votersFact shows the raft voters: from the node's raft state if it is a member of the group, and
// otherwise from its configuration.
func (n *Node) votersFact(f *view.Facts) {
	status := n.Node.Consensus().Status()
	voters, tone := status.Voters, view.Plain
	if len(voters) == 0 {
		voters = n.Node.State().Voters()
	}
	text := n.namesOf(voters)
	if len(status.Outgoing) > 0 {
		text += ", replacing " + n.namesOf(status.Outgoing)
		tone = view.Worried
	}
	if len(status.Learners) > 0 {
		text += ", learners: " + n.namesOf(status.Learners)
	}
	f.Detail("voters", text, tone)
}

func (n *Node) namesOf(ids []topology.NodeID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = n.Milestones.Run.NameOf(id)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}
