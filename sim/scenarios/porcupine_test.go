package scenarios

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster"
)

// With the checks off, porcupine judges a resharding by nothing but what the clients saw. The
// planted bug source-reads-instead-of-ask shows that this is enough to catch a wrong redirect.
func TestPorcupineAloneJudgesRedirects(t *testing.T) {
	resharding := clusterScenario("resharding", "", shape{nodes: 3, clients: 4, duration: 5 * time.Second}, func(e *episode) {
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
	})
	outcome, err := resharding.scenario().Run(Options{Seed: 1, Watch: cluster.Watch{Unchecked: true}})
	if err != nil {
		t.Fatal(err)
	}
	var history []linearizability.Operation
	for _, op := range outcome.Result.History.Operations {
		if op.Outcome == cluster.Answered { // without faults, the others were refused
			history = append(history, linearizability.Operation{
				ID: uint64(op.ID), Client: op.Client, Args: op.Args, Call: op.Call, Return: op.Return, Reply: op.Reply,
			})
		}
	}
	report := linearizability.Check(history, linearizability.Options{PorcupineFirst: true})
	if report.Verdict != linearizability.Legal || len(report.ByPorcupine) != len(history) {
		t.Errorf("porcupine has decided %d of %d operations: %v", len(report.ByPorcupine), len(history), &report)
	}
	if outcome.Redirects.Ask == 0 || outcome.Redirects.Moved == 0 {
		t.Errorf("the redirects are %+v", outcome.Redirects)
	}
}
