package core

import (
	"cmp"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file implements active expiry, which deletes expired keys that no client asks for. It runs
// in cycles that are too short to delay clients. Only a primary expires keys; replicas apply its
// deletions. Until the deletion arrives, a replica keeps the key, but hides it from reads once its
// own wall clock has passed the expiry time. expiry_floor.go keeps hidden keys from coming back.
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
	// maxWallGain is how far the wall clock may gain on the monotonic clock before the next cycle
	// is brought forward.
	maxWallGain = 100 * time.Millisecond
)

// activeExpiry owns the schedule of the expiry cycles.
type activeExpiry struct {
	// next is when the next cycle is due.
	next time.Duration
	// off is set by DEBUG SET-ACTIVE-EXPIRE 0.
	off bool
	// interval is the minimum time between cycles when no expired keys remain. It is short while
	// cycles find many keys, and otherwise doubles up to Options.ExpiryInterval, which 0 also
	// means.
	interval time.Duration
	// cycleSize is how many keys the next cycle examines, or 0 if the last one left none over.
	cycleSize int
	// newTTLs counts the TTLs of keys and fields set since the last cycle, if that left keys over.
	newTTLs int
	// wallAhead is the least lead of the wall clock over the monotonic clock since its last jump.
	wallAhead time.Duration

	// pinned selects the keys that a migration is handing over.
	pinned func(slots.Slot, []byte) bool

	at      *step.Current
	options *Options
	space   *keyspace.Space
}

// minFieldTimeBytes is the least that a field takes in an ExpireFields: its time and its length.
const minFieldTimeBytes = 9

// countTTLs counts the TTLs that a mutation sets. For fields it is an upper bound.
func (e *activeExpiry) countTTLs(mutation *keyspace.Mutation) {
	e.newTTLs++
	if mutation.Kind == keyspace.ExpireFields {
		e.newTTLs += len(mutation.Value) / minFieldTimeBytes
	}
}

// expiryCycle runs one cycle and schedules the next.
func (n *Node) expiryCycle() {
	limit := max(n.at.Scale.Of(expiryBatch), n.expiry.cycleSize, n.expiry.newTTLs+n.expiry.newTTLs/2)
	removed := n.expire(n.at.Wall, limit, true)
	n.options.Marks.HitIf(removed == 0, marks.ExpiryEarly)
	n.expiry.newTTLs = 0
	n.expiry.interval = min(2*cmp.Or(n.expiry.interval, n.options.ExpiryInterval), n.options.ExpiryInterval)
	if removed >= busyExpiry {
		n.expiry.interval = min(expiryPause, n.options.ExpiryInterval)
	}
	if floor := n.space.Floor(); floor != 0 && !n.space.MayHaveExpired(floor) {
		n.Apply(&keyspace.Mutation{Kind: keyspace.SetFloor})
	}
	n.expiry.schedule()
}

// expire examines up to limit keys and fields that seem to have expired at a wall time, deletes
// those that have, and returns how many it deleted. If mayWait is set it stops at a large value
// that an export has yet to write, which the export would otherwise have to do in this step.
func (n *Node) expire(wall int64, limit int, mayWait bool) (removed int) {
	fields := 0
	for mutation := range n.space.Expirations(wall, limit) {
		if mayWait && n.exports.AwaitValue(mutation.Slot, mutation.Key) {
			break
		}
		if mutation.Kind == keyspace.Remove {
			fields += mutation.Elements()
		} else {
			removed++
		}
		n.applyAs(command.EventExpired, &mutation)
	}
	n.counters.ExpiredKeys += uint64(removed)
	n.counters.ExpiredFields += uint64(fields)
	return removed + fields
}

// mayExpireNow reports whether a key seems to have expired and may be deleted now.
func (e *activeExpiry) mayExpireNow() bool {
	wall, found := e.space.NextExpiry()
	return found && wall <= e.at.Wall && !e.off
}

// schedule sets the time of the next cycle.
func (e *activeExpiry) schedule() {
	e.next = Never
	e.followFloor()
	wall, found := e.space.NextExpiry()
	if found && wall <= e.at.Wall {
		e.options.Marks.Hit(marks.ExpiryBatchFull)
		e.cycleSize = min(2*max(e.cycleSize, expiryBatch), e.at.Scale.Of(maxExpiryBatch))
		e.next = e.at.Now + expiryPause
		return
	}
	e.cycleSize = 0
	if found {
		e.next = min(e.next, e.cycleAfter(wall-1))
	}
}

// watchClock brings the next cycle forward if the wall clock has gained on the monotonic clock,
// because it was set or the host was suspended.
func (e *activeExpiry) watchClock() {
	ahead := time.Duration(e.at.Wall)*time.Millisecond - e.at.Now
	if ahead-e.wallAhead <= maxWallGain {
		e.wallAhead = min(e.wallAhead, ahead)
		return
	}
	e.wallAhead = ahead
	if wall, found := e.space.NextExpiry(); found {
		e.next = min(e.next, e.cycleAfter(wall-1))
	}
}

// cycleAfter returns when to run a cycle for a key that is valid through a wall time, in Unix
// milliseconds. It is only an estimate, because the wall clock may jump. Commands never see an
// expired key, even if the cycle is late.
func (e *activeExpiry) cycleAfter(last int64) time.Duration {
	wait := time.Duration(min(max(last-e.at.Wall, 0), int64(time.Hour/time.Millisecond))+1) * time.Millisecond
	return e.at.Now + max(wait, cmp.Or(e.interval, e.options.ExpiryInterval))
}
