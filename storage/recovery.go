package storage

import (
	"errors"
	"fmt"
	"slices"
)

// A recovery reads a log up to the first missing or invalid frame, decides whether that is a torn
// tail or damage, and prepares the log for appending. The package documentation explains the rule.
type recovery struct {
	directory Directory
	options   LogOptions
	// from is the number of the first segment to read, or 0 for all. Earlier ones are known to be
	// intact.
	from uint64
	// numbers holds the numbers of the existing segments. They are consecutive unless the log is
	// damaged.
	numbers []uint64
	// legacy describes the files that still have format 1 names.
	legacy legacyFiles
	// unfinished holds the names of leftover temporary files.
	unfinished []string
	// bound is the content of the end file.
	bound lowerBound

	// last is the position of the last record read, and content the checksum of all records up to
	// it.
	last    uint64
	content uint32
	// durable is the highest durable position in the frames read so far.
	durable uint64
	// segments are the segments read so far. The log ends at the size of the last one.
	segments []*segment
	// end says where reading stopped and why.
	end DamageError
	// clean is set if the next frame's bytes are absent or all zero.
	clean bool
	// torn is the number of bytes after the end of the log, excluding trailing zeros.
	torn int64
}

func (r *recovery) damage(number uint64, offset int64, reason string) error {
	return &DamageError{File: r.name(number), Offset: offset, Reason: reason}
}

// run recovers the log. It returns the last segment's file, open for appending, or nil if there is
// no segment.
func (r *recovery) run() (File, error) {
	// A process may have died after creating or removing files but before syncing the directory.
	if err := r.directory.Sync(); err != nil {
		return nil, err
	}
	if err := checkFreeSpace(r.directory, r.options.Name, r.options.Room); err != nil {
		return nil, err // fail before reading the whole log
	}
	if err := r.read(); err != nil {
		if _, damaged := errors.AsType[*DamageError](err); !damaged || !r.options.CutDamage || r.last == 0 {
			return nil, err
		}
	}
	for _, name := range r.unfinished {
		if err := r.directory.Remove(name); err != nil {
			return nil, err
		}
	}
	if err := r.upgradeLegacy(); err != nil {
		return nil, err
	}
	return r.truncateTail()
}

// read finds the end of the log without modifying anything. If it returns a *DamageError, the
// records read before it are intact.
func (r *recovery) read() error {
	if err := r.list(); err != nil {
		return err
	}
	if err := r.readEnd(); err != nil {
		return err
	}
	if err := r.readSegments(); err != nil {
		return err
	}
	damaged, err := r.tailWasDurable()
	if err != nil {
		return err
	}
	if damaged {
		return &r.end
	}
	if lost := r.lostEnd(); lost != nil {
		return lost
	}
	return nil
}

func (r *recovery) readSegments() error {
	for i, number := range r.numbers {
		if i > 0 && number != r.numbers[i-1]+1 {
			return r.damage(r.numbers[i-1]+1, 0, "segment is missing")
		}
		connected, err := r.readSegment(number)
		if err != nil || !connected {
			return err
		}
	}
	return nil
}

// list finds the log's files.
func (r *recovery) list() error {
	names, err := r.directory.List()
	if err != nil {
		return err
	}
	var legacy []uint64
	for _, name := range names {
		if number, ok := parseNumberedName(r.options.Name, name, segmentSuffix); ok && number >= r.from {
			r.numbers = append(r.numbers, number)
		}
		if number, ok := parseNumberedName(r.options.Name, name, legacySuffix); ok {
			legacy = append(legacy, number)
		}
		if isUnfinished(r.options.Name, name) {
			r.unfinished = append(r.unfinished, name)
		}
	}
	slices.Sort(r.numbers)
	return r.findLegacy(legacy)
}

// withFile calls f with a reader of a file.
func (r *recovery) withFile(name string, f func(*segmentReader) error) error {
	file, err := r.directory.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // opened for reading only
	reader, err := newSegmentReader(file)
	if err != nil {
		return err
	}
	return f(reader)
}

// withSegment calls f with a reader of a segment's file.
func (r *recovery) withSegment(number uint64, f func(*segmentReader) error) error {
	return r.withFile(r.name(number), f)
}

// readSegment reads a segment's records. It returns false if the segment does not continue the
// previous one.
func (r *recovery) readSegment(number uint64) (connected bool, err error) {
	err = r.withSegment(number, func(reader *segmentReader) error {
		s, err := r.readHeader(reader, number)
		if err != nil || s == nil {
			return err
		}
		connected, err = r.readStart(reader, s)
		if err != nil || !connected {
			return err
		}
		r.segments = append(r.segments, s)
		if !s.started {
			return nil
		}
		return r.readFrames(reader, s)
	})
	return connected, err
}

