package storage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"sync"
)

// DefaultSegmentSize is the default for LogOptions.SegmentSize.
const DefaultSegmentSize = 64 << 20

// ErrTooLarge is wrapped by the error for a record that exceeds LogOptions.MaxRecord.
var ErrTooLarge = errors.New("record too large")

// LogOptions configures a Log. Name is required; for every other field the zero value selects the
// default.
type LogOptions struct {
	// Name is the prefix of the log's file names: "ember" gives "ember-000001.wal". Logs with
	// different names can share a directory and are independent.
	Name string
	// Salt is mixed into the frame checksums of new segments. Draw it at random on each start, so
	// that a client cannot store bytes in a record that look like a frame of this log. The default,
	// 0, is guessable.
	Salt uint64
	// SegmentSize is the size in bytes at which the next Sync starts a new segment. The default is
	// DefaultSegmentSize.
	SegmentSize int64
	// MaxRecord is the size limit in bytes for appended records. The default is the constant
	// MaxRecord, and the maximum 2047 MiB.
	MaxRecord int
	// Reserve is the number of bytes to keep preallocated after the end of the log (see
	// File.Reserve) while syncs are small. The default is 0.
	Reserve int64
	// Room is the free space in bytes that OpenLog requires; with less it fails with ErrFull. After
	// a full disk, set it to the amount about to be written, so that the log does not fail again
	// immediately. The default is 0.
	Room int64
	// Recover, if not nil, is called for every record in order while the log is opened. record is
	// valid only during the call, unless it is longer than LargeRecord. An error stops OpenLog,
	// which returns it. If OpenLog fails for another reason, the records recovered so far must not
	// be used.
	Recover func(position uint64, record []byte) error
	// CutDamage opens a damaged log by truncating it at the damage, which permanently discards
	// everything after it. A log without any readable record is still rejected. Use ReadLog first
	// to see what would remain.
	CutDamage bool
	// Unguarded omits the guard file, which stops programs that know only format 1. Only Ember's
	// node log and logs that were upgraded from format 1 have one.
	Unguarded bool
}

// withDefaults validates the options and fills in the defaults.
func (o LogOptions) withDefaults() (LogOptions, error) {
	if o.SegmentSize == 0 {
		o.SegmentSize = DefaultSegmentSize
	}
	if o.MaxRecord == 0 {
		o.MaxRecord = MaxRecord
	}
	if o.SegmentSize < 0 || o.MaxRecord < 0 || o.MaxRecord > largestRecord || o.Reserve < 0 || o.Room < 0 {
		return o, fmt.Errorf("storage: log options out of range: SegmentSize %d, MaxRecord %d, Reserve %d, Room %d",
			o.SegmentSize, o.MaxRecord, o.Reserve, o.Room)
	}
	if o.Name == "" {
		return o, errors.New("storage: a log needs a name")
	}
	return o, CheckName(segmentName(o.Name, 1))
}

// A Log is an open write-ahead log: a sequence of records whose positions start at 1.
//
// Append may be called while Sync or Release runs in another goroutine. When used from one
// goroutine, a log is deterministic: its directory operations depend only on the calls.
type Log struct {
	directory Directory
	options   LogOptions

	// syncing is held by Sync, Release, Reopen and Close, which wait for the disk. It is locked
	// before mutex.
	syncing sync.Mutex
	// reading is held by Read, and guards readPoints, the places at which its last calls ended. It
	// is locked after syncing and before mutex.
	reading    sync.Mutex
	readPoints []readPoint
	// mutex guards the fields below. It is normally held only for as long as a write to the page
	// cache.
	mutex sync.Mutex
	// file is the last segment's file.
	file File
	// segments are the log's segments, oldest first.
	//
	// Invariant: between calls to Sync, all but the last are durable, and if there are several, so
	// is the last one's start frame. Release can therefore remove the others.
	segments []*segment
	// last is the position of the last record, and content the checksum of all records up to it.
	last    uint64
	content uint32
	// durable is the position up to which the log is durable. Invariant: durable <= last, and it
	// never decreases.
	durable uint64
	// reserved is the offset in the last segment up to which space is preallocated. synced is that
	// segment's size at the last Sync.
	reserved, synced int64
	// end is the end file. It is guarded by syncing.
	end endFile
	// buffer is where frames and their records are assembled.
	buffer []byte
	// failure is the first error of Append or Sync. Every later call returns it until Reopen
	// succeeds.
	failure error
	// syncFailed is set after a failed sync, when the files may return data that is not on disk.
	syncFailed bool
	// torn is the size of the torn tail that OpenLog removed.
	torn int64
}

// errClosed is the failure of a closed log.
var errClosed = fmt.Errorf("storage: log: %w", fs.ErrClosed)

// contentAfter extends the running checksum of a log's records with one more record.
func contentAfter(content uint32, record []byte) uint32 {
	return crc32.Update(content, castagnoli, record)
}

// OpenLog opens the log options.Name in a directory, or creates it if there is none. It recovers
// the records, truncates a torn tail and makes the rest durable. If the log is damaged, or only
// traces of it remain, OpenLog returns a *DamageError and leaves the files untouched.
func OpenLog(directory Directory, options LogOptions) (*Log, error) {
	options, err := options.withDefaults()
	if err != nil {
		return nil, err
	}
	r := recovery{directory: directory, options: options}
	file, err := r.run()
	if err != nil {
		return nil, err
	}
	l := &Log{
		directory: directory, options: options, file: file, segments: r.segments,
		last: r.last, content: r.content, durable: r.last, torn: r.torn,
	}
	err = l.begin()
	if err == nil {
		err = l.openEnd(r.bound)
	}
	if err != nil {
		_ = l.closeFiles() // report the first error
		return nil, err
	}
	return l, nil
}

