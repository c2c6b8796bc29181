package planner

import (
	"maps"
	"slices"

	"github.com/ember-cluster/ember/core/topology"
)

// maxHandovers limits the handovers that run together, because each pauses a shard's writes and
// redirects its clients.
const maxHandovers = 4

// Handover is a primary, and a replica of its shard that could take over.
type Handover struct {
	Primary, Successor topology.NodeID
	// From is the primary's domain, and To the successor's.
	From, To topology.Domain
}

// SpreadPrimaries chooses a few of the candidates, given the number of primaries in each domain. It
// prefers those between the domains that differ most, and returns none if no single one helps.
//
// Each moves a primary to a domain that has at least two fewer, whichever of the others fail or come first.
// The sum of the squared counts therefore falls with every handover, and none is ever undone.
func SpreadPrimaries(primaries map[topology.Domain]int, candidates []Handover) (chosen []Handover) {
	fewest, most := maps.Clone(primaries), map[topology.Domain]int{}
	maps.Copy(most, primaries)
	gap := func(h Handover) int { return fewest[h.From] - most[h.To] }
	candidates = slices.Clone(candidates)
	for len(chosen) < maxHandovers && len(candidates) > 0 {
		h := slices.MaxFunc(candidates, func(a, b Handover) int { return gap(a) - gap(b) })
		if gap(h) < 2 {
			break
		}
		fewest[h.From]--
		most[h.To]++
		// The gap of a chosen handover includes its own effect, which has narrowed it by two.
		if slices.ContainsFunc(chosen, func(earlier Handover) bool { return gap(earlier) < 0 }) {
			break // h must wait for the next round
		}
		chosen = append(chosen, h)
		candidates = slices.DeleteFunc(candidates, func(other Handover) bool { return other.Primary == h.Primary })
	}
	return chosen
}

// Handovers returns the next handovers that spread the primaries of the active shards. It involves
// only nodes that are in sync and not draining, and for which steady is true. It leaves out the
// shards that are migrating slots, because a handover would restart that.
func (l *Layout) Handovers(steady func(topology.NodeID) bool) []Handover {
	if len(l.state.OpenSlots()) > 0 {
		return nil
	}
	fit := func(n *node) bool { return n.synced && !n.draining && steady(n.ID) }
	placeOf := func(n *node) topology.Domain {
		if l.options.PrimariesByMachine {
			return n.machine
		}
		return n.domain
	}
	primaries := map[topology.Domain]int{}
	var candidates []Handover
	for _, s := range l.active {
		from := placeOf(s.primary)
		primaries[from]++
		if s.migrating || !fit(s.primary) {
			continue
		}
		for _, n := range s.members {
			if placeOf(n) != from && fit(n) {
				candidates = append(candidates, Handover{s.primary.ID, n.ID, from, placeOf(n)})
			}
		}
	}
	return SpreadPrimaries(primaries, candidates)
}
