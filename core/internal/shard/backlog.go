package shard

import (
	"cmp"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/datalog"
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
	// warned is set from a warning until the disk has caught up. nextWarning is the earliest time
	// for another one about a slow disk.
	warned      bool
	nextWarning time.Duration

	log *datalog.Log
	at  *step.Current
}

// slowWarningInterval is the least time between two warnings about a slow disk. Under heavy writes,
// every sync can take the level from slow to normal.
const slowWarningInterval = time.Minute

// backlogLevel classifies the amount of unpersisted data.
type backlogLevel uint8

const (
	noBacklog backlogLevel = iota
	slowBacklog
	fullBacklog
)

// defaultUnpersisted applies if Options.Unpersisted is 0.
const defaultUnpersisted = 256 << 20

func newBacklog(log *datalog.Log, at *step.Current, limit int) backlog {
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
	b.report(before, kept)
	return b.level != before
}

// report logs the level, unless the operator knows it already.
func (b *backlog) report(before backlogLevel, kept int) {
	switch {
	case b.level == fullBacklog && before != fullBacklog:
		b.warn(step.DataHeld, kept)
	case b.level == slowBacklog && !b.warned && b.at.Now >= b.nextWarning:
		b.nextWarning = b.at.Now + slowWarningInterval
		b.warn(step.DataSlow, kept)
	case b.level == noBacklog && b.warned:
		b.warned = false
		b.at.Log(step.LogEvent{Event: step.DataCaughtUp})
	}
}

func (b *backlog) warn(event step.LogEventKind, kept int) {
	b.warned = true
	b.at.Log(step.LogEvent{Event: event, Details: []step.LogField{{Name: "bytes", Value: strconv.Itoa(kept)}}})
}
