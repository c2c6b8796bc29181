package liveness

import (
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

// The first node has failed, and the last has its address.
func TestAReplacedNodeStaysOnlyForItsVote(t *testing.T) {
	for _, test := range []struct {
		name        string
		voters      []int
		othersAgree bool // the node without a vote has cluster-voter yes
		problem     string
	}{
		{"no node may take its vote", []int{0, 1, 3}, false, ""},
		{"a node may take its vote", []int{0, 1, 3}, true, "which another has replaced"},
		{"it has no vote", []int{1, 2, 3}, false, "which another has replaced"},
	} {
		t.Run(test.name, func(t *testing.T) {
			run := factstest.New(t, 4).Start()
			failed, _ := run.Initial.Node(run.IDs[0])
			state := run.Apply(run.Initial, topology.SetAddress{
				Node: run.IDs[3], Host: failed.Host, ClientPort: failed.ClientPort, BusPort: failed.BusPort,
			})
			change := topology.SetVoters{Epoch: state.VotersEpoch()}
			for _, i := range test.voters {
				change.Voters = append(change.Voters, run.IDs[i])
			}
			p := healedPlacement{state: run.Apply(state, change), live: map[topology.NodeID]*facts.Node{}}
			p.policy.Members = 3
			for i := 1; i < 4; i++ {
				p.live[run.IDs[i]] = run.Nodes[i]
			}
			run.Nodes[2].Settings.Voter = test.othersAgree
			shard, _ := p.state.ShardOf(run.IDs[0])
			expectProblem(t, p.replicas(&shard, run.Nodes[1]), test.problem)
		})
	}
}
