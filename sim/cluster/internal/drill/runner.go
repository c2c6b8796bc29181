package drill

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Nodes is what a drill needs of the nodes besides their facts; see node.Group.
type Nodes interface {
	Options(index int) core.Options
	TornBoot(index int) uint64
	Retire(index int)
	Recover(index int, voters bool) bool
	RecoverableVersion(index int) (uint64, error)
}

// Settings are the parts of cluster.Config that drills need, and the facts lack.
type Settings struct {
	Progress        func(virtual time.Duration)
	AppendFsync     string
	ShutdownTimeout int64
	LogSegment      int64
	Placement       core.Policy
	// Clients are the names of the clients' hosts.
	Clients []string
}

// Runner runs the drills of one run.
type Runner struct {
	*env.Env
	// Writes are those with which the drills have waited for service during a fault.
	Writes []facts.Write

	nodes    Nodes
	settings Settings
	// caller sends the commands. session is a second client, which keeps its connection meanwhile.
	// Only a lifetime has it.
	caller, session *caller

	// step describes the latest step, and lost has the indexes of the nodes that it has taken away.
	step string
	lost []int
	// skipped says why the current drill does not test its statement, or is 0.
	skipped spec.Condition

	// policy is the cluster's current policy.
	policy core.Policy
	// destroyed is the node that was destroyed last.
	destroyed topology.NodeID
	// written is the value that all of lifetimeKeys have.
	written int
}

// pollInterval is the time between two checks of a condition.
const pollInterval = facts.DrillInterval

// NewRunner adds the hosts of a lifetime to the world if the plan has its steps, and otherwise that
// of the prober. No fault affects them.
func NewRunner(e *env.Env, nodes Nodes, settings Settings) *Runner {
	r := &Runner{Env: e, nodes: nodes, settings: settings, policy: settings.Placement}
	if !slices.ContainsFunc(e.Facts.Plan.Inputs, IsStep) {
		r.caller = newCaller(e, proberHost, 1)
		return r
	}
	r.caller = newCaller(e, LifetimeHost, 1)
	r.session = newCaller(e, sessionHost, 2)
	return r
}

// HostName returns the name of the host that sends the drills' commands.
func (r *Runner) HostName() string { return r.caller.host.Name() }

// deadline returns spec.Deadline for the cluster's timeouts and its slowest disk.
func (r *Runner) deadline() time.Duration {
	options := r.nodes.Options(0)
	var slowest time.Duration
	for _, member := range r.Facts.Members {
		slowest = max(slowest, member.DiskLatency)
	}
	return spec.Deadline(options.Replication.Lease, options.Replication.Grace, options.Consensus.ElectionTimeout, slowest)
}

// servesWithin returns how long a drill may have to wait for a shard. Before the deadline
// begins, a disk may hang unnoticed for the two seconds of appendfsync everysec. A call that gets no
// reply can add its timeout at either end.
func (r *Runner) servesWithin() time.Duration { return 2*time.Second + r.deadline() + 2*callTimeout }

func (r *Runner) wait(length time.Duration) { r.World.Run(r.Now() + length) }

// skips records whether a drill does not apply to the cluster, and returns that.
func (r *Runner) skips(unsuitable bool) bool {
	r.skipped = spec.Unsuitable.If(unsuitable)
	return unsuitable
}

// expect fails the run unless a condition holds now.
func (r *Runner) expect(holds bool, format string, args ...any) {
	if !holds && !r.World.Ended() {
		r.World.Fail(sim.Violation, "drill", "during "+r.step+" "+fmt.Sprintf(format, args...))
	}
}

// require runs until a condition holds, and fails the run if it does not within the limit.
func (r *Runner) require(check, problem string, limit time.Duration, holds func() bool) {
	for end := r.Now() + limit; !r.World.Ended() && !holds(); r.wait(pollInterval) {
		if r.Now() >= end && !r.World.Ended() {
			r.World.Fail(sim.Violation, check, fmt.Sprintf("%v after %s %s", limit, r.step, problem))
		}
	}
}

// call sends a command that may get no reply, and waits briefly for one.
func (r *Runner) call(node int, words ...string) callReply {
	r.caller.send(node, words...)
	return r.caller.awaitReply(callTimeout)
}

// ask makes a client send a command whose reply the drill needs. The node may be sameNode.
func (r *Runner) ask(client *caller, node int, words ...string) callReply {
	client.send(node, words...)
	return client.awaitReply(r.servesWithin())
}

// must sends a command that has to succeed, and returns its reply.
func (r *Runner) must(node int, words ...string) string {
	reply := r.ask(r.caller, node, words...)
	r.expect(reply.ok, "%s does not carry out %q: %q", r.Hosts[node].Name(), words, reply.text)
	return reply.text
}

// apply applies a fault to some nodes now, and returns it.
func (r *Runner) apply(f sim.Fault, nodes ...int) sim.Fault {
	f.At = r.Now()
	for _, i := range nodes {
		f.Hosts = append(f.Hosts, r.Hosts[i].Name())
	}
	r.Apply(f)
	return f
}

// begin applies a fault to some nodes, until the caller ends it.
func (r *Runner) begin(f sim.Fault, nodes ...int) (end func()) {
	f = r.apply(f, nodes...)
	r.AddFault(f)
	recorded := len(r.Facts.Plan.Faults) - 1
	return func() {
		r.Lift(f)
		r.Facts.Plan.Faults[recorded].For = r.Now() - f.At
		r.World.Run(r.Now())
	}
}
