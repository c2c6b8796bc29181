package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
)

// Invariant: whenever every node is ready, the cluster survives the loss of any one node, and with
// three zones of any one zone, unless it warns that a shard is confined to one. Liveness: after
// each event every node becomes ready again.
//
// An operator waits until every node is ready, and at once causes the next event. After a loss it
// requires a raft leader, and that every shard accepts a write and has the previous one. It acts on
// what it sees, so the run has no plan. The other checks are off, because they know only one node
// ID for each host.

// lifetime is the operator of a run of RunLifetime.
type lifetime struct {
	*Cluster
	source *random.Stream
	caller *caller
	policy core.Policy
	// forgets is set if the operator removes dead members.
	forgets bool
	// lost are the indexes of the nodes that the latest event has taken away.
	lost []int
	// event describes the latest event, and events counts each kind.
	event  string
	events map[string]int
	// written is the value that all keys have.
	written int
}

const (
	// readyWithin and servesWithin limit the waits for readiness and for service after a loss.
	readyWithin, servesWithin = 3 * time.Minute, 15 * time.Second
	// lifetimePoll is the time between two checks of a condition.
	lifetimePoll = 20 * time.Millisecond
)

// lifetimeKeys are in different eighths of the slots.
var lifetimeKeys = func() (keys [8]string) {
	for i := 0; slices.Contains(keys[:], ""); i++ {
		key := "key" + strconv.Itoa(i)
		keys[int(slots.Of([]byte(key)))*len(keys)/slots.Count] = key
	}
	return keys
}()

// RunLifetime runs a cluster through replacements of nodes, outages and changes of its policy, one
// after another, until Config.Chaos. It returns the number of events of each kind. The nodes need
// data logs and seed peers, and each shard needs a replica.
func RunLifetime(scenario string, config Config) (sim.Report, map[string]int, error) {
	config.Unchecked = true
	c, err := New(config, sim.Plan{})
	if err != nil {
		return sim.Report{}, nil, err
	}
	defer c.End()
	l := &lifetime{
		Cluster: c, source: c.World.Random("lifetime"), caller: newCaller(c.World), policy: config.Placement,
		event: "the start", events: map[string]int{},
	}
	l.forgets = l.source.Chance(500_000)
	// The first configuration is made up: it has no zones, and its policy is not met.
	l.until(readyWithin, func() bool { return l.unready() == "" && !l.shows("cluster_placement_state", "repairing") })
	l.expectService()
	for l.awaitReady() && c.World.Now() < config.Chaos {
		if config.Progress != nil {
			config.Progress(c.World.Now())
		}
		l.nextEvent()
	}
	return c.World.Report(scenario), l.events, nil
}

func (l *lifetime) nextEvent() {
	node := l.source.IntN(len(l.hosts))
	switch kind := l.source.IntN(10); {
	case kind < 2 || l.policy.Voters == 1: // a sole voter covers no loss
		l.changePolicy()
	case kind < 4 && l.Config.Zones >= 3 && !l.shows("cluster_placement_warning_", "all their copies in one failure domain"):
		var zone []int
		for i := node % l.Config.Zones; i < len(l.hosts); i += l.Config.Zones {
			zone = append(zone, i)
		}
		l.outage("zone outage", zone)
	case kind < 5:
		l.outage("node outage", []int{node})
	case kind < 6 && l.forgets:
		l.forgetDead()
	default:
		l.replace(node)
	}
}

func (l *lifetime) begin(kind, detail string) {
	l.events[kind]++
	l.event = fmt.Sprintf("the %s (%s) at %v", kind, detail, l.World.Now())
	l.World.Tracef("%s", l.event)
}

// takeAway applies a fault to some nodes, and returns it.
func (l *lifetime) takeAway(nodes []int, kind sim.FaultKind, length time.Duration) sim.Fault {
	f := sim.Fault{At: l.World.Now(), Kind: kind, For: length}
	for _, i := range nodes {
		f.Hosts = append(f.Hosts, l.hosts[i].Name())
	}
	if err := l.World.Apply(f); err != nil {
		panic("cluster: " + err.Error())
	}
	l.lost = nodes
	return f
}

// outage takes nodes away until the others serve, and often until they have been replaced.
func (l *lifetime) outage(kind string, nodes []int) {
	f := l.takeAway(nodes, []sim.FaultKind{sim.FaultCrash, sim.FaultPartition}[l.source.IntN(2)], 0)
	l.begin(kind, f.String())
	l.expectService()
	l.World.Run(l.World.Now() + l.source.Duration(0, 2*l.Config.VoterReplacement))
	if err := l.World.Lift(f); err != nil {
		panic("cluster: " + err.Error())
	}
	l.World.Run(l.World.Now())
}

// replace destroys a node. Its replacement has the same address, the same name, or neither.
func (l *lifetime) replace(node int) {
	placement, down := &l.Config.Nodes[node].Placement, l.source.Duration(time.Millisecond, 3*time.Second)
	named := placement.Name != 0
	moves, renames := l.source.Chance(500_000), named && l.source.Chance(300_000)
	if !l.standalone() && !l.Config.repairs() { // only a successor asks for CLUSTER REPLICATE
		moves, renames = moves && named, false
	}
	l.begin("replacement", fmt.Sprintf("%s, new address %t, new name %t", l.hosts[node].Name(), moves, renames))
	if renames {
		placement.Name += len(l.hosts)
	}
	l.takeAway([]int{node}, sim.FaultWipe, down)
	if moves {
		l.takeAway([]int{node}, sim.FaultMove, down)
	}
	l.expectService()
}

