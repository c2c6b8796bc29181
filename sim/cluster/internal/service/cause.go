package service

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// clientPause is the reason of a hold that a client has asked for.
const clientPause = "is under CLIENT PAUSE"

// explain sets the causes of an outage of a shard.
//
// The direct causes are the faults of its members, the faults that take away the voters' majority,
// and CLIENT PAUSE, if they overlap the outage. Without one, the first of these explains it: the
// members' faults that have just ended, a handover, what the primary itself says, any other fault.
func (m *Meter) explain(o *Outage, id topology.ShardID) {
	span := Span{o.Start, o.Start + o.Length}
	primary, members, voters := m.hostsOf(id, span.From)
	// The first write that waits may have been sent just after a short fault.
	during := m.faultsIn(Span{span.From - m.shortestOutage, span.To})
	takesMajority := 2*countStruck(during, voters) >= len(voters)
	isOfShard := func(f sim.Fault) bool { return strikes(f, members) }
	faults := filter(during, func(f sim.Fault) bool { return isOfShard(f) || (takesMajority && strikes(f, voters)) })
	holds := m.holdsIn(id, span)
	pauses := filter(holds, func(h hold) bool { return h.reason == clientPause })
	if len(faults)+len(pauses) == 0 {
		faults = filter(m.faultsIn(Span{span.From - longestPause, span.To}), isOfShard)
	}
	successor, _, _ := m.hostsOf(id, span.To)
	switch {
	case len(faults)+len(pauses) > 0:
		o.Causes = describeCauses(faults, pauses)
	case successor != primary:
		o.Causes = "a handover from " + primary + " to " + successor
	case len(during)+len(holds) > 0:
		faults = during
		o.Causes = describeCauses(faults, holds)
	}
	o.Fault = likeliest(faults, primary, members, span.From+m.shortestOutage)
}

// hostsOf returns the names of a shard's primary and members, and of the voters, at a time.
func (m *Meter) hostsOf(id topology.ShardID, at time.Duration) (primary string, members, voters []string) {
	state := m.StateAt(at)
	if state == nil {
		return "", nil, nil
	}
	shard, _ := state.Shard(id)
	for _, member := range shard.Members {
		members = append(members, m.run.NameOf(member))
	}
	for _, voter := range state.Voters() {
		voters = append(voters, m.run.NameOf(voter))
	}
	return m.run.NameOf(shard.Primary), members, voters
}

// faultsIn returns the faults that overlap a span, and can stop service.
func (m *Meter) faultsIn(span Span) []sim.Fault {
	return filter(m.run.Plan.Faults, func(f sim.Fault) bool {
		end := f.At + f.For
		if f.For == 0 && !f.Kind.Instant() {
			end = sim.Never
		}
		return canStopService(f.Kind) && f.At < span.To && span.From <= end
	})
}

// holdsIn returns the holds of a shard that overlap a span.
func (m *Meter) holdsIn(id topology.ShardID, span Span) []hold {
	overlaps := func(h hold) bool { return h.reason != "" && h.shard == id && h.From < span.To && span.From < h.To }
	holds := filter(m.holds, overlaps)
	for _, n := range m.nodes {
		if overlaps(n.hold) {
			holds = append(holds, n.hold)
		}
	}
	return holds
}

func filter[T any](all []T, keeps func(T) bool) (kept []T) {
	for _, element := range all {
		if keeps(element) {
			kept = append(kept, element)
		}
	}
	return kept
}

func strikes(f sim.Fault, hosts []string) bool {
	return slices.ContainsFunc(hosts, func(host string) bool { return slices.Contains(f.Hosts, host) || slices.Contains(f.Peers, host) })
}

// countStruck returns how many of some hosts any of the faults strikes.
func countStruck(faults []sim.Fault, hosts []string) int {
	return len(filter(hosts, func(host string) bool {
		return slices.ContainsFunc(faults, func(f sim.Fault) bool { return slices.Contains(f.Hosts, host) })
	}))
}

// describeCauses lists faults and holds in order of their start, and counts those that repeat. There
// must be at least one.
func describeCauses(faults []sim.Fault, holds []hold) string {
	type cause struct {
		at   time.Duration
		text string
	}
	var all []cause
	for _, f := range faults {
		text := fmt.Sprintf("%v of %s", f.Kind, strings.Join(f.Hosts, ","))
		if len(f.Peers) > 0 {
			text += " from " + strings.Join(f.Peers, ",")
		}
		all = append(all, cause{f.At, text})
	}
	for _, h := range holds {
		text := h.node + " " + h.reason
		if h.reason == clientPause {
			text = "CLIENT PAUSE at " + h.node
		}
		all = append(all, cause{h.From, text})
	}
	slices.SortStableFunc(all, func(a, b cause) int { return cmp.Compare(a.at, b.at) })
	var causes []string
	counts := map[string]int{}
	for _, c := range all {
		counts[c.text]++
		if counts[c.text] == 1 {
			causes = append(causes, c.text)
		}
	}
	for i, text := range causes {
		if counts[text] > 1 {
			causes[i] = fmt.Sprintf("%d × %s", counts[text], text)
		}
	}
	last := len(causes) - 1
	if last == 0 {
		return causes[0]
	}
	return strings.Join(causes[:last], ", ") + " and " + causes[last]
}

// likeliest returns the value of Outage.Fault. It prefers the faults that have begun by a time.
func likeliest(faults []sim.Fault, primary string, members []string, begun time.Duration) *sim.Fault {
	if early := filter(faults, func(f sim.Fault) bool { return f.At <= begun }); early != nil {
		faults = early
	}
	if faults == nil {
		return nil
	}
	// rank is higher for a fault that is closer to the shard's writes.
	rank := func(f sim.Fault) int {
		switch {
		case strikes(f, []string{primary}):
			return 2
		case strikes(f, members):
			return 1
		}
		return 0
	}
	return new(slices.MaxFunc(faults, func(a, b sim.Fault) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.At, b.At)) }))
}

// canStopService reports whether a kind of fault can make writes wait by itself.
func canStopService(kind sim.FaultKind) bool {
	harmless := []sim.FaultKind{sim.FaultPoint, sim.FaultDuplicate, sim.FaultReorder, sim.FaultDrift}
	return !slices.Contains(harmless, kind)
}
