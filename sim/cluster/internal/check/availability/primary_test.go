package availability

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

func TestOnlyADiskThatIsLateExplainsAFailover(t *testing.T) {
	third := core.DefaultOptions().Replication.Lease / 3
	for _, c := range []struct {
		policy string
		waits  []time.Duration // between the node's steps before the sync
		want   string
	}{
		{settings.FsyncEverySecond, []time.Duration{third, 1}, "needless failover"},
		{settings.FsyncAlways, []time.Duration{third}, "needless failover"},
		{settings.FsyncAlways, []time.Duration{third, 1}, ""},
		{settings.FsyncAlways, []time.Duration{third + 1}, "needless failover"},
	} {
		run := factstest.New(t, 2).Replicate().Start(watchPrimaries)
		run.Policy = c.policy
		n := run.Fakes[0]
		n.Load()
		n.Facts.DataLogWritten.Emit(new(n.Record(factstest.Set("a", "1"))))
		for _, wait := range c.waits {
			run.Clock += wait
			n.Tick()
		}
		n.Sync()
		run.Clock += time.Minute
		n.Tick()
		run.Decide(factstest.InSync(run.Initial, run.IDs[1]))
		run.Expect(c.want, "")
	}
}
