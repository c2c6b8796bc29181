package datalog

import (
	"fmt"
	"slices"
)

// memory buffers records until they are persisted. Records are written back to back into chunks,
// and a chunk is reused once its last record is persisted. So records are not copied, and a busy
// log does not allocate.
//
//	chunk  ┌──────────┬──────┬────────────┬─────────┐
//	       │ record 7 │  8   │  9, open   │  room   │
//	       └──────────┴──────┴────────────┴─────────┘
//	                          ↑ start      ↑ len(chunk)
type memory struct {
	// chunk is the chunk being written.
	chunk []byte
	// start is the offset of the open record, which is empty between steps unless it is held.
	start int
	// room is the offset up to which the open record may grow without a call of makeRoom.
	// Invariant: room <= cap(chunk).
	room int
	// records are the unpersisted records, in order.
	records []keptRecord
	// kept is their total size in bytes.
	kept int
	// full holds earlier chunks that still contain unpersisted records.
	full []fullChunk
	// free holds chunks that can be reused.
	free [][]byte
	// unused is the number of free chunks that have not been needed since the last Trim.
	unused int
}

type keptRecord struct {
	position uint64
	bytes    []byte
	goesOn   bool
}

// fullChunk is a chunk and the position of its last record.
type fullChunk struct {
	bytes []byte
	last  uint64
}

const (
	// Chunk sizes double from firstChunk to maxChunk. A larger chunk is never reused.
	firstChunk = 4 << 10
	maxChunk   = 1 << 20
	// maxFree bounds the number of free chunks.
	maxFree = 64
)

// makeRoom makes room for a mutation of size bytes. It moves to a new chunk if the current one is
// full, and starts a new part if the record is large.
func (l *Log) makeRoom(size int) {
	if l.partSize == 0 {
		l.partSize = defaultPartSize
	}
	if open := len(l.chunk) - l.start; open > 0 && open+size > l.partSize {
		l.seal(true)
		l.reserve(max(size, l.partSize)) // all at once, because doubling leaves as much garbage
		l.begin(true)
		return
	}
	l.reserve(size)
}

// reserve moves the open record to another chunk unless the current one has size bytes to spare.
func (l *Log) reserve(size int) {
	if cap(l.chunk)-len(l.chunk) < size {
		open := l.chunk[l.start:]
		next := l.take(len(open), size)
		next = append(next, open...)
		if l.start > 0 {
			l.full = append(l.full, fullChunk{l.chunk[:l.start], l.appended})
		}
		l.chunk = next
		l.start = 0
	}
	l.room = min(cap(l.chunk), l.start+max(l.partSize, len(l.chunk)-l.start+size))
}

// take returns an empty chunk for a record of open bytes that is about to grow by more. It leaves
// slack, because a record that has grown is likely to grow again.
func (m *memory) take(open, more int) []byte {
	if last := len(m.free) - 1; last >= 0 && cap(m.free[last]) >= open+more {
		chunk := m.free[last]
		m.free[last] = nil
		m.free = m.free[:last]
		m.unused = min(m.unused, last)
		return chunk[:0]
	}
	usual := min(max(2*cap(m.chunk), firstChunk), maxChunk)
	return make([]byte, 0, max(usual, 2*open+more))
}

// keep buffers a sealed record.
func (m *memory) keep(position uint64, bytes []byte, goesOn bool) {
	m.records = append(m.records, keptRecord{position, bytes, goesOn})
	m.kept += len(bytes)
	m.start = len(m.chunk)
}

// at returns the bytes of a buffered record.
func (m *memory) at(position uint64) []byte {
	record := &m.records[position-m.records[0].position]
	if record.position != position {
		panic(fmt.Sprintf("shard: record %d is buffered where %d is expected", record.position, position))
	}
	return record.bytes
}

// release drops the records up to a position. It returns the position at which the last complete
// step among them ends, or 0.
func (m *memory) release(persisted uint64) (whole uint64) {
	gone := 0
	for gone < len(m.records) && m.records[gone].position <= persisted {
		if !m.records[gone].goesOn {
			whole = m.records[gone].position
		}
		m.kept -= len(m.records[gone].bytes)
		gone++
	}
	rest := copy(m.records, m.records[gone:])
	clear(m.records[rest:])
	m.records = m.records[:rest]
	for len(m.full) > 0 && m.full[0].last <= persisted {
		if chunk := m.full[0].bytes; len(m.free) < maxFree && cap(chunk) == maxChunk {
			m.free = append(m.free, chunk)
		}
		m.full[0] = fullChunk{}
		m.full = m.full[1:]
	}
	if rest == 0 && len(m.chunk) == m.start {
		m.rewind()
	}
	return whole
}

// rewind reuses the current chunk from its start.
func (m *memory) rewind() {
	m.chunk = m.chunk[:0]
	m.start = 0
	m.room = 0
}

func (m *memory) reset() { *m = memory{} }

// Kept returns the size of the unpersisted records in bytes.
func (m *memory) Kept() int { return m.kept }

// Spare returns the size in bytes of the chunks that are kept for reuse.
func (m *memory) Spare() int { return len(m.free) * maxChunk }

// Trim releases the chunks that have not been needed since its last call.
func (m *memory) Trim() {
	m.free = slices.Delete(m.free, 0, m.unused)
	m.unused = len(m.free)
}

func (m *memory) check(persisted, appended uint64) error {
	kept, position := 0, persisted
	for i := range m.records {
		position++
		if m.records[i].position != position {
			return fmt.Errorf("shard: record %d is buffered where %d is expected", m.records[i].position, position)
		}
		kept += len(m.records[i].bytes)
	}
	if position != appended || kept != m.kept {
		return fmt.Errorf("shard: records %d to %d of %d bytes are buffered, expected up to %d of %d",
			persisted+1, position, kept, appended, m.kept)
	}
	return nil
}
