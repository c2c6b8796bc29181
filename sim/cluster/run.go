package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/service"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Result is the outcome of a run.
type Result struct {
	sim.Report
	Operations Operations `json:"operations"`
	Redirects  Redirects  `json:"redirects"`
	// Audit counts the operations that were judged and the acknowledged writes that were lost.
	Audit   Audit   `json:"audit"`
	Changes Changes `json:"changes"`
	Service Service `json:"service"`
	// UnservedSlots counts the slots that the cluster could not serve after the faults had ended, as
	// when a shard has lost all its disks.
	UnservedSlots int `json:"unserved_slots,omitempty"`
	// Transfers are the loads, full syncs and migrations to which Config.Data has given a duration.
	Transfers []Transfer `json:"transfers,omitempty"`
	// Voters names raft's voters with their zones, as the first fault has found them. Only a strict
	// run has them.
	Voters []string `json:"voters,omitempty"`
	// Expectations has a sentence for each of Config.Expect that was judged, with what was measured.
	Expectations []string `json:"expectations,omitempty"`
	// IdleFaults has a sentence for each fault of a strict run that was played, but had no effect.
	IdleFaults []string `json:"idle_faults,omitempty"`
	// Marks has the coverage counters that were hit; see package marks.
	Marks map[string]uint64 `json:"marks,omitempty"`
	// History is the clients' history.
	History *History `json:"-"`
	// Judgement is the linearizability report. It is nil if the run failed earlier.
	Judgement *linearizability.Report `json:"-"`
	// Cluster is the cluster in its final state.
	Cluster *Cluster `json:"-"`
	// lostWrite is the operation whose loss has failed the run, or nil.
	lostWrite *facts.Operation
}

// Operations counts the clients' operations by outcome.
type Operations struct {
	OK      int `json:"ok"`
	Failed  int `json:"failed"`
	Unknown int `json:"unknown"`
}

// Redirects counts the redirects that clients followed.
type Redirects struct {
	Moved int `json:"moved"`
	Ask   int `json:"ask"`
}

// Changes counts the changes of primaries and slot owners during a run.
type Changes struct {
	// Failovers counts the times that a shard got another primary.
	Failovers int `json:"failovers"`
	// Migrations counts the completed slot migrations, atomic or key by key, and SlotsMoved their
	// slots.
	Migrations int `json:"migrations"`
	SlotsMoved int `json:"slots_moved"`
}

// Service is what the clients of a run got. It has the fields Outages, LongestOutage, Downtime,
// ClientOutage, Requests, Failed, MedianLatency, P99Latency, MaxLatency, Redirects and
// PrimaryChanges; see [service.Service].
type Service = service.Service

// Outage is a time in which a shard accepted no write, whether or not a client sent one. It lasts at
// least 100 ms more than a round trip and the syncs of a write. It has the fields Shard, Start,
// Length, Unended, Client, Causes and Fault; see [service.Outage].
type Outage = service.Outage

// Run runs a cluster through both phases and checks it. It returns an error if the configuration or
// the plan is invalid. A failure of the run itself is reported in the result.
func Run(scenario string, config Config, plan sim.Plan) (*Result, error) {
	c, err := New(config, plan)
	if err != nil {
		return nil, err
	}
	c.chaos()
	probes := c.Config.HoldFaults && !c.isLifetime
	if probes && c.env.Initial != nil && !c.World.Ended() {
		c.drills.CheckLiveness()
		c.heldFor = c.World.Now() - c.env.Chaos
	}
	if !c.World.Ended() {
		c.heal()
		c.settle()
	}
	r := c.result(scenario)
	// for example a command that the checker does not model
	if r.Judgement != nil && r.Judgement.Err != nil {
		return nil, r.Judgement.Err
	}
	return r, nil
}

