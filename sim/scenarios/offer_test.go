package scenarios

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

var offerSeeds = flag.Uint64("offer-seeds", 20, "the number of seeds for TestPrimaryOffersItsRole")

// failOnlyMember makes the whole disk of a primary fail while its replicas are out of sync. Another
// fault strikes at about the time at which the primary offers its role, and the disk may recover
// then too.
func failOnlyMember(e *episode) {
	quietCluster(e, 5)
	formOneShard(e)
	e.config.AppendFsync = oneOf(e.source, cluster.FsyncAlways, cluster.FsyncEverySecond)
	e.config.ElectionTimeout = e.config.Lease / 2
	lease := e.config.Lease
	e.at = time.Second
	back := e.schedule(oneOf(e.source, sim.FaultPause, sim.FaultKill), []string{"node-3", "node-5"}, 4*lease)
	e.fault(sim.Fault{
		At: back - lease, Kind: sim.FaultDiskWriteError, Hosts: []string{"node-1"}, Amount: random.Million,
		For: e.between(4*lease, 12*lease),
	})
	e.at = back + e.between(3*lease, 5*lease)
	kind := oneOf(e.source, sim.FaultKill, sim.FaultCrash, sim.FaultPause, sim.FaultPartition, sim.FaultPartitionOneWay)
	e.schedule(kind, []string{nodeName(1 + e.source.IntN(5))}, e.between(time.Millisecond, 3*lease))
}

// No scenario keeps a disk failed for long enough.
func TestPrimaryOffersItsRole(t *testing.T) {
	initial := shape{nodes: 5, clients: 4, duration: focusedLength, with: dataLogs}
	scenario := clusterScenario("offer", "", initial, failOnlyMember).scenario()
	var accepted uint64
	for seed := uint64(1); seed <= *offerSeeds; seed++ {
		var trace strings.Builder
		outcome, err := scenario.Run(Options{Seed: seed, Watch: cluster.Watch{Trace: &trace}})
		if err != nil {
			t.Fatal(err)
		}
		if outcome.Verdict != sim.OK {
			t.Errorf("seed %d: %s: %s", seed, outcome.Check, outcome.Detail)
		}
		if strings.Contains(trace.String(), "the primary's disk has failed, and it handed over") {
			accepted++
		}
	}
	t.Logf("a replica has accepted an offer in %d of %d runs", accepted, *offerSeeds)
	if accepted < *offerSeeds/10 {
		t.Error("that is too few")
	}
}
