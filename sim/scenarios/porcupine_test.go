package scenarios

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// Porcupine needs nothing from the nodes: it decides the same operations in a run that observes
// none.
func TestPorcupineAloneJudgesAResharding(t *testing.T) {
	resharding := clusterScenario("resharding", "", shape{nodes: 3, clients: 4, duration: 5 * time.Second}, func(e *episode) {
		e.config.AppendFsync = cluster.FsyncAlways
		e.workload = cluster.Workload{Strings: 1, Tags: 1, Pause: 20 * time.Millisecond}
		e.workload.Weights[cluster.FamilyGet] = 1
		e.workload.Weights[cluster.FamilySet] = 1
		slot := slotOf("s0")
		target := "other-" + slot
		for e.at = time.Second; e.at < e.options.Duration; e.at += time.Second {
			openSlot(e, slot, target)
			moveKeys(e, slot, target, 10, 500)
			e.when(e.at+time.Second/2).setSlot(target, slot, "NODE", "#"+target)
		}
		// Clients give up on their writes, which the nodes execute later.
		e.when(1800*time.Millisecond).schedule(sim.FaultPause, e.config.NodeNames(), time.Second)
		for i := range e.config.Clients {
			e.config.Clients[i].Timeout = 200 * time.Millisecond
			e.config.Clients[i].Depth = 2
		}
	}).scenario()
	var decided []int
	for _, alone := range []bool{false, true} {
		outcome, err := resharding.Run(Options{Seed: 1, PorcupineOnly: alone})
		if err != nil {
			t.Fatal(err)
		}
		ops, audit := outcome.Operations, &outcome.Audit
		if outcome.Verdict != sim.OK || audit.ByClients < ops.OK || audit.Judged+audit.Excused.Total() != ops.OK+ops.Failed+ops.Unknown {
			t.Errorf("%s %s: %+v, %+v", outcome.Verdict, outcome.Detail, ops, audit)
		}
		if outcome.Redirects.Ask == 0 || outcome.Redirects.Moved == 0 || ops.Unknown == 0 {
			t.Errorf("the run is too simple: %+v, %+v", outcome.Redirects, ops)
		}
		decided = append(decided, audit.ByClients)
	}
	if decided[0] != decided[1] {
		t.Errorf("porcupine has decided %d operations beside the other checks, and %d alone", decided[0], decided[1])
	}
}

// An eviction is no violation, also if the memory limit comes from CONFIG SET.
func TestPorcupineAllowsEvictionAfterConfigSet(t *testing.T) {
	for _, lossless := range []bool{false, true} {
		eviction := clusterScenario("eviction", "", shape{nodes: 3, clients: 1, duration: 3 * time.Second}, func(e *episode) {
			e.config.AppendFsync, e.config.Eviction, e.config.Lossless = cluster.FsyncAlways, "allkeys-lru", lossless
			e.workload = cluster.Workload{Strings: 1, Tags: 1, Pause: time.Second}
			e.workload.Weights[cluster.FamilyGet] = 1
			for i, command := range []string{
				"SET {t0}a 1.1,", "CONFIG SET maxmemory 1", "SET {t0}b 1.2,", "CONFIG SET maxmemory 0", "GET {t0}a",
			} {
				at := time.Second + time.Duration(i)*200*time.Millisecond
				e.plan.Inputs = append(e.plan.Inputs, sim.Input{At: at, Host: "client-1", Args: strings.Fields(command)})
			}
		}).scenario()
		outcome, err := eviction.Run(Options{Seed: 1})
		if err != nil {
			t.Fatal(err)
		}
		if outcome.Verdict != sim.OK || outcome.Audit.Outside != "maxmemory-policy allkeys-lru" {
			t.Errorf("lossless %t: %s %s: %+v", lossless, outcome.Verdict, outcome.Detail, outcome.Audit)
		}
	}
}

// The clients' side tasks must not rely on what only the other checks observe.
func TestPorcupineAloneRunsBesideAGrant(t *testing.T) {
	granting := clusterScenario("granting", "", shape{nodes: 3, clients: 1, duration: 2 * time.Second}, func(e *episode) {
		e.config.AppendFsync = cluster.FsyncAlways
		e.workload = cluster.Workload{Strings: 1, Tags: 1, Pause: time.Second}
		e.workload.Weights[cluster.FamilyGet] = 1
		e.plan.Inputs = append(e.plan.Inputs, sim.Input{At: time.Second, Host: "client-1", Args: []string{"grant", "k1"}})
	}).scenario()
	outcome, err := granting.Run(Options{Seed: 1, PorcupineOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	if outcome.Verdict != sim.OK {
		t.Errorf("%s: %s", outcome.Verdict, outcome.Detail)
	}
}