// chaos runs the first phase.
func (c *Cluster) chaos() {
	if c.isLifetime {
		c.drills.Live()
		c.Config.Chaos = c.env.Chaos
	}
	for c.World.Now() < c.env.Chaos && !c.World.Ended() {
		c.reportProgress()
		c.World.Run(min(c.World.Now()+time.Second, c.env.Chaos))
	}
}

// reportProgress calls Config.Progress, at most once in a second of virtual time.
func (c *Cluster) reportProgress() {
	if now := c.World.Now(); c.Config.Progress != nil && now >= c.progressAt {
		c.progressAt = now.Truncate(time.Second) + time.Second
		c.Config.Progress(now)
	}
}

// settle runs the second phase. It waits for all operations to finish and the nodes to converge.
// Then it reads every key, so that the history covers the final data.
func (c *Cluster) settle() {
	c.awaitTransfers()
	limit := max(c.World.Now(), c.env.SyncsEnd) + c.Config.Settle
	// Deliver the inputs of paused clients first, because those clients look idle until then.
	c.World.Run(c.World.Now())
	c.operators.Reintroduce(limit, c.converged)
	if !c.await(limit, c.converged) {
		return
	}
	convergedAt := c.World.Now()
	if !c.awaitWrites() {
		return
	}
	limit += c.World.Now() - convergedAt
	c.env.Reading = true
	c.env.Load(c.clients.FinalReads())
	c.unserved = c.unservedSlots()
	if e := c.env.Goals.Goal(); !c.facts.PartlyHealed && e.State != nil {
		// a migration may last longer, or be open at only one end
		migrates := len(e.State.OpenSlots()) > 0 || len(e.State.Migrations()) > 0
		c.facts.Stable = !migrates && !c.Config.repairs() && c.env.Goals.AllMembersHave(e.State)
	}
	c.World.Run(c.World.Now() + client.FinalReadTime)
	if !c.await(limit, c.idle) {
		return
	}
	if c.facts.Replicated && !c.liveness.AwaitReplicas(limit, c.World.RunUntil) {
		c.failAsStalled()
		return
	}
	for _, op := range c.clients.StartedFinalReads() {
		if op.Outcome == Answered {
			c.facts.Oracle.Record(spec.FinalReads, "")
		} else if !c.mayRefuseRead(client.SlotOf(op)) {
			detail := fmt.Sprintf("%q was not served in %d attempts after the cluster converged",
				op.Args, len(op.Attempts))
			if last := len(op.Attempts) - 1; last >= 0 && op.Attempts[last].Refusal != "" {
				detail += ": " + op.Attempts[last].Refusal // keeps a shrunk run on the same cause
			}
			c.World.Fail(sim.Stalled, "final reads", detail)
			return
		}
	}
	c.quiesce()
}

// unservedSlots returns the slots that the converged cluster cannot serve.
func (c *Cluster) unservedSlots() (unserved slots.Set) {
	if c.env.Initial == nil {
		return unserved
	}
	unserved.AddRange(slots.Range{Last: slots.Count - 1})
	if goal := c.env.Goals.Goal(); goal.Serving {
		return unserved.Subtract(goal.Served)
	}
	return unserved
}

// mayRefuseRead reports whether a final read in a slot may go unanswered.
func (c *Cluster) mayRefuseRead(slot slots.Slot) bool {
	read := spec.Case{Slot: slot, To: c.World.Now(), Under: spec.PartlyHealed.If(c.facts.PartlyHealed)}
	return (c.facts.PartlyHealed || c.ownerHasOrphan(slot)) && c.facts.Oracle.Excuses(spec.FinalReads, read)
}

// await runs until the condition holds. If it does not by limit, the run has stalled.
func (c *Cluster) await(limit time.Duration, condition func() bool) bool {
	if c.World.RunUntil(limit, condition) {
		return true
	}
	c.failAsStalled()
	return false
}

// failAsStalled fails the run with all that the cluster has not achieved, unless it has ended.
func (c *Cluster) failAsStalled() {
	if !c.World.Ended() {
		check, missing := c.describeStall()
		c.World.Fail(sim.Stalled, check, fmt.Sprintf("%v after the world healed: %s", c.Config.Settle, missing))
	}
}

