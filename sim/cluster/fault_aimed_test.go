package cluster

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/node"
	"github.com/ember-cluster/ember/sim/cluster/internal/operator"
)

// runTwoShards runs a plan on two primaries with two replicas each. One of the six nodes takes no
// part in raft.
func runTwoShards(t *testing.T, text string) *Result {
	t.Helper()
	config := DefaultConfig(1, 6, 1)
	config.Chaos, config.Operators, config.AppendFsync, config.Lease = 5*time.Second, 1, FsyncAlways, 200*time.Millisecond
	for i := 2; i < len(config.Nodes); i++ {
		config.Nodes[i].Share, config.Nodes[i].Follows = 0, 1+i%2
	}
	plan, err := sim.ParsePlan(text)
	if err != nil {
		t.Fatal(err)
	}
	result, err := Run("test", config, plan)
	if err != nil {
		t.Fatal(err)
	}
	if result.Verdict != sim.OK {
		t.Fatal(result.Detail)
	}
	return result
}

func TestAimedFaultStrikesTheMarkedNodeOnce(t *testing.T) {
	result := runTwoShards(t, `
		1s input operator-1 after migration-frozen 1ms partner-marked FAULT kill for=10ms
		1s input operator-1 after migration-differs 1ms node-marked FAULT crash for=10ms
		2s input operator-1 owner-0 CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE #other-0`)
	faults := result.Cluster.Plan().Faults
	if len(faults) != 1 || faults[0].Hosts[0] != "node-2" || faults[0].At < 2*time.Second || result.Faults["kill"] != 1 {
		t.Errorf("the faults are %v, and these began: %v", faults, result.Faults)
	}
}

func TestAimedInputOfAClientWaitsForItsMark(t *testing.T) {
	result := runTwoShards(t, `
		1s input operator-1 after migration-frozen 0s node-marked PING
		1s input client-1 after migration-frozen 0s SET s0 1
		2s input operator-1 owner-0 CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE #other-0`)
	if op := result.Cluster.clients.History.Operations[0]; op.Args[0] != "SET" || op.Call < 2*time.Second {
		t.Errorf("the first operation is %q, at %v", op.Args, op.Call)
	}
}

func TestInvalidAimsAreRejected(t *testing.T) {
	for _, args := range [][]string{
		{"after", "no-such-mark", "1ms", "node-1", "PING"},
		{"after", "promoted", "soon", "node-1", "PING"},
		{"after", "promoted", "1ms", "cousin-marked", "PING"},
		{"node-1", "FAULT", "flood"},
		{"node-1", "FAULT", "move", "amount=1"},
		{"node-1", "RESTORE"},
	} {
		if operator.ValidateInput(args) == nil {
			t.Errorf("%q is accepted", args)
		}
	}
}

func TestRestoredNodeSkipsBootsAndCatchesUp(t *testing.T) {
	result := runTwoShards(t, `
		2.5s input operator-1 observer BACKUP
		2.6s input client-1 SET a 1
		2.6s input client-1 SET b 1
		2.9s input operator-1 observer RESTORE 10ms`)
	c := result.Cluster
	if boot := c.facts.Nodes[c.env.IndexOf("observer")].Boot(); boot <= node.BackupBootSkip || result.Audit.Lost.Total() > 0 {
		t.Errorf("the node is in boot %d, and the losses are %v", boot, result.Audit.Lost)
	}
}

// The old primary's monotonic clock says that its lease is still valid when it resumes.
func TestSuspendedPrimaryGivesUpItsLease(t *testing.T) {
	result := runTwoShards(t, `
		2.5s input client-1 SET b 1
		2.6s suspend hosts=node-1 for=2s
		4.6s input client-1 GET b`)
	if result.Marks["promoted"] == 0 {
		t.Error("there was no failover")
	}
}
