package keyspace

import (
	"slices"

	"github.com/ember-cluster/ember/core/internal/preempt"
)

// externalData holds a key or value that is stored outside the arena, because it would waste arena
// space and take too long to move during compaction.
type externalData struct {
	// key and value are nil if they are stored in the block.
	key, value []byte
}

// externalTable assigns indexes to externalData, so that blocks need no pointers.
type externalTable struct {
	entries pages[externalData]
	// free lists the indexes available for reuse.
	free pages[uint32]
	// bytes is the total capacity of all keys and values.
	bytes int64
	// keepFrom is the length from which setValue keeps a value instead of copying it, during
	// ApplyOwned. Otherwise it is 0.
	keepFrom int
	// sharers has the buffers that a string must not change, each identified by its first byte.
	// bytes counts a buffer for each string that uses it, because any change of one copies it.
	sharers map[*byte]sharing
	// allocated is the function of Space.OnAllocation, and peak the most that bytes has been
	// at a call of it.
	allocated func(buffer []byte)
	peak      int64
}

// sharing says who uses a string's buffer besides that string.
type sharing struct {
	// others counts the further strings.
	others int
	// frozen is set once Value.Frozen has returned the buffer.
	frozen bool
}

// frozenFrom is the length from which a copy of a string costs more than sending it separately.
// It must be at least the minKept of clientio, whose output queue would copy the string after all.
const frozenFrom = 32 << 10

// Frozen returns the text of a long string, or nil if the string is short. The Space never changes
// that text, so the caller may keep it. A later change of the string copies it first.
func (v Value) Frozen() []byte {
	if v.header.encoding() != external {
		return nil
	}
	text := v.text()
	if len(text) < v.store.scale.Of(frozenFrom) {
		return nil
	}
	users := v.store.outside.sharers[&text[0]]
	users.frozen = true
	v.store.outside.setSharing(text, users)
	return slices.Clip(text)
}

// ApplyOwned applies a mutation whose Value the Space may keep. It does so, instead of making a
// copy, for a string, element or stream entry that is most of Value. No other code may change that
// memory afterwards.
//
// The Space changes a kept string in place (Set, Append, Overwrite), so no other code may read it
// later either. It never changes an element or a stream entry, so others may go on reading those.
func (s *Space) ApplyOwned(m *Mutation) {
	s.store.outside.keepFrom = len(m.Value) - len(m.Value)/8
	s.ApplyBorrowed(m)
	s.store.outside.keepFrom = 0
}

// StoresElements reports whether mutations of this kind store elements or stream entries, which
// ApplyOwned keeps without ever changing them.
func (k MutationKind) StoresElements() bool {
	return k == Add || k == Insert || k == Replace || k == ChangeStream || k == Stage
}

func (o *externalTable) at(index uint32) *externalData { return o.entries.at(int(index)) }

// add allocates an empty externalData and returns its index.
func (o *externalTable) add() uint32 {
	if n := o.free.length; n > 0 {
		index := *o.free.at(n - 1)
		o.free.pop()
		return index
	}
	o.entries.push(externalData{})
	return uint32(o.entries.length - 1)
}

// release frees an index and its data.
func (o *externalTable) release(index uint32) {
	p := o.at(index)
	o.bytes -= p.memory()
	o.unshare(p.value)
	*p = externalData{}
	o.free.push(index)
}

// memory returns the size in bytes of the table and its data.
func (o *externalTable) memory() int64 {
	return o.bytes + int64(o.entries.room)*externalDataBytes + int64(o.free.room)*4
}

func (p *externalData) memory() int64 { return int64(cap(p.key) + cap(p.value)) }

// length returns the combined length of the key and value.
func (p *externalData) length() int64 { return int64(len(p.key) + len(p.value)) }

func (o *externalTable) setKey(index uint32, key []byte) {
	p := o.at(index)
	o.bytes -= p.memory()
	p.key = append([]byte(nil), key...)
	o.bytes += p.memory()
}

