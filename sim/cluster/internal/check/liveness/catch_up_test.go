package liveness

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

// The replica lacks 100 mutations, and applies one in each second.
func TestOnlyASmallWindowExcusesASlowCatchUp(t *testing.T) {
	for _, test := range []struct {
		name    string
		scale   marks.Scale
		stopsAt uint64 // the last mutation that the replica applies
		value   string // what the replica has after all mutations
		ok      bool
		ends    time.Duration
	}{
		{"a small window", 36, 100, "1", true, 100 * time.Second},
		{"the usual window", 0, 100, "1", false, time.Minute},
		{"it stops before the limit", 36, 30, "1", false, time.Minute},
		{"it stops after the limit", 36, 80, "1", false, 90 * time.Second},
		{"it gets other data", 36, 100, "2", false, 110 * time.Second},
	} {
		run, c := start(factstest.New(t, 2).Replicate())
		run.Scale = test.scale
		primary, replica := run.Fakes[0], run.Fakes[1]
		primary.Apply(0, factstest.Set("a", "1"))
		primary.Repl.Commit.Number = 100
		runUntil := func(limit time.Duration, condition func() bool) bool {
			for !condition() && run.Clock < limit {
				run.Clock += time.Second
				replica.Repl.Commit.Number = min(uint64(run.Clock/time.Second), test.stopsAt)
				if replica.Repl.Commit.Number == 100 {
					replica.Apply(0, factstest.Set("a", test.value))
				}
			}
			return condition()
		}
		if ok := c.AwaitReplicas(time.Minute, runUntil); ok != test.ok || run.Clock != test.ends {
			t.Errorf("%s: %v at %v, want %v at %v", test.name, ok, run.Clock, test.ok, test.ends)
		}
	}
}
