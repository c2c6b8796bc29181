package datalog

import (
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
)

// WriteShared is Write for a mutation with a key and a large Value, whose memory the log shares
// with the caller to save a copy.
//
// If buffer ends with the Value and has enough room before it and spare capacity after it, the log
// builds its record there. It then owns all of the buffer, but never changes the Value. The buffer
// may be nil.
//
// If the Value is most of a chunk that the log never reuses, WriteShared returns it as it lies in
// that chunk, and otherwise nil. The caller may keep those bytes, but must not change them.
func (l *Log) WriteShared(e *keyspace.Mutation, buffer []byte) (shared []byte, waits bool) {
	// The binary form is head, Value and trailer.
	bare := *e
	bare.Value = nil
	head := 1 + len(wire.AppendPrefixed(nil, e.Key))
	trailer := len(bare.Append(nil)) - head - 1
	head += len(wire.AppendUvarint(nil, uint64(len(e.Value))))

	start := len(buffer) - len(e.Value) - head
	if len(e.Value) > maxChunk && start >= maxHeader && cap(buffer)-len(buffer) >= maxMutationOverhead {
		l.adopt(buffer, start)
	}
	waits = l.Write(e) // in an adopted buffer, this copies the Value onto itself
	if end := len(l.chunk) - trailer; cap(l.chunk) > maxChunk && cap(l.chunk)-len(e.Value) <= len(e.Value)/8 {
		shared = l.chunk[end-len(e.Value) : end : end]
	}
	return shared, waits
}

// adopt makes buffer the chunk, with an open record whose next mutation goes to offset start. It
// overwrites up to maxHeader bytes before start with the record's header. The step's earlier
// mutations stay in the old chunk, as an earlier part.
func (l *Log) adopt(buffer []byte, start int) {
	header := Record{Kind: KindMutations, Continues: len(l.chunk) > l.start, Epoch: l.epoch, First: l.next}
	if header.Continues {
		l.seal(true)
	}
	if l.start > 0 {
		l.full = append(l.full, fullChunk{l.chunk, l.appended})
	}
	start -= len(header.Append(nil))
	l.chunk = header.Append(buffer[start:start])
	l.start = 0
	l.room = cap(l.chunk)
}