// setValue stores a copy of value. It reuses the old buffer unless that would be mostly empty.
func (o *externalTable) setValue(index uint32, value []byte) {
	p := o.at(index)
	o.bytes -= p.memory()
	if o.unshare(p.value) {
		p.value = nil
	}
	switch n := len(value); {
	case o.keepFrom > 0 && n >= o.keepFrom:
		p.value, o.keepFrom = value[:n:n], 0
	case cap(p.value) < n || cap(p.value) > 2*n:
		p.value = o.newCopy(value)
	default:
		p.value = preempt.Append(p.value[:0], value)
	}
	o.bytes += p.memory()
}

// share gives a new string the buffer of another one, which must not be empty.
func (o *externalTable) share(index uint32, value []byte) {
	users := o.sharers[&value[0]]
	users.others++
	o.setSharing(value, users)
	o.at(index).value = value
	o.bytes += int64(cap(value))
}

func (o *externalTable) setSharing(value []byte, users sharing) {
	switch {
	case users == sharing{}:
		delete(o.sharers, &value[0])
	case o.sharers == nil:
		o.sharers = map[*byte]sharing{&value[0]: users}
	default:
		o.sharers[&value[0]] = users
	}
}

// unshare is called when a string gives up its buffer. It reports whether the buffer may still be
// in use.
func (o *externalTable) unshare(value []byte) bool {
	if len(o.sharers) == 0 || len(value) == 0 {
		return false
	}
	users, shared := o.sharers[&value[0]]
	if users.others > 0 {
		users.others--
		o.setSharing(value, users)
	} else if shared {
		delete(o.sharers, &value[0])
	}
	return shared
}

// hasRoom reports whether a string can grow in place. That does not disturb a frozen text, which
// ends where the string did.
func (o *externalTable) hasRoom(value []byte, added int) bool {
	return len(value) > 0 && added <= cap(value)-len(value) && o.sharers[&value[0]].others == 0
}

// own gives a string a buffer of its own, so that it can change in place.
func (o *externalTable) own(index uint32) {
	if p := o.at(index); o.unshare(p.value) {
		o.bytes -= p.memory()
		p.value = exactCopy(p.value)
		o.bytes += p.memory()
	}
}

// reportedFrom is the size of the table from which it reports the memory that it takes.
const reportedFrom = 16 << 20

// newCopy is exactCopy for a value that the table is about to count. If the table has never been so
// large, the memory is probably new to the process, so it is reported before its first use.
func (o *externalTable) newCopy(value []byte) []byte {
	if o.allocated == nil || o.bytes <= max(o.peak, reportedFrom) {
		return exactCopy(value)
	}
	o.peak = o.bytes
	buffer := make([]byte, len(value))
	o.allocated(buffer)
	return preempt.Append(buffer[:0], value)
}

// exactCopy returns a copy without spare capacity.
func exactCopy(value []byte) []byte {
	if len(value) > preempt.Piece {
		return preempt.Append(make([]byte, 0, len(value)), value)
	}
	copied := make([]byte, len(value)) // the compiler does not clear memory that a copy then fills
	copy(copied, value)
	return copied
}

// dropValue frees a value that is moving into the block.
func (o *externalTable) dropValue(index uint32) {
	p := o.at(index)
	o.bytes -= int64(cap(p.value))
	o.unshare(p.value)
	p.value = nil
}

// appendValue appends two strings and then the given number of zero bytes to a value.
func (o *externalTable) appendValue(index uint32, first, second []byte, zeros int) {
	p := o.at(index)
	o.bytes -= p.memory()
	added := len(first) + len(second) + zeros
	if added > 0 && !o.hasRoom(p.value, added) && o.unshare(p.value) {
		p.value = slices.Clip(p.value) // appending then copies it
	}
	if p.value == nil && zeros > 0 {
		// Memory fresh from the OS is already zero, so this can avoid clearing it.
		p.value = make([]byte, added)
		copy(p.value[copy(p.value, first):], second)
	} else {
		// The compiler extends the slice in place, without allocating the zeros.
		p.value = append(preempt.Append(append(p.value, first...), second), make([]byte, zeros)...)
	}
	o.bytes += p.memory()
}
