package store

import (
	"cmp"
	"strconv"

	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/step"
)

// backlog applies backpressure when the disk is slower than the writes. Records stay in memory
// until they are persisted, so writers must eventually wait. The node logs a warning well before:
//
//	unpersisted bytes  0 ───────── ¼ ──────────────── Options.Unpersisted
//	                     normal       slow: warning    full: writes wait until half is persisted
//
// Full syncs and migrations to this node are throttled as soon as the disk is slow; see
// Store.Congested.
type backlog struct {
	level backlogLevel
	// threshold is the number of unpersisted bytes at which level must be recomputed.
	threshold int
	limit     int
	log       *shard.Log
	at        *step.Current
}

// backlogLevel classifies the amount of unpersisted data.
type backlogLevel uint8

const (
	noBacklog backlogLevel = iota
	slowBacklog
	fullBacklog
)

// defaultUnpersisted applies if Options.Unpersisted is 0.
const defaultUnpersisted = 256 << 20

func newBacklog(log *shard.Log, at *step.Current, limit int) backlog {
	return backlog{limit: cmp.Or(limit, defaultUnpersisted), log: log, at: at}
}

// grown reports whether the level may have risen.
func (b *backlog) grown() bool { return b.log.Kept() >= b.threshold }

// update recomputes the level, and reports whether it has changed.
func (b *backlog) update() (changed bool) {
	before, kept := b.level, b.log.Kept()
	works := b.log.Failure() == "" // writers to a failed log are refused, and need not wait
	switch {
	case works && kept >= b.limit:
		b.level = fullBacklog
	case works && before == fullBacklog && kept > b.limit/2:
	case kept >= b.limit/4:
		b.level = slowBacklog
	case kept <= b.limit/8:
		b.level = noBacklog
	}
	b.threshold = b.limit
	if b.level == noBacklog {
		b.threshold = b.limit / 4
	}
	if b.level == before {
		return false
	}
	waiting := []step.LogField{{Name: "bytes", Value: strconv.Itoa(kept)}}
	switch {
	case b.level == fullBacklog:
		b.at.Log(step.LogEvent{Event: step.DataHeld, Details: waiting})
	case before == fullBacklog: // the host resumes the writers
	case b.level == slowBacklog:
		b.at.Log(step.LogEvent{Event: step.DataSlow, Details: waiting})
	default:
		b.at.Log(step.LogEvent{Event: step.DataCaughtUp})
	}
	return true
}
