package scenarios

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// core is a swarm run at the end of which only some nodes are healed: a random subset, or a minimal
// quorum of the voters. The others stay partitioned or paused. The healed nodes must agree with
// each other, commit changes if they are a quorum, serve their own slots if the settings allow it,
// and answer or reject every request.
var core = clusterScenario("core", "a swarm run in which only a random subset of the nodes, or a minimal quorum, is healed",
	defaults{duration: 30 * time.Second},
	func(s *builder) {
		drawSwarm(s, 0)
		healed := s.anyCore()
		if s.random.Chance(500_000) {
			healed = s.quorum()
		}
		// Nodes that changed address need node 1 to find each other.
		if !slices.Contains(healed, s.config.NodeNames()[0]) {
			s.plan.Faults = slices.DeleteFunc(s.plan.Faults, func(f sim.Fault) bool { return f.Kind == sim.FaultMove })
		}
		last := s.options.Duration - time.Millisecond
		for i, node := range s.config.NodeNames() {
			if slices.Contains(healed, node) {
				continue
			}
			s.config.Nodes[i].Unhealed = true
			s.fault(sim.Fault{At: last, Kind: []sim.FaultKind{
				sim.FaultPartition, sim.FaultPartitionOneWay, sim.FaultClog, sim.FaultPause,
			}[s.random.IntN(4)], Hosts: []string{node}})
		}
	})

// anyCore draws a subset of the nodes that includes the first.
func (s *builder) anyCore() []string {
	return slices.DeleteFunc(s.config.NodeNames(), func(node string) bool {
		return node != s.config.NodeNames()[0] && s.random.Chance(400_000)
	})
}

// quorum draws a minimal majority of the voters.
func (s *builder) quorum() []string {
	voters, err := s.config.Voters()
	if err != nil {
		s.err = err
		return s.config.NodeNames()
	}
	return s.pick(voters, len(voters)/2+1, len(voters)/2+1)
}
