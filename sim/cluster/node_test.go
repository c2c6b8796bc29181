package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// Missing keys are legal only because the evictions are in the history.
func TestEvictionsExplainMissingKeys(t *testing.T) {
	config, plan := smallRun(3)
	config.MaxMemory, config.Eviction = 400, "allkeys-random"
	r := mustRun(t, config, plan)
	expectVerdict(t, r, sim.OK, "")
	isEviction := func(c CheckCount) bool { return c.Check == "linearizability" && c.Excused.Total() > 0 }
	if !slices.ContainsFunc(r.Audit.Checks, isEviction) {
		t.Errorf("no eviction was needed to explain the history: %+v", r.Audit)
	}
}

// A write refused with OOM has no effect, and the client does not retry it.
func TestWithoutEvictionWritesAreRefused(t *testing.T) {
	config, plan := smallRun(3)
	config.MaxMemory = 1
	r := mustRun(t, config, plan)
	expectVerdict(t, r, sim.OK, "")
	if r.Operations.Failed == 0 || r.Operations.OK == 0 {
		t.Errorf("%+v", r.Operations)
	}
}

func TestVotersSpreadOverTheZones(t *testing.T) {
	config := DefaultConfig(2, 9, 0)
	config.Zones, config.Chaos = 3, 10*time.Second
	c, err := New(config, sim.Plan{})
	if err != nil {
		t.Fatal(err)
	}
	c.chaos()
	c.heal()
	c.settle()
	expectVerdict(t, c.result("test"), sim.OK, "")
}
