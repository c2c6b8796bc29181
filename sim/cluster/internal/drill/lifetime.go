package drill

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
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

// readyWithin limits the wait for readiness, which may need a replacement. It is three times the
// default of cluster-replacement-delay.
const readyWithin = 3 * time.Minute

// lifetimeKeys are in different eighths of the slots.
var lifetimeKeys = func() (keys [8]string) {
	for i := 0; slices.Contains(keys[:], ""); i++ {
		key := "lifetime" + strconv.Itoa(i)
		keys[int(slots.Of([]byte(key)))*len(keys)/slots.Count] = key
	}
	return keys
}()

// Live takes the steps that can begin before the chaos phase ends, and then forgets the destroyed
// members.
// It extends the chaos phase as far as that needs.
func (r *Runner) Live() {
	end := r.Chaos
	r.Chaos = sim.Never
	defer func() { r.Chaos = max(end, r.Now()) }()
	// The first configuration is made up: it has no zones, and its policy is not met.
	r.step = "the start"
	r.World.Run(time.Second)
	r.awaitRepair()
	r.awaitReady()
	r.expectService()
	for r.awaitReady() && r.Now() < end && len(r.caller.steps) > 0 {
		if r.settings.Progress != nil {
			r.settings.Progress(r.Now())
		}
		args := r.caller.steps[0]
		r.caller.steps = r.caller.steps[1:]
		r.take(args)
	}
	for _, args := range r.caller.steps {
		r.countSkipped(args, spec.OutOfTime)
	}
	r.require("cleanup", "destroyed members cannot be forgotten", readyWithin, r.forgetDead)
}

// take takes a step, unless it is a loss that the cluster need not survive.
func (r *Runner) take(args []string) {
	s, _ := parseLifetimeStep(args) // ValidateStep has checked it
	if s.node != "" {
		r.lost = r.coveredLoss(&s)
		if len(r.lost) == 0 {
			r.countSkipped(args, spec.Unsuitable)
			return
		}
	}
	r.step = fmt.Sprintf("%q at %v", strings.Join(args, " "), r.Now())
	r.World.Tracef("step %s", r.step)
	switch s.verb {
	case "OUTAGE", "DOMAIN-OUTAGE":
		r.outage(&s)
	case "REPLACE":
		r.replace(&s)
	case "DRILL":
		r.runDrill(&s)
	case "POLICY":
		r.changePolicy(s.policy)
	case "REPAIR":
		r.awaitRepair()
	case "FORGET":
		r.forgetDead()
	}
}

// countSkipped counts a step that is not taken, if it is a drill.
func (r *Runner) countSkipped(args []string, why spec.Condition) {
	if args[0] == "DRILL" {
		r.Facts.Oracle.Excuses(spec.Drill, spec.Case{Under: why})
	}
}

// coveredLoss returns the nodes that a step takes away, or nil if the cluster need not survive it.
func (r *Runner) coveredLoss(s *lifetimeStep) (lost []int) {
	named := r.IndexOf(s.node)
	if named < 0 || r.policy.Voters == 1 {
		return nil
	}
	if s.verb != "DOMAIN-OUTAGE" {
		return []int{named}
	}
	state := r.Facts.Nodes[named].State()
	own, _ := state.Node(r.IDs[named])
	for i, id := range r.IDs {
		if node, _ := state.Node(id); node.Domain() == own.Domain() {
			lost = append(lost, i)
		}
	}
	if len(facts.DomainsOf(state, r.IDs)) < 3 ||
		r.shows("cluster_placement_warning_", "all their copies in one failure domain") {
		return nil
	}
	return lost
}

// outage takes nodes away until the others serve, and then for the step's time.
func (r *Runner) outage(s *lifetimeStep) {
	end := r.begin(sim.Fault{Kind: s.fault}, r.lost...)
	r.expectService()
	r.wait(s.length)
	end()
}

// replace destroys a node. Its replacement has the same address, the same name, both or neither.
func (r *Runner) replace(s *lifetimeStep) {
	index := r.lost[0]
	placement := &r.Planned[index]
	moves, renames := s.moves && placement.Machine == 0, s.renames && placement.Name != 0
	if !r.Standalone() && !r.Facts.Repairs { // only a successor asks for CLUSTER REPLICATE
		moves = moves && r.hasOwnName(index)
		renames = false
	}
	if renames {
		placement.Name = max(layout.MaxHosts, len(r.Planned)) + len(r.Facts.Plan.Faults) + 1 // each replacement adds a fault
	}
	back := r.Now() + s.length
	r.wipe(index, s.length)
	if moves {
		r.AddFault(r.apply(sim.Fault{Kind: sim.FaultMove, For: s.length}, index))
	}
	r.expectService()
	r.World.Run(back)
}

// wipe destroys a node, and starts a new one on its host after a time. To the checks the node is
// down, and then a new one, because they would excuse losses after a wipe.
func (r *Runner) wipe(index int, down time.Duration) {
	f := r.apply(sim.Fault{Kind: sim.FaultWipe, For: down}, index)
	f.Kind = sim.FaultCrash
	r.AddFault(f)
	r.destroyed = r.IDs[index]
	r.nodes.Retire(index)
}

// hasOwnName reports whether a node has a hostname that no other has.
func (r *Runner) hasOwnName(index int) bool {
	own := &r.Planned[index]
	shares := func(n layout.Node) bool { return n.Number != own.Number && n.Name == own.Name }
	return own.Name != 0 && !slices.ContainsFunc(r.Planned, shares)
}

