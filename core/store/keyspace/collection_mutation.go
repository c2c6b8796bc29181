package keyspace

import (
	"fmt"
	"math"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// decodeChange decodes the fields that follow the Value of a collection mutation, Rename or Copy,
// and validates the Value.
func (e *Mutation) decodeChange(reader *wire.Reader) {
	if e.Kind.hasOffset() || e.Kind == Cut {
		e.Offset = decodeUint32(reader)
	}
	switch e.Kind {
	case Cut:
		e.Count = decodeUint32(reader)
	case Add, Remove, Insert:
		checkElements(e, reader)
	case RemoveRange:
		checkRange(e, reader)
	case ExpireFields:
		e.readFieldTimes(reader)
	case Rename, Copy:
		if !e.Standalone && slots.Of(e.Value) != e.Slot {
			reader.Fail(wire.Malformed)
		}
	}
}

// Elements returns the number of elements in a Remove.
func (e *Mutation) Elements() (count int) {
	for elements := wire.NewReader(e.Value); elements.Len() > 0; count++ {
		elements.Prefixed(maxText)
	}
	return count
}

func decodeUint32(reader *wire.Reader) uint32 {
	number := reader.Uvarint()
	if number > math.MaxUint32 {
		reader.Fail(wire.TooLarge)
		return 0
	}
	return uint32(number)
}

// describeChange formats a collection mutation, Rename or Copy for traces and tests.
func (e *Mutation) describeChange() string {
	switch e.Kind {
	case Cut:
		return fmt.Sprintf("cut %q from %d, %d elements", e.Key, e.Offset, e.Count)
	case Replace:
		return fmt.Sprintf("replace %q at %d by %q", e.Key, e.Offset, e.Value)
	case Rename:
		return fmt.Sprintf("rename %q to %q", e.Key, e.Value)
	case Copy:
		return fmt.Sprintf("copy %q to %q", e.Key, e.Value)
	case RemoveRange:
		bounds := readRange(e.Value)
		return fmt.Sprintf("remove from %q all from %#x %q to %#x %q", e.Key, bounds.low.score, bounds.low.member, bounds.high.score, bounds.high.member)
	}
	elements := wire.NewReader(e.Value)
	text, kind := "insert into", List
	switch e.Kind {
	case Add:
		kind = Type(elements.Uint8())
		text = "add to " + kind.String()
	case Remove:
		text = "remove from"
	case ExpireFields:
		text = "expire fields of"
	}
	text += fmt.Sprintf(" %q", e.Key)
	if e.Kind == Insert {
		text += fmt.Sprintf(" at %d", e.Offset)
	}
	for elements.Len() > 0 {
		switch {
		case kind == SortedSet:
			text += fmt.Sprintf(" %#x", elements.Uint64())
		case e.Kind == ExpireFields:
			text += fmt.Sprintf(" %d", elements.Uint64())
		}
		text += fmt.Sprintf(" %q", elements.Prefixed(maxText))
	}
	return text
}

// isOntoItself reports whether the destination of a Rename or Copy is its source.
func (e *Mutation) isOntoItself() bool {
	return e.Slot == e.Destination() && string(e.Key) == string(e.Value)
}

// rename applies a Rename. If the source is missing, the destination is deleted.
func (s *Space) rename(e *Mutation) {
	if e.isOntoItself() {
		return
	}
	s.notifyCursors(e, 0)
	s.moveValue(e.Slot, e.Key, e.Destination(), e.Value)
}

// moveValue gives a value another key, without copying trees or external data.
func (s *Space) moveValue(slot slots.Slot, key []byte, toSlot slots.Slot, to []byte) {
	s.remove(toSlot, to)
	s.oldest.forget(toSlot, to)
	_, p, found := s.find(slot, key)
	if !found {
		return
	}
	b := s.store.arena.at(*p.reference())
	from, expireAt := b.header(), b.expireAt(b.header())
	value := append(s.store.runScratch[:0], b.inlineText(from)...)
	s.store.runScratch = value
	var externalText []byte
	if from.encoding() == external {
		data := s.store.outside.at(b.index(from))
		externalText, data.value = data.value, nil
		s.account(slot, -int64(len(externalText)))
	} else if from.kind() != String {
		s.disown(slot, b, from)
	}
	shape := func(h header) header { return h.withValueOf(from).withAccess(from.access()) }
	ref, _ := s.write(toSlot, to, shape, expireAt, false)
	b = s.store.arena.at(ref)
	copy(b.inlineText(b.header()), value)
	if from.hasFieldTimes() {
		s.countFieldsOnly(toSlot, ref, 1)
	}
	if from.encoding() == external {
		s.store.outside.at(b.index(b.header())).value = externalText
	}
	s.account(toSlot, s.store.footprint(ref))
	s.remove(slot, key)
}
