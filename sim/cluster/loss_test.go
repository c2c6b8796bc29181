package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

const lossAsync = "failover under replication-ack async"

// cutOffWrites returns a run in which node 1 acknowledges one write, is cut off from its replica
// and the voters, gets two more, and is replaced.
func cutOffWrites() (Config, sim.Plan) {
	config := DefaultConfig(1, 4, 1)
	config.Chaos, config.AppendFsync, config.Lease = 4*time.Second, FsyncEverySecond, 200*time.Millisecond
	config.Nodes[1].Share, config.Nodes[2].Share, config.Nodes[3] = 0, 0, NodeConfig{Follows: 1}
	set := func(at time.Duration, key, value string) sim.Input {
		return sim.Input{At: at, Host: clientName(1), Args: []string{"SET", key, value}}
	}
	return config, sim.Plan{
		Faults: []sim.Fault{{At: 2 * time.Second, For: 2 * time.Second, Kind: sim.FaultPartition, Hosts: []string{"node-1"}, Peers: config.NodeNames()[1:]}},
		Inputs: []sim.Input{set(1500*time.Millisecond, "s1", "kept"), set(2010*time.Millisecond, "s1", "lost"), set(2020*time.Millisecond, "s2", "lost")},
	}
}

func TestAFailoverLosesAcknowledgedWritesOnlyUnderAsync(t *testing.T) {
	config, plan := cutOffWrites()
	r := mustRun(t, config, plan)
	if expectVerdict(t, r, sim.OK, ""); r.Audit.Lost != nil || r.Operations.Unknown == 0 {
		t.Errorf("with in-sync acknowledgement: %+v, %+v", r.Audit, r.Operations)
	}
	config.Async = true
	r = mustRun(t, config, plan)
	expectVerdict(t, r, sim.OK, "")
	if a := r.Audit; !slices.Equal(a.Lost, Tally{{lossAsync, 2}}) || a.Acknowledged != 3 || a.Judged != len(r.History.Operations) || a.Excused != nil {
		t.Errorf("under async: %+v", a)
	}
	config.Lossless = true
	expectVerdict(t, mustRun(t, config, plan), sim.Violation, lossAsync)
}
