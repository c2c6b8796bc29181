package storage

import (
	"errors"
	"fmt"
	"slices"
	"sort"
)

// ErrNoRecord is wrapped by the error of Read for a record that was released or is not yet
// appended. Test for it with errors.Is.
var ErrNoRecord = errors.New("the log does not have that record")

// A readPoint is a place between two frames of a segment.
type readPoint struct {
	segment uint64
	syncPoint
}

// maxReadPoints is the number of sequential readers that Read serves without searching.
const maxReadPoints = 8

// Read returns the record at position first and those after it, until they hold the given number
// of bytes or their segment ends. The caller may keep them. A record that fails its checksum yields
// a *DamageError. No error fails the log.
//
// Read may run concurrently with all other methods. It searches the record's segment from its
// start, unless a recent call has ended just before that record.
func (l *Log) Read(first uint64, bytes int) (records [][]byte, err error) {
	l.reading.Lock()
	defer l.reading.Unlock()
	s, ok := l.segmentOf(first)
	if !ok {
		return nil, fmt.Errorf("storage: record %d: %w", first, ErrNoRecord)
	}
	name := segmentName(l.options.Name, s.number)
	file, err := l.directory.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // opened for reading only
	reader := &segmentReader{file: file, size: s.size}
	at := l.takeReadPoint(&s, first)
	for len(records) == 0 || (bytes > 0 && at.offset < s.size) {
		record, found, err := at.advance(reader, s.seed, first)
		if errors.Is(err, errBadFrame) {
			return nil, &DamageError{File: name, Offset: at.offset, Reason: "checksum mismatch"}
		}
		if err != nil {
			return nil, err
		}
		if found {
			records = append(records, record)
			bytes -= frameSize + len(record)
		}
	}
	if len(l.readPoints) == maxReadPoints {
		l.readPoints = slices.Delete(l.readPoints, 0, 1)
	}
	l.readPoints = append(l.readPoints, at)
	return records, nil
}

// segmentOf returns a copy of the segment that holds the record at a position.
func (l *Log) segmentOf(position uint64) (s segment, ok bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	after := sort.Search(len(l.segments), func(i int) bool { return l.segments[i].before >= position })
	if after == 0 || position > l.last {
		return segment{}, false
	}
	return *l.segments[after-1], true
}

// takeReadPoint returns the place in a segment from which to look for the record at position first.
func (l *Log) takeReadPoint(s *segment, first uint64) readPoint {
	for i, at := range l.readPoints {
		if at.segment == s.number && at.position+1 == first {
			l.readPoints = slices.Delete(l.readPoints, i, i+1)
			return at
		}
	}
	return readPoint{s.number, syncPoint{position: s.before, offset: segmentHeaderSize}}
}

var errBadFrame = errors.New("bad frame")

// advance moves past one frame. If that holds a record at or after position first, it verifies the
// record and returns it in memory of its own.
func (at *readPoint) advance(reader *segmentReader, seed uint32, first uint64) (record []byte, found bool, err error) {
	head, err := reader.bytes(at.offset, frameSize)
	if err != nil {
		return nil, false, err
	}
	if len(head) < frameSize {
		return nil, false, errBadFrame
	}
	f, ok := decodeFrame(head, seed, at.offset)
	if !ok {
		return nil, false, errBadFrame
	}
	found = f.kind == frameRecord && f.position >= first
	if found {
		record, err = reader.bytes(at.offset+frameSize, int64(f.length))
		if err != nil {
			return nil, false, err
		}
		whole := len(record) == int(f.length) && contentAfter(at.content, record) == f.content
		if !whole || f.position != at.position+1 {
			return nil, false, errBadFrame
		}
		if len(record) <= LargeRecord { // the reader reuses its window
			record = slices.Clone(record)
		}
	}
	at.syncPoint = syncPoint{position: f.position, content: f.content, offset: at.offset + frameSize + int64(f.length)}
	return record, found, nil
}

// removeSegment removes a segment's file. It waits for Read, because some systems cannot remove an
// open file.
func (l *Log) removeSegment(number uint64) error {
	l.reading.Lock()
	defer l.reading.Unlock()
	return l.directory.Remove(segmentName(l.options.Name, number))
}
