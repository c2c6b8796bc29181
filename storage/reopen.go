package storage

import (
	"fmt"
	"slices"
)

// Reopen recovers a failed log in the same process, or returns an error that says why it cannot
// yet. It requires room bytes of free space (see LogOptions.Room). Afterwards the whole log is
// durable, and Last is at least the previous durable position. If durable records were lost, Reopen
// returns a *DamageError. A log that has not failed is left as it is.
//
// Reopen is equivalent to OpenLog but reads only the segments that may hold unsynced data, so its
// cost does not depend on the log's size. The caller must not append while it runs.
func (l *Log) Reopen(room int64) error {
	l.syncing.Lock()
	defer l.syncing.Unlock()
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.failure == errClosed {
		return errClosed
	}
	names, err := l.directory.List()
	if err != nil {
		return err
	}
	// A failed Release may have removed some segments.
	for len(l.segments) > 1 && !slices.Contains(names, segmentName(l.options.Name, l.segments[0].number)) {
		l.segments = l.segments[1:]
	}
	if l.failure == nil {
		return nil
	}
	if err := l.removeUnfinished(names); err != nil {
		return err
	}
	if err := checkFreeSpace(l.directory, l.options.Name, room); err != nil {
		return err
	}
	if err := l.resume(); err != nil {
		return err
	}
	l.durable, l.failure, l.syncFailed = l.last, nil, false
	err = l.begin()
	if err == nil && l.last > 0 {
		err = l.replaceEnd(l.durable, l.content)
	}
	if err != nil {
		return l.fail(err)
	}
	return nil
}

// removeUnfinished removes the temporary files that a failure left.
func (l *Log) removeUnfinished(names []string) error {
	for _, name := range names {
		if !isUnfinished(l.options.Name, name) {
			continue
		}
		if err := l.directory.Remove(name); err != nil {
			return err
		}
	}
	return nil
}

// resume makes the log's contents durable. Afterwards the last segment ends with its last record or
// has no start frame yet.
func (l *Log) resume() error {
	s := l.segments[len(l.segments)-1]
	if !l.syncFailed {
		// Only an append failed, so at most a partial frame follows the end.
		if err := l.file.Truncate(s.size); err != nil {
			return err
		}
		err := l.file.Sync()
		l.syncFailed = err != nil
		return err
	}
	known := l.durableSegments()
	r := recovery{directory: l.directory, options: l.options, from: l.segments[known].number}
	r.options.Recover, r.options.Room, r.options.CutDamage = nil, 0, false
	if l.file != nil { // nil after an earlier attempt
		_ = l.file.Close() // the recovery below detects any errors
		l.file = nil
	}
	file, err := r.run()
	if err != nil {
		return err
	}
	if r.last < l.durable {
		if file != nil {
			_ = file.Close() // nothing was written
		}
		end := r.end
		end.Reason += fmt.Sprintf(", and the log was durable up to record %d", l.durable)
		return &end
	}
	l.file, l.segments = file, append(l.segments[:known:known], r.segments...)
	l.last, l.content = r.last, r.content
	return nil
}

// durableSegments returns how many leading segments are certainly durable and need not be read. The
// last segment's start frame may not be durable if the log failed during a rotation.
func (l *Log) durableSegments() int {
	known := max(0, len(l.segments)-2)
	for known > 0 && l.segments[known].before > l.durable {
		known--
	}
	return known
}
