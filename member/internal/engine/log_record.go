package engine

import (
	"errors"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A logRecord is a record of the data log. The log has the shard's entries, and between them the
// pages of snapshots. A snapshot comes from the primary in a full sync, or from Export in a rewrite:
//
//	… entry │ begin │ pending │ page │ entry │ page │ end │ entry │ header │ entry …
//	        └─ a restart replays the log from the last snapshot that has its end
//
// A record begins with its kind and a position. All numbers are uvarints:
//
//	header, rewrite, full sync   kind │ position │ cluster (16) │ shard (20) │ boot │ since │ data
//	entry, pending entry         kind │ position │ the position before │ commit point │ data
//	page, end                    kind │ position │ data
//
// Every later release reads these, so a kind never changes.
type logRecord struct {
	kind logKind
	// at is the position after an entry. In a snapshot it is that of the state.
	at     replication.Position
	header logHeader
	// after is the position before an entry. The entry replaces any others that follow it.
	after replication.Position
	// committed is the commit point when the entry was logged. No entry up to there is replaced.
	committed uint64
	// data are records of the shard's state; see record.
	data []byte
}

type logKind uint8

const (
	headerKind   logKind = iota + 1 // a boot begins, or a cluster adopts a restored state
	rewriteKind                     // begins a snapshot of the state that the log has
	fullSyncKind                    // begins a snapshot of another state, which later entries continue
	pageKind
	endKind // completes the snapshot that began last
	entryKind
	pendingKind // repeats an entry that precedes a rewrite, and that the state lacked then
)

// A logHeader says whose state a log has.
type logHeader struct {
	// cluster and shard are zero in a log that Restore has written.
	cluster wire.ClusterID
	shard   topology.ShardID
	// boot is the boot that wrote the header, and since its replication.Start.Since. Both are 0 in a backup.
	boot, since uint64
}

// maxLogHeader bounds a record without its data.
const maxLogHeader = 80

var errLogKind = errors.New("a later release has written it")

func (k logKind) hasHeader() bool { return k <= fullSyncKind }
func (k logKind) isEntry() bool   { return k >= entryKind }

func (r *logRecord) encode() []byte {
	out := append(make([]byte, 0, maxLogHeader+len(r.data)), byte(r.kind))
	out = appendPosition(out, r.at)
	switch h := &r.header; {
	case r.kind.hasHeader():
		out = append(append(out, h.cluster[:]...), h.shard[:]...)
		out = wire.AppendUvarint(wire.AppendUvarint(out, h.boot), h.since)
	case r.kind.isEntry():
		out = wire.AppendUvarint(appendPosition(out, r.after), r.committed)
	}
	return append(out, r.data...)
}

// decodeLogRecord returns a record whose data are borrowed.
func decodeLogRecord(encoded []byte) (r logRecord, err error) {
	in := wire.NewReader(encoded)
	r.kind = logKind(in.Uint8())
	r.at = readPosition(&in)
	switch h := &r.header; {
	case r.kind < headerKind || r.kind > pendingKind:
		return r, errLogKind
	case r.kind.hasHeader():
		h.cluster = in.ClusterID()
		copy(h.shard[:], in.Bytes(len(h.shard)))
		h.boot = in.Uvarint()
		h.since = in.Uvarint()
	case r.kind.isEntry():
		r.after = readPosition(&in)
		r.committed = in.Uvarint()
	}
	r.data = in.Bytes(in.Len())
	return r, in.Err()
}

func appendPosition(dst []byte, p replication.Position) []byte {
	return wire.AppendUvarint(wire.AppendUvarint(dst, p.Epoch), p.Number)
}

func readPosition(in *wire.Reader) replication.Position {
	return replication.Position{Epoch: in.Uvarint(), Number: in.Uvarint()}
}
