package detection

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

func TestImpossibleIncarnationsAreFound(t *testing.T) {
	run := factstest.New(t, 1, 1).Start(Watch)
	n, peer, id := run.Fakes[0], run.Fakes[1], run.IDs[1]
	peer.Incarnations[id] = 2
	peer.Tick()
	for _, test := range []struct {
		known        uint64
		check, words string
	}{{2, "", ""}, {1, "incarnations", "gone back to 1"}, {3, "incarnations", "whose highest incarnation is 2"}} {
		n.Incarnations[id] = test.known
		n.Tick()
		run.Expect(test.check, test.words)
	}
}

func TestSuspicionWithoutAFaultIsFound(t *testing.T) {
	run := factstest.New(t, 1, 1, 1).Start(Watch)
	run.Marks.Hit(marks.SuspicionStarted)
	cut := sim.Fault{Kind: sim.FaultPartition, Hosts: []string{"node-1"}, Peers: []string{"node-2"}, For: time.Second}
	run.Plan.Faults = []sim.Fault{cut}
	run.Ended.Emit(&facts.End{})
	run.Expect("accuracy", "could always reach each other")
	run.Plan.Faults = []sim.Fault{cut, cut}
	run.Ended.Emit(&facts.End{})
	run.ExpectOK()
}

func TestAddressOfAnEarlierBootIsFound(t *testing.T) {
	run := factstest.New(t, 1, 1)
	run.HostsMove = true
	n := run.Start(Watch).Fakes[0]
	n.HeardBoot = 3
	n.Step(&core.Datagram{})
	run.ExpectOK()
	n.HeardBoot = 2
	n.Step(&core.Datagram{})
	run.Expect("whereabouts", "the address of boot 2")
}
