package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// This file turns what the actors know into the types of package facts.

// setup returns what the checks get to know of the settings.
func (c *Config) setup(plan sim.Plan) facts.Setup {
	hasFault := func(kind sim.FaultKind) bool {
		return slices.ContainsFunc(plan.Faults, func(f sim.Fault) bool { return f.Kind == kind })
	}
	replicated := c.repairs() || slices.ContainsFunc(c.Nodes, func(n NodeConfig) bool { return n.Follows > 0 })
	setup := facts.Setup{
		Unchecked: c.Unchecked, Chaos: c.Chaos, Network: c.Network, Gossip: c.Gossip,
		Replicated: replicated, Reconfigures: replicated || c.Operators > 0, Repairs: c.repairs(),
		HostsMove: hasFault(sim.FaultMove), Suspends: hasFault(sim.FaultSuspend), HastyProposals: c.HastyProposals,
		Async: c.Async, HeldFormat: c.heldFormat(), SmallTrackingTable: c.TrackedKeys > 0,
		Drift: driftBound(plan), ReplyTimeout: replyTimeout, Scale: points.Scale(c.Scale),
		Lossless: c.Lossless, Databases: c.Databases, StepBudget: c.StepBudget, LongestWrite: c.LongestWrite,
		FullCoverage: c.FullCoverage, DropBacklog: c.DropBacklog, Zones: c.Zones, MaxMemory: c.MaxMemory,
		VoterReplacement: c.VoterReplacement, ExpiryInterval: c.ExpiryInterval, SmallDisks: c.DiskSize > 0,
	}
	for _, node := range c.Nodes {
		member := facts.Member{Empty: node.Empty, Unhealed: node.Unhealed, DiskLatency: node.DiskLatency, Init: node.Init}
		for _, seed := range node.Seeds {
			member.Seeds = append(member.Seeds, layout.NodeName(seed))
		}
		setup.Members = append(setup.Members, member)
	}
	return setup
}

// endFacts describes a run that has converged.
func (c *Cluster) endFacts(operations []facts.Operation) *facts.End {
	e := c.env.Goals.Goal()
	end := &facts.End{Healthy: e.Nodes, Together: e.Together, Deleted: c.plannedSlots("DELSLOTS", -1)}
	for i := range c.facts.Nodes {
		end.Added = append(end.Added, c.plannedSlots("ADDSLOTS", i))
	}
	end.Operations = operations
	end.ConvertReply = c.history.replies.Model
	c.history.addSideTasks(&end.History)
	return end
}

// facts returns the operations as facts. The drift bounds how fast the nodes' clocks run.
func (h *History) facts(drift time.Duration) []facts.Operation {
	operations, count := make([]facts.Operation, len(h.Operations)), 0
	for _, op := range h.Operations {
		count += len(op.Attempts)
	}
	attempts := make([]facts.Attempt, count)
	for i, op := range h.Operations {
		operations[i] = op.facts(drift, attempts[:0:len(op.Attempts)])
		attempts = attempts[len(op.Attempts):]
	}
	return operations
}

// facts returns the operation as it stands. It appends its attempts to a buffer, which may be nil.
func (op *Operation) facts(drift time.Duration, attempts []facts.Attempt) facts.Operation {
	for i := range op.Attempts {
		a := &op.Attempts[i]
		command := a.command()
		command.Effective = command.Effective && !a.undone
		attempts = append(attempts, facts.Attempt{
			Command: command, At: a.At, Connection: a.log,
			Ahead: a.Ahead, Harmless: a.Harmless, Script: a.Script, Idle: a.Idle, Undone: a.undone, Refusal: a.Refusal,
		})
	}
	o := facts.Operation{
		ID: op.ID, Client: op.Client, Args: op.Args, Call: op.Call, Return: op.Return, Reply: op.Reply,
		Answered: op.Outcome == Answered, Refused: op.Outcome == Refused, Attempts: attempts,
		ReadOnly: op.readOnly, Blocking: op.blocking, CrossSlot: op.crossSlot, Composed: op.composed,
	}
	if o.Answered {
		o.MinWait = op.minWait(drift)
	}
	return o
}

// addSideTasks adds what is not an operation to the facts.
func (h *History) addSideTasks(to *facts.History) {
	for _, s := range h.scans {
		to.Scans = append(to.Scans, &s.Scan)
	}
	for _, sent := range h.commands {
		if strings.EqualFold(sent.args[0], "SHUTDOWN") {
			to.Shutdowns = append(to.Shutdowns, sent.at)
		}
	}
	for _, started := range h.sideTasks {
		switch t := started.sideTask.(type) {
		case *singleCommand:
			to.Singles = append(to.Singles, &t.SingleCommand)
		case *databaseTask:
			to.Databases = append(to.Databases, &t.DatabaseTask)
		case *grant:
			to.Grants = append(to.Grants, &t.Grant)
		case *libraryLoad:
			to.Loads = append(to.Loads, &t.LibraryLoad)
		case *replicaRound:
			to.Rounds = append(to.Rounds, &t.ReplicaRound)
		case *slotSnapshot:
			if t.header != "" {
				backup := &facts.Backup{Log: t.conn.log, Description: t.describe(), Header: t.header}
				backup.File, backup.Complete = t.file()
				to.Backups = append(to.Backups, backup)
			}
		case *tracking:
			if t.Log != nil {
				to.Caches = append(to.Caches, &t.Cache)
			}
		case *observer:
			if t.Log != nil {
				to.Observations = append(to.Observations, &t.Observation)
			}
		case *subscription:
			if t.Log != nil {
				to.Subscriptions = append(to.Subscriptions, &t.Subscription)
			}
		case *quit:
			if at := t.answeredAt; at > 0 {
				to.Quits = append(to.Quits, &facts.Quit{
					Client: clientName(t.client), Log: t.conn.log, AnsweredAt: at, Deadline: at + replyTimeout, Late: t.late,
				})
			}
		}
	}
}

// reportRedirectLoop reports an operation that has used up its redirects.
func (c *Cluster) reportRedirectLoop(t *task) {
	op := t.op
	if c.Config.Unchecked || t.transaction != nil || len(op.Attempts) <= maxRedirects {
		return
	}
	chain := op.Attempts[len(op.Attempts)-maxRedirects-1:]
	loop := &facts.RedirectLoop{Args: op.Args, Since: chain[0].At, Refusal: chain[len(chain)-1].Refusal}
	// The client does not know the keys of every command, so the slot is taken from a redirect.
	if _, err := fmt.Sscan(loop.Refusal, new(string), &loop.Slot); err != nil {
		loop.Slot = op.slot
	}
	for i := range chain {
		at := slices.Index(c.env.Addresses, chain[i].To())
		if at < 0 || at >= len(c.facts.Nodes) || c.facts.Nodes[at] == nil {
			return
		}
		loop.Nodes = append(loop.Nodes, c.facts.Nodes[at])
	}
	c.facts.RedirectLoop.Emit(loop)
}
