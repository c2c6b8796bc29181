package wal

import (
	"time"

	"github.com/ember-cluster/ember/storage/logdriver"
)

// Start starts the syncer. The log must be open.
func (l *Log) Start(events Events) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.events = events
	l.ended.Go(l.run)
}

// run is the syncer. It does the work that the machine asks for, until Finish is called.
func (l *Log) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		switch work, wait := l.next(); work {
		case logdriver.Sync:
			l.sync()
			if l.events.Wake != nil {
				l.thread.yieldIfDue(l.now())
			}
		case logdriver.Announce:
			l.announce()
		case logdriver.Recover:
			l.reopen()
		case logdriver.Done:
			return
		case logdriver.Wait:
			l.wait(timer, wait)
		}
	}
}

// wait returns after a wake-up or the timeout, or earlier.
func (l *Log) wait(timer *time.Timer, timeout time.Duration) {
	began := l.now()
	if l.thread.busy && timeout > maxThreadWait {
		l.thread.futex.sleep(l.work, maxThreadWait)
		timeout -= l.now() - began
	}
	select {
	case <-l.work: // the usual case under load, which needs no timer
	default:
		timer.Reset(min(timeout, time.Hour))
		select {
		case <-l.work:
		case <-timer.C:
		}
	}
	l.thread.busy = l.events.Wake != nil && l.now()-began < maxThreadWait
}

// next returns the work that is due, or logdriver.Wait and how long.
func (l *Log) next() (logdriver.Work, time.Duration) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	now := l.now()
	work, at := l.machine.Next(now)
	return work, at - now
}

func (l *Log) announce() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.report(l.machine.Announce())
}

func (l *Log) sync() {
	removal, ok := l.beginSync()
	if !ok {
		return
	}
	outcome, err := logdriver.SyncAndRelease(l.Storage, removal)
	l.endSync(outcome, err)
	if l.events.Wake != nil {
		l.events.Wake()
	}
}

func (l *Log) beginSync() (removal logdriver.Removal, ok bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	removal, ok = l.machine.BeginSync()
	l.syncing = ok
	l.syncBegan = l.now()
	if l.slowCheck == nil {
		l.slowCheck = time.AfterFunc(SlowSync, l.checkSlow)
	}
	return removal, ok
}

func (l *Log) endSync(outcome logdriver.Outcome, err error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.syncing = false
	l.syncTimes.record(l.now() - l.syncBegan)
	l.report(l.machine.EndSync(outcome, err))
}

// Flush syncs the records written after Finish, and reports whether there were any.
func (l *Log) Flush() bool {
	l.mutex.Lock()
	waiting := l.machine.NeedsFlush()
	l.mutex.Unlock()
	if waiting {
		l.sync()
	}
	return waiting
}

func (l *Log) reopen() {
	l.mutex.Lock()
	room := l.machine.Unwritten() + reopenRoom
	l.mutex.Unlock()

	last, err := logdriver.Reopen(l.Storage, room)

	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.report(l.machine.EndReopen(l.now(), last, err))
}

// report makes the callback for a report. The mutex must be held, so that reports stay in order.
func (l *Log) report(r logdriver.Report) {
	switch r.Kind {
	case logdriver.Written:
		l.events.Written(r.Position)
	case logdriver.Synced:
		l.events.Persisted(r.Position)
	case logdriver.Failed:
		l.events.Failed(r.Err)
	case logdriver.Reopened:
		l.events.Reopened(r.Position)
	case logdriver.Damaged:
		l.events.Damaged(r.Err)
	}
}

// checkSlow counts the running sync if it is slow, and reports it at a limited rate. One timer
// serves all the syncs of a second, because starting a timer may wake a thread.
func (l *Log) checkSlow() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.slowCheck = nil
	if !l.syncing {
		return
	}
	if left := l.syncBegan + SlowSync - l.now(); left > 0 {
		l.slowCheck = time.AfterFunc(left, l.checkSlow)
		return
	}
	l.delayed++
	if now := time.Now(); now.Sub(l.slowReported) > slowSyncPause {
		l.slowReported = now
		l.events.Slow(l.machine.Unsynced())
	}
}