func (r *Runner) changePolicy(policy core.Policy) {
	r.policy = policy
	words := []string{"CLUSTER", "PLACEMENT"}
	for _, set := range policy.Settings() {
		words = append(words, strings.TrimPrefix(set.Name, "cluster-"), set.Value)
	}
	outdated := func(n *facts.Node) bool { return n.State().Policy() != policy }
	r.require("policy", "the policy has not changed", readyWithin, func() bool {
		return r.call(0, words...).ok && !slices.ContainsFunc(r.Facts.Nodes, outdated)
	})
	if policy.Voters == 1 { // readiness does not show that the cluster is about to become less safe
		sole := func() bool { return len(r.Facts.Nodes[0].State().Voters()) == 1 }
		r.require("policy", "there are still several voters", readyWithin, sole)
	}
}

func (r *Runner) awaitRepair() {
	repaired := func() bool { return !r.shows("cluster_placement_state", "repairing") && !r.hasExtraShards() }
	r.require("policy", "the cluster is still repairing, or has too many shards", readyWithin, repaired)
}

// hasExtraShards reports whether more shards have slots than the policy asks for.
func (r *Runner) hasExtraShards() bool {
	state, shards := r.NewestState(), 0
	for _, shard := range state.Shards() {
		if !state.SlotsOf(shard.ID).Empty() {
			shards++
		}
	}
	return r.policy.Shards > 0 && shards > r.policy.Shards
}

// forgetDead sends CLUSTER FORGET for the members that have been destroyed. It reports whether
// there were none.
func (r *Runner) forgetDead() (none bool) {
	none = true
	for _, member := range r.Facts.Nodes[0].State().Nodes() {
		if !slices.Contains(r.IDs, member.ID) {
			none = false
			r.call(0, "CLUSTER", "FORGET", member.ID.String())
		}
	}
	return none
}

// awaitReady runs until every node is ready, and reports whether the run goes on.
func (r *Runner) awaitReady() bool {
	r.lost = nil
	end := r.Now() + readyWithin
	for index, reason := r.unready(0); reason != "" && !r.World.Ended(); index, reason = r.unready(index) {
		if strings.Contains(reason, "CLUSTER REPLICATE") {
			r.assignReplica(index)
		}
		// Asking is slow, and the answer changes only in a step of that node.
		asked := r.Now()
		hasStepped := func() bool { return r.Facts.Nodes[index] != nil && r.Facts.Nodes[index].SteppedAt > asked }
		if !r.World.RunUntil(end, hasStepped) && !r.World.Ended() {
			detail := fmt.Sprintf("%v after %s %s is not ready: %s", readyWithin, r.step, r.Hosts[index].Name(), reason)
			r.World.Fail(sim.Stalled, "readiness", detail)
		}
	}
	return !r.World.Ended()
}

// unready returns a node that is not ready and the reason, or "". It begins at the index from.
func (r *Runner) unready(from int) (index int, reason string) {
	for i := range r.Facts.Nodes {
		index = (from + i) % len(r.Facts.Nodes)
		n := r.Facts.Nodes[index]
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
func (r *Runner) assignReplica(index int) {
	shard, _ := r.Facts.Nodes[index].State().ShardOf(r.destroyed)
	r.call(index, "CLUSTER", "REPLICATE", shard.Primary.String())
}

// assignIfAsked calls assignReplica if the node waits for that.
func (r *Runner) assignIfAsked(index int) {
	if n := r.Facts.Nodes[index]; n != nil && strings.Contains(n.WhyNotReady(), "CLUSTER REPLICATE") {
		r.assignReplica(index)
	}
}

// shows reports whether a field of some node's INFO cluster, whose name has a prefix, has a text.
func (r *Runner) shows(prefix, text string) bool {
	for _, n := range r.Facts.Nodes {
		for _, field := range n.Info("cluster") {
			if strings.HasPrefix(field.Name, prefix) && strings.Contains(field.Value, text) {
				return true
			}
		}
	}
	return false
}

// survivor returns the first node that is not lost and meets a condition, or -1.
func (r *Runner) survivor(meets func(*facts.Node) bool) int {
	return slices.IndexFunc(r.Facts.Nodes, func(n *facts.Node) bool {
		return n != nil && !slices.Contains(r.lost, n.Index) && meets(n)
	})
}

// expectService requires that the nodes that are not lost write every key, and have a raft leader.
func (r *Runner) expectService() {
	r.written++
	left := lifetimeKeys[:]
	leads := func(n *facts.Node) bool { return n.Consensus().Role() == consensus.Leader }
	r.require("survival", "a shard accepts no write, or raft has no leader", r.servesWithin(), func() bool {
		for len(left) > 0 && r.writeAndRecord(left[0]) {
			left = left[1:]
		}
		return len(left) == 0 && r.survivor(leads) >= 0
	})
}

// writeAndRecord is write, and adds to Writes.
func (r *Runner) writeAndRecord(key string) bool {
	w := facts.Write{Slot: slots.Of([]byte(key)), Call: r.Now()}
	w.Answered = r.write(key)
	w.End = r.Now()
	if len(r.Facts.Oracle.Active(w.Call)) > 0 {
		r.Writes = append(r.Writes, w)
	}
	return w.Answered
}

// write tries once to give a key its next value. It fails the run if the previous value is lost.
func (r *Runner) write(key string) bool {
	owner := r.survivor(func(n *facts.Node) bool {
		primary, _ := n.State().PrimaryOf(slots.Of([]byte(key)))
		return primary.ID == n.ID()
	})
	if owner < 0 {
		return false
	}
	reply := r.call(owner, "SET", key, strconv.Itoa(r.written), "GET")
	if !reply.ok {
		return false
	}
	// An attempt that got no reply may have written the next value already.
	if old, _ := strconv.Atoi(reply.text); old < r.written-1 {
		detail := fmt.Sprintf("after %s the key %s is %q instead of %d", r.step, key, reply.text, r.written-1)
		r.World.Fail(sim.Violation, "survival", detail)
	}
	return true
}
