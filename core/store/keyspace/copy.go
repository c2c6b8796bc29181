package keyspace

import (
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
)

// CopyCursor serializes the keys of some slots as pages of mutations, while the data keeps
// changing. It proceeds slot by slot, in hash order. A reader that applies the pages and the
// concurrent mutations in their original order has the same data as the source once the cursor is
// done:
//
//	source   mutation ─ page ─ mutation ─ mutation ─ page ─ … ─ last page
//	reader   mutation ─ page ─ mutation ─ mutation ─ page ─ … ─ last page    same Digest
//
//	                              │ cursor
//	keys     a    b    c    d     │ e    f    g
//	         passed: the reader   │ ahead: a later page replaces
//	         is up to date        │ whatever the reader has
//
// The reader may have a part of a key that is ahead: for example, a concurrent HSET gives it one
// field of a hash. It never has more than the source, so a mutation that removes the last element
// deletes the key on both sides. The copy of each key starts with a mutation that discards what the
// reader has.
//
// A value that is too large for one page is copied in parts. Each part is correct regardless of
// concurrent mutations:
//
//	string       overwrites from an offset, which repairs anything appended too early
//	hash, set    in hash order; adding an element twice is harmless
//	sorted set   in (score, member) order; likewise
//	list         the cursor tracks how many elements the reader has; see onListChanged
//	stream       in ID and name order, as idempotent records; see StreamPage
//
// RENAME and COPY can give a passed key a value that the reader does not have. Such a key is queued
// and copied again at the end of its slot. For the exceptions, see revisits.
//
// All of this assumes that each mutation matches the data it is applied to, as those made by
// commands do: none adds set members to a list, for example.
type CopyCursor struct {
	// Once keyWalk has finished a slot, partial and recopy may still hold work for that slot.
	keyWalk
	// partial is the key being copied in parts.
	partial partialKey
	// recopy lists passed keys that got their value from a key that the reader did not have
	// completely. They are all in the current slot, because only that slot has both passed keys and
	// keys ahead. queued holds the same keys as a set.
	recopy   []string
	queued   map[string]bool
	revisits revisits
	// staged copies the staged values, before any slot. It is nil if there are none left.
	staged *CopyCursor
	// stages is set by StageLargeValues.
	stages bool
	// comparison tracks the keys that the reader of a resumed copy already has.
	comparison
	// earlier is set by ResumeCopy. The cursor passes the keys that it has without copying them.
	earlier *copyProgress
	// copied counts the passed keys.
	copied int
	// maxWhole equals the constant maxWhole, except in tests and simulations.
	maxWhole int64
	// value is the Value of the mutation being built, and kind the type of its rows.
	value []byte
	kind  Type
	// tail is a long element that follows value. It goes straight into the page, to save a copy.
	tail []byte
	// scratch holds the digits of an integer element.
	scratch [MaxIntegerLength]byte
	// times collects the expiry times of the fields in value.
	times Mutation
}

const (
	// Copying has a fixed cost per key and per row. These costs are charged against the page limit
	// as extra bytes, so that all pages take about the same time to build.
	keyCost = 64
	rowCost = 16
	// slotCost is the fixed cost per slot.
	slotCost = 64
	// maxWhole is the largest CopySize of a value that is copied in one piece.
	maxWhole = 16 << 10
)

// Copy returns a cursor that copies the given slots. The caller must Close it.
func (s *Space) Copy(set slots.Set) *CopyCursor {
	c := &CopyCursor{keyWalk: s.walk(set), queued: map[string]bool{}, comparison: comparison{compared: true}, maxWhole: int64(s.Scale().Of(maxWhole))}
	s.cursors = append(s.cursors, c)
	return c
}

// CopyKeys returns a cursor that copies only the given keys of a slot, in the given order. While it
// is in use, the keys may be deleted but not otherwise modified. It need not be closed.
func (s *Space) CopyKeys(slot slots.Slot, keys []string) *CopyCursor {
	return &CopyCursor{keyWalk: keyWalk{space: s, slot: slot, walked: true}, recopy: slices.Clone(keys), comparison: comparison{compared: true}, maxWhole: int64(s.Scale().Of(maxWhole))}
}

