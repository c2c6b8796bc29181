package engine

import (
	"fmt"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A provenance says which code has written a shard's state, and when. It is part of that state, so
// it is in entries, full syncs, rewrites and backups. Both fields only rise. They are 0 if unknown.
//
// Its record is a labelRecord that labels no slot, which release 0.8.0 accepts and ignores:
//
//	slot 1; data: an empty set │ writtenAt │ version │ an empty set
type provenance struct {
	// version is the highest View.LowestVersion under which a primary has appended an entry.
	version uint16
	// writtenAt is the wall time, in milliseconds, of the first entry of the last primary that has
	// appended one. It is later than that of any earlier primary in the same history, whatever their clocks say.
	writtenAt uint64
}

// provenanceSlot tells the record of a provenance from other label records, whose slot is 0.
const provenanceSlot = 1

func (r *record) isProvenance() bool { return r.kind == labelRecord && r.slot == provenanceSlot }

func (p provenance) record() record {
	data := appendSet(nil, noSlots)
	data = wire.AppendUvarint(data, p.writtenAt)
	data = wire.AppendUvarint(data, uint64(p.version))
	return record{kind: labelRecord, slot: provenanceSlot, data: appendSet(data, noSlots)}
}

// take raises p to the provenance in a record.
func (p *provenance) take(r record) error {
	in := wire.NewReader(r.data)
	readSet(&in)
	p.writtenAt = max(p.writtenAt, in.Uvarint())
	p.version = max(p.version, uint16(in.Uvarint()))
	readSet(&in)
	return in.Finish()
}

// A versionError means that a state may have entries or exports that the service does not understand.
type versionError struct{ own, needed uint16 }

func (e *versionError) Error() string {
	return fmt.Sprintf("Options.Version is %d, but the shard's state was written under version %d, and older code would "+
		"misread it: run version %d or later", e.own, e.needed, e.needed)
}

// takeProvenance applies such a record. It precedes the records that it describes.
func (r *replicator) takeProvenance(next record) error {
	if err := r.provenance.take(next); err != nil {
		return err
	}
	if own, needed := r.local.version, r.provenance.version; own < needed {
		return &versionError{own, needed}
	}
	return nil
}

// appendProvenance begins an entry with the provenance, if the entry changes that.
func (r *replicator) appendProvenance(entry []byte) []byte {
	l, next := r.local, r.provenance
	if r.datedTerm != r.term {
		r.datedTerm = r.term
		next.writtenAt = max(uint64(max(l.at.Wall, 0)), next.writtenAt+1)
	}
	if next.version < l.version {
		// The view may still have the version of this member's last boot.
		next.version = max(next.version, min(l.view.LowestVersion(), l.version))
	}
	if next == r.provenance {
		return entry
	}
	r.provenance = next
	changed := next.record()
	return changed.append(entry)
}

// isUnderstoodBy reports whether all members of a shard have the version that the state needs.
func (r *replicator) isUnderstoodBy(shard topology.ShardID) bool {
	for _, n := range r.local.node.State().Nodes() {
		if n.Shard == shard && entryOf(&n).version < r.provenance.version {
			return false
		}
	}
	return true
}
