package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/operator"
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

// After a revert, the checker accepts only the recovered value.
func TestARevertSetsTheValue(t *testing.T) {
	at := func(id uint64, seconds int, reply linearizability.Reply, args ...string) linearizability.Operation {
		instant := time.Duration(seconds) * time.Second
		return linearizability.Operation{ID: id, Args: args, Call: instant, Return: instant, Reply: reply}
	}
	ok, value := linearizability.Reply{Kind: linearizability.Status, Text: "OK"}, func(v string) linearizability.Reply {
		return linearizability.Reply{Kind: linearizability.Bulk, Text: v}
	}
	gone := linearizability.Reply{Kind: linearizability.Nil}
	for name, test := range map[string]struct {
		revert []string
		reply  linearizability.Reply
		want   linearizability.Verdict
	}{
		"the older value":                  {linearizability.Revert("k", "1", 0), value("1"), linearizability.Legal},
		"the lost value":                   {linearizability.Revert("k", "1", 0), value("2"), linearizability.Illegal},
		"nothing":                          {linearizability.RevertToNothing("k"), gone, linearizability.Legal},
		"a value that is gone":             {linearizability.RevertToNothing("k"), value("1"), linearizability.Illegal},
		"a value before its expiry":        {linearizability.Revert("k", "1", 5*time.Second), value("1"), linearizability.Legal},
		"a value after its expiry":         {linearizability.Revert("k", "1", 3*time.Second), value("1"), linearizability.Illegal},
		"a value that had already expired": {linearizability.Revert("k", "1", time.Second), gone, linearizability.Legal},
	} {
		restart := at(3, 3, linearizability.Reply{}, test.revert...)
		restart.Outcome = linearizability.Applied
		report := linearizability.Check([]linearizability.Operation{
			at(1, 1, ok, "SET", "k", "1"), at(2, 2, ok, "SET", "k", "2"), restart, at(4, 4, test.reply, "GET", "k"),
		}, linearizability.Options{})
		if report.Verdict != test.want {
			t.Errorf("%s: %v", name, &report)
		}
	}
}

// An operator unassigns a slot and, after its owner has failed, assigns it to another node. The
// keys are lost, because the owner could not be asked.
func TestKeysOfAFailedNodeAreLostWithTheirSlot(t *testing.T) {
	slot := slots.Of([]byte("s1"))
	owner := int(slot) * 3 / slots.Count
	number, heir := fmt.Sprint(slot), (owner+1)%3+1
	for _, replicas := range []int{0, 1} {
		config, _ := smallRun(1)
		config.Operators, config.Chaos = 1, 30*time.Second
		for range replicas { // not a replica of the owner, because it would take over
			config.Nodes = append(config.Nodes, NodeConfig{Follows: heir})
		}
		r := mustRun(t, config, sim.Plan{
			Faults: []sim.Fault{{At: 3 * time.Second, Kind: sim.FaultPartition, Hosts: []string{layout.NodeName(owner + 1)}}},
			Inputs: []sim.Input{
				{At: time.Second, Host: clientName(1), Args: []string{"SET", "s1", "v"}},
				{At: 2 * time.Second, Host: operator.Name(1), Args: []string{layout.NodeName(owner + 1), "CLUSTER", "DELSLOTS", number}},
				{At: 4 * time.Second, Host: operator.Name(1), Args: []string{layout.NodeName(heir), "CLUSTER", "ADDSLOTS", number}},
			},
		})
		gone := slices.Equal(r.Audit.Lost, Tally{{"the slots of a failed node were reassigned", 1}})
		last := r.History.Operations[len(r.History.Operations)-1]
		if r.Verdict != sim.OK || !gone || last.Args[0] != "GET" || last.Outcome != Answered {
			t.Errorf("with %d replicas %s: %s; the key is known to be gone: %v; in the end %+v", replicas, r.Verdict, r.Detail, gone, last)
		}
	}
}
