package wal

import "time"

// Start runs the syncer of a journal that is open.
func (j *Log) Start(events Events) {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	j.events = events
	j.ended.Go(j.run)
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

// run syncs as the policy asks for it, removes what is not needed, and opens the log again after a failure, until the journal is closed.
func (j *Log) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		work, wait := j.next()
		switch work {
		case workSync:
			j.sync()
			continue
		case workReport:
			j.report()
			continue
		case workReopen:
			j.reopen()
			continue
		case workEnd:
			j.sync()
			return
		}
		timer.Reset(wait)
		select {
		case <-j.work:
		case <-timer.C:
		}
	}
}

// next returns what there is to do, or how long there will be nothing.
func (j *Log) next() (syncerWork, time.Duration) {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	switch {
	case j.closed:
		return workEnd, 0
	case j.failed && !j.retryAt.IsZero():
		return due(workReopen, j.retryAt)
	case j.failed:
		return workNone, time.Hour
	case j.policyChanged || j.release > j.released || j.wanted > j.durable:
		return workSync, 0
	case j.unsynced == 0:
		return workNone, time.Hour
	case j.policy == syncAlways:
		return workSync, 0
	case j.policy == syncEverySecond && j.unsynced >= mostUnsynced, j.policy == syncNever && j.unsynced >= j.options.SegmentSize:
		return workSync, 0
	case j.policy == syncEverySecond:
		return due(workSync, j.firstWaiting.Add(syncInterval))
	case j.reported < j.last:
		return due(workReport, j.firstWaiting.Add(reportInterval))
	}
	return workNone, time.Hour
}

// due returns some work if its time has come, or else how long that will take.
func due(work syncerWork, at time.Time) (syncerWork, time.Duration) {
	if wait := time.Until(at); wait > 0 {
		return workNone, wait
	}
	return work, 0
}

// report tells the node what is written, which is all that syncNever promises.
func (j *Log) report() {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	if j.last > j.reported && !j.failed {
		j.reported = j.last
		j.events.Written(j.last)
	}
}

// sync makes durable what is written, and removes then what is not needed: never the last whole copy of the data before the next is safe.
func (j *Log) sync() {
	j.mutex.Lock()
	if j.failed {
		j.mutex.Unlock()
		return
	}
	before := j.release
	j.unsynced, j.policyChanged, j.syncing = 0, false, time.Now()
	j.mutex.Unlock()

	watch := time.AfterFunc(SlowSync, j.tellSlow)
	position, err := j.Storage.Sync()
	watch.Stop()
	if err == nil {
		err = j.Storage.Release(before)
	}

	j.mutex.Lock()
	defer j.mutex.Unlock()
	j.syncing = time.Time{}
	if err != nil {
		j.fail(err)
		return
	}
	j.released = max(j.released, before)
	j.RetryDelay = min(j.RetryDelay, firstPause)
	if position > j.durable {
		j.reported, j.durable = position, position
		j.events.Persisted(position)
	}
}

// Flush syncs what was written behind the syncer's end, and reports whether there was anything.
func (j *Log) Flush() bool {
	j.mutex.Lock()
	waiting := j.unsynced > 0 && !j.failed
	j.mutex.Unlock()
	if waiting {
		j.sync()
	}
	return waiting
}

// reopen opens the log again. It has all that was durable, or it is not opened.
func (j *Log) reopen() {
	j.mutex.Lock()
	room := j.lacking + reopenRoom
	j.mutex.Unlock()
	err := j.Storage.Reopen(room)
	if err != nil && !IsDamage(err) {
		j.Retry()
		return
	}
	j.mutex.Lock()
	defer j.mutex.Unlock()
	j.retryAt = time.Time{}
	if err != nil {
		j.events.Damaged(err)
		return
	}
	j.failed, j.unsynced, j.lacking = false, 0, 0
	j.last = j.Storage.Last()
	if j.last < j.reported {
		j.release = j.released // with syncNever what has made older records needless may be among those that are lost
	}
	j.reported, j.durable, j.wanted = j.last, j.last, 0
	j.events.Reopened(j.last)
}

// tellSlow tells of a sync that takes long, but not of each.
func (j *Log) tellSlow() {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	j.delayed++
	if now := time.Now(); now.Sub(j.toldSlow) > slowSyncPause {
		j.toldSlow = now
		j.events.Slow(j.unsynced)
	}
}
