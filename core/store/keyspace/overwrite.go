package keyspace

import (
	"github.com/ember-cluster/ember/core/internal/preempt"
	"github.com/ember-cluster/ember/core/wire"
)

// Overwrite exists so that changing one bit of a 512 MiB string does not write 512 MiB to the log
// and to every replica, as a Set would.

// decodeOffset decodes the offset of an Overwrite whose value has the given length. It rejects an
// offset that would exceed maxText, so that Apply never allocates such a string.
func decodeOffset(reader *wire.Reader, length int) uint32 {
	offset := reader.Uvarint()
	if offset > uint64(maxText-length) {
		reader.Fail(wire.TooLarge)
		return 0
	}
	return uint32(offset)
}

// overwrite applies an Overwrite. It pads the string with zeros if necessary and then writes in
// place. Like extend, it never stores the result as an integer.
func (s *Space) overwrite(e *Mutation) {
	offset := int(e.Offset)
	var old Value
	_, p, found := s.find(e.Slot, e.Key)
	if found {
		old = s.store.value(*p.reference())
		if old.Type() != String {
			return
		}
	}
	switch end := offset + len(e.Value); {
	case !found && offset == 0 && s.store.outside.keepFrom > 0:
		s.extend(e, 0) // it keeps the Value, which the copy below then leaves as it is
		_, p, _ = s.find(e.Slot, e.Key)
	case !found || old.isInteger() || end > old.Len():
		s.extend(&Mutation{Kind: Append, Slot: e.Slot, Key: e.Key}, max(end-old.Len(), 0))
		_, p, _ = s.find(e.Slot, e.Key)
	default:
		s.recordUse(*p.reference())
	}
	ref := *p.reference()
	b := s.store.arena.at(ref)
	b.setHeader(b.header() | headerGrown)
	if h := b.header(); h.encoding() == external {
		s.store.outside.own(b.index(h))
	}
	preempt.Append(s.store.value(ref).text()[:offset], e.Value) // in place, because there is room
}
