package availability

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

func TestOnlyADiskThatIsLateExplainsAFailover(t *testing.T) {
	third := core.DefaultOptions().Replication.Lease / 3
	for wait, want := range map[time.Duration]string{third: "needless failover", third + 1: ""} {
		run := factstest.New(t, 2).Replicate().Start(watchPrimaries)
		n := run.Fakes[0]
		n.Load()
		n.Facts.DataLogWritten.Emit(new(n.Record(factstest.Set("a", "1"))))
		run.Clock += wait
		n.Sync()
		run.Clock += time.Minute
		n.Tick()
		run.Decide(factstest.InSync(run.Initial, run.IDs[1]))
		run.Expect(want, "")
	}
}
