package liveness

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

func watch(run *facts.Run) { Watch(monitor.Watch(run)) }

func TestTimeForExpiryCountsFromAJumpOfTheClock(t *testing.T) {
	run := factstest.New(t, 1).Start(watch)
	n, set := run.Fakes[0], factstest.Set("a", "1")
	set.ExpireAt = factstest.Epoch + time.Minute.Milliseconds()
	n.Write(set)
	run.Clock = 10 * time.Second
	run.WallOffset = time.Hour
	n.Facts.ExpiryAwaited.Emit(time.Second)
	n.Tick()
	run.Clock += time.Second
	n.Facts.ExpiryAwaited.Emit(time.Second)
	run.ExpectOK()
	run.Clock++
	n.Facts.ExpiryAwaited.Emit(time.Second)
	run.Expect("expiry", "still has a key that expired")
}
