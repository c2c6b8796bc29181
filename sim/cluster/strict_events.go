package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/spelling"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/drill"
	"github.com/ember-cluster/ember/sim/cluster/internal/node"
)

// This file finds the events of a strict run that have had no effect (Config.Strict).

// checkPlayed withholds the verdict if a fault or an operator's input had no effect.
func (c *Cluster) checkPlayed() {
	if !c.Config.Strict || c.World.Ended() {
		return
	}
	if unplayed := slices.Concat(c.env.Unplayed, c.aims.Waiting(), c.faultsOnStoppedHosts(), c.unknownPoints()); len(unplayed) > 0 {
		c.World.Fail(sim.Unknown, "unplayed", "not played: "+strings.Join(unplayed, "; "))
	}
}

// unknownPoints returns a sentence for each fault that names a point which the nodes do not have.
func (c *Cluster) unknownPoints() (sentences []string) {
	for _, f := range c.facts.Plan.Faults {
		switch {
		case f.Kind == sim.FaultPoint && !slices.Contains(node.PointNames(), f.Point):
			hint := cmp.Or(spelling.Hint(f.Point, "%q", node.PointNames()), ": the points are "+strings.Join(node.PointNames(), ", "))
			sentences = append(sentences, fmt.Sprintf("%q: there is no such point%s", f, hint))
		case f.Kind != sim.FaultPoint && f.Point != "":
			sentences = append(sentences, fmt.Sprintf("%q: the nodes have no crash points", f))
		}
	}
	return sentences
}

// faultsOnStoppedHosts returns a sentence for each fault that has had no effect, because other faults kept
// all its hosts down while it lasted, or because it restarts hosts that none has stopped.
func (c *Cluster) faultsOnStoppedHosts() (sentences []string) {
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
		case !someRuns && !c.affectsStoppedHosts(f.Kind):
			sentences = append(sentences, fmt.Sprintf("%q: these hosts are down for all that time", f))
		}
	}
	return sentences
}

// describeIdleFaults returns the value of Result.IdleFaults.
func (c *Cluster) describeIdleFaults() (sentences []string) {
	if !c.Config.Strict {
		return nil
	}
	isProbe := func(host string) bool {
		return slices.ContainsFunc(c.probes.all, func(p *drill.Probe) bool { return p.HostName() == host })
	}
	for _, f := range c.World.IdleFaults() {
		f.Hosts = slices.DeleteFunc(slices.Clone(f.Hosts), isProbe)
		f.Peers = slices.DeleteFunc(slices.Clone(f.Peers), isProbe)
		sentences = append(sentences, fmt.Sprintf("%q struck nothing", f))
	}
	return append(sentences, c.unnoticedDamage()...)
}

// unnoticedDamage returns a sentence for each fault that damages a disk without effect, because
// that shows only when a node loads its logs again.
func (c *Cluster) unnoticedDamage() (sentences []string) {
	lastCrash, lastRestart := map[string]time.Duration{}, map[string]time.Duration{}
	for _, f := range c.facts.Plan.Faults {
		for _, host := range f.Hosts {
			if f.Kind == sim.FaultCrash {
				lastCrash[host] = max(lastCrash[host], f.At)
			}
			if f.Kind.Down() && f.Kind != sim.FaultWipe {
				lastRestart[host] = max(lastRestart[host], c.endOf(&f))
			}
		}
	}
	for _, f := range c.facts.Plan.Faults {
		follows := func(last map[string]time.Duration) bool {
			return slices.ContainsFunc(f.Hosts, func(host string) bool { return last[host] > f.At })
		}
		switch {
		case f.Kind == sim.FaultDiskLyingSync && !follows(lastCrash):
			sentences = append(sentences, fmt.Sprintf("%q loses nothing, because no crash of these hosts follows", f))
		case f.Kind == sim.FaultDiskBitRot && !follows(lastRestart):
			sentences = append(sentences, fmt.Sprintf("%q is never loaded, because these hosts do not restart afterwards", f))
		}
	}
	return sentences
}

// affectsStoppedHosts reports whether a kind of fault has an effect on a host that is down.
func (c *Cluster) affectsStoppedHosts(kind sim.FaultKind) bool {
	if kind == sim.FaultUpgrade {
		return c.Config.Upgrade != Upgrade{}
	}
	return slices.Contains([]sim.FaultKind{sim.FaultRestart, sim.FaultWipe, sim.FaultDiskBitRot, sim.FaultMove}, kind)
}

// endOf returns when a fault ends.
func (c *Cluster) endOf(f *sim.Fault) time.Duration {
	if f.For == 0 && !f.Kind.Instant() {
		return c.Config.Chaos
	}
	return f.At + f.For
}
