package shard

import "fmt"

// memory is where the records lie until they are persisted. They are written one behind the other into chunks, which are used again when
// the last record in them is persisted. So nobody copies a record, and a busy log allocates nothing.
//
//	chunk  ┌──────────┬──────┬────────────┬─────────┐
//	       │ record 7 │  8   │  9, open   │  room   │
//	       └──────────┴──────┴────────────┴─────────┘
//	                          ↑ start      ↑ len(chunk)
type memory struct {
	// chunk is what is being written to. The open record begins at start, and is empty between two Steps.
	chunk []byte
	start int
	// room is up to where the open record may grow before makeRoom is asked. Invariant: room <= cap(chunk).
	room int
	// records are those that are not persisted, in order, and kept the sum of their bytes.
	records []keptRecord
	kept    int
	// full are earlier chunks that hold records which are not persisted, free those that hold none.
	full []fullChunk
	free [][]byte
}

type keptRecord struct {
	position uint64
	bytes    []byte
	goesOn   bool
}

// fullChunk is a chunk and the last record in it.
type fullChunk struct {
	bytes []byte
	last  uint64
}

const (
	// firstChunk is the size of the first chunk, maxChunk the largest that is used again. Each is twice as large as the one before.
	firstChunk = 4 << 10
	maxChunk   = 1 << 20
	// maxFree bounds the chunks that are free.
	maxFree = 64
)

// makeRoom sees to room for an effect of so many bytes: in another chunk, if this one is full, and in another record, if this one is large.
func (l *Log) makeRoom(size int) {
	if l.partSize == 0 {
		l.partSize = defaultPartSize
	}
	if open := len(l.chunk) - l.start; open > 0 && open+size > l.partSize {
		l.seal(true)
		l.reserve(max(size, l.partSize)) // at once, because growing by doubling leaves as much garbage
		l.begin(true)
		return
	}
	l.reserve(size)
}

// reserve moves the open record to another chunk if this one has no room for so many bytes more.
func (l *Log) reserve(size int) {
	if cap(l.chunk)-len(l.chunk) < size {
		open := l.chunk[l.start:]
		next := l.take(len(open), size)
		next = append(next, open...)
		if l.start > 0 {
			l.full = append(l.full, fullChunk{l.chunk[:l.start], l.appended})
		}
		l.chunk, l.start = next, 0
	}
	l.room = min(cap(l.chunk), l.start+max(l.partSize, len(l.chunk)-l.start+size))
}

// take returns an empty chunk for a record that has so many bytes already, and gets so many more. One that has grown may go on to.
func (m *memory) take(open, more int) []byte {
	if last := len(m.free) - 1; last >= 0 && cap(m.free[last]) >= open+more {
		chunk := m.free[last]
		m.free[last] = nil
		m.free = m.free[:last]
		return chunk[:0]
	}
	usual := min(max(2*cap(m.chunk), firstChunk), maxChunk)
	return make([]byte, 0, max(usual, 2*open+more))
}

// keep takes the open record over, which is sealed.
func (m *memory) keep(position uint64, bytes []byte, goesOn bool) {
	m.records = append(m.records, keptRecord{position, bytes, goesOn})
	m.kept += len(bytes)
	m.start = len(m.chunk)
}

// at returns the bytes of a record that is kept.
func (m *memory) at(position uint64) []byte { return m.records[position-m.records[0].position].bytes }

// release lets go of the records up to a position, and returns where the last whole Step among them ends, 0 if none does.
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

// rewind uses the present chunk from its start again.
func (m *memory) rewind() { m.chunk, m.start, m.room = m.chunk[:0], 0, 0 }

func (m *memory) reset() { *m = memory{} }

// Kept returns how many bytes of records are not persisted.
func (m *memory) Kept() int { return m.kept }

func (m *memory) check(persisted, appended uint64) error {
	kept, position := 0, persisted
	for i := range m.records {
		position++
		if m.records[i].position != position {
			return fmt.Errorf("shard: record %d is kept where %d is expected", m.records[i].position, position)
		}
		kept += len(m.records[i].bytes)
	}
	if position != appended || kept != m.kept {
		return fmt.Errorf("shard: records %d to %d of %d bytes are kept, expected up to %d of %d", persisted+1, position, kept, appended, m.kept)
	}
	return nil
}
