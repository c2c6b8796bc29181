package scenarios

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
)

// A configuration change reaches all nodes quickly, and no single node carries the load of
// distributing it, whether by pushing it to all or by being asked by all.
func TestDisseminationScales(t *testing.T) {
	c, s, err := measureScale(Options{Seed: 3, Nodes: longtest.Pick(scaleNodes/4, scaleNodes)})
	if err != nil || c.World.Report("scale").Verdict != sim.OK {
		t.Fatal(err, c.World.Report("scale").Detail)
	}
	const (
		limit = 1500 * time.Millisecond // half of the limit for five times as many nodes
		mean  = 8_000
		peak  = 30_000 // less than replying to every node would take
	)
	if s.slowest > limit || s.slowest <= 0 {
		t.Errorf("a change took %v to be known to all, more than %v", s.slowest, limit)
	}
	for name, m := range map[string]*meter{"while nothing happens": s.quiet, "with changes": s.busy} {
		if m.seconds < 5 || m.worst() > mean || m.peak > peak || m.mean() <= 0 {
			t.Errorf("%s: %v; over %d seconds, more than %d and %d", name, m, m.seconds, mean, peak)
		}
	}
}
