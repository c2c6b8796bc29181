package planner

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/topology"
)

// Condition is what the planner knows about a node besides the configuration.
type Condition struct {
	Health topology.Health
	// Lost is set if the node has not been alive for so long that another should take its place.
	Lost bool
	// FailsOver is set if the node is a primary from which a replica is expected to take over soon.
	FailsOver bool
	// Pinned is set if the node has objected to a change, and must stay as it is for now.
	Pinned bool
	// Vote says whether raft still counts on a draining node.
	Vote RaftVote
}

// Options adapt the planner to a service of package member. The zero value suits the store.
type Options struct {
	// Volatile says that a node loses its data when it restarts. No new shard is then confined to
	// one machine of several, because a rolling restart would lose it.
	Volatile bool
	// PrimariesByMachine makes Handovers spread the primaries over machines instead of domains.
	PrimariesByMachine bool
	// NamesByAddress makes texts name a node by its bus address instead of its hostname.
	NamesByAddress bool
}

// Layout is the configuration and the nodes' conditions, arranged for planning.
type Layout struct {
	options    Options
	state      *topology.State
	policy     topology.Policy
	conditions func(topology.NodeID) Condition
	// wanted is the number of shards to aim at, or 0 if the operator assigns the slots.
	wanted int
	// nodes and shards are sorted by ID.
	nodes  []*node
	shards []*shard
	// active and forming are the shards to keep. forming has the most complete first.
	active, forming []*shard
	// spares are the spares that are up, and neither pinned nor draining.
	spares []*node
	// sparesIn and primariesIn count the spares, and the primaries of the shards to keep.
	sparesIn, primariesIn map[topology.Domain]int
	// sparesOn counts the spares of each machine.
	sparesOn map[topology.Domain]int
	// reach is the spread of the nodes that are up.
	reach spread
}

type node struct {
	*topology.Node
	// machine is the host together with its zone, so each machine is in one domain.
	domain, machine topology.Domain
	// byAddress is Options.NamesByAddress.
	byAddress bool
	shard     *shard
	// A node that is neither up nor lost may be restarting. It keeps its place.
	up, lost, pinned bool
	// draining is set if the operator wants to remove the node (drain.go).
	draining bool
	// synced is set if the node is up and in sync.
	synced bool
	// successor has taken the place of this node, and this node that of predecessor. Either may be
	// nil.
	successor, predecessor *node
	// heirOf are the members that are not up, and whose successor this node is or will be once they
	// are flagged as failed.
	heirOf []*node
}

type shard struct {
	*topology.Shard
	primary *node
	// members are those that are not lost, and staying those of them that are not draining.
	members, staying []*node
	// slots is the number of slots whose home is this shard once the running migrations have ended.
	// excess is how many more than its share those are; see setExcess.
	slots, excess   int
	active, forming bool
	// migrating is set if the shard is the source or the target of an atomic migration.
	migrating bool
}

// NewLayout arranges a configuration of the store for planning.
func NewLayout(state *topology.State, conditions func(topology.NodeID) Condition) *Layout {
	return Options{}.NewLayout(state, conditions)
}

// NewLayout arranges a configuration for planning with these options.
func (o Options) NewLayout(state *topology.State, conditions func(topology.NodeID) Condition) *Layout {
	l := &Layout{
		options: o, state: state, policy: state.Policy(), conditions: conditions,
		sparesIn: map[topology.Domain]int{}, sparesOn: map[topology.Domain]int{}, primariesIn: map[topology.Domain]int{},
	}
	for i := range state.Shards() {
		l.shards = append(l.shards, &shard{Shard: &state.Shards()[i]})
	}
	for r, p := range state.Placements() {
		if home := l.shard(p.Home.Shard); home != nil {
			home.slots += r.Len()
			home.active = true
		}
		if target := l.shard(p.Incoming.Shard); target != nil {
			target.active = true
		}
	}
	for i := range state.Migrations() {
		move := &state.Migrations()[i]
		source, target := l.shard(move.Source), l.shard(move.Target)
		source.slots -= move.Slots.Len()
		target.slots += move.Slots.Len()
		source.migrating = true
		target.migrating = true
	}
	draining := state.Draining()
	for i := range state.Nodes() {
		n := &node{Node: &state.Nodes()[i], byAddress: o.NamesByAddress}
		c := conditions(n.ID)
		n.domain = n.Domain()
		n.machine = topology.Domain{Zone: n.Zone, Host: n.Host}
		n.shard = l.shard(n.Shard)
		n.up = c.Health == topology.Alive && !c.Lost
		n.lost = c.Lost
		n.pinned = c.Pinned
		n.draining = slices.Contains(draining, n.ID)
		n.synced = n.up && slices.Contains(n.shard.InSync, n.ID)
		l.nodes = append(l.nodes, n)
	}
	health := func(id topology.NodeID) topology.Health { return conditions(id).Health }
	domains, machines := map[topology.Domain]bool{}, map[topology.Domain]bool{}
	for _, n := range l.nodes {
		if n.up {
			domains[n.domain] = true
			machines[n.machine] = true
		} else if id, replaced := state.Successor(n.ID, health); replaced {
			n.successor = l.node(id)
			n.lost = true
			n.successor.predecessor = n
		}
		if n.ID == n.shard.Primary {
			n.shard.primary = n
		}
		if !n.lost {
			n.shard.members = append(n.shard.members, n)
		}
		if !n.lost && !n.draining {
			n.shard.staying = append(n.shard.staying, n)
		}
	}
	l.reach = spread{len(domains), len(machines)}
	l.wanted = l.shardCount()
	l.findHeirs()
	l.classify()
	return l
}

