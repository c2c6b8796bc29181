package procedure

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

func TestGuessesApplyOnlyOnPinnedSeeds(t *testing.T) {
	after := func(r *Runner, length time.Duration) {
		r.require("drill", "nothing has happened", time.Second, func() bool { return r.Now() >= length })
	}
	for _, test := range []struct {
		name                    string
		procedure               func(*Runner)
		failsPinned, failsFresh bool
	}{
		{"prompt", func(r *Runner) { after(r, time.Second) }, false, false},
		{"late", func(r *Runner) { after(r, time.Minute) }, true, false},
		{"never", func(r *Runner) { after(r, sim.Never) }, true, true},
		{"mispredicted", func(r *Runner) { r.predict(false, "wrong") }, true, false},
		{"wrong", func(r *Runner) { r.expect(false, "wrong") }, true, true},
	} {
		for seed, want := range map[uint64]bool{facts.LastPinnedSeed: test.failsPinned, facts.LastPinnedSeed + 1: test.failsFresh} {
			r := &Runner{Env: &env.Env{World: sim.New(sim.Config{}), Facts: &facts.Run{Setup: facts.Setup{Seed: seed}}}}
			test.procedure(r)
			if failure := r.World.Failure(); (failure != nil) != want {
				t.Errorf("%s, seed %d: the failure is %v", test.name, seed, failure)
			}
		}
	}
}
