package env

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// Reference returns the configuration that the nodes should converge to: the initial one if the run
// never reconfigures, and otherwise the newest one of the dominant cluster.
func (e *Env) Reference() *topology.State {
	if !e.Facts.Reconfigures {
		return e.Initial
	}
	best := e.Initial
	for i, n := range e.Facts.Nodes {
		if !n.IsUp() || !e.Goals.Healed(i) || e.Facts.Leaving[i] {
			continue
		}
		state := n.State()
		switch {
		case best == nil:
			best = state
		case state.Cluster == best.Cluster && state.Stamp().Newer(best.Stamp()):
			best = state
		case state.Cluster != best.Cluster && outweighs(state, best):
			best = state
		}
	}
	return best
}

// outweighs reports whether cluster a dominates b: only a has slots or, failing that, a is larger.
func outweighs(a, b *topology.State) bool {
	if has := a.AssignedSlots() > 0; has != (b.AssignedSlots() > 0) {
		return has
	}
	return len(a.Nodes()) > len(b.Nodes())
}

// NewestState returns the latest committed configuration, even if all nodes that know it are down,
// or nil.
func (e *Env) NewestState() *topology.State {
	state := e.Reference()
	if state == nil {
		return nil
	}
	return e.Facts.Newest(state)
}

// PrimaryOf returns the latest boot of a shard's primary, or nil.
func (e *Env) PrimaryOf(shard topology.ShardID) *facts.Node {
	state := e.Reference()
	if state == nil {
		return nil
	}
	owner, _ := state.Shard(shard)
	return e.Facts.Latest(owner.Primary)
}

// IsNodeName reports whether name has one of the forms that IndexOf accepts.
func IsNodeName(name string) bool {
	kind, number := layout.CutNumber(name)
	switch kind {
	case "owner", "other":
		return number < slots.Count
	case "node", "primary", "replica", "successor", "partner":
		return true
	}
	return name == "leader" || name == "observer" || name == "observer-replica"
}

// IndexOf returns the index of the node that a name stands for now, or -1 if there is none:
//
//	node-3      that node
//	owner-866   the primary that owns slot 866
//	other-866   the primary to which slot 866 is migrating key by key, or else of the next shard
//	primary-3   the primary of node-3's shard
//	replica-3   node-3 if it is a replica, or else its first replica
//	successor-3 replica-3, unless its TAKEOVER would leave the primary serving beside it
//	partner-3   the primary of a shard with which node-3's shard is migrating slots
//	leader      the raft leader
//	observer    the first member that takes no part in raft
//
// observer-replica is a replica in the observer's shard, as with replica-3. The roles are those of
// NewestState, because an older configuration may name a node that has left the cluster. In a
// strict run, replica-3 is a running replica if the shard has one.
func (e *Env) IndexOf(name string) int {
	return e.IndexPreferring(name, func(index int) bool { return e.Hosts[index].Up() })
}

// IndexPreferring is like IndexOf, but in a strict run it takes a replica that suits, if there is one.
func (e *Env) IndexPreferring(name string, suits func(index int) bool) int {
	index := e.indexOf(name)
	kind, number := layout.CutNumber(name)
	if !e.Strict || kind != "replica" || index < 0 || suits(index) {
		return index
	}
	shard, _ := e.ShardOf(number)
	for i, id := range e.IDs {
		if id != shard.Primary && slices.Contains(shard.Members, id) && suits(i) {
			return i
		}
	}
	return index
}

func (e *Env) indexOf(name string) int {
	kind, number := layout.CutNumber(name)
	switch {
	case kind == "node":
		return e.Numbered(number)
	case name == "observer-replica":
		if i := e.IndexOf("observer"); i >= 0 {
			return e.IndexOf(fmt.Sprintf("replica-%d", e.Planned[i].Number))
		}
		return -1
	case name == "leader" || name == "observer":
		role := consensus.Leader
		if name == "observer" {
			role = consensus.Observer
		}
		return slices.IndexFunc(e.Facts.Nodes, func(n *facts.Node) bool {
			return n.IsUp() && !e.Facts.Leaving[n.Index] && n.Consensus().Role() == role
		})
	case !IsNodeName(name) || e.NewestState() == nil:
		return -1
	case kind == "owner":
		shard, _ := e.NewestState().Owner(slots.Slot(number))
		return slices.Index(e.IDs, shard.Primary)
	case kind == "other":
		return e.OtherThanOwner(slots.Slot(number))
	}
	shard, node := e.ShardOf(number)
	switch {
	case node < 0:
		return -1
	case kind == "primary":
		return slices.Index(e.IDs, shard.Primary)
	case kind == "partner":
		return e.partnerOf(shard.ID)
	case shard.Primary == e.IDs[node]:
		node = slices.IndexFunc(e.IDs, func(id topology.NodeID) bool {
			return id != shard.Primary && slices.Contains(shard.Members, id)
		})
	}
	if kind == "successor" && node >= 0 && e.ServesWithout(&shard, e.IDs[node]) {
		return -1
	}
	return node
}

// ServesWithout reports whether a shard's primary is running, and needs no lease from a replica.
func (e *Env) ServesWithout(shard *topology.Shard, replica topology.NodeID) bool {
	n := e.Facts.Running(shard.Primary)
	return n != nil && !slices.Contains(shard.InSync, replica) &&
		(shard.Revision == 0 || facts.ListedBoot(shard, shard.Primary) == n.Boot())
}

// ShardOf returns the shard and the index of the node with the given number. The index is -1 if
// the node is not in the cluster. A strict run names each shard by its first primary, so if that
// has left the shard, ShardOf returns the present one.
func (e *Env) ShardOf(number int) (shard topology.Shard, node int) {
	node = e.Numbered(number)
	if node >= 0 && e.NewestState() != nil {
		first, exists := e.NewestState().Shard(e.InitialShards[node])
		if e.Strict && exists && e.Planned[node].Share > 0 && !slices.Contains(first.Members, e.IDs[node]) {
			return first, slices.Index(e.IDs, first.Primary)
		}
		if shard, ok := e.NewestState().ShardOf(e.IDs[node]); ok {
			return shard, node
		}
	}
	return shard, -1
}

// OtherThanOwner returns the index of a primary to which a slot can migrate, or -1.
func (e *Env) OtherThanOwner(slot slots.Slot) int {
	state := e.NewestState()
	if open, isOpen := state.OpenSlotOf(slot); isOpen {
		target, _ := state.Shard(open.Target)
		return slices.Index(e.IDs, target.Primary)
	}
	owner, _ := state.Owner(slot)
	shards := state.Shards()
	at := slices.IndexFunc(shards, func(shard topology.Shard) bool { return shard.ID == owner.ID })
	if at < 0 || len(shards) < 2 {
		return -1
	}
	return slices.Index(e.IDs, shards[(at+1)%len(shards)].Primary)
}

// partnerOf returns the index of the primary at the other end of a shard's migration, or -1.
func (e *Env) partnerOf(shard topology.ShardID) int {
	state := e.NewestState()
	var ends [][2]topology.ShardID
	for _, migration := range state.Migrations() {
		ends = append(ends, [2]topology.ShardID{migration.Source, migration.Target})
	}
	for _, open := range state.OpenSlots() {
		ends = append(ends, [2]topology.ShardID{open.Source, open.Target})
	}
	for _, pair := range ends {
		if at := slices.Index(pair[:], shard); at >= 0 {
			other, _ := state.Shard(pair[1-at])
			return slices.Index(e.IDs, other.Primary)
		}
	}
	return -1
}
