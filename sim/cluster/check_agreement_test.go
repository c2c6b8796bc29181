package cluster

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/operator"
)

// An entry on the leader and on a lying disk is committed, although only one disk has it after the
// liar restarts. That is the disk's fault, not raft's.
func TestALyingDiskIsNotARaftViolation(t *testing.T) {
	config := DefaultConfig(7, 3, 0)
	config.Operators, config.Chaos = 2, 8*time.Second
	scout, err := New(config, sim.Plan{})
	if err != nil {
		t.Fatal(err)
	}
	scout.World.Run(3 * time.Second)
	leader := ""
	var followers []string
	for _, n := range scout.facts.Nodes {
		if n.Consensus().Role() == consensus.Leader {
			leader = n.Host.Name()
		} else {
			followers = append(followers, n.Host.Name())
		}
	}
	if leader == "" || len(followers) != 2 {
		t.Fatalf("%q leads %q", leader, followers)
	}
	liar, absent := followers[:1], followers[1:]
	r, err := Run("test", config, sim.Plan{
		Faults: []sim.Fault{
			{At: 3 * time.Second, Kind: sim.FaultDiskLyingSync, Hosts: liar, Amount: 1_000_000, For: 4 * time.Second},
			{At: 3 * time.Second, Kind: sim.FaultPause, Hosts: absent, For: 4 * time.Second},
			{At: 4500 * time.Millisecond, Kind: sim.FaultCrash, Hosts: liar, For: 10 * time.Millisecond},
		},
		Inputs: []sim.Input{ // the second command makes the checker examine the leader
			{At: 4 * time.Second, Host: operator.Name(1), Args: []string{leader, "CLUSTER", "BUMPEPOCH"}},
			{At: 4515 * time.Millisecond, Host: operator.Name(2), Args: []string{leader, "CLUSTER", "DELSLOTS", "1"}},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	if r.Verdict != sim.OK {
		t.Errorf("%s: %s: %s", r.Verdict, r.Check, r.Detail)
	}
}
