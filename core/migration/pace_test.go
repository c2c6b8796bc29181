//go:build long

package migration

import (
	"fmt"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
)

// The source waits longer after a page that the target acknowledges later than usual. A long round
// trip alone does not slow it down.
func TestCopyYieldsToABusyTarget(t *testing.T) {
	m := New(nil, keyspace.New(1), &marks.Set{})
	for i := range 1000 {
		m.space.Apply(keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: fmt.Appendf(nil, "{k}%d", i), Value: make([]byte, 1000)})
	}
	e := &export{job: &Job{}, phase: copying, cursor: m.space.Copy(m.space.Occupied()), pace: newPace()}
	const ms = time.Millisecond
	for _, page := range []struct{ roundTrip, pause time.Duration }{
		{5 * ms, ms}, {5 * ms, ms}, {6 * ms, ms}, {8 * ms, 9 * ms}, {time.Second, 20 * ms}, {5 * ms, ms},
	} {
		m.at.Commands++
		m.at.Now = max(m.at.Now, m.pageDeadline(e))
		e.pace.Hold() // the source itself is never late
		copied := m.at.Now
		m.copy(e)
		e.out.end()
		m.at.Now += page.roundTrip
		m.answered(e, 1, &message{offset: e.out.acknowledged + uint64(len(e.out.bytes))})
		if pause := m.pageDeadline(e) - copied; pause != page.pause {
			t.Errorf("a pause of %v after a round trip of %v, want %v", pause, page.roundTrip, page.pause)
		}
	}
}
