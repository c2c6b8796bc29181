package replication

import (
	"testing"

	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

func TestAutomaticMinimumFollowsTheSizeOfTheShard(t *testing.T) {
	for _, c := range []struct {
		members, right, wrong int
		words                 string
	}{{3, 2, 1, "would acknowledge a write alone"}, {2, 1, 2, "needs 2 members"}} {
		run := factstest.New(t, c.members).Replicate()
		Watch(monitor.Watch(&run.Run))
		n := run.Start().Fakes[0]
		n.Facts.Settings.AppendOnly = true
		n.Repl.Needs = c.right
		n.Tick()
		run.ExpectOK()
		n.Repl.Needs = c.wrong
		n.Tick()
		run.Expect("minimum", c.words)
	}
}
