package core

import (
	"cmp"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
)

// Active expiry removes keys whose time has passed even if nobody asks for them again, in rounds that are short enough not to delay
// a client. Only the node that owns a key expires it; a copy elsewhere follows the effect.
//
// How much a round removes follows from what there is to do, not from a clock: it doubles while rounds leave something over, and it is
// never less than what has come since the last one, and a half. So dead keys do not pile up, however fast keys come.
const (
	// expiryBatch is how many keys a round looks at if it is the first, maxExpiryBatch how many if nothing new comes: at most some
	// hundred microseconds.
	expiryBatch    = 64
	maxExpiryBatch = 256
	// expiryPause is the time between two rounds while there are keys left to remove.
	expiryPause = time.Millisecond
	// busyExpiry is how many keys a round removes at least if the next one is to follow as soon.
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

// expireDue is a round.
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

// expire looks at so many of the keys and fields whose time seems to have passed, removes those for which it has, and returns their number.
func (n *Node) expire(limit int) (removed int) {
	fields := 0
	for effect := range n.space.Due(n.at.Wall, limit) {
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

// hasDead reports whether there is a key whose time seems to have passed, and that may be removed now.
func (n *Node) hasDead() bool {
	wall, any := n.space.NextExpiry()
	return any && wall <= n.at.Wall && !n.expiryOff && !n.space.Working()
}

// hidesDead reports whether there is a key whose time seems to have passed, and that is still there. Clients may have been told that it is gone while the
// node could not remove it, as in a pause. A wall clock that is set back must not bring it back, so the node stays at the time that it has shown until
// such keys are removed.
func (n *Node) hidesDead() bool {
	wall, any := n.space.NextExpiry()
	return any && wall <= n.at.Wall && !n.expiryOff
}

// hides reports whether the command that begins leaves keys that are past their time, and notes that.
func (n *Node) hides() bool {
	if n.hiding {
		n.hiddenUntil = n.at.Wall
	}
	return n.hiding
}

// expireHidden makes a round if there are keys that commands have left, even in a pause or without a log, and reports whether all of them are gone.
func (n *Node) expireHidden() (done bool) {
	if wall, any := n.space.NextExpiry(); any && wall <= min(n.hiddenUntil, n.at.Wall) {
		n.expire(maxExpiryBatch)
		n.scheduleExpiry()
		return n.hiddenUntil == 0
	}
	return true
}

// scheduleExpiry sets the next round.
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

// expiryRound returns when to look for a key that lives through a wall time (Unix milliseconds). The wall clock may jump, so the time
// until the key is due is only a guess at how long to sleep; a key that is late for it is hidden all the same.
func (n *Node) expiryRound(last int64) time.Duration {
	wait := time.Duration(min(max(last-n.at.Wall, 0), int64(time.Hour/time.Millisecond))+1) * time.Millisecond
	return n.at.Now + max(wait, cmp.Or(n.expiryRest, n.options.ExpiryInterval))
}