// CopyKey calls visit with the pages that CopyKeys makes for one key, but reuses the cursor's
// memory. visit may change other keys. The pages are built in buffer, which CopyKey returns.
func (s *Space) CopyKey(slot slots.Slot, key, buffer []byte, limit int, visit func(page []byte)) []byte {
	if s.spareCursor == nil {
		s.spareCursor = s.CopyKeys(slot, nil)
	}
	c := s.spareCursor
	c.space, c.slot, c.walked, c.compared = s, slot, true, true
	c.recopy, c.maxWhole = []string{string(key)}, int64(s.Scale().Of(maxWhole))
	for !c.Done() {
		buffer = c.Page(buffer[:0], limit)
		visit(buffer)
	}
	c.partial, c.recopy = partialKey{}, nil
	if cap(c.value)+cap(c.times.Value) > 2*limit {
		s.spareCursor = nil
	}
	return buffer
}

// Close unregisters the cursor from its Space.
func (c *CopyCursor) Close() {
	s := c.space
	if c.earlier != nil {
		s.FollowCopy(false)
	}
	s.cursors = slices.DeleteFunc(s.cursors, func(other *CopyCursor) bool { return other == c || other == c.staged })
}

// Copied returns how many keys the cursor has passed.
func (c *CopyCursor) Copied() int { return c.copied }

// Whole reports whether the last page ended at a key boundary rather than within a value.
func (c *CopyCursor) Whole() bool { return !c.partial.active }

// Passed reports whether the reader is up to date on a key, because the cursor has passed it or
// found it unchanged in the manifest.
func (c *CopyCursor) Passed(slot slots.Slot, key []byte) bool {
	if c.revisits.begun {
		return c.slots.Contains(slot)
	}
	return c.keyWalk.Passed(slot, key) || slot == c.slot && c.kept[string(key)]
}

// Needed filters the concurrent mutations for a reader that wants only the necessary ones. It
// returns the mutation that the reader must apply in place of e, or false if there is none, as for
// a key that is ahead. The reader must apply a FlushAll to the cursor's slots only. Needed is for
// cluster mode, where no value changes its slot.
func (c *CopyCursor) Needed(e *Mutation) (_ Mutation, needed bool) {
	switch e.Kind {
	case FlushAll:
		return *e, true
	case FlushSlot:
		return *e, c.slots.Contains(e.Slot) && e.Slot <= c.slot
	case Rename, Copy:
		from, to := c.Passed(e.Slot, e.Key), c.Passed(e.Slot, e.Value)
		switch {
		case from && !to && e.Kind == Copy:
			return *e, false
		case from && !to: // a later page copies it under its new name
			return Mutation{Kind: Delete, Slot: e.Slot, Key: e.Key}, true
		case to && !from:
			return Mutation{Kind: Delete, Slot: e.Slot, Key: e.Value}, true
		}
		return *e, from
	}
	switch {
	case !c.stages || e.Slot != c.slot:
	case c.partial.isOf(e.Key):
		return StageOf(e.Key, e), true
	case c.queued[string(e.Key)]: // the reader lacks the key, and would get a part of it
		return *e, false
	}
	return *e, c.Passed(e.Slot, e.Key)
}

// Page appends about limit bytes of encoded mutations to dst. A page exceeds limit+maxWhole only if
// it contains an element of that size. A page may be empty even though the cursor is not done.
func (c *CopyCursor) Page(dst []byte, limit int) []byte {
	p := page{data: dst, left: limit, standalone: c.space.Standalone()}
	for p.left > 0 && !c.Done() && !c.Starved() {
		switch {
		case c.staged != nil:
			c.copyStaged(&p)
		case !c.compared:
			c.compareNext(&p)
		case c.partial.active && c.stages:
			c.stageNextPart(&p)
		case c.partial.active:
			c.nextPart(&p)
		case !c.walked:
			c.copyKeys(&p)
		case len(c.recopy) > 0:
			key := c.recopy[0]
			c.recopy = c.recopy[1:]
			delete(c.queued, key)
			c.recopyKey(&p, []byte(key))
		default:
			c.leaveSlot(&p)
		}
	}
	return p.data
}

// page is a page under construction.
type page struct {
	data []byte
	// left is the remaining budget in bytes, after fixed costs.
	left int
	// standalone is the mode of the mutations.
	standalone bool
}

func (p *page) add(e *Mutation) {
	before := len(p.data)
	e.Standalone = p.standalone
	p.data = e.Append(p.data)
	p.left -= len(p.data) - before
}

// copyKeys copies keys of the current slot until the page is full or a value must be copied in
// parts.
func (c *CopyCursor) copyKeys(p *page) {
	if c.earlier != nil && c.earlier.hasSlot(c.slot) {
		c.walked = true
		return
	}
	c.visit(func() bool { return p.left > 0 }, func(key []byte, value Value) bool {
		c.copied++
		if c.kept[string(key)] || c.earlier != nil && c.earlier.hasKey(c.slot, key, c.space.store.hashBits) {
			p.left -= keyCost
			return true
		}
		c.copyValue(p, key, value)
		return !c.partial.active
	})
}

