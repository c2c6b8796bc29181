package keyspace

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// A staged value is logged, replicated and counted as memory like a key, but is in no slot. So no
// command, dump, eviction or expiry can reach it. A migration builds a large value there, part by
// part, and then makes it a key in constant time:
//
//	Stage name ─► Stage name ─► … ─► Publish name as key
//
// Wherever a log ends, the key is therefore whole or missing. FlushAll deletes the staged values.

// stagingSlot is the index of the staged values' table. It is not a valid slot.
const stagingSlot slots.Slot = slots.Count

// StageOf returns the mutation that applies e to the staged value with the given name. e must
// change only its own key, which is ignored.
func StageOf(name []byte, e *Mutation) Mutation {
	return Mutation{Kind: Stage, Slot: slots.Of(name), Key: name, Value: e.Append(nil), ExpireAt: e.ExpireAt}
}

// Staged returns a staged value.
func (s *Space) Staged(name []byte) (Value, bool) { return s.Peek(stagingSlot, name) }

// StagedNames returns the names of the staged values, sorted.
func (s *Space) StagedNames() (names []string) {
	if t := s.tables[stagingSlot]; t != nil {
		t.references(func(ref reference) { names = append(names, string(s.store.key(ref))) })
		slices.Sort(names)
	}
	return names
}

// mayBeStaged reports whether a Stage may contain mutations of this kind.
func (k MutationKind) mayBeStaged() bool {
	return k.hasKey() && k != Rename && k != Copy && k != Stage && k != Publish
}

// readStaged derives a Stage's ExpireAt from its Value. It fails reader unless that is a sequence
// of mutations that may be staged.
func (e *Mutation) readStaged(reader *wire.Reader) {
	for value := e.Value; len(value) > 0; {
		if !MutationKind(value[0]).mayBeStaged() { // first, so that decoding cannot recurse
			reader.Fail(wire.Malformed)
			return
		}
		part, size, err := DecodeMutation(value)
		if err != nil {
			reader.Fail(wire.Malformed)
			return
		}
		if part.ExpireAt != 0 && (e.ExpireAt == 0 || part.ExpireAt < e.ExpireAt) {
			e.ExpireAt = part.ExpireAt
		}
		value = value[size:]
	}
}

// stage applies a Stage.
func (s *Space) stage(e *Mutation) {
	// A copy, because the prefetch window would take e.Key for a key of its slot.
	name, keepFrom := slices.Clone(e.Key), s.store.outside.keepFrom
	for rest := e.Value; len(rest) > 0; {
		part, size, err := DecodeMutation(rest)
		if err != nil {
			panic("keyspace: invalid Stage: " + err.Error())
		}
		if s.store.outside.keepFrom = 0; part.Kind.StoresElements() {
			s.store.outside.keepFrom = keepFrom
		}
		part.Slot, part.Key, rest = stagingSlot, name, rest[size:]
		s.ApplyBorrowed(&part)
	}
}

// publish applies a Publish.
func (s *Space) publish(e *Mutation) {
	s.progress.onMoved(e.Slot, e.Key)
	for _, c := range s.cursors {
		if e.Slot == c.slot && c.partial.isOf(e.Key) { // the reader publishes its own copy
			c.partial.active = false
		}
		delete(c.revisits.positions, slotKey{e.Slot, string(e.Key)})
	}
	s.moveValue(stagingSlot, e.Value, e.Slot, e.Key)
}

// CopyAll returns a cursor that copies the staged values and then all slots, so that its reader can
// apply any later Publish. The caller must Close it.
func (s *Space) CopyAll() *CopyCursor {
	c := s.Copy(slots.All())
	c.revisits.withinSlot = true
	if names := s.StagedNames(); names != nil {
		c.staged = s.CopyKeys(stagingSlot, names)
		s.cursors = append(s.cursors, c.staged)
		c.slot = 0 // no slot is passed, because a Publish may give the reader a part of a value
	}
	return c
}

// copyStaged copies a staged value or a part of one, or begins the slots if there is none left.
func (c *CopyCursor) copyStaged(p *page) {
	switch staged := c.staged; {
	case staged.partial.active:
		p.stage(staged.partial.key, staged.nextPart)
	case len(staged.recopy) > 0:
		name := []byte(staged.recopy[0])
		staged.recopy = staged.recopy[1:]
		p.stage(name, func(p *page) { staged.recopyKey(p, name) })
	default:
		staged.Close()
		c.staged = nil
		c.enter(0)
	}
}

// stage adds a Stage of the mutations that fill adds. It builds them in place, because one of them
// may be very large.
func (p *page) stage(name []byte, fill func(*page)) {
	start := len(p.data)
	stage := Mutation{Kind: Stage, Standalone: p.standalone} // slot 0 exists in either mode
	p.data = AppendElement(append(p.data, stage.kindByte()), name)
	at := len(p.data)
	p.standalone = false // a staged value is in no database
	fill(p)
	if p.standalone = stage.Standalone; len(p.data) == at {
		p.data = p.data[:start]
		return
	}
	p.data = slices.Insert(p.data, at, wire.AppendUvarint(nil, uint64(len(p.data)-at))...)
	p.data = stage.appendSlot(p.data)
}

// StageLargeValues makes the cursor copy a value that needs parts with Stage and Publish, so that
// its reader never has a part of a key. The reader must receive only the concurrent mutations that
// Needed returns. It must give the staged value a name of its own: in place of the Key of a Stage,
// and as the Value of a Publish.
func (c *CopyCursor) StageLargeValues() { c.stages = true }

// stageNextPart is nextPart for a cursor that stages.
func (c *CopyCursor) stageNextPart(p *page) {
	key := c.partial.key
	p.stage(key, c.nextPart)
	if value, found := c.space.Peek(c.slot, key); found && !c.partial.active {
		publish := Mutation{Kind: Publish, Slot: c.slot, Key: key}
		if value.header.hasExpiry() {
			publish.ExpireAt = value.nextExpiry()
		}
		p.add(&publish)
	}
}

// checkStaging verifies the table of the staged values.
func (s *Space) checkStaging(seen *inventory) error {
	t := s.tables[stagingSlot]
	if t == nil {
		return nil
	}
	if err := s.checkTable(stagingSlot, t, seen); err != nil {
		return fmt.Errorf("keyspace: staged values: %w", err)
	}
	seen.keys -= t.count
	return nil
}
