package procedure

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: whenever every node is ready, the cluster survives the loss of any one node, and with
// three failure domains of any one domain, unless it warns that a shard is confined to one.
// Liveness: after each step every node becomes ready again.
//
// An operator waits until every node is ready, and in that instant takes the next step of the plan
// (lifetime_step.go). After a loss it requires a raft leader, and that every shard accepts a write
// and has the previous one.

// Lifetime is the operator of a run whose plan has inputs for LifetimeHost.
type Lifetime struct {
	procedure
	session *caller
	policy  core.Policy
	// lost are the indexes of the nodes that the latest step has taken away.
	lost []int
	// destroyed is the node that was destroyed last.
	destroyed topology.NodeID
	// step describes the latest step.
	step string
	// written is the value that all keys have.
	written int
}

const (
	// readyWithin and servesWithin limit the waits for readiness and for service after a loss.
	readyWithin, servesWithin = 3 * time.Minute, 15 * time.Second
	// lifetimePoll is the time between two checks of a condition other than readiness.
	lifetimePoll = 50 * time.Millisecond
)

// lifetimeKeys are in different eighths of the slots.
var lifetimeKeys = func() (keys [8]string) {
	for i := 0; slices.Contains(keys[:], ""); i++ {
		key := "lifetime" + strconv.Itoa(i)
		keys[int(slots.Of([]byte(key)))*len(keys)/slots.Count] = key
	}
	return keys
}()

// NewLifetime adds the hosts of a lifetime to the world.
func NewLifetime(e *env.Env, nodes Nodes, settings Settings) *Lifetime {
	l := &Lifetime{procedure: procedure{e, nodes, settings, newCaller(e, LifetimeHost, 1)}, policy: settings.Placement}
	l.session = newCaller(e, sessionHost, 2)
	return l
}

// Live takes the steps that can begin before Config.Chaos, and then forgets the destroyed members.
// It extends the chaos phase as far as that needs.
func (l *Lifetime) Live() {
	end := l.Chaos
	l.Chaos = sim.Never
	defer func() { l.Chaos = max(end, l.World.Now()) }()
	// The first configuration is made up: it has no zones, and its policy is not met.
	l.step = "the start"
	l.World.Run(time.Second)
	l.awaitRepair()
	l.awaitReady()
	l.expectService()
	for l.awaitReady() && l.World.Now() < end && len(l.caller.steps) > 0 {
		if l.settings.Progress != nil {
			l.settings.Progress(l.World.Now())
		}
		args := l.caller.steps[0]
		l.caller.steps = l.caller.steps[1:]
		l.take(args)
	}
	for _, args := range l.caller.steps {
		l.countSkipped(args, spec.OutOfTime)
	}
	l.require("cleanup", "destroyed members cannot be forgotten", readyWithin, l.forgetDead)
}

// take takes a step, unless it is a loss that the cluster need not survive.
func (l *Lifetime) take(args []string) {
	s, _ := parseLifetimeStep(args) // ValidateStep has checked it
	if s.node != "" {
		l.lost = l.coveredLoss(&s)
		if len(l.lost) == 0 {
			l.countSkipped(args, spec.Unsuitable)
			return
		}
	}
	l.step = fmt.Sprintf("%q at %v", strings.Join(args, " "), l.World.Now())
	l.World.Tracef("step %s", l.step)
	switch s.verb {
	case "OUTAGE", "DOMAIN-OUTAGE":
		l.outage(&s)
	case "REPLACE":
		l.replace(&s)
	case "DRILL":
		l.runDrill(&s)
	case "POLICY":
		l.changePolicy(s.policy)
	case "REPAIR":
		l.awaitRepair()
	case "FORGET":
		l.forgetDead()
	}
}

// countSkipped counts a step that is not taken, if it is a drill.
func (l *Lifetime) countSkipped(args []string, why spec.Condition) {
	if args[0] == "DRILL" {
		l.Facts.Oracle.Excuses(spec.Drill, spec.Case{Under: why})
	}
}

// coveredLoss returns the nodes that a step takes away, or nil if the cluster need not survive it.
func (l *Lifetime) coveredLoss(s *lifetimeStep) (lost []int) {
	named := l.IndexOf(s.node)
	if named < 0 || l.policy.Voters == 1 {
		return nil
	}
	if s.verb != "DOMAIN-OUTAGE" {
		return []int{named}
	}
	state := l.Facts.Nodes[named].State()
	own, _ := state.Node(l.IDs[named])
	for i, id := range l.IDs {
		if node, _ := state.Node(id); node.Domain() == own.Domain() {
			lost = append(lost, i)
		}
	}
	if len(facts.DomainsOf(state, l.IDs)) < 3 ||
		l.shows("cluster_placement_warning_", "all their copies in one failure domain") {
		return nil
	}
	return lost
}

