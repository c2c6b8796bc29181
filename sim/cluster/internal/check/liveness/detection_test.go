package liveness

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

// The nodes of factstest see each other as alive, whatever happens.
func TestUndetectedFailureIsFound(t *testing.T) {
	const check = "failure detection"
	for _, test := range []struct {
		faults []string
		check  string
	}{
		{nil, ""},
		{[]string{"0s partition hosts=node-1"}, check},
		{[]string{"0s partition hosts=node-3 peers=node-1,node-2"}, check},
		{[]string{"0s partition hosts=node-1 peers=node-2"}, ""}, // node-3 relays the probes
		{[]string{"0s partition hosts=node-1 for=1m", "61s partition hosts=node-1 for=1m"}, ""},
		{[]string{"0s partition hosts=node-1", "1m pause hosts=node-1 for=1m"}, ""},
	} {
		run := factstest.New(t, 3).Start(WatchDetection)
		for _, text := range test.faults {
			f, err := sim.ParseFault(text)
			if err != nil {
				t.Fatal(err)
			}
			run.Oracle.AddFault(f)
		}
		runUntil := func(end time.Duration) {
			for ; run.Clock < end; run.Clock += time.Second {
				run.Fakes[0].Tick()
			}
		}
		limit := detectionTime(run.Gossip, 3)
		runUntil(limit)
		run.ExpectOK()
		runUntil(2 * limit)
		run.Expect(test.check, "")
	}
}
