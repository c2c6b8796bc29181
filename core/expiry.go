package core

import (
	"cmp"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
)

// This file implements active expiry, which deletes expired keys that no client asks for. It runs
// in cycles that are too short to delay clients. Only a primary expires keys; replicas apply its
// deletions.
//
// The size of a cycle depends on the work, not on a clock. It doubles while cycles leave expired
// keys over, and is at least 1.5 times the number of TTLs set since the last cycle. Expired keys
// therefore cannot pile up, however fast they are created.
const (
	// expiryBatch is how many keys a first cycle examines, and maxExpiryBatch the most that a cycle
	// examines unless new TTLs are being set. That takes a few hundred microseconds.
	expiryBatch    = 64
	maxExpiryBatch = 256
	// expiryPause is the time between two cycles while expired keys remain.
	expiryPause = time.Millisecond
	// busyExpiry is how many keys a cycle must delete for the next to follow after expiryPause.
	busyExpiry = expiryBatch / 2
)

// expiring is the state of active expiry.
type expiring struct {
	// nextExpiry is when it wants its next round.
	nextExpiry time.Duration
	// expiryOff is set by DEBUG SET-ACTIVE-EXPIRE 0.
	expiryOff bool
	// expiryRest is how long it rests if nothing is left over, 0 before the first round: the ExpiryInterval. It is short as long as
	// rounds find many keys, and doubles when one does not.
	expiryRest time.Duration
	// expiryBehind is how many keys the next round looks at, 0 if the last one left nothing over.
	expiryBehind int
	// mortals is how many keys have been given an expiry time since the last round, if that left something over.
	mortals int
	// hiddenUntil is the latest wall time at which a command may have found keys past their time and left them, 0 once they are removed.
	hiddenUntil int64
}

// expiryCycle runs one cycle and schedules the next.
func (n *Node) expireDue() {
	removed := n.expire(max(expiryBatch, n.expiryBehind, n.mortals+n.mortals/2))
	n.options.Marks.HitIf(removed == 0, marks.ExpiryEarly)
	n.mortals = 0
	n.expiryRest = min(2*cmp.Or(n.expiryRest, n.options.ExpiryInterval), n.options.ExpiryInterval)
	if removed >= busyExpiry {
		n.expiryRest = min(expiryPause, n.options.ExpiryInterval)
	}
	n.scheduleExpiry()
}

// expire examines up to limit keys and fields that seem to have expired, deletes those that have,
// and returns how many it deleted.
func (n *Node) expire(limit int) (removed int) {
	fields := 0
	for effect := range n.space.Expirations(n.at.Wall, limit) {
		if effect.Kind == keyspace.Remove {
			fields += effect.Elements()
		} else {
			removed++
		}
		n.applyAs(command.EventExpired, &effect)
	}
	n.counters.ExpiredKeys += uint64(removed)
	n.counters.ExpiredFields += uint64(fields)
	return removed + fields
}

// mayExpireNow reports whether a key seems to have expired and may be deleted now.
func (n *Node) hasDead() bool {
	wall, any := n.space.NextExpiry()
	return any && wall <= n.at.Wall && !n.expiryOff && !n.space.Working()
}

// hasExpiredKeys reports whether a key seems to have expired but is still stored. Clients may have
// seen it as expired while the node could not delete it, for example during a pause. Step therefore
// does not let the wall clock go back until such keys are deleted, because they would reappear.
func (n *Node) hidesDead() bool {
	wall, any := n.space.NextExpiry()
	return any && wall <= n.at.Wall && !n.expiryOff
}

// hidesExpired reports whether the next command must hide expired keys instead of deleting them,
// and records the time if so.
func (n *Node) hides() bool {
	if n.hiding {
		n.hiddenUntil = n.at.Wall
	}
	return n.hiding
}

// expireHidden runs a cycle if commands have hidden expired keys, even during a pause or with a
// failed log. It reports whether all hidden keys are deleted.
func (n *Node) expireHidden() (done bool) {
	if wall, any := n.space.NextExpiry(); any && wall <= min(n.hiddenUntil, n.at.Wall) {
		n.expire(maxExpiryBatch)
		n.scheduleExpiry()
		return n.hiddenUntil == 0
	}
	return true
}

// schedule sets the time of the next cycle.
func (n *Node) scheduleExpiry() {
	wall, any := n.space.NextExpiry()
	if !any || wall > n.hiddenUntil {
		n.hiddenUntil = 0
	}
	if any && wall <= n.at.Wall && !n.space.Working() {
		n.options.Marks.Hit(marks.ExpiryBatchFull)
		n.expiryBehind = min(2*max(n.expiryBehind, expiryBatch), maxExpiryBatch)
		n.nextExpiry = n.at.Now + expiryPause
		return
	}
	n.expiryBehind, n.nextExpiry = 0, Never
	if any {
		n.nextExpiry = n.expiryRound(wall - 1)
	}
}

// cycleAfter returns when to run a cycle for a key that is valid through a wall time, in Unix
// milliseconds. It is only an estimate, because the wall clock may jump. Commands never see an
// expired key, even if the cycle is late.
func (n *Node) expiryRound(last int64) time.Duration {
	wait := time.Duration(min(max(last-n.at.Wall, 0), int64(time.Hour/time.Millisecond))+1) * time.Millisecond
	return n.at.Now + max(wait, cmp.Or(n.expiryRest, n.options.ExpiryInterval))
}
