package cluster

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
)

// TestScriptsAreOneOperation wraps every eligible operation in a script, under appendfsync always.
func TestScriptsAreOneOperation(t *testing.T) {
	for seed := range uint64(3) {
		config, plan := smallRun(seed + 1)
		config.Scripts, config.AppendFsync = random.Million, "always"
		var trace strings.Builder
		config.Trace = &trace
		result := mustRun(t, config, plan)
		if result.Verdict != sim.OK {
			t.Fatalf("seed %d: %s: %s", seed+1, result.Verdict, result.Detail)
		}
		if !strings.Contains(trace.String(), "EVAL") {
			t.Error("no script was sent")
		}
	}
}