// findHeirs sets heirOf.
func (l *Layout) findHeirs() {
	for _, old := range l.nodes {
		if old.up {
			continue
		}
		onceFailed := func(id topology.NodeID) topology.Health {
			if id == old.ID {
				return topology.Failed
			}
			return l.conditions(id).Health
		}
		if id, ok := l.state.Successor(old.ID, onceFailed); ok {
			heir := l.node(id)
			heir.heirOf = append(heir.heirOf, old)
		}
	}
}

// classify finds the active and the forming shards, and the spares.
func (l *Layout) classify() {
	for _, s := range l.shards {
		switch {
		case s.active:
			l.active = append(l.active, s)
		case len(s.Members) > 1 && !s.primary.lost && !s.primary.draining:
			l.forming = append(l.forming, s)
		case len(s.Members) == 1 && s.primary.movable():
			l.spares = append(l.spares, s.primary)
			l.sparesIn[s.primary.domain]++
			l.sparesOn[s.primary.machine]++
		}
	}
	slices.SortStableFunc(l.forming, func(a, b *shard) int { return len(b.staying) - len(a.staying) })
	l.forming = l.forming[:min(len(l.forming), max(l.wanted-len(l.active), 0))]
	if i := slices.IndexFunc(l.forming, l.short); i >= 0 {
		l.forming = l.forming[:i+1] // two incomplete shards could each hold what the other needs
	}
	for _, s := range l.kept() {
		s.forming = !s.active
		l.primariesIn[s.primary.domain]++
	}
}

// kept returns the shards that should have the policy's number of members.
func (l *Layout) kept() []*shard { return slices.Concat(l.active, l.forming) }

// shard returns the shard with an ID, or nil.
func (l *Layout) shard(id topology.ShardID) *shard {
	if i, ok := slices.BinarySearchFunc(l.shards, id,
		func(s *shard, id topology.ShardID) int { return s.ID.Compare(id) }); ok {
		return l.shards[i]
	}
	return nil
}

// node returns a member of the cluster.
func (l *Layout) node(id topology.NodeID) *node {
	i, _ := slices.BinarySearchFunc(l.nodes, id, func(n *node, id topology.NodeID) int { return n.ID.Compare(id) })
	return l.nodes[i]
}

// State returns the configuration.
func (l *Layout) State() *topology.State { return l.state }

// Up reports whether a member is alive, and not lost.
func (l *Layout) Up(id topology.NodeID) bool { return l.node(id).up }

// Address returns the address by which an operator knows a member.
func (l *Layout) Address(id topology.NodeID) string { return l.node(id).String() }

// InActiveShard reports whether a member's shard has a copy of a slot.
func (l *Layout) InActiveShard(id topology.NodeID) bool { return l.node(id).shard.active }

// HasActiveShards reports whether any shard has a copy of a slot.
func (l *Layout) HasActiveShards() bool { return len(l.active) > 0 }

// Succeeds reports whether a member has taken the place of another, which is down.
func (l *Layout) Succeeds(heir, old topology.NodeID) bool {
	return l.node(old).successor == l.node(heir)
}

// Waits reports whether time alone may make a change due, because a node is pinned, is syncing or
// may return, or because a failover may not come.
func (l *Layout) Waits() bool {
	return slices.ContainsFunc(l.active, l.awaitsFailover) || slices.ContainsFunc(l.nodes, func(n *node) bool {
		syncing := n.up && !n.synced
		mayReturn := !n.up && !n.lost
		return n.pinned || syncing || mayReturn
	})
}

func (n *node) movable() bool { return n.up && !n.pinned && !n.draining }

// String returns the address by which an operator knows the node.
func (n *node) String() string {
	host, port := cmp.Or(n.Hostname, n.Host), cmp.Or(n.ClientPort, n.TLSPort)
	if n.byAddress {
		host, port = n.Host, n.BusPort
	}
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return host + ":" + strconv.Itoa(int(port))
}

// copies returns the members that are up and in sync.
func (s *shard) copies() []*node {
	return slices.DeleteFunc(slices.Clone(s.members), func(n *node) bool { return !n.synced })
}

// stable reports whether the primary and all members that are not lost are up and in sync.
func (s *shard) stable() bool { return s.primary.up && len(s.copies()) == len(s.members) }

// rank is 0 if the condition holds and 1 if not, so that sorting prefers the condition.
func rank(preferred bool) int {
	if preferred {
		return 0
	}
	return 1
}

// best returns the first node with the lowest key, or nil if there is no node.
func best(nodes []*node, key func(*node) []int) *node {
	if len(nodes) == 0 {
		return nil
	}
	return slices.MinFunc(nodes, func(a, b *node) int { return slices.Compare(key(a), key(b)) })
}
