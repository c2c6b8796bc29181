package scenarios

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// partition cuts some nodes and clients off from the rest, in one or both directions. Both sides
// keep serving the slots that they own, and the cluster must reunite afterwards, however long the
// partition lasted.
var partition = clusterScenario("partition", "some hosts are partitioned from the rest, in one or both directions, briefly or for long",
	defaults{nodes: 8, clients: 8, duration: 2 * time.Minute},
	func(s *builder) {
		s.config.FullCoverage = s.random.Chance(500_000)
		// Without indirect probes, a node that is cut off from a few others is suspected
		// everywhere.
		if random.Derive(s.options.Seed, "doubts").Chance(500_000) {
			s.config.Gossip.IndirectProbes = 0
		}
		// clients of suspected nodes must still get messages
		s.workload.Weights[cluster.FamilyChannels] = 10
		nodes, clients := s.config.NodeNames(), s.config.ClientNames()
		s.repeat(10*time.Second, func(at time.Duration) {
			f := sim.Fault{At: at, Kind: sim.FaultPartition, For: s.random.Duration(100*time.Millisecond, 40*time.Second)}
			if s.random.Chance(300_000) {
				f.Kind = sim.FaultPartitionOneWay
			}
			f.Hosts = append(s.pick(nodes, 1, len(nodes)/2), s.pick(clients, 0, len(clients)/2)...)
			if rest := without(nodes, f.Hosts); s.random.Chance(300_000) && len(rest) > 0 {
				f.Peers = rest[:1] // a partial partition: the remaining hosts reach both sides
			}
			s.fault(f)
		})
		s.isolate(nodes)
	}).requiring(marks.SuspicionExpired, marks.RefutedDeath, marks.Reconnect, marks.ExchangeAfterReturn)

// isolate, in some runs, cuts off the non-voters until both sides have declared each other dead and
// gossip has died down. No voter then tries to reach them, so only failure detection can reunite
// the cluster.
func (s *builder) isolate(nodes []string) {
	voters, err := s.config.Voters()
	if err != nil || len(voters) == len(nodes) || !s.random.Chance(300_000) {
		return
	}
	cut := sim.Fault{At: s.options.Duration / 3, Kind: sim.FaultPartition, Hosts: without(nodes, voters), For: s.options.Duration}
	s.plan.Faults = slices.DeleteFunc(s.plan.Faults, func(f sim.Fault) bool { return f.At+f.For > cut.At })
	s.fault(cut)
}

// without returns the elements of all that are not in others.
func without(all, others []string) []string {
	var rest []string
	for _, name := range all {
		found := false
		for _, other := range others {
			found = found || other == name
		}
		if !found {
			rest = append(rest, name)
		}
	}
	return rest
}
