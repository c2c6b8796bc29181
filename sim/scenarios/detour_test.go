package scenarios

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim/cluster"
)

// Whether a probe is answered in time depends on the latencies that a seed draws, so no check of
// every run can require it.
func TestDetourRaisesNoSuspicion(t *testing.T) {
	scenario, err := Find("detour")
	if err != nil {
		t.Fatal(err)
	}
	script, err := scenario.Draw(Options{Seed: 1, Duration: 30 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	outcome, err := Replay(script, cluster.Watch{})
	if err != nil {
		t.Fatal(err)
	}
	hits := outcome.Result.Marks
	if indirect, suspicions := hits[marks.IndirectAck.String()], hits[marks.SuspicionStarted.String()]; indirect == 0 || suspicions > 0 {
		t.Errorf("%d probes were answered through a helper, and %d suspicions were raised", indirect, suspicions)
	}
}