// apply applies a fault to some nodes now, and returns it.
func (l *Lifetime) apply(f sim.Fault, nodes ...int) sim.Fault {
	f.At = l.World.Now()
	for _, i := range nodes {
		f.Hosts = append(f.Hosts, l.Hosts[i].Name())
	}
	if err := l.World.Apply(f); err != nil {
		panic("cluster: " + err.Error())
	}
	return f
}

// begin applies a fault to some nodes, until the caller ends it.
func (l *Lifetime) begin(f sim.Fault, nodes ...int) (end func()) {
	f = l.apply(f, nodes...)
	l.AddFault(f)
	recorded := len(l.Facts.Plan.Faults) - 1
	return func() {
		l.Lift(f)
		l.Facts.Plan.Faults[recorded].For = l.World.Now() - f.At
		l.World.Run(l.World.Now())
	}
}

// outage takes nodes away until the others serve, and then for the step's time.
func (l *Lifetime) outage(s *lifetimeStep) {
	end := l.begin(sim.Fault{Kind: s.fault}, l.lost...)
	l.expectService()
	l.World.Run(l.World.Now() + s.length)
	end()
}

// replace destroys a node. Its replacement has the same address, the same name, both or neither.
func (l *Lifetime) replace(s *lifetimeStep) {
	index := l.lost[0]
	placement := &l.Planned[index]
	moves, renames := s.moves && placement.Machine == 0, s.renames && placement.Name != 0
	if !l.Standalone() && !l.Facts.Repairs { // only a successor asks for CLUSTER REPLICATE
		moves = moves && l.hasOwnName(index)
		renames = false
	}
	if renames {
		placement.Name = layout.MaxHosts + len(l.Facts.Plan.Faults) + 1 // each replacement adds a fault
	}
	back := l.World.Now() + s.length
	l.wipe(index, s.length)
	if moves {
		l.AddFault(l.apply(sim.Fault{Kind: sim.FaultMove, For: s.length}, index))
		l.Facts.HostsMove = !l.Facts.Unchecked
	}
	l.expectService()
	l.World.Run(back)
}

// wipe destroys a node, and starts a new one on its host after a time. To the checks the node is
// down, and then a new one, because they would excuse losses after a wipe.
func (l *Lifetime) wipe(index int, down time.Duration) {
	f := l.apply(sim.Fault{Kind: sim.FaultWipe, For: down}, index)
	f.Kind = sim.FaultCrash
	l.AddFault(f)
	l.destroyed = l.IDs[index]
	l.nodes.Retire(index)
}

// hasOwnName reports whether a node has a hostname that no other has.
func (l *Lifetime) hasOwnName(index int) bool {
	own := &l.Planned[index]
	shares := func(n layout.Node) bool { return n.Number != own.Number && n.Name == own.Name }
	return own.Name != 0 && !slices.ContainsFunc(l.Planned, shares)
}

func (l *Lifetime) changePolicy(policy core.Policy) {
	l.policy = policy
	words := []string{"CLUSTER", "PLACEMENT"}
	for _, set := range policy.Settings() {
		words = append(words, strings.TrimPrefix(set.Name, "cluster-"), set.Value)
	}
	outdated := func(n *facts.Node) bool { return n.State().Policy() != policy }
	l.require("policy", "the policy has not changed", readyWithin, func() bool {
		return l.call(0, words...).ok && !slices.ContainsFunc(l.Facts.Nodes, outdated)
	})
	if policy.Voters == 1 { // readiness does not show that the cluster is about to become less safe
		sole := func() bool { return len(l.Facts.Nodes[0].State().Voters()) == 1 }
		l.require("policy", "there are still several voters", readyWithin, sole)
	}
}

func (l *Lifetime) awaitRepair() {
	repaired := func() bool { return !l.shows("cluster_placement_state", "repairing") && !l.hasExtraShards() }
	l.require("policy", "the cluster is still repairing, or has too many shards", readyWithin, repaired)
}

// hasExtraShards reports whether more shards have slots than the policy asks for.
func (l *Lifetime) hasExtraShards() bool {
	state, shards := l.NewestState(), 0
	for _, shard := range state.Shards() {
		if !state.SlotsOf(shard.ID).Empty() {
			shards++
		}
	}
	return l.policy.Shards > 0 && shards > l.policy.Shards
}

// forgetDead sends CLUSTER FORGET for the members that have been destroyed. It reports whether
// there were none.
func (l *Lifetime) forgetDead() (none bool) {
	none = true
	for _, member := range l.Facts.Nodes[0].State().Nodes() {
		if !slices.Contains(l.IDs, member.ID) {
			none = false
			l.call(0, "CLUSTER", "FORGET", member.ID.String())
		}
	}
	return none
}

