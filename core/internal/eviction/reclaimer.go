package eviction

import (
	"time"

	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Reclaimer gives up memory that the node no longer needs: it frees flushed slots, compacts the
// keyspace and limits the buffers of the data log. The driver returns that memory to the system.
type Reclaimer struct {
	// pace leaves time for commands between two pieces of freeing or compaction.
	pace step.Pace
	// trimAt is the earliest time at which the log's buffers are trimmed again.
	trimAt time.Duration
	// syncing is the first record that was unpersisted when a sync was last requested.
	syncing uint64

	at       *step.Current
	settings *settings.Settings
	space    *keyspace.Space
	counters *env.Counters
	log      *datalog.Log
}

const (
	// reclaimPause is the time between two pieces of work while commands arrive, and busyPause
	// that on a busy node.
	reclaimPause = time.Millisecond
	busyPause    = 3 * time.Millisecond
	// trimInterval is longer than the interval of appendfsync everysec, in which a log under steady
	// load uses all its buffers.
	trimInterval = 1200 * time.Millisecond
	// The log is synced early once its unpersisted records take 1/unsyncedDivisor of the memory
	// limit, and at least minUnsynced bytes.
	unsyncedDivisor = 16
	minUnsynced     = 1 << 20
)

// NewReclaimer returns a reclaimer for the node's keyspace and data log.
func NewReclaimer(e *env.Env, log *datalog.Log) Reclaimer {
	return Reclaimer{pace: step.Pace{Pause: reclaimPause, BusyPause: busyPause}, at: e.At, settings: e.Settings, space: e.Space, counters: e.Counters, log: log}
}

// Pending reports whether there is memory to reclaim, now or later.
func (r *Reclaimer) Pending() bool {
	return r.space.Working() || r.space.Fragmented() || r.log.Spare() > 0
}

// NextDeadline returns when Advance must be called next. borrowed is as for Advance.
func (r *Reclaimer) NextDeadline(borrowed bool) time.Duration {
	deadline := r.workDeadline(borrowed)
	if r.log.Spare() > 0 {
		deadline = min(deadline, r.trimAt)
	}
	return max(deadline, r.at.Now)
}

// workDeadline returns when the next piece of freeing or compaction is due.
func (r *Reclaimer) workDeadline(borrowed bool) time.Duration {
	switch {
	case r.space.WorkIsUrgent(r.at.Wall):
		return r.at.Now
	case r.space.Working() || (r.space.Fragmented() && !borrowed):
		return r.pace.Due(r.counters.Commands)
	}
	return step.Never
}

// Advance does the work that is due. It moves no data if borrowed is set, which means that a
// suspended script may still refer to it.
func (r *Reclaimer) Advance(borrowed bool) {
	if due := r.workDeadline(borrowed); due <= r.at.Now {
		r.pace.Made(r.at.Now, due, r.counters.Commands)
		if r.space.Working() {
			r.space.Work()
		} else {
			r.space.Compact()
		}
		if r.workDeadline(borrowed) == step.Never {
			r.pace.Hold()
		}
	}
	if r.trimAt <= r.at.Now {
		r.trimAt = r.at.Now + trimInterval
		r.log.Trim()
	}
}

// LimitUnsynced requests a sync if the records that the log keeps until then are large for a node
// with the given memory limit. It requests one sync at a time.
func (r *Reclaimer) LimitUnsynced(limit int64) {
	if int64(r.log.Kept()) < max(limit/unsyncedDivisor, minUnsynced) || r.settings.AppendFsync != settings.FsyncEverySecond {
		return
	}
	if first := r.log.LastPersisted() + 1; first != r.syncing && r.log.Failure() == "" {
		r.syncing = first
		r.at.Emit(step.Effect{Kind: step.Sync, Log: step.DataLog})
	}
}
