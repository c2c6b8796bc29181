package storage

import (
	"cmp"
	"errors"
	"io/fs"
)

// Sync makes everything appended before the call durable and returns the durable position. Any
// error fails the log until Reopen.
//
// Records appended during a Sync may or may not be included, and the next Sync covers them all,
// which is all that group commit needs. Concurrent Syncs run one at a time. A Sync that finds the
// last segment full starts a new one.
func (l *Log) Sync() (upTo uint64, err error) {
	l.syncing.Lock()
	defer l.syncing.Unlock()
	file, target, err := l.syncTarget()
	if err != nil || file == nil {
		return target.position, err
	}
	l.reserve(file, target.offset)
	if err := file.Sync(); err != nil {
		return 0, l.failUnsynced(err)
	}
	if full := l.markSynced(target); full {
		if target, err = l.rotate(); err != nil {
			return 0, err
		}
	}
	if err := l.recordEnd(target.position, target.content); err != nil {
		_ = l.failSync(err) // this Sync has succeeded; the next call returns the error
	}
	return target.position, nil
}

// A syncPoint is a point in the log: a record's position, the checksum of all records up to it, and
// the size of the last segment at that time.
type syncPoint struct {
	position uint64
	content  uint32
	offset   int64
}

// syncTarget returns the file to sync and the current end of the log. The file is nil if everything
// is durable.
func (l *Log) syncTarget() (File, syncPoint, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.failure != nil {
		return nil, syncPoint{}, l.failure
	}
	if l.durable == l.last {
		return nil, syncPoint{position: l.durable}, nil
	}
	return l.file, l.currentPoint(), nil
}

// currentPoint returns the current end of the log. The caller must hold the mutex.
func (l *Log) currentPoint() syncPoint {
	return syncPoint{position: l.last, content: l.content, offset: l.segments[len(l.segments)-1].size}
}

// reserve preallocates space after the end of the file. Only small syncs benefit; large ones would
// pay for writing everything twice.
func (l *Log) reserve(file File, end int64) {
	batch := end - l.synced
	l.synced = end
	if batch > l.options.Reserve/16 || l.reserved-end >= l.options.Reserve/2 {
		return
	}
	// An error means that the disk is nearly full, which the appends will report.
	if file.Reserve(l.options.Reserve) == nil {
		l.reserved = end + l.options.Reserve
	}
}

// markSynced records that the last segment is durable up to target and reports whether it is full.
func (l *Log) markSynced(target syncPoint) (full bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.durable = target.position
	if l.failure != nil {
		return false // a concurrent append failed; no frame may follow its partial write
	}
	if target.offset >= l.options.SegmentSize {
		return true // the next segment's start frame will record the durable position
	}
	if l.last == target.position {
		// The log is idle, so no record will soon carry the new durable position. If the mark
		// cannot be written, this Sync has still succeeded, and the next call returns the error.
		_ = l.appendMark()
	}
	return false
}

func (l *Log) failSync(err error) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.fail(err)
}

// failUnsynced fails the log with an error after which its files may return data that is not on
// disk.
func (l *Log) failUnsynced(err error) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.syncFailed = true
	return l.fail(err)
}

// rotate starts a new segment, syncs the previous one and the new start frame, and returns the
// durable point. Appends are blocked only while the start frame is written.
func (l *Log) rotate() (upTo syncPoint, err error) {
	number := l.segments[len(l.segments)-1].number + 1
	s := newSegment(number, l.options.Salt, 0)
	file, err := l.createSegment(s)
	if errors.Is(err, ErrFull) {
		// The existing files are intact, and the new one will be recreated.
		return syncPoint{}, l.failSync(err)
	}
	if err != nil {
		return syncPoint{}, l.failUnsynced(err)
	}
	older, target, err := l.switchTo(s, file)
	if err != nil {
		return syncPoint{}, err
	}
	// Records may have been appended to the older segment since its last sync, and already to the
	// new one. Those in the new one are reported durable only by the next Sync, when the older
	// segment is durable too.
	if err := cmp.Or(older.Sync(), older.Close()); err != nil {
		return syncPoint{}, l.failUnsynced(err)
	}
	if err := file.Sync(); err != nil {
		return syncPoint{}, l.failUnsynced(err)
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.durable = target.position
	return target, nil
}

// createSegment creates a segment's file with only its header.
func (l *Log) createSegment(s *segment) (File, error) {
	return createAtomically(l.directory, segmentName(l.options.Name, s.number), appendSegmentHeader(nil, s.number, s.salt))
}

// startSegment writes a segment's start frame, which continues from the log's last record. The
// caller must hold the mutex or have the only reference to the log.
func (l *Log) startSegment(file File, s *segment) error {
	f := frame{kind: frameStart, position: l.last, durable: l.durable, content: l.content}
	if err := file.Append(f.append(nil, s.seed, s.size)); err != nil {
		return l.fail(err)
	}
	s.before, s.started = l.last, true
	s.size += frameSize
	return nil
}

// switchTo directs further appends to a new segment. It returns the previous segment's file and the
// end of the log in it.
func (l *Log) switchTo(s *segment, file File) (older File, target syncPoint, err error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	target = l.currentPoint()
	// A concurrent append may have failed after writing a whole frame to the older segment.
	err = l.failure
	if err == nil {
		err = l.startSegment(file, s)
	}
	if err != nil {
		_ = file.Close()
		return nil, syncPoint{}, err
	}
	older, l.file = l.file, file
	l.segments = append(l.segments, s)
	l.reserved, l.synced = s.size, s.size
	return older, target, nil
}

// Release declares that the records before a position are no longer needed. It removes the segments
// that hold only such records, except the last segment.
func (l *Log) Release(before uint64) error {
	for {
		if more, err := l.ReleaseOldest(before); !more {
			return err
		}
	}
}

// ReleaseOldest is Release for at most one segment, so that the caller can sync between two
// removals. It reports whether another call would remove more.
func (l *Log) ReleaseOldest(before uint64) (more bool, err error) {
	l.syncing.Lock()
	defer l.syncing.Unlock()
	number, err := l.releasable(before)
	if err != nil || number == 0 {
		return false, err
	}
	// An earlier Release may have removed the file before it failed.
	if err := l.removeSegment(number); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	// Sync each removal, because a later one surviving a crash without this one would leave a gap.
	if err := l.directory.Sync(); err != nil {
		return false, l.failUnsynced(err)
	}
	l.mutex.Lock()
	l.segments = l.segments[1:]
	l.mutex.Unlock()
	number, err = l.releasable(before)
	return number != 0, err
}

// releasable returns the oldest segment's number if it can be released, and otherwise 0.
func (l *Log) releasable(before uint64) (uint64, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.failure != nil {
		return 0, l.failure
	}
	if len(l.segments) == 1 || l.segments[1].before >= before {
		return 0, nil
	}
	return l.segments[0].number, nil
}
