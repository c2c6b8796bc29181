package drill

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
)

func TestRequireFailsAfterItsLimit(t *testing.T) {
	for takes, fails := range map[time.Duration]bool{time.Second: false, time.Second + pollInterval: true} {
		r := &Runner{Env: &env.Env{World: sim.New(sim.Config{})}}
		r.require("drill", "nothing has happened", time.Second, func() bool { return r.Now() >= takes })
		if failure := r.World.Failure(); (failure != nil) != fails {
			t.Errorf("after %v the failure is %v", takes, failure)
		}
	}
}