// idle reports whether all clients and operators have finished.
func (c *Cluster) idle() bool { return c.clients.Idle() && c.operators.Idle() }

// converged reports whether the cluster is idle and meets the expectation.
func (c *Cluster) converged() bool {
	c.reportProgress()
	c.facts.PartlyHealed = c.facts.PartlyHealed || c.liveness.AnyNeedsTakeover()
	return c.idle() && c.liveness.Converged()
}

// describeStall returns the check and the detail to report for a stall.
func (c *Cluster) describeStall() (check, detail string) {
	all := append(c.clients.Unfinished(), c.operators.Unfinished()...)
	check = "unanswered operations"
	if diverged := c.liveness.DivergedReplica(); diverged != "" {
		all = append(all, diverged)
	}
	e := c.env.Goals.Goal()
	for i := range c.facts.Nodes {
		if problem := c.liveness.WhyNotConverged(e, i); problem != "" {
			check = "convergence" // the likely cause of any unanswered operations
			all = append(all, c.env.Hosts[i].Name()+" "+problem)
		}
	}
	return check, strings.Join(all, "; ")
}

// End releases the resources of a cluster that will not run further. Its nodes can still be
// inspected.
func (c *Cluster) End() { c.nodes.End() }

// result runs the final checks and summarizes the run.
func (c *Cluster) result(scenario string) *Result {
	r := &Result{History: c.clients.History, Cluster: c}
	defer c.End()
	end := c.endFacts(c.clients.Facts())
	if !c.World.Ended() && (!c.Config.Unchecked || c.Config.PorcupineOnly) {
		c.facts.Ended.Emit(end)
		r.Judgement = end.Judgement
		r.lostWrite = end.LostWrite
		for _, reason := range end.Lost {
			r.Audit.Lost.add(reason)
		}
		c.countErased(r, end)
	}
	r.Operations = countOutcomes(r.History.Operations)
	c.audit(r, end)
	r.Marks = c.facts.Marks.ByName()
	m := c.nodes.Milestones
	r.Changes = Changes{Failovers: m.Failovers, Migrations: m.Migrations, SlotsMoved: m.SlotsMoved}
	r.Transfers = c.nodes.Transfers()
	r.Voters = c.describeVoters()
	r.IdleFaults = c.describeIdleFaults()
	r.UnservedSlots = c.unserved.Len()
	load := facts.History{Operations: c.clients.Served(end.Operations), Probes: c.probes.writes()}
	if c.drills != nil {
		load.Probes = slices.Concat(c.drills.Writes, load.Probes)
	}
	r.Service = c.meter.Measure(&load, m.ShardName)
	r.Redirects.Moved, r.Redirects.Ask = c.clients.Redirects()
	c.checkPlayed()
	c.checkExpectations(r, load.Operations)
	c.checkOutageEnded(r)
	c.checkWritesNotSlowed(r)
	r.Report = c.World.Report(scenario)
	return r
}

// ownerHasOrphan reports whether a loss has taken a slot's owner back to an earlier copy
// of the slot, from before a recovery. The owner keeps those keys and refuses the slot until an
// operator decides about them.
func (c *Cluster) ownerHasOrphan(slot slots.Slot) bool {
	state := c.env.Reference()
	if state == nil {
		return false
	}
	home := state.Placement(slot).Home
	n := c.env.PrimaryOf(home.Shard)
	if n == nil {
		return false
	}
	label := n.Space().Labels().At(slot)
	return label.Recoveries+1 < state.Generation && label.Epoch.Before(home.Epoch) && n.Space().Count(slot) > 0
}

func countOutcomes(operations []*Operation) (count Operations) {
	for _, op := range operations {
		switch op.Outcome {
		case Answered:
			count.OK++
		case Refused:
			count.Failed++
		case Unknown, Pending:
			count.Unknown++
		}
	}
	return count
}