// readHeader reads a segment's header. It returns nil if the header was never completely written.
func (r *recovery) readHeader(reader *segmentReader, number uint64) (*segment, error) {
	head, err := reader.bytes(0, segmentHeaderSize)
	if err != nil {
		return nil, err
	}
	salt, reason := decodeSegmentHeader(head, number)
	if reason == "" {
		return newSegment(number, salt, r.last), nil
	}
	empty, err := reader.zeroFrom(segmentHeaderSize)
	if err != nil {
		return nil, err
	}
	// A segment gets its name only after its header is durable. In format 1 the name came first, so
	// a crash could leave the newest segment without a header.
	if empty && len(r.segments) > 0 && number == r.numbers[len(r.numbers)-1] && slices.Contains(r.legacy.segments, number) {
		return nil, nil
	}
	switch {
	case reader.size == 0:
		reason = "the file is empty"
	case empty && allZero(head):
		reason = "there are only zeros in the file"
	}
	return nil, r.damage(number, 0, reason)
}

// readStart reads a segment's start frame. It returns false if the segment does not continue the
// previous one.
func (r *recovery) readStart(reader *segmentReader, s *segment) (connected bool, err error) {
	first, follows := len(r.segments) == 0, r.clean
	f, reason, err := r.frameAt(reader, s)
	if err != nil {
		return false, err
	}
	if reason == "" && f.kind != frameStart {
		reason = "a segment begins without its start"
	}
	if reason == "" && first {
		r.last, r.content, s.before = f.position, f.content, f.position
	}
	if reason == "" && f.position == r.last && f.content != r.content {
		reason = "the segment follows other records than these"
	}
	if reason != "" {
		return r.handleBadStart(s, reason, follows)
	}
	if f.position != r.last {
		return false, nil
	}
	r.durable = max(r.durable, f.durable)
	s.size += frameSize
	s.started = true
	if first && s.number > 1 {
		s.essentialSize = s.size // the start frame is the only record of the log's first position
	}
	return true, nil
}

// handleBadStart handles a segment without a usable start frame. follows is set if the previous
// segment ended cleanly, in which case the error is attributed to this one.
func (r *recovery) handleBadStart(s *segment, reason string, follows bool) (connected bool, err error) {
	first := len(r.segments) == 0
	if first && s.number > 1 { // its start was durable before the earlier segments were released
		return false, r.damage(s.number, s.size, reason)
	}
	if first || follows {
		r.end = DamageError{r.name(s.number), s.size, reason}
	}
	return first, nil // a new log may have crashed before its first frame
}

// frameAt returns the frame at the segment's current size, or the reason why there is none.
func (r *recovery) frameAt(reader *segmentReader, s *segment) (f frame, reason string, err error) {
	data, err := reader.bytes(s.size, frameSize)
	if err != nil {
		return frame{}, "", err
	}
	r.clean = allZero(data)
	switch {
	case r.clean:
		return frame{}, fmt.Sprintf("record %d is missing", r.last+1), nil
	case len(data) < frameSize:
		return frame{}, "the file ends within a frame", nil
	}
	f, ok := decodeFrame(data, s.seed, s.size)
	if !ok {
		return frame{}, "checksum mismatch", nil
	}
	return f, "", nil
}

// readFrames reads the frames after a segment's start, up to the first invalid one.
func (r *recovery) readFrames(reader *segmentReader, s *segment) error {
	for {
		f, reason, err := r.frameAt(reader, s)
		if err == nil && reason == "" {
			reason, err = r.accept(reader, s, f)
		}
		if err != nil {
			return err
		}
		if reason != "" {
			r.end = DamageError{r.name(s.number), s.size, reason}
			return nil
		}
		r.durable = max(r.durable, f.durable)
		s.size += frameSize + int64(f.length)
		if f.kind == frameRecord {
			s.essentialSize = s.size
		}
	}
}

// accept processes the next frame, or returns the reason why it does not continue the log.
func (r *recovery) accept(reader *segmentReader, s *segment, f frame) (reason string, err error) {
	switch {
	case f.kind == frameMark && f.position == r.last && f.content == r.content:
		return "", nil
	case f.kind != frameRecord || f.position != r.last+1:
		return fmt.Sprintf("position %d where record %d belongs", f.position, r.last+1), nil
	}
	record, err := reader.bytes(s.size+frameSize, int64(f.length))
	if err != nil {
		return "", err
	}
	if len(record) < int(f.length) {
		return "the file ends within a record", nil
	}
	if contentAfter(r.content, record) != f.content {
		return "checksum mismatch", nil
	}
	if f.position == r.bound.durable && f.content != r.bound.content {
		return "these are the records of another log", nil
	}
	r.last, r.content = f.position, f.content
	if r.options.Recover == nil {
		return "", nil
	}
	return "", r.options.Recover(f.position, record)
}