// changePolicy sets new counts for which there are enough nodes.
func (l *lifetime) changePolicy() {
	l.policy.Voters = []int{0, 0, 1, 3, 5}[l.source.IntN(5)]
	if l.Config.repairs() && !l.standalone() {
		l.policy.Members = 2 + l.source.IntN(2)
		l.policy.Shards = 1 + l.source.IntN(len(l.hosts)/l.policy.Members)
	}
	words := []string{"CLUSTER", "PLACEMENT"}
	for _, set := range l.policy.Settings() {
		words = append(words, strings.TrimPrefix(set.Name, "cluster-"), set.Value)
	}
	l.begin("change of policy", strings.Join(words[2:], " "))
	known := func(d *driver) bool { return d.node.State().Policy() == l.policy }
	l.require("policy", "the policy has not changed", readyWithin, func() bool {
		return l.caller.call(l.addresses[0], words...).ok && !slices.ContainsFunc(l.nodes, func(d *driver) bool { return !known(d) })
	})
	if l.policy.Voters == 1 || l.source.Chance(500_000) {
		repaired := func() bool { return !l.shows("cluster_placement_state", "repairing") }
		l.require("policy", "the cluster is still repairing", readyWithin, repaired)
	}
}

// forgetDead sends CLUSTER FORGET for the members that have been destroyed.
func (l *lifetime) forgetDead() {
	l.begin("cleanup", "CLUSTER FORGET")
	for _, member := range l.nodes[0].node.State().Nodes() {
		if !slices.ContainsFunc(l.nodes, func(d *driver) bool { return d.node.ID() == member.ID }) {
			l.caller.call(l.addresses[0], "CLUSTER", "FORGET", member.ID.String())
		}
	}
}

// until runs until a condition holds, and reports whether it did within the limit.
func (l *lifetime) until(limit time.Duration, holds func() bool) bool {
	for end := l.World.Now() + limit; !l.World.Ended() && l.World.Now() < end; l.World.Run(l.World.Now() + lifetimePoll) {
		if holds() {
			return true
		}
	}
	return false
}

// require is like until, but fails the run.
func (l *lifetime) require(check, problem string, limit time.Duration, holds func() bool) {
	if !l.until(limit, holds) && !l.World.Ended() {
		l.World.Fail(sim.Violation, check, fmt.Sprintf("%v after %s %s", limit, l.event, problem))
	}
}

// awaitReady runs until every node is ready, and reports whether the run goes on.
func (l *lifetime) awaitReady() bool {
	l.lost = nil
	ready := l.until(readyWithin, func() bool {
		l.assignReplicas()
		return l.unready() == ""
	})
	if !ready && !l.World.Ended() {
		l.World.Fail(sim.Stalled, "readiness", fmt.Sprintf("%v after %s %s", readyWithin, l.event, l.unready()))
	}
	return ready
}

// unready describes the first node that is not ready, or returns "".
func (l *lifetime) unready() string {
	for i, d := range l.nodes {
		name := l.hosts[i].Name()
		if d == nil || !d.host.Up() || d.node.State().AssignedSlots() == 0 {
			return name + " is down or has not joined"
		}
		if reason := d.node.WhyNotReady(); reason != "" {
			return name + " is not ready: " + reason
		}
	}
	return ""
}

// assignReplicas puts each node that asks for it back into its first shard.
func (l *lifetime) assignReplicas() {
	if l.standalone() || l.Config.repairs() {
		return
	}
	for i, d := range l.nodes {
		if !d.host.Up() || !strings.Contains(d.node.WhyNotReady(), "CLUSTER REPLICATE") {
			continue
		}
		shard, _ := l.initial.ShardOf(l.ids[i])
		owned := l.initial.SlotsOf(shard.ID)
		slot, _ := owned.Next(0)
		primary, _ := d.node.State().PrimaryOf(slot)
		l.caller.call(l.addresses[i], "CLUSTER", "REPLICATE", primary.ID.String())
	}
}

// shows reports whether a field of some node's INFO cluster, whose name has a prefix, has a text.
func (l *lifetime) shows(prefix, text string) bool {
	for _, d := range l.nodes {
		for _, field := range d.node.Info("cluster") {
			if strings.HasPrefix(field.Name, prefix) && strings.Contains(field.Value, text) {
				return true
			}
		}
	}
	return false
}

// survivor returns the first node that is not lost and meets a condition, or -1.
func (l *lifetime) survivor(meets func(*core.Node) bool) int {
	return slices.IndexFunc(l.nodes, func(d *driver) bool { return !slices.Contains(l.lost, d.index) && meets(d.node) })
}

// expectService requires that the nodes that are not lost write every key, and have a raft leader.
func (l *lifetime) expectService() {
	l.written++
	left := lifetimeKeys[:]
	leads := func(n *core.Node) bool { return n.Consensus().Role() == consensus.Leader }
	l.require("survival", "a shard accepts no write, or raft has no leader", servesWithin, func() bool {
		for len(left) > 0 && l.write(left[0]) {
			left = left[1:]
		}
		return len(left) == 0 && l.survivor(leads) >= 0
	})
}

// write tries once to give a key its next value. It fails the run if the previous value is lost.
func (l *lifetime) write(key string) bool {
	owner := l.survivor(func(n *core.Node) bool {
		primary, _ := n.State().PrimaryOf(slots.Of([]byte(key)))
		return primary.ID == n.ID()
	})
	if owner < 0 {
		return false
	}
	reply := l.caller.call(l.addresses[owner], "SET", key, strconv.Itoa(l.written), "GET")
	if !reply.ok {
		return false
	}
	// An attempt that got no reply may have written the next value already.
	if old, _ := strconv.Atoi(reply.text); old < l.written-1 {
		detail := fmt.Sprintf("after %s the key %s is %q instead of %d", l.event, key, reply.text, l.written-1)
		l.World.Fail(sim.Violation, "survival", detail)
	}
	return true
}
