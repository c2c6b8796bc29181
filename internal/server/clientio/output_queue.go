package clientio

import "bytes"

// outputQueue holds a client's unwritten output in chunks. A large immutable piece is queued
// without copying. Everything else is copied, and small pieces share a chunk.
type outputQueue struct {
	chunks [][]byte
	// written is the number of bytes of the first chunk that have been written.
	written int
	// size is the number of unwritten bytes.
	size int
	// open is set if the queue owns the last chunk and may append to it.
	open bool
}

const (
	// minKept is the smallest piece queued without a copy. A smaller one would pin more memory than
	// it saves.
	minKept = 32 << 10
	// maxChunk limits the growth of a shared chunk.
	maxChunk = 256 << 10
	// maxWrite limits the bytes written to one client before the others get a turn.
	maxWrite = 1 << 20
	// maxKeptQueue limits the memory that an empty queue retains.
	maxKeptQueue = 16 << 10
)

// add queues piece. If kept is set, the caller never modifies it again.
func (q *outputQueue) add(piece []byte, kept bool) {
	q.size += len(piece)
	last := len(q.chunks) - 1
	switch {
	case kept && len(piece) >= minKept:
		if q.open && len(q.chunks[last]) == 0 {
			q.chunks = q.chunks[:last]
		}
		q.chunks = append(q.chunks, piece)
		q.open = false
	case q.open && (len(q.chunks[last]) == 0 || len(q.chunks[last])+len(piece) <= maxChunk):
		q.chunks[last] = append(q.chunks[last], piece...)
	default:
		q.chunks = append(q.chunks, bytes.Clone(piece))
		q.open = true
	}
}

// first returns the bytes to be written next. It is empty only if the queue is.
func (q *outputQueue) first() []byte {
	if q.size == 0 {
		return nil
	}
	return q.chunks[0][q.written:]
}

// advance records that n bytes were written.
func (q *outputQueue) advance(n int) {
	q.written += n
	q.size -= n
	if q.size == 0 {
		q.clear()
		return
	}
	for q.written >= len(q.chunks[0]) {
		q.written -= len(q.chunks[0])
		q.chunks[0] = nil
		q.chunks = q.chunks[1:]
	}
}

// take removes and returns all chunks.
func (q *outputQueue) take() [][]byte {
	if q.size == 0 {
		return nil
	}
	chunks := q.chunks
	chunks[0] = chunks[0][q.written:]
	*q = outputQueue{}
	return chunks
}

// clear drops everything.
func (q *outputQueue) clear() {
	last := len(q.chunks) - 1
	if q.open && cap(q.chunks[last]) <= maxKeptQueue {
		q.chunks[0] = q.chunks[last][:0]
		clear(q.chunks[1:])
		*q = outputQueue{chunks: q.chunks[:1], open: true}
		return
	}
	*q = outputQueue{}
}
