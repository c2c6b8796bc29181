package wal

import "time"

// Start starts the syncer. The log must be open.
func (l *Log) Start(events Events) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.events = events
	l.ended.Go(l.run)
}

// syncerWork is what the syncer has to do next.
type syncerWork int

const (
	workNone syncerWork = iota
	workSync
	workReport
	workReopen
	workEnd
)

// run is the syncer. Until Finish is called, it syncs according to the policy, removes released
// records, and reopens the log after a failure.
func (l *Log) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		work, wait := l.next()
		switch work {
		case workSync:
			l.sync()
			continue
		case workReport:
			l.report()
			continue
		case workReopen:
			l.reopen()
			continue
		case workEnd:
			l.sync()
			return
		}
		timer.Reset(wait)
		select {
		case <-l.work:
		case <-timer.C:
		}
	}
}

// next returns the work that is due, or workNone and how long to wait.
func (l *Log) next() (syncerWork, time.Duration) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	switch {
	case l.closed:
		return workEnd, 0
	case l.failed && !l.retryAt.IsZero():
		return due(workReopen, l.retryAt)
	case l.failed:
		return workNone, time.Hour
	case l.policyChanged || l.release > l.released || l.wanted > l.durable:
		return workSync, 0
	case l.unsynced == 0:
		return workNone, time.Hour
	case l.policy == syncAlways:
		return workSync, 0
	case l.policy == syncEverySecond && l.unsynced >= maxUnsynced, l.policy == syncNever && l.unsynced >= l.options.SegmentSize:
		return workSync, 0
	case l.policy == syncEverySecond:
		return due(workSync, l.firstWaiting.Add(syncInterval))
	case l.reported < l.last:
		return due(workReport, l.firstWaiting.Add(reportInterval))
	}
	return workNone, time.Hour
}

// due returns work if the time at has come, or workNone and the time remaining.
func due(work syncerWork, at time.Time) (syncerWork, time.Duration) {
	if wait := time.Until(at); wait > 0 {
		return workNone, wait
	}
	return work, 0
}

// report reports the written records, which is all that syncNever promises. The policy may
// have changed since next has chosen this work, and a later record may then need a sync.
func (l *Log) report() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.last > l.reported && !l.failed && l.policy == syncNever {
		l.reported = l.last
		l.events.Written(l.last)
	}
}

// sync makes the written records durable and only then removes the released ones, so that the old
// copy of the data is never removed before the new one is safe.
func (l *Log) sync() {
	l.mutex.Lock()
	if l.failed {
		l.mutex.Unlock()
		return
	}
	before := l.release
	l.unsynced, l.policyChanged, l.syncing = 0, false, time.Now()
	l.mutex.Unlock()

	watch := time.AfterFunc(SlowSync, l.reportSlow)
	position, err := l.Storage.Sync()
	watch.Stop()
	if err == nil {
		err = l.Storage.Release(before)
	}

	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.syncing = time.Time{}
	if err != nil {
		l.fail(err)
		return
	}
	l.released = max(l.released, before)
	l.RetryDelay = min(l.RetryDelay, minRetryDelay)
	if position > l.durable {
		l.reported, l.durable = position, position
		l.events.Persisted(position)
	}
}

// Flush syncs the records written after Finish, and reports whether there were any.
func (l *Log) Flush() bool {
	l.mutex.Lock()
	waiting := l.unsynced > 0 && !l.failed
	l.mutex.Unlock()
	if waiting {
		l.sync()
	}
	return waiting
}

// reopen tries to reopen the log. That succeeds only if all durable records are still there.
func (l *Log) reopen() {
	l.mutex.Lock()
	room := l.unwritten + reopenRoom
	l.mutex.Unlock()
	err := l.Storage.Reopen(room)
	if err == nil {
		// After a failed Release the storage has nothing to recover, so Reopen has synced nothing.
		_, err = l.Storage.Sync()
	}
	if err != nil && !IsDamage(err) {
		l.Retry()
		return
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.retryAt = time.Time{}
	if err != nil {
		l.events.Damaged(err)
		return
	}
	l.failed, l.unsynced, l.unwritten = false, 0, 0
	l.last = l.Storage.Last()
	if l.last < l.reported {
		// with syncNever, the records that superseded the older ones may be lost
		l.release = l.released
	}
	l.reported, l.durable, l.wanted = l.last, l.last, 0
	l.events.Reopened(l.last)
}

// reportSlow counts a slow sync and reports it, at a limited rate.
func (l *Log) reportSlow() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.delayed++
	if now := time.Now(); now.Sub(l.slowReported) > slowSyncPause {
		l.slowReported = now
		l.events.Slow(l.unsynced)
	}
}