// ReadLog reads the log options.Name and calls Recover as OpenLog does, but modifies nothing. It
// returns the position of the last readable record. For a damaged log it also returns a
// *DamageError; the records before the damage are intact.
func ReadLog(directory Directory, options LogOptions) (last uint64, err error) {
	options, err = options.withDefaults()
	if err != nil {
		return 0, err
	}
	r := recovery{directory: directory, options: options}
	err = r.read()
	return r.last, err
}

// begin prepares a recovered log for appending. Afterwards it has a segment with a start frame, and
// its last frame records the durable position.
func (l *Log) begin() error {
	if len(l.segments) == 0 {
		s := newSegment(1, l.options.Salt, 0)
		file, err := l.createSegment(s)
		if err != nil {
			return err
		}
		l.file, l.segments = file, []*segment{s}
	}
	s := l.segments[len(l.segments)-1]
	l.reserved, l.synced = s.size, s.size
	if !s.started {
		return l.startSegment(l.file, s)
	}
	return l.appendMark()
}

// First returns the position of the oldest record, or Last()+1 if the log has none.
func (l *Log) First() uint64 {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.segments[0].before + 1
}

// Last returns the position of the last appended record, or 0 if there has been none.
func (l *Log) Last() uint64 {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.last
}

// Durable returns the position up to which the log is known to be durable.
func (l *Log) Durable() uint64 {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.durable
}

// Torn returns the size in bytes of the torn tail that OpenLog removed: the remains of records that
// were not yet durable at a crash.
func (l *Log) Torn() int64 { return l.torn }

// Size returns the total size of the segments in bytes, excluding reserved space.
func (l *Log) Size() int64 {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	var size int64
	for _, s := range l.segments {
		size += s.size
	}
	return size
}

// Append adds a record and returns its position. The record is durable once a Sync that started
// after this call has returned. ErrTooLarge leaves the log unchanged; any other error fails the log
// until Reopen.
func (l *Log) Append(record []byte) (position uint64, err error) { return l.AppendAll(record) }

// AppendAll is Append for several records, and returns the position of the last. It writes small
// records with one system call. They are not atomic: a crash or an error may keep only the first
// ones.
func (l *Log) AppendAll(records ...[]byte) (last uint64, err error) {
	for _, record := range records {
		if len(record) > l.options.MaxRecord {
			return 0, fmt.Errorf("storage: %w: %d bytes, at most %d are allowed", ErrTooLarge, len(record), l.options.MaxRecord)
		}
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.failure != nil {
		return 0, l.failure
	}
	s := l.segments[len(l.segments)-1]
	f := frame{kind: frameRecord, position: l.last, durable: l.durable, content: l.content}
	l.buffer = l.buffer[:0]
	for i, record := range records {
		f.length, f.position, f.content = uint32(len(record)), f.position+1, contentAfter(f.content, record)
		l.buffer = f.append(l.buffer, s.seed, s.size+int64(len(l.buffer)))
		if len(record) <= LargeRecord {
			l.buffer, record = append(l.buffer, record...), nil
		}
		if i+1 < len(records) && record == nil && len(l.buffer)+len(records[i+1]) <= LargeRecord {
			continue
		}
		if err := l.writeBuffer(record); err != nil {
			return 0, err
		}
		l.last, l.content = f.position, f.content
	}
	return l.last, nil
}

// LargeRecord is the size in bytes above which the log does not copy a record: Append writes it
// from the caller's memory, and LogOptions.Recover gets it in memory that the log never reuses.
const LargeRecord = 1 << 20

// writeBuffer writes the buffer and then rest at the end of the last segment, and empties the
// buffer. An error fails the log. The caller must hold the mutex or have the only reference to the
// log.
func (l *Log) writeBuffer(rest []byte) error {
	err := l.file.Append(l.buffer)
	if err == nil && len(rest) > 0 {
		err = l.file.Append(rest)
	}
	if err != nil {
		return l.fail(err)
	}
	l.segments[len(l.segments)-1].size += int64(len(l.buffer) + len(rest))
	l.buffer = l.buffer[:0]
	return nil
}

// appendMark writes a mark with the durable position. It locks like writeBuffer.
func (l *Log) appendMark() error {
	s, mark := l.segments[len(l.segments)-1], frame{kind: frameMark, position: l.last, durable: l.durable, content: l.content}
	l.buffer = mark.append(l.buffer[:0], s.seed, s.size)
	return l.writeBuffer(nil)
}

// fail records the log's first error and returns it. The caller must hold the mutex.
func (l *Log) fail(err error) error {
	if l.failure == nil {
		l.failure = err
	}
	return l.failure
}

// Close closes the log's files without syncing them. Later calls fail with fs.ErrClosed.
func (l *Log) Close() error {
	l.syncing.Lock()
	defer l.syncing.Unlock()
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.failure == errClosed {
		return nil
	}
	l.failure = errClosed
	return l.closeFiles()
}

func (l *Log) closeFiles() error {
	var first error
	for _, file := range []File{l.file, l.end.file} {
		if file == nil {
			continue
		}
		if err := file.Close(); err != nil && first == nil {
			first = err
		}
	}
	return first
}
