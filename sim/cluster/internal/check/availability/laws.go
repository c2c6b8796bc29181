package availability

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/service"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// laws holds a run to the laws of service in package spec. It collects facts during the run, and judges at
// its end. It sees only the writes of clients that keep trying: those of the probe and of the drills.
type laws struct {
	run       *facts.Run
	meter     *service.Meter
	elections elections
	// incidents has the faults that have met a healthy cluster, in order.
	incidents []*incident
	// seen is the time of the latest step, up to which the faults have been looked at.
	seen time.Duration
	// work has the times in which a slot migrates, a script is suspended, or a node repairs a log. loads has
	// those in which a node loads its data.
	work, loads []*service.Span
	// changes has the times at which a setting has changed, and commits those of the configuration's changes.
	changes, commits []time.Duration
	// probes is set when the run has ended.
	probes []facts.Write
}

func watchLaws(run *facts.Run) {
	if !run.Probed || run.Scale != 0 { // small windows make a long value take many round trips
		return
	}
	l := &laws{run: run, meter: service.NewMeter(run), seen: -1}
	working, loading := make([]*service.Span, len(run.Hosts)), make([]*service.Span, len(run.Hosts))
	run.Booted.Subscribe(func(n *facts.Node) {
		l.elections.watch(n)
		n.StepBegins.Call(l.findIncidents)
		n.StepEnds.Call(func() {
			l.record(&l.work, &working[n.Index], isAtWork(n))
			l.record(&l.loads, &loading[n.Index], n.Loading())
		})
		n.SettingsChange.Call(func() { l.changes = append(l.changes, run.Now()) })
	})
	var migrating *service.Span
	run.Committed.Subscribe(func(change *facts.Change) {
		l.commits = append(l.commits, run.Now())
		l.record(&l.work, &migrating, isMigrating(change.After))
	})
	run.Ended.Subscribe(func(end *facts.End) {
		l.probes = end.Probes
		for _, in := range l.incidents {
			l.judgeIncident(in)
		}
		if run.ProbeInterval > 0 {
			l.judgeRecoveries()
			l.judgeSeries()
		}
	})
}

func isMigrating(state *topology.State) bool {
	return len(state.Migrations()) > 0 || len(state.OpenSlots()) > 0
}

func isAtWork(n *facts.Node) bool {
	repairs := n.Driver.LogFailed(core.NodeLog) || n.Driver.LogFailed(core.DataLog) || n.DataLog().Repairing()
	return repairs || n.ScriptSuspended()
}

// record begins or ends the span in running, which is one of all.
func (l *laws) record(all *[]*service.Span, running **service.Span, isRunning bool) {
	switch {
	case isRunning && *running == nil:
		*running = &service.Span{From: l.run.Now(), To: sim.Never}
		*all = append(*all, *running)
	case !isRunning && *running != nil:
		(*running).To = l.run.Now()
		*running = nil
	}
}

// end returns when a fault no longer has any effect, or sim.Never.
func (l *laws) end(f *sim.Fault) time.Duration {
	return spec.Passed(f, l.run.Chaos, l.run.SlowestSync())
}

// commandsFrom returns the time from which an operator or a client may hold writes up on purpose, if a
// change of a setting counts only after a time.
func (l *laws) commandsFrom(settingsAfter time.Duration) time.Duration {
	first := firstInput(l.run, stopsWrites)
	if at := slices.IndexFunc(l.changes, func(at time.Duration) bool { return at >= settingsAfter }); at >= 0 {
		first = min(first, l.changes[at])
	}
	return first
}

// stopsWrites reports whether an input may hold up the writes of other clients.
func stopsWrites(in *sim.Input) bool {
	return (isCommand(in) && strings.HasPrefix(in.Host, "operator-")) || hasWord(in, "PAUSE")
}

// timing returns what the limits of a shard follow from, by the settings of some of its members.
func (l *laws) timing(members []topology.NodeID) spec.Timing {
	t := spec.Timing{Exchange: l.run.Exchange(), Drift: l.run.Drift}
	for _, n := range l.latest(members) {
		options := n.Options
		t.Lease = max(t.Lease, options.Replication.Lease)
		t.Grace = max(t.Grace, options.Replication.Grace)
		t.ElectionTimeout = max(t.ElectionTimeout, options.Consensus.ElectionTimeout)
	}
	return t
}

// latest returns the latest boots of some nodes. It leaves out one that an operator has reset.
func (l *laws) latest(ids []topology.NodeID) (nodes []*facts.Node) {
	for _, id := range ids {
		if n := l.run.Latest(id); n != nil {
			nodes = append(nodes, n)
		} else if index, wasWiped := l.run.FormerIDs[id]; wasWiped {
			nodes = append(nodes, l.run.Nodes[index]) // it has the same settings
		}
	}
	return nodes
}

// needs returns how many members must be in sync for a node to accept writes.
func needs(n *facts.Node) int {
	return max(n.MinInSync(), int(n.Settings.MinReplicas)+1)
}

// blur is how much longer than it is an outage can look to a client that tries only now and then.
func (l *laws) blur() time.Duration { return max(l.run.ProbeInterval, facts.DrillInterval) }

// outages returns the parts of a shard's outages that lie within a span.
func (l *laws) outages(shard topology.ShardID, within service.Span) (parts []service.Span) {
	for _, outage := range l.meter.Outages(l.probes, shard) {
		if part := (service.Span{From: max(outage.From, within.From), To: min(outage.To, within.To)}); part.From < part.To {
			parts = append(parts, part)
		}
	}
	return parts
}

// isTried reports whether a client has tried to write within a span.
func (l *laws) isTried(within service.Span) bool {
	return slices.ContainsFunc(l.probes, func(w facts.Write) bool { return within.From <= w.Call && w.Call < within.To })
}

func rounded(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
