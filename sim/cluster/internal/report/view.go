package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
)

// Space describes the slot space for the view.
func Space() view.Space { return view.Space{Name: "slots", Size: slots.Count} }

// Node is a running node, as the view shows it.
type Node struct {
	Node       *core.Node
	Index      int
	Host       *sim.Host
	Milestones *Milestones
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
	f.Detail("suspects", n.unhealthyPeers(), n.healthTone())
	n.shardFacts(f, own.ID)
	f.Milestones(n.Milestones.all)
	if !n.Host.Paused() && !n.leaseLost(&own) {
		f.Share(n.sharedRanges())
	}
}

// shardFacts lists the node under the first shard with slots that it has been in, so that the page
// agrees with the run's initial layout. If the node is in another such shard now, it names that.
func (n *Node) shardFacts(f *view.Facts, own topology.ShardID) {
	m := n.Milestones
	current := ""
	if !n.Node.State().SlotsOf(own).Empty() {
		current = m.shardName(own)
	}
	if m.firstShards == nil {
		m.firstShards = map[int]string{}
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

// unhealthyPeers lists the nodes that this one does not consider alive.
func (n *Node) unhealthyPeers() string {
	var peers []string
	for i, id := range n.Milestones.Run.IDs {
		if health := n.Node.Health(id); health != topology.Alive {
			peers = append(peers, n.Milestones.Run.Hosts[i].Name()+" "+healthNames[health])
		}
	}
	return strings.Join(peers, ", ")
}

var healthNames = map[topology.Health]string{topology.Suspected: "suspect", topology.Failed: "dead"}

func (n *Node) healthTone() view.Tone {
	tone := view.Plain
	for _, id := range n.Milestones.Run.IDs {
		switch n.Node.Health(id) {
		case topology.Suspected:
			tone = max(tone, view.Worried)
		case topology.Failed:
			tone = view.Wrong
		}
	}
	return tone
}

// sharedRanges returns the node's slots as pairs of first and last slot.
func (n *Node) sharedRanges() []int {
	var ranges []int
	for _, r := range n.Node.Owned().Ranges() {
		ranges = append(ranges, int(r.First), int(r.Last))
	}
	return ranges
}