func (l *Lifetime) call(index int, words ...string) callReply {
	return l.caller.call(layout.Route(l.Addresses[index]), words...)
}

// require runs until a condition holds, and fails the run if it does not within the limit.
func (l *Lifetime) require(check, problem string, limit time.Duration, holds func() bool) {
	for end := l.World.Now() + limit; !l.World.Ended() && !holds(); l.World.Run(l.World.Now() + lifetimePoll) {
		if l.World.Now() >= end && !l.World.Ended() {
			l.World.Fail(sim.Violation, check, fmt.Sprintf("%v after %s %s", limit, l.step, problem))
		}
	}
}

// awaitReady runs until every node is ready, and reports whether the run goes on.
func (l *Lifetime) awaitReady() bool {
	l.lost = nil
	limit := l.World.Now() + readyWithin
	for index, reason := l.unready(0); reason != "" && !l.World.Ended(); index, reason = l.unready(index) {
		if strings.Contains(reason, "CLUSTER REPLICATE") {
			l.assignReplica(index)
		}
		// Asking is slow, and the answer changes only in a step of that node.
		asked := l.World.Now()
		hasStepped := func() bool { return l.Facts.Nodes[index] != nil && l.Facts.Nodes[index].SteppedAt > asked }
		if !l.World.RunUntil(limit, hasStepped) && !l.World.Ended() {
			detail := fmt.Sprintf("%v after %s %s is not ready: %s", readyWithin, l.step, l.Hosts[index].Name(), reason)
			l.World.Fail(sim.Stalled, "readiness", detail)
		}
	}
	return !l.World.Ended()
}

// unready returns a node that is not ready and the reason, or "". It begins at the index from.
func (l *Lifetime) unready(from int) (index int, reason string) {
	for i := range l.Facts.Nodes {
		index = (from + i) % len(l.Facts.Nodes)
		n := l.Facts.Nodes[index]
		if n == nil || !n.Host.Up() || n.State().AssignedSlots() == 0 {
			return index, "it is down or has not joined"
		}
		if reopensLog(n) {
			return index, "its disk has failed"
		}
		reason = n.WhyNotReady()
		if reason != "" {
			return index, reason
		}
	}
	return 0, ""
}

// assignReplica puts a new node into the shard of the one that it replaces.
func (l *Lifetime) assignReplica(index int) {
	shard, _ := l.Facts.Nodes[index].State().ShardOf(l.destroyed)
	l.call(index, "CLUSTER", "REPLICATE", shard.Primary.String())
}

// shows reports whether a field of some node's INFO cluster, whose name has a prefix, has a text.
func (l *Lifetime) shows(prefix, text string) bool {
	for _, n := range l.Facts.Nodes {
		for _, field := range n.Info("cluster") {
			if strings.HasPrefix(field.Name, prefix) && strings.Contains(field.Value, text) {
				return true
			}
		}
	}
	return false
}

// survivor returns the first node that is not lost and meets a condition, or -1.
func (l *Lifetime) survivor(meets func(*facts.Node) bool) int {
	return slices.IndexFunc(l.Facts.Nodes, func(n *facts.Node) bool {
		return n != nil && !slices.Contains(l.lost, n.Index) && meets(n)
	})
}

// expectService requires that the nodes that are not lost write every key, and have a raft leader.
func (l *Lifetime) expectService() {
	l.written++
	left := lifetimeKeys[:]
	leads := func(n *facts.Node) bool { return n.Consensus().Role() == consensus.Leader }
	l.require("survival", "a shard accepts no write, or raft has no leader", servesWithin, func() bool {
		for len(left) > 0 && l.write(left[0]) {
			left = left[1:]
		}
		return len(left) == 0 && l.survivor(leads) >= 0
	})
}

// write tries once to give a key its next value. It fails the run if the previous value is lost.
func (l *Lifetime) write(key string) bool {
	owner := l.survivor(func(n *facts.Node) bool {
		primary, _ := n.State().PrimaryOf(slots.Of([]byte(key)))
		return primary.ID == n.ID()
	})
	if owner < 0 {
		return false
	}
	reply := l.call(owner, "SET", key, strconv.Itoa(l.written), "GET")
	if !reply.ok {
		return false
	}
	// An attempt that got no reply may have written the next value already.
	if old, _ := strconv.Atoi(reply.text); old < l.written-1 {
		detail := fmt.Sprintf("after %s the key %s is %q instead of %d", l.step, key, reply.text, l.written-1)
		l.World.Fail(sim.Violation, "survival", detail)
	}
	return true
}
