package rdb

import (
	"encoding/binary"
	"io"

	"github.com/ember-cluster/ember/core/internal/decimal"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// reader decodes data from memory or, if it has a source, from a buffered file. Its results may
// alias its buffers, which only recycle overwrites. After a failure it returns only zero values.
type reader struct {
	data   []byte
	failed bool
	source *source
	// decoder supplies the memory for a stream's changes. It may be nil.
	decoder *Decoder
	slab    slab
	// node holds the result of nodeText.
	node slab
	// elements and scores are reused for the next value, when each value is consumed before the
	// next is read.
	elements [][]byte
	scores   []keyspace.Score
	// activeTimes are those of the remaining consumers of a stream; see activeTimesTag.
	activeTimes []byte
}

// source is a file that is being read.
type source struct {
	from io.Reader
	// left is the number of bytes not yet read.
	left int64
	// buffer is the data not yet checksummed, of which reader.data is a suffix. checksum covers
	// everything before it.
	buffer   []byte
	checksum uint64
	// recycled is the buffer that recycle reads into.
	recycled []byte
	// read is the number of bytes read, and offset the position of the failure.
	read, offset int64
	// err is the I/O error, if any. short is set if the data extends past the end of the file.
	err   error
	short bool
}

const (
	// readSize is the number of bytes read from a file at a time.
	readSize = 1 << 20
	// recycledSize is the size of the recycled buffer, which should stay in the CPU cache.
	recycledSize = 256 << 10
	// slabSize is the largest allocation of a slab.
	slabSize = 64 << 10
)

// slab supplies memory for short decoded strings. Only reset makes it reuse that memory.
type slab struct {
	// bytes is the current allocation. Its spare capacity is unused.
	bytes []byte
}

// grow makes room for size more bytes. The allocations double, so that a small payload needs only
// a small one.
func (s *slab) grow(size int) {
	if size > cap(s.bytes)-len(s.bytes) {
		s.bytes = make([]byte, 0, max(size, min(2*cap(s.bytes)+256, slabSize)))
	}
}

// reset invalidates all strings of the slab.
func (s *slab) reset() { s.bytes = s.bytes[:0] }

// alloc returns a slice of the given length.
func (s *slab) alloc(size int) []byte {
	if size > slabSize/4 {
		return make([]byte, size)
	}
	s.grow(size)
	from := len(s.bytes)
	s.bytes = s.bytes[:from+size]
	return s.bytes[from : from+size : from+size]
}

// decimal returns a number as a string.
func (s *slab) decimal(number int64) []byte {
	s.grow(decimal.MaxLength)
	from := len(s.bytes)
	text := decimal.Format(number, (*[decimal.MaxLength]byte)(s.bytes[from:cap(s.bytes)]))
	s.bytes = s.bytes[:from+len(text)]
	return text[:len(text):len(text)]
}

func (r *reader) fail() {
	if s := r.source; s != nil && !r.failed {
		s.offset = s.read - int64(len(r.data))
	}
	r.data, r.failed = nil, true
}

// fetch reads until size bytes are buffered. It returns false if the input has fewer.
func (r *reader) fetch(size int) bool {
	s := r.source
	if s == nil || r.failed {
		return false
	}
	missing := int64(size - len(r.data))
	if missing > s.left {
		missing = s.left
	}
	if missing <= 0 {
		return len(r.data) >= size
	}
	r.fill(make([]byte, len(r.data)+int(min(max(missing, readSize), s.left))))
	return len(r.data) >= size
}

// fill moves the buffered data to the start of buffer, and reads the rest of it from the file.
func (r *reader) fill(buffer []byte) {
	s := r.source
	r.sum()
	rest := copy(buffer, r.data)
	s.buffer, r.data = buffer, buffer[:rest]
	if _, err := io.ReadFull(s.from, buffer[rest:]); err != nil {
		s.err = err
		r.fail()
		return
	}
	more := int64(len(buffer) - rest)
	r.data, s.left, s.read = buffer, s.left-more, s.read+more
}

// recycle invalidates all results so far, and reads ahead in the file if little is buffered. Called
// between keys, it lets the reader allocate only for large values.
func (r *reader) recycle() {
	r.slab.reset()
	if s := r.source; len(r.data) < recycledSize/16 && s.left > 0 {
		size := int(min(r.remaining(), recycledSize))
		if len(s.recycled) < size {
			s.recycled = make([]byte, size)
		}
		r.fill(s.recycled[:size])
	}
}

// sum adds the consumed bytes to the checksum.
func (r *reader) sum() {
	s := r.source
	taken := len(s.buffer) - len(r.data)
	s.checksum, s.buffer = addChecksum(s.checksum, s.buffer[:taken]), s.buffer[taken:]
}

// remaining returns the number of bytes not yet consumed.
func (r *reader) remaining() int64 {
	if r.source == nil {
		return int64(len(r.data))
	}
	return int64(len(r.data)) + r.source.left
}

func (r *reader) take(size int) []byte {
	if size > len(r.data) && !r.fetch(size) {
		if r.source != nil && !r.failed {
			r.source.short = true
		}
		r.fail()
		return nil
	}
	taken := r.data[:size:size]
	r.data = r.data[size:]
	return taken
}

func (r *reader) byte() byte {
	if len(r.data) > 0 { // the common case
		b := r.data[0]
		r.data = r.data[1:]
		return b
	}
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

// uint64 reads a little-endian number of eight bytes.
func (r *reader) uint64() uint64 {
	if data := r.take(8); data != nil {
		return binary.LittleEndian.Uint64(data)
	}
	return 0
}

// count reads the number of elements that follow, each of which takes at least bytesEach bytes. A
// count of 0 is valid only in a file, because some old servers saved empty collections.
func (r *reader) count(bytesEach int) int {
	count := r.number()
	if count == 0 && r.source == nil || count > uint64(r.remaining())/uint64(bytesEach) {
		r.fail()
		return 0
	}
	return int(count)
}

// likely returns how many of a claimed number of elements to make room for. It assumes four bytes
// of input for each, so that a false count cannot reserve much more memory than the input has.
func (r *reader) likely(count int) int { return min(count, len(r.data)/4) }
