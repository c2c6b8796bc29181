package cluster

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/shard"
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

// newFacts returns the facts of a boot whose node is about to be created with these options.
func (d *driver) newFacts(options *core.Options) *facts.Node {
	return &facts.Node{
		Run: d.cluster.facts, Index: d.index, Name: d.host.Name(), Host: d.host, Driver: driverView{d},
		Options: options, Began: d.began, Ledger: &facts.Ledger{},
	}
}

// endFacts describes a run that has converged.
func (c *Cluster) endFacts(operations []facts.Operation) *facts.End {
	e := c.env.Goals.Goal()
	end := &facts.End{Healthy: e.Nodes, Together: e.Together, Deleted: c.plannedSlots("DELSLOTS", -1)}
	for i := range c.nodes {
		end.Added = append(end.Added, c.plannedSlots("ADDSLOTS", i))
	}
	end.Operations = operations
	end.ConvertReply = c.history.replies.model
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
		if at < 0 || at >= len(c.nodes) || c.nodes[at] == nil {
			return
		}
		loop.Nodes = append(loop.Nodes, c.nodes[at].facts)
	}
	c.facts.RedirectLoop.Emit(loop)
}

// driverView implements facts.Driver.
type driverView struct{ d *driver }

func (v driverView) Stopping() bool                     { return v.d.stopping }
func (v driverView) Loads() bool                        { return v.d.data.loading }
func (v driverView) Route(to netip.AddrPort) netip.Addr { return layout.Route(to).Addr() }
func (v driverView) Fsync() string                      { return v.d.data.policy }
func (v driverView) SavesDumps() bool                   { return v.d.savesDumps() }
func (v driverView) MayBeDeparting() bool               { return v.d.mayBeDeparting() }
func (v driverView) KnowsAddress(other int) bool        { return v.d.cluster.knowsAddress(v.d.index, other) }
func (v driverView) LogFailed(id core.LogID) bool       { return v.d.syncerOf(id).failure != nil }
func (v driverView) LastRecord(id core.LogID) uint64    { return v.d.syncerOf(id).log.Last() }

func (v driverView) Closes(stream core.StreamID) bool {
	return len(v.d.closing) > 0 && slices.Contains(v.d.closing, v.d.streams.ofNode(stream))
}

func (v driverView) DataFiles() facts.DataFiles {
	l := &v.d.data
	return facts.DataFiles{
		Asked: l.asked, Persisted: l.persisted, PowerLosses: l.powerLosses,
		Open: l.log != nil, Rejected: l.rejected, FailureReported: l.failureReported,
	}
}

func (v driverView) AfterPowerLoss() (*keyspace.Space, error) {
	disk, data := v.d.host.SimulatedDisk().Clone(), keyspace.New(1)
	disk.CrashAt(0)
	replay := shard.NewReplay(data)
	var failure error
	log, err := openDataLog(disk, v.d.cluster.Config.LogSegment, 1, func(position uint64, record []byte) {
		if failure == nil {
			failure = replay.Read(position, record)
		}
	})
	if err != nil || failure != nil {
		return nil, nil // the copy has the disk's current faults
	}
	recovered, err := replay.End(log.Last())
	if err != nil {
		return nil, err
	}
	for _, entry := range recovered.Past.Tail { // a replica applies these once they are committed
		for rest := entry.Data; len(rest) > 0; {
			mutation, size, err := keyspace.DecodeMutation(rest)
			if err != nil {
				return nil, err
			}
			data.Apply(mutation)
			rest = rest[size:]
		}
	}
	return data, nil
}
