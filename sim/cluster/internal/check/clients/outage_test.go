package clients

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

func TestOutageByOneMachineIsFound(t *testing.T) {
	for name, test := range map[string]struct {
		sick []string
		// Each character is a second: + for an acknowledged write, and - for one that failed.
		writes string
		fails  bool
	}{
		"long outage":       {[]string{"node-1"}, "+-------", true},
		"two short outages": {[]string{"node-1"}, "+----+----+", false},
		"nobody tries":      {[]string{"node-1"}, "+-     --+", false},
		"two machines":      {[]string{"node-1", "node-2"}, "+-------", false},
	} {
		t.Run(name, func(t *testing.T) {
			run := factstest.New(t, 3).Replicate()
			run.LongestOutage = 5 * time.Second
			run.Plan.Faults = []sim.Fault{{At: time.Hour, Kind: sim.FaultCrash, Hosts: test.sick}}
			run.Chaos = 2 * time.Hour
			run.Start(watchOutages)
			run.Decide(topology.SetVoters{Voters: run.IDs})
			// That the primary removes its replicas after the fault has begun is no excuse.
			run.Clock = time.Hour
			run.Decide(factstest.InSync(run.Nodes[0].State(), run.IDs[0]))
			for second, outcome := range test.writes {
				if at := time.Hour + time.Duration(second)*time.Second; outcome != ' ' {
					set := []string{"SET", "k", "v"}
					run.Plan.Inputs = append(run.Plan.Inputs, sim.Input{At: at, Args: set})
					run.End.Operations = append(run.End.Operations, facts.Operation{
						Args: set, Call: at, Return: at, Answered: outcome == '+', Reply: linearizability.Reply{Text: "OK"},
					})
				}
			}
			run.Finish()
			if test.fails {
				run.Expect("one machine", "only node-1 had faults")
			} else {
				run.ExpectOK()
			}
		})
	}
}
