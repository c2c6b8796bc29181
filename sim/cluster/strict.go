package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// This file withholds the verdict of a strict run whose figures would mislead (Config.Strict).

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

// checkOutageEnded withholds the verdict if the measured length of an outage says only when the run
// stopped. The outage of a client matters only to an expectation on the clients' figures.
func (c *Cluster) checkOutageEnded(r *Result) {
	if c.World.Ended() {
		return
	}
	reason := c.unfinishedOutage(r)
	for _, text := range c.Config.Expect {
		condition, _ := parseCondition(text) // validate has checked it
		reason = cmp.Or(reason, c.whyUndecided(condition, r))
	}
	if reason != "" {
		c.World.Fail(sim.Unknown, "unfinished outage", reason)
	}
}

// whyUndecided says why a longer run might exceed the upper limit of a condition, or returns "".
func (c *Cluster) whyUndecided(condition condition, r *Result) string {
	if strings.Contains(condition.operator, ">") {
		return ""
	}
	switch r.Measures()[condition.measure].Name {
	case "outage", "downtime":
		return c.unfinishedOutage(r)
	case "client-outage", "failed", "median", "p99", "slowest":
		return c.unfinishedClientOutage(r)
	}
	return ""
}

const longerRun = "give each fault an end with for=, or the run a longer duration"

// unfinishedOutage returns a sentence if a shard never serves again, or if the heal has ended the
// longest outage.
func (c *Cluster) unfinishedOutage(r *Result) string {
	outages := r.Service.Outages
	unended := slices.IndexFunc(outages, func(o Outage) bool { return o.Unended && c.spansHeal(&o) })
	longest := slices.IndexFunc(outages, func(o Outage) bool { return o.Length == r.Service.LongestOutage && c.endsByHeal(&o) })
	switch {
	case !c.Config.Strict:
	case r.UnservedSlots > 0:
		return fmt.Sprintf("the cluster has not recovered: %d slots are never served again, and need an operator", r.UnservedSlots)
	case unended >= 0:
		return fmt.Sprintf("%s accepts no write from %v on, even after all faults have ended",
			outages[unended].Shard, outages[unended].Start.Round(10*time.Millisecond))
	case longest >= 0:
		return fmt.Sprintf("%s still accepted no write when the run ended its faults at %v, so the outage may never end by itself: %s",
			outages[longest].Shard, c.Config.Chaos, longerRun)
	}
	return ""
}

// unfinishedClientOutage returns a sentence if the longest outage of a client has ended only
// because the faults or the client's requests have.
func (c *Cluster) unfinishedClientOutage(r *Result) string {
	o := r.Service.ClientOutage
	if !c.Config.Strict || o == nil || (!o.Unended && !c.endsByHeal(o)) {
		return ""
	}
	return fmt.Sprintf("client-%d was still not served by %s when its requests or the faults ended, so its figures may be too good: %s",
		o.Client, o.Shard, longerRun)
}

func (c *Cluster) spansHeal(o *Outage) bool {
	return o.Start < c.Config.Chaos && c.Config.Chaos < o.Start+o.Length
}

// endsByHeal reports whether an outage might have gone on if the run had not ended its faults. Any
// fault may prolong it, not only the one that has begun it.
func (c *Cluster) endsByHeal(o *Outage) bool {
	isEndless := func(f sim.Fault) bool { return f.For == 0 && !f.Kind.Instant() }
	return c.spansHeal(o) && slices.ContainsFunc(c.facts.Plan.Faults, isEndless)
}
