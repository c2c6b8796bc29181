package liveness

import (
	"time"

	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// expiry checks that a converged primary deletes its expired keys.
type expiry struct {
	*monitor.Monitor
	// from is when the node last came to have keys that had already expired, by a migration or a
	// jump of its wall clock. The time allowed for active expiry counts from then.
	from time.Duration
	// wasAhead is the result of wallAhead after the latest step.
	wasAhead time.Duration
	// hid is set if the node hid the slots of a migration after the latest step.
	hid bool
}

// Watch subscribes the parts of the checks that the run does not poll.
func (c *Checks) Watch(cluster *monitor.Cluster) {
	cluster.Watched.Subscribe(func(m *monitor.Monitor) {
		b := &expiry{Monitor: m}
		m.Recorded.Subscribe(b.recordExpiryTime)
		m.StepEnds.Subscribe(b.recordWallClock)
		m.StepEnds.Subscribe(b.recordHidden)
		m.Serves.Call(func() { b.from = m.Run.Now() }) // a primary expires keys only once it serves
		c.expiries[m.Index] = b
	})
}

// recordExpiryTime is called with each mutation. The expiry time of a migrated key may have passed.
func (b *expiry) recordExpiryTime(mutation *facts.Mutation) {
	if mutation.ExpireAt != 0 && mutation.ExpireAt < b.Host.Wall() {
		b.from = b.Run.Now()
	}
}

// recordHidden is called after each step. The target of an atomic migration expires no key of its
// slots, so the time counts from when it owns them.
func (b *expiry) recordHidden(*facts.Step) {
	if b.hid {
		b.from = b.Run.Now()
	}
	if b.hid || len(b.State().Migrations()) > 0 {
		b.hid = !b.Space().Hidden().Empty()
	}
}

// minJump is the least advance of the wall clock that counts as a jump.
const minJump = 100 * time.Millisecond

// recordWallClock is called after each step. The wall clock goes on while a host is suspended.
func (b *expiry) recordWallClock(*facts.Step) {
	ahead := b.wallAhead()
	if ahead-b.wasAhead > minJump {
		b.from = b.Run.Now()
	}
	b.wasAhead = ahead
}

// wallAhead returns the node's wall clock minus its monotonic clock.
func (b *expiry) wallAhead() time.Duration {
	return time.Duration(b.Host.Wall())*time.Millisecond - b.Host.Now()
}

// check checks that no key has been expired for longer than allowed.
func (b *expiry) check(allowed time.Duration) {
	if repl := b.Replication(); repl != nil && !repl.Serves() {
		return // it has just been promoted
	}
	end, _ := b.Space().NextExpiry()
	ago := time.Duration(b.Host.Wall()-end) * time.Millisecond
	// A node that sleeps notices a jump of its wall clock only when it wakes up.
	if ago <= allowed || b.wallAhead()-b.wasAhead > minJump {
		return
	}
	if b.Run.Now() > b.from+allowed && b.Space().Hidden().Empty() {
		b.Failf("expiry", "still has a key that expired %v ago", ago)
	}
}
