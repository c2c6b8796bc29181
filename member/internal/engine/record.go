package engine

import (
	"bytes"
	"hash/crc32"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// A record is one change of a shard's state. The entries of the shard's log and the pages of a full
// sync are sequences of records:
//
//	kind (1) │ slot (2) │ length (uvarint) │ data │ in a write, the checksum of its result (4)
//
// Members of two releases exchange them during an upgrade, so a kind never changes.
type record struct {
	kind recordKind
	slot slots.Slot
	data []byte
	// checksum is that of the primary's result for a write.
	checksum uint32
}

type recordKind uint8

const (
	writeRecord   recordKind = iota + 1 // Apply the data
	dropRecord                          // Drop the slot, and forget its parts
	partRecord                          // the data are the next part of the slot's export
	importRecord                        // replace the slot's state by its parts
	labelRecord                         // the data are new labels, or a provenance
	arrivedRecord                       // the data are slots that a full sync has completed
	wholeRecord                         // the data are the two sets of wholeCopies; only with Options.Durable
)

// hasSlot reports whether the records of a kind change the state of their slot.
func (k recordKind) hasSlot() bool { return k <= importRecord }

// maxRecordData bounds the data of any record.
const maxRecordData = 1 << 20

func checksumOf(result []byte) uint32 { return crc32.ChecksumIEEE(result) }

func (r *record) append(dst []byte) []byte {
	dst = wire.AppendUint16(append(dst, byte(r.kind)), uint16(r.slot))
	dst = wire.AppendPrefixed(dst, r.data)
	if r.kind == writeRecord {
		dst = wire.AppendUint32(dst, r.checksum)
	}
	return dst
}

// readRecord decodes the next record, whose data are borrowed.
func readRecord(in *wire.Reader) (r record, err error) {
	r = record{kind: recordKind(in.Uint8()), slot: slots.Slot(in.Uint16()), data: in.Prefixed(maxRecordData)}
	if r.kind == writeRecord {
		r.checksum = in.Uint32()
	}
	isKnown := r.kind >= writeRecord && r.kind <= wholeRecord
	if in.Err() == nil && (!isKnown || !r.slot.Valid()) {
		in.Fail(wire.Malformed)
	}
	return r, in.Err()
}

func newDropRecords(set slots.Set) (drops []record) {
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		drops = append(drops, record{kind: dropRecord, slot: slot})
	}
	return drops
}

// newLabelRecord returns the record for a call of copies.replace.
func newLabelRecord(set slots.Set, from copies) record {
	var encoded [][]byte
	for epoch, labeled := range from {
		if both := labeled.Intersect(set); !both.Empty() {
			name := wire.AppendUvarint(wire.AppendUvarint(nil, epoch.Generation), epoch.Number)
			encoded = append(encoded, appendSet(name, both))
		}
	}
	slices.SortFunc(encoded, bytes.Compare)
	return record{kind: labelRecord, data: append(appendSet(nil, set), bytes.Join(encoded, nil)...)}
}

// readLabelRecord returns the arguments of newLabelRecord.
func readLabelRecord(data []byte) (set slots.Set, from copies, err error) {
	in := wire.NewReader(data)
	set, from = readSet(&in), copies{}
	for in.Err() == nil && in.Len() > 0 {
		epoch := slots.Epoch{Generation: in.Uvarint(), Number: in.Uvarint()}
		*from.of(epoch) = readSet(&in)
	}
	return set, from, in.Err()
}

func newWholeRecord(whole wholeCopies) record {
	return record{kind: wholeRecord, data: appendSet(appendSet(nil, whole.served), whole.imported)}
}

// appendArrived appends the record that completes some slots.
func appendArrived(dst []byte, arrived slots.Set) []byte {
	r := record{kind: arrivedRecord, data: appendSet(nil, arrived)}
	return r.append(dst)
}

func appendSet(dst []byte, set slots.Set) []byte { return wire.AppendPrefixed(dst, set.Append(nil)) }

func readSet(in *wire.Reader) slots.Set {
	set, err := slots.ParseSet(string(in.Prefixed(maxRecordData)))
	if err != nil && in.Err() == nil {
		in.Fail(wire.Malformed)
	}
	return set
}

// A partWriter turns a slot's export into records.
type partWriter struct {
	slot slots.Slot
	// size is the most bytes in a part.
	size int
	// emit takes the next records, and may keep them.
	emit func(...record) error
	// onWrite, if not nil, is called for each Write.
	onWrite func()

	part    []byte
	written bool
}

func (w *partWriter) Write(data []byte) (written int, err error) {
	if w.onWrite != nil {
		w.onWrite()
	}
	for err == nil && written < len(data) {
		fits := min(len(data)-written, w.size-len(w.part))
		w.part = append(w.part, data[written:written+fits]...)
		w.written = true
		written += fits
		if len(w.part) == w.size {
			err = w.emit(w.takePart())
		}
	}
	return written, err
}

func (w *partWriter) takePart() record {
	part := record{kind: partRecord, slot: w.slot, data: w.part}
	w.part = nil
	return part
}

// finish emits the last records, unless the export is empty.
func (w *partWriter) finish() error {
	if !w.written {
		return nil
	}
	return w.emit(w.takePart(), record{kind: importRecord, slot: w.slot})
}
