package datalog

import "github.com/ember-cluster/ember/core/wire"

// A replica logs a full sync as a rewrite with a gap, whose keys are ordinary mutations. Its old
// copy of the data thus stays in the log until the new one is whole, and a restart before then
// recovers the old one:
//
//	│ old copy … │ rewrite begins │ FlushAll │ mutations … │ rewrite ends │ entries …
//	└─ released ─┘                                            persisted ─┘

// gapKind is the optional second byte of a KindRewriteBegin with a gap. Earlier releases ignore it.
type gapKind byte

const (
	// missingMutations is the kind of a record without that byte.
	missingMutations gapKind = iota
	fullSync
	// These two are never on disk. A Lookahead puts them in place of fullSync.
	finishedFullSync
	unfinishedFullSync
)

func gapKindOf(begin *Record) gapKind {
	if begin.Kind != KindRewriteBegin || len(begin.Body) < 2 {
		return missingMutations
	}
	return gapKind(begin.Body[1])
}

// BeginFullSync starts a full sync, and abandons an unfinished rewrite or full sync. The caller
// then logs the records that are not keys, the deletion of all keys, and the new ones.
func (r *Rewrite) BeginFullSync() {
	r.logBegin(true, append(wire.AppendBool(nil, true), byte(fullSync)))
}

// InFullSync reports whether the log is between BeginFullSync and EndFullSync.
func (r *Rewrite) InFullSync() bool { return r.Running() && r.cursor == nil && r.ended == 0 }

// EndFullSync makes the present data replace the old copy, which is released once that is
// persisted.
func (r *Rewrite) EndFullSync() {
	if !r.InFullSync() {
		panic("shard: a full sync ends that has not begun")
	}
	r.logEnd()
	// The keys cannot be told from the writes that came between them.
	r.copied.add(min(int64(r.log.total)-r.start, r.space.Bytes()), r.space)
	r.pace.pay(r.log.total)
}

// Lookahead saves memory in a Replay. Without it, a replay holds both the old copy and the keys of
// a full sync until it finds out which of them count. The zero value is ready to use.
type Lookahead struct {
	// open are the positions of the full syncs since a rewrite last ended or was aborted.
	open []uint64
	// finished has the positions of those that a finished rewrite follows.
	finished map[uint64]bool
}

// BeginsFullSync reports whether an encoded record is one that Lookahead.Annotate changes.
func BeginsFullSync(data []byte) bool {
	if len(data) == 0 || Kind(data[0]) != KindRewriteBegin {
		return false
	}
	record, err := DecodeRecord(data)
	return err == nil && gapKindOf(&record) == fullSync
}

// Read takes the next record, in a pass over the whole log that precedes the calls of Annotate.
func (l *Lookahead) Read(position uint64, data []byte) {
	switch {
	case len(data) == 0:
	case BeginsFullSync(data):
		l.open = append(l.open, position)
	case Kind(data[0]) == KindRewriteAbort:
		l.open = nil
	case Kind(data[0]) == KindRewriteEnd:
		if l.finished == nil {
			l.finished = map[uint64]bool{}
		}
		for _, begun := range l.open {
			l.finished[begun] = true
		}
		l.open = nil
	}
}

// Annotate returns the record to replay in place of one that begins a full sync.
func (l *Lookahead) Annotate(position uint64, data []byte) []byte {
	kind := unfinishedFullSync
	if l.finished[position] {
		kind = finishedFullSync
	}
	record, _ := DecodeRecord(data) // BeginsFullSync has decoded it
	record.Body = append(wire.AppendBool(nil, true), byte(kind))
	return record.Append(nil)
}
