package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// This file withholds the verdict of a strict run whose figures would mislead (Config.Strict).

// checkPlayed withholds the verdict if a fault or an operator's input had no effect.
func (c *Cluster) checkPlayed() {
	if !c.Config.Strict || c.World.Ended() {
		return
	}
	if unplayed := slices.Concat(c.env.Unplayed, c.aims.Waiting(), c.idleFaults()); len(unplayed) > 0 {
		c.World.Fail(sim.Unknown, "unplayed", "not played: "+strings.Join(unplayed, "; "))
	}
}

// checkWritesNotSlowed withholds the verdict on expectations if the clients would have fared worse.
func (c *Cluster) checkWritesNotSlowed(r *Result) {
	concernsClients := func(condition string) bool {
		return !strings.HasPrefix(condition, "transfer") && !strings.HasPrefix(condition, "lost")
	}
	at := slices.IndexFunc(r.Transfers, func(t Transfer) bool { return t.SlowsWrites })
	if at >= 0 && !c.World.Ended() && slices.ContainsFunc(c.Config.Expect, concernsClients) {
		c.World.Fail(sim.Unknown, "slowed writes", r.Transfers[at].String()+": to simulate it, let the clients write all the data")
	}
}

// idleFaults returns a sentence for each fault that has had no effect, because other faults kept
// all its hosts down while it lasted, or because it restarts hosts that none has stopped.
func (c *Cluster) idleFaults() (sentences []string) {
	faults := c.facts.Plan.Faults
	downs := map[string][]*sim.Fault{}
	var restarts []*sim.Fault
	for i := range faults {
		f := &faults[i]
		if f.Kind == sim.FaultRestart {
			restarts = append(restarts, f)
		}
		for _, host := range f.Hosts {
			if f.Kind.Down() {
				downs[host] = append(downs[host], f)
			}
		}
	}
	// staysDown reports whether another fault keeps a host down for as long as f lasts.
	staysDown := func(host string, f *sim.Fault) bool {
		return slices.ContainsFunc(downs[host], func(down *sim.Fault) bool {
			ends := func(restart *sim.Fault) bool {
				return restart != f && down.At <= restart.At && restart.At <= c.endOf(f) && slices.Contains(restart.Hosts, host)
			}
			covers := down.At < f.At && c.endOf(f) <= c.endOf(down)
			return covers && !slices.ContainsFunc(restarts, ends)
		})
	}
	for i := range faults {
		f := &faults[i]
		someRuns := slices.ContainsFunc(f.Hosts, func(host string) bool { return !staysDown(host, f) })
		someIsDown := slices.ContainsFunc(f.Hosts, func(host string) bool { return staysDown(host, f) })
		switch {
		case f.Kind == sim.FaultRestart && !someIsDown:
			sentences = append(sentences, fmt.Sprintf("%q: no fault has stopped these hosts", f))
		case !someRuns && !slices.Contains(affectStoppedHosts, f.Kind):
			sentences = append(sentences, fmt.Sprintf("%q: these hosts are down for all that time", f))
		}
	}
	return sentences
}

// affectStoppedHosts are the kinds of fault that have an effect on a host that is down.
var affectStoppedHosts = []sim.FaultKind{sim.FaultRestart, sim.FaultWipe, sim.FaultDiskBitRot, sim.FaultMove, sim.FaultUpgrade}

// endOf returns when a fault ends.
func (c *Cluster) endOf(f *sim.Fault) time.Duration {
	if f.For == 0 && !f.Kind.Instant() {
		return c.Config.Chaos
	}
	return f.At + f.For
}

// checkOutageEnded withholds the verdict if a shard never serves again, or if the heal has ended
// the longest outage, because the measured length then says only when the run stopped.
func (c *Cluster) checkOutageEnded(r *Result) {
	if !c.Config.Strict || c.World.Ended() {
		return
	}
	const check = "unfinished outage"
	spansHeal := func(o Outage) bool { return o.Start < c.Config.Chaos && c.Config.Chaos < o.Start+o.Length }
	outages := r.Service.Outages
	unended := slices.IndexFunc(outages, func(o Outage) bool { return o.Unended && spansHeal(o) })
	longest := slices.IndexFunc(outages, func(o Outage) bool { return o.Length == r.Service.LongestOutage && spansHeal(o) })
	// Any fault may prolong the outage, not only the one that has begun it.
	isEndless := func(f sim.Fault) bool { return f.For == 0 && !f.Kind.Instant() }
	switch {
	case r.UnservedSlots > 0:
		c.World.Fail(sim.Unknown, check, fmt.Sprintf(
			"the cluster has not recovered: %d slots are never served again, and need an operator", r.UnservedSlots))
	case unended >= 0:
		c.World.Fail(sim.Unknown, check, fmt.Sprintf(
			"%s accepts no write from %v on, even after all faults have ended", outages[unended].Shard, outages[unended].Start.Round(10*time.Millisecond)))
	case longest >= 0 && slices.ContainsFunc(c.facts.Plan.Faults, isEndless):
		c.World.Fail(sim.Unknown, check, fmt.Sprintf(
			"%s still accepted no write when the run ended its faults at %v, so the outage may never end by itself: "+
				"give each fault an end with for=, or the run a longer duration", outages[longest].Shard, c.Config.Chaos))
	}
}
