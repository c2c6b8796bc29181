package keyspace

import (
	"fmt"
	"math"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// MutationKind identifies what a Mutation does. The values are part of the binary encoding.
type MutationKind uint8

const (
	// Set replaces Key's value with Value and its expiry time with ExpireAt.
	Set MutationKind = 1
	// Append appends Value to the string at Key, creating it if necessary. It keeps the expiry
	// time.
	Append MutationKind = 2
	// Delete removes Key.
	Delete MutationKind = 3
	// ExpireAt sets Key's expiry time to ExpireAt.
	ExpireAt MutationKind = 4
	// Persist removes Key's expiry time.
	Persist MutationKind = 5
	// FlushSlot removes all keys of Slot.
	FlushSlot MutationKind = 6
	// FlushAll removes all keys.
	FlushAll MutationKind = 7
	// Overwrite writes Value into the string at Key, starting at Offset. It creates the string and
	// pads it with zero bytes if necessary, and keeps the expiry time.
	Overwrite MutationKind = 8
	// Add adds elements to the hash, set or sorted set at Key, creating it if necessary. Build the
	// Value with BeginAdd, AppendScore and AppendElement.
	Add MutationKind = 9
	// Remove removes fields or members from the hash, set or sorted set at Key.
	Remove MutationKind = 10
	// Insert inserts elements before index Offset of the list at Key, creating it if necessary.
	Insert MutationKind = 11
	// Cut removes Count elements from the list at Key, starting at index Offset.
	Cut MutationKind = 12
	// Replace sets the element at index Offset of the list at Key to Value.
	Replace MutationKind = 13
	// Rename renames Key to Value, which is in the slot Destination. The destination's old value is
	// deleted even if Key does not exist.
	Rename MutationKind = 14
	// ExpireFields sets or clears the expiry times of fields of the hash at Key; see AddFieldTime.
	// An Add clears the expiry times of its fields.
	ExpireFields MutationKind = 16
	// Copy copies the collection at Key to the key Value, which is in the slot Destination. The
	// destination's old value is deleted even if Key does not exist.
	Copy MutationKind = 17
	// ChangeStream applies the records in Value to the stream at Key; see StreamChange.
	ChangeStream MutationKind = 20
	// SetLibraries replaces all function libraries with Value. It has no key, and FlushAll keeps
	// the libraries.
	SetLibraries MutationKind = 21
	// RemoveRange removes a range of members from the sorted set at Key. Build the Value with
	// AppendEnd.
	RemoveRange MutationKind = 22
	// SetLabels changes the labels of slots, and no key. Build it with a LabelChange.
	SetLabels MutationKind = 23
	// SetFloor sets the expiry floor to ExpireAt, or clears it if that is 0; see Space.Floor. It
	// has no key.
	SetFloor MutationKind = 24
	// SwapDatabases changes which slots two databases use, and no key. Build it with Space.Swap.
	SwapDatabases MutationKind = 25
	// Stage applies the mutations in Value to the staged value with the name Key, and changes no
	// key; see StageOf.
	Stage MutationKind = 26
	// Publish moves the staged value with the name Value to Key, with its expiry times. ExpireAt
	// is the earliest of them, or 0. Key's old value is deleted even if nothing is staged.
	Publish MutationKind = 27
	// PutLibrary adds the function library with the code Value, or replaces the one of the same
	// name.
	PutLibrary MutationKind = 28
	// DeleteLibrary removes the function library with the name Value.
	DeleteLibrary MutationKind = 29
)

// Mutation is one change to the data: the result of a command, not the command itself. It depends
// on no clock and no randomness, so it has the same result wherever it is applied to the same data.
type Mutation struct {
	Kind MutationKind
	// Standalone is set in standalone mode, where the slot of a key is that of its database.
	Standalone bool
	// Slot is the key's slot in a mutation of a key, the slot to flush in FlushSlot, and 0 in
	// FlushAll.
	Slot slots.Slot
	// directed is set by SetDestination, and destination is its argument.
	directed    bool
	destination slots.Slot
	Key, Value  []byte
	// Offset is a byte offset in Overwrite, where Offset+len(Value) must not exceed
	// MaxStringLength. In list mutations it is an element index.
	Offset uint32
	// Count is the number of elements that Cut removes.
	Count uint32
	// ExpireAt is the key's expiry time in Unix milliseconds. It is positive, except that 0 in a
	// Set means no expiry. In ExpireFields and Stage it is the earliest time in Value, or 0 if
	// there is none, and is not encoded.
	ExpireAt int64
}

// SetDestination turns a Rename or Copy into its directed form, which only a cluster of format
// level 5 may log. A directed Copy also copies a string.
//
// The slot may differ from Slot only in standalone mode. Value must then not share its memory with
// Key or with a prefetched key, because the Space recognizes those by their address.
func (e *Mutation) SetDestination(slot slots.Slot) { e.directed, e.destination = true, slot }

// Destination returns the slot of the key Value of a Rename or Copy.
func (e *Mutation) Destination() slots.Slot {
	if e.directed {
		return e.destination
	}
	return e.Slot
}

// Append appends the mutation's binary encoding to dst. The encoding has the fields that the kind
// uses, in this order:
//
//	┌──────┬──────────────┬──────────────┬──────────┬────────┬─────────┬─────────┐
//	│ kind │ key          │ value        │ expiry   │ slot   │ offset  │ count   │
//	│ 1 B  │ length, data │ length, data │ uvarint  │ 2 B    │ uvarint │ uvarint │
//	└──────┴──────────────┴──────────────┴──────────┴────────┴─────────┴─────────┘
//
//	Set, Publish                         key, value, expiry
//	Delete, Persist                      key
//	ExpireAt                             key, expiry
//	Overwrite, Insert, Replace           key, value, offset
//	Cut                                  key, offset, count
//	FlushSlot                            slot
//	FlushAll                             none
//	SetLibraries, SetLabels              value
//	PutLibrary, DeleteLibrary            value
//	SwapDatabases                        value
//	SetFloor                             expiry
//	all others                           key, value
//
// In cluster mode a key's slot is not encoded. The decoder computes it, so the two cannot disagree.
// In standalone mode the kind has standaloneBit set, and a mutation with a key ends with its slot
// as a uvarint. A directed Rename or Copy has directedBit set, and in standalone mode the slot of
// its destination follows as another uvarint.
func (e *Mutation) Append(dst []byte) []byte {
	if e.Kind == Set && len(e.Key)|len(e.Value) < 0x80 && e.ExpireAt == 0 && !e.Standalone {
		// Fast path for the common case, in which every number takes one byte.
		dst = append(append(dst, byte(Set), byte(len(e.Key))), e.Key...)
		return append(append(append(dst, byte(len(e.Value))), e.Value...), 0)
	}
	dst = append(dst, e.kindByte())
	if e.Kind.hasKey() {
		dst = AppendElement(dst, e.Key)
	}
	if e.Kind.hasValue() {
		dst = AppendElement(dst, e.Value)
	}
	if e.Kind.hasExpiry() {
		dst = wire.AppendUvarint(dst, uint64(e.ExpireAt))
	}
	if e.Kind == FlushSlot {
		dst = wire.AppendUint16(dst, uint16(e.Slot))
	}
	if e.Kind.hasOffset() {
		dst = wire.AppendUvarint(dst, uint64(e.Offset))
	}
	if e.Kind == Cut {
		dst = wire.AppendUvarint(dst, uint64(e.Count))
	}
	return e.appendSlot(dst)
}

// The flags in the first byte of a mutation.
const (
	standaloneBit = 0x80
	directedBit   = 0x40
)

func (e *Mutation) kindByte() byte {
	first := byte(e.Kind)
	if e.Standalone {
		first |= standaloneBit
	}
	if e.directed {
		first |= directedBit
	}
	return first
}

// appendSlot ends the encoding.
func (e *Mutation) appendSlot(dst []byte) []byte {
	if e.Standalone && e.Kind.hasKey() {
		return e.appendDatabaseSlots(dst)
	}
	return dst
}

func (e *Mutation) appendDatabaseSlots(dst []byte) []byte {
	dst = wire.AppendUvarint(dst, uint64(e.Slot))
	if e.directed {
		dst = wire.AppendUvarint(dst, uint64(e.destination))
	}
	return dst
}

// IsMetadata reports whether mutations of this kind change no key.
func (k MutationKind) IsMetadata() bool {
	switch k {
	case SetLibraries, PutLibrary, DeleteLibrary, SetLabels, SetFloor, SwapDatabases, Stage:
		return true
	}
	return false
}

// The fields of a mutation's encoding. Every kind that exists has withKind.
const (
	withKind = 1 << iota
	withKey
	withValue
	withExpiry
	withOffset

	withKeyAndValue = withKind | withKey | withValue
)

// encodings lists the fields of each kind, except for the slot of FlushSlot and the count of Cut.
var encodings = [math.MaxUint8 + 1]uint8{
	Set:          withKeyAndValue | withExpiry,
	Append:       withKeyAndValue,
	Delete:       withKind | withKey,
	ExpireAt:     withKind | withKey | withExpiry,
	Persist:      withKind | withKey,
	FlushSlot:    withKind,
	FlushAll:     withKind,
	Overwrite:    withKeyAndValue | withOffset,
	Add:          withKeyAndValue,
	Remove:       withKeyAndValue,
	Insert:       withKeyAndValue | withOffset,
	Cut:          withKind | withKey | withOffset,
	Replace:      withKeyAndValue | withOffset,
	Rename:       withKeyAndValue,
	ExpireFields: withKeyAndValue,
	Copy:         withKeyAndValue,
	ChangeStream: withKeyAndValue,
	SetLibraries: withKind | withValue,
	RemoveRange:  withKeyAndValue,
	SetLabels:    withKind | withValue,
	SetFloor:     withKind | withExpiry,

	SwapDatabases: withKind | withValue,
	Stage:         withKeyAndValue,
	Publish:       withKeyAndValue | withExpiry,
	PutLibrary:    withKind | withValue,
	DeleteLibrary: withKind | withValue,
}

func (k MutationKind) hasKey() bool    { return encodings[k]&withKey != 0 }
func (k MutationKind) hasValue() bool  { return encodings[k]&withValue != 0 }
func (k MutationKind) hasOffset() bool { return encodings[k]&withOffset != 0 }
func (k MutationKind) hasExpiry() bool { return encodings[k]&withExpiry != 0 }

func (k MutationKind) hasDestination() bool { return k == Rename || k == Copy }

// DecodeMutation decodes the mutation at the start of data and returns its encoded size. Key and
// Value alias data. Any error is a *wire.Error.
func DecodeMutation(data []byte) (e Mutation, size int, err error) {
	reader := wire.NewReader(data)
	first := reader.Uint8()
	e.Kind = MutationKind(first &^ (standaloneBit | directedBit))
	e.Standalone, e.directed = first&standaloneBit != 0, first&directedBit != 0
	if encodings[e.Kind] == 0 || e.directed && !e.Kind.hasDestination() {
		reader.Fail(wire.Malformed)
	}
	if e.Kind.hasKey() {
		if e.Key = reader.Prefixed(maxText); !e.Standalone {
			e.Slot = slots.Of(e.Key)
		}
	}
	if e.Kind.hasValue() {
		most := maxText
		switch e.Kind {
		case Add, Remove, Insert, ExpireFields, ChangeStream, RemoveRange:
			most = maxElements
		case Stage:
			most = maxStaged
		}
		e.Value = reader.Prefixed(most)
	}
	if e.Kind.hasExpiry() {
		at := reader.Uvarint()
		if at > math.MaxInt64 || at == 0 && e.Kind == ExpireAt {
			reader.Fail(wire.Malformed)
		}
		e.ExpireAt = int64(at)
	}
	if e.Kind == FlushSlot {
		e.Slot = slots.Slot(reader.Uint16())
		if !e.Slot.Valid() {
			reader.Fail(wire.Malformed)
		}
	}
	switch e.Kind {
	case Overwrite:
		e.Offset = decodeOffset(&reader, len(e.Value))
	case Add, Remove, Insert, Cut, Replace, Rename, ExpireFields, Copy, RemoveRange:
		e.decodeChange(&reader)
	case ChangeStream:
		checkStream(&e, &reader)
	case Stage:
		e.readStaged(&reader)
	case SetLabels:
		if _, err := decodeLabelChange(e.Value); err != nil {
			reader.Fail(wire.Malformed)
		}
	case SwapDatabases:
		if _, _, ok := decodeSwap(e.Value); !ok || !e.Standalone {
			reader.Fail(wire.Malformed)
		}
	}
	if e.Standalone && e.Kind.hasKey() {
		e.Slot = decodeDatabaseSlot(&reader)
	}
	if e.directed {
		e.destination = e.Slot
		if e.Standalone {
			e.destination = decodeDatabaseSlot(&reader)
		}
	}
	if err := reader.Err(); err != nil {
		return Mutation{}, 0, err
	}
	return e, len(data) - reader.Len(), nil
}

func decodeDatabaseSlot(reader *wire.Reader) slots.Slot {
	slot := reader.Uvarint()
	if slot >= MaxDatabases {
		reader.Fail(wire.Malformed)
	}
	return slots.Slot(slot)
}

// String formats the mutation for traces and tests.
func (e Mutation) String() string {
	text := fmt.Sprintf("slot %d", e.Slot)
	switch e.Kind {
	case Set:
		text = fmt.Sprintf("set %q %q", e.Key, e.Value)
	case Append:
		text = fmt.Sprintf("append %q %q", e.Key, e.Value)
	case Overwrite:
		text = fmt.Sprintf("overwrite %q %q from %d", e.Key, e.Value, e.Offset)
	case Delete:
		text = fmt.Sprintf("delete %q", e.Key)
	case ExpireAt:
		text = fmt.Sprintf("expire %q", e.Key)
	case Persist:
		text = fmt.Sprintf("persist %q", e.Key)
	case Add, Remove, Insert, Cut, Replace, Rename, ExpireFields, Copy, RemoveRange:
		text = e.describeChange()
	case ChangeStream:
		text = e.describeStream()
	case FlushSlot:
		text = fmt.Sprintf("flush slot %d", e.Slot)
	case FlushAll:
		text = "flush all"
	case SetLabels:
		text = e.describeLabels()
	case SetLibraries:
		text = fmt.Sprintf("set libraries %q", e.Value)
	case PutLibrary:
		text = fmt.Sprintf("put library %q", e.Value)
	case DeleteLibrary:
		text = fmt.Sprintf("delete library %q", e.Value)
	case SetFloor:
		text = "set floor"
	case SwapDatabases:
		text = e.describeSwap()
	case Stage:
		text = fmt.Sprintf("stage %q, %d bytes", e.Key, len(e.Value))
	case Publish:
		text = fmt.Sprintf("publish %q as %q", e.Value, e.Key)
	}
	if e.Standalone && e.Kind.hasKey() {
		text += fmt.Sprintf(" in slot %d", e.Slot)
	}
	if e.directed {
		text += fmt.Sprintf(" into slot %d", e.destination)
	}
	if e.ExpireAt != 0 {
		text += fmt.Sprintf(" at %d", e.ExpireAt)
	}
	return text
}