// recopyKey copies a passed key again, whatever the reader has of it.
func (c *CopyCursor) recopyKey(p *page, key []byte) {
	value, found := c.space.Peek(c.slot, key)
	if !found {
		p.add(&Mutation{Kind: Delete, Slot: c.slot, Key: key})
		return
	}
	c.copyValue(p, key, value)
}

// copyValue copies a key, or starts to copy it in parts.
func (c *CopyCursor) copyValue(p *page, key []byte, value Value) {
	p.left -= keyCost
	size := value.CopySize()
	if c.value == nil && value.Type() != String { // append would grow it in many steps
		c.value = make([]byte, 0, min(size, 4*maxWhole))
	}
	if size > c.maxWhole {
		c.beginParts(p, key, value)
		return
	}
	if value.Type() == String {
		var scratch [MaxIntegerLength]byte
		p.add(&Mutation{Kind: Set, Slot: c.slot, Key: key, Value: value.Bytes(&scratch), ExpireAt: value.ExpireAt()})
		return
	}
	p.add(&Mutation{Kind: Delete, Slot: c.slot, Key: key})
	if value.Type() == Stream {
		for cursor, more := []byte(nil), true; more; more = cursor != nil {
			cursor = c.copyStream(p, key, value, cursor, int(c.maxWhole))
		}
		c.copyExpiry(p, key, value)
		return
	}
	c.beginRows(value.Type())
	for row := range value.Rows(0) {
		c.addRow(p, row)
	}
	c.endRows(p, key, 0)
	c.copyExpiry(p, key, value)
}

// copyExpiry adds the mutation that sets a key's expiry time, if it has one.
func (c *CopyCursor) copyExpiry(p *page, key []byte, value Value) {
	if at := value.ExpireAt(); at != 0 {
		p.add(&Mutation{Kind: ExpireAt, Slot: c.slot, Key: key, ExpireAt: at})
	}
}

// CopySize estimates the cost of copying a value, in bytes. The actual cost may be higher.
func (v Value) CopySize() int64 {
	if v.Type() == String {
		return int64(v.Len())
	}
	b := v.store.arena.at(v.ref)
	return int64(v.header.valueLength()) + v.store.collectionBytes(b, v.header) + int64(v.Count())*rowCost
}

// notifyCursors reports a Rename, a Copy or a list change to the open cursors. inserted is the
// change in the list's length.
func (s *Space) notifyCursors(e *Mutation, inserted int) {
	if s.progress != nil && e.Kind.hasDestination() {
		s.progress.onMoved(e.Destination(), e.Value)
	}
	for _, c := range s.cursors {
		if position := c.revisits.positions[slotKey{e.Slot, string(e.Key)}]; position != nil {
			position.onListChanged(e, inserted)
		}
		switch {
		case e.Kind.hasDestination() && c.affectsRevisits(e):
			c.onMove(e)
		case e.Slot != c.slot:
		case e.Kind == Rename:
			c.onRename(e.Key, e.Value)
		case e.Kind == Copy:
			c.onReplace(e.Key, e.Value)
		default:
			s.store.marks.HitIf(c.partial.kind == List && c.partial.isOf(e.Key), marks.CopiedListChanged)
			c.partial.onListChanged(e, inserted)
		}
	}
}

// onRename handles a Rename in the current slot. The reader applies the same Rename to whatever it
// has of the key.
func (c *CopyCursor) onRename(from, to []byte) {
	passed := c.Passed(c.slot, to)
	if c.partial.isOf(from) {
		// Continue under the new name. If that is ahead, it will be copied from the start anyway.
		c.partial.key = append(c.partial.key[:0], to...)
		c.partial.active = passed
		return
	}
	c.onReplace(from, to)
}

// onReplace handles key to receiving the value of key from. The reader does the same with what it
// has of from, which may be incomplete.
func (c *CopyCursor) onReplace(from, to []byte) {
	if c.partial.isOf(to) {
		c.partial.active = false
	}
	whole := c.Passed(c.slot, from) && !c.queued[string(from)] && !c.partial.isOf(from)
	if c.Passed(c.slot, to) && !whole && !c.queued[string(to)] {
		c.space.store.marks.Hit(marks.KeyCopiedAgain)
		c.queued[string(to)] = true
		c.recopy = append(c.recopy, string(to))
	}
}
