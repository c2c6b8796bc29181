package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/topology"
)

// The values of cluster_placement_state.
const (
	// manual: the cluster has no replica count.
	manual = "manual"
	// Settled: the cluster meets its policy.
	Settled = "settled"
	// Repairing: it will come closer by itself.
	Repairing = "repairing"
	// degraded: it needs more nodes, or failed ones to return.
	degraded = "degraded"
)

// Status returns the value of cluster_placement_state. Like Next, it may change the layout's
// spares, so the caller must not plan with the layout afterwards.
func (l *Layout) Status() string {
	for _, n := range l.nodes {
		if n.pinned { // a change that the leader has put off is still to be made
			return l.withoutPins().Status()
		}
	}
	syncing := func(n *node) bool { return n.up && !n.synced && n.shard.primary.up }
	switch {
	case l.policy.Members == 0:
		return manual
	case slices.ContainsFunc(l.nodes, l.handsOver):
		return Repairing
	case l.state.Migrating() || slices.ContainsFunc(l.nodes, syncing) || l.votersPending() || l.Next() != nil:
		return Repairing
	case len(l.lackingReplicas()) > 0 || l.lacksShards() || l.hasExtraShards() || slices.ContainsFunc(l.nodes, l.undrained):
		return degraded
	}
	return Settled
}

// withoutPins returns the layout as the nodes other than the leader see it.
func (l *Layout) withoutPins() *Layout {
	return l.options.NewLayout(l.state, func(id topology.NodeID) Condition {
		c := l.conditions(id)
		c.Pinned = false
		return c
	})
}

// criticalDomains returns the domains without which the live voters are no majority.
func (l *Layout) criticalDomains(voters []topology.NodeID) (critical []string) {
	live := l.live(voters)
	for i, n := range live {
		others := slices.DeleteFunc(slices.Clone(live), func(other *node) bool { return other.domain == n.domain })
		if 2*len(others) <= len(voters) && !covers(live[:i], n.domain) {
			critical = append(critical, n.domain.String())
		}
	}
	slices.Sort(critical)
	return critical
}

func (l *Layout) live(ids []topology.NodeID) (live []*node) {
	for _, id := range ids {
		if n := l.node(id); n.up {
			live = append(live, n)
		}
	}
	return live
}

// lackingReplicas names the active shards that have fewer copies than the policy asks for.
func (l *Layout) lackingReplicas() (names []string) {
	for _, s := range l.active {
		if len(s.copies()) < l.policy.Members {
			names = append(names, s.primary.String())
		}
	}
	return names
}

func (l *Layout) lacksShards() bool {
	return len(l.active) == 0 || (l.policy.Shards != topology.AutoShards && len(l.active) < l.policy.Shards)
}

func (l *Layout) hasExtraShards() bool { return l.wanted > 0 && len(l.active) > l.wanted }

// warnings collects sentences.
type warnings []string

// add adds a sentence about some items, unless there are none.
func (w *warnings) add(items []string, format string) {
	if len(items) > 0 {
		*w = append(*w, fmt.Sprintf(format, List(items)))
	}
}

// needsNoWarnings reports whether the cluster has no slots yet, or is a single node without a
// policy, whose operator knows what it can survive.
func (l *Layout) needsNoWarnings() bool {
	return len(l.active) == 0 || (len(l.nodes) == 1 && l.policy.Members <= 1 && l.policy.Shards <= 1)
}

// Risks says which single failures the cluster or a shard would not survive, in at most one sentence
// of each kind.
func (l *Layout) Risks() []string {
	if l.needsNoWarnings() {
		return nil
	}
	var all warnings
	var down, alone, confined, onOneHost []string
	for _, s := range l.active {
		switch copies := s.copies(); {
		case len(copies) == 0:
			down = append(down, s.primary.String())
		case len(copies) == 1:
			alone = append(alone, copies[0].String())
		case spreadOf(copies).domains == 1:
			confined = append(confined, fmt.Sprintf("%v (%v)", s.primary, copies[0].domain))
			if copies[0].Zone != "" && spreadOf(copies).machines == 1 && l.reach.machines > 1 {
				onOneHost = append(onOneHost, fmt.Sprintf("%v (host %s)", s.primary, copies[0].Host))
			}
		}
	}
	voters, first := l.state.Voters(), l.nodes[0].domain
	switch live := len(l.live(voters)); {
	case 2*live <= len(voters):
		all = append(all, fmt.Sprintf("Only %d of the %d voters are up, so no shard can fail over and the "+
			"configuration cannot change.", live, len(voters)))
	case !slices.ContainsFunc(l.nodes, func(n *node) bool { return n.domain != first }):
		all = append(all, fmt.Sprintf("All nodes share one failure domain, so the whole cluster is down if %v fails.",
			first))
		confined = nil
	default:
		all.add(l.criticalDomains(voters), "The voters lose their majority if one of these domains fails, "+
			"and no shard can fail over then: %s.")
	}
	all.add(down, "The shards of these primaries are down, because no node that has all their data is up: %s.")
	all.add(alone, "These nodes have the only up-to-date copy of their shard, which is down if they fail: %s.")
	all.add(confined, "The shards of these primaries have all their copies in one failure domain, and are down if it fails: %s.")
	all.add(onOneHost, "The shards of these primaries have all their copies on one host, and are down if it fails: %s.")
	if l.policy.Members > 1 {
		all.add(l.lackingReplicas(), fmt.Sprintf("The shards of these primaries have fewer replicas in sync than the "+
			"%d that the cluster asks for: %%s.", l.policy.Members-1))
	}
	return all
}

// Warnings returns the Risks, and then what the store's operator has to do or to wait for.
func (l *Layout) Warnings() []string {
	if l.needsNoWarnings() {
		return nil
	}
	all := warnings(l.Risks())
	var failed, excluded, undrained, drained []string
	for _, n := range l.nodes {
		if !n.up && l.policy.Members > 0 {
			failed = append(failed, fmt.Sprintf("%v (%v)", n, n.ID))
		}
		if vote := l.conditions(n.ID).Vote; l.undrained(n) || vote == StillVotes {
			undrained = append(undrained, n.String())
		} else if n.draining && n.up && vote == Removed {
			drained = append(drained, n.String())
		}
		if l.state.Excluded(n.ID) && slices.Contains(l.state.Voters(), n.ID) {
			excluded = append(excluded, n.String())
		}
	}
	if l.policy.Members > 0 && l.lacksShards() {
		all = append(all, fmt.Sprintf("The cluster has %d of its %d shards, which need %d nodes in all.",
			len(l.active), l.policy.Shards, l.policy.Shards*l.policy.Members))
	}
	if l.policy.Members > 0 && l.hasExtraShards() {
		all = append(all, fmt.Sprintf("The cluster still has %d shards with slots instead of %d, so remove no node yet; "+
			"CLUSTER GETSLOTMIGRATIONS at the primaries shows any migration that fails.", len(l.active), l.wanted))
	}
	all.add(undrained, "These nodes are being drained, but no others have taken their places yet: %s.")
	all.add(drained, "These nodes are drained; stop them, or use them again with embernode drain --cancel: %s.")
	all.add(failed, "These members are not up; remove any that is gone for good with CLUSTER FORGET: %s.")
	all.add(excluded, "These nodes vote despite cluster-voter no, until another node can: %s.")
	return all
}

// List joins the first few items.
func List(items []string) string {
	const most = 5
	if len(items) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(items[:most], ", "), len(items)-most)
	}
	return strings.Join(items, ", ")
}
