package keyspace

import (
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

// CopyCursor walks over the keys of some slots, slot by slot in the order of the keyed hash, and makes effects that make each of them anew
// elsewhere: a page at a time, while the data go on changing. A reader that applies the pages, and between them the effects that are applied
// to the Space meanwhile, in that order, has the same data once the cursor is done:
//
//	writer   effect ─ page ─ effect ─ effect ─ page ─ … ─ last page
//	reader   effect ─ page ─ effect ─ effect ─ page ─ … ─ last page      the same Digest
//
//	                      │ the cursor
//	keys     a   b   c   d│ e   f   g
//	         └─ behind ─┘   └─ ahead ─┘
//	         what the reader has  a later page makes them anew, whatever
//	         is what they are     the reader has of them by then
//
// Of a key ahead the reader may have a part: an HSET since the walk began gives it one field of a hash. What it has is never more than the
// key really has, so that the effect that takes the last element, and with it the key, does so on both sides; and each key's copy begins with
// an effect that removes what is there. It is the same with a value that is too large for a page and goes in parts. Effects on it go on
// meanwhile, and a part is right whatever they do:
//
//	string       written over what is there from an offset on: what was appended too early is written over
//	hash, set    in the order of hashes, sorted set in that of (score, member): to add an element again changes nothing
//	list         positions shift, so the cursor follows how many elements the reader has: see follow
//	stream       in the order of IDs and names, as facts: see StreamPage
//
// RENAME and COPY can take a key from ahead to behind. Such a key is noted, and copied again at the end of its slot.
//
// All this holds if each effect is one that a command has made for what it found: none adds members of a set to a list, say.
type CopyCursor struct {
	// When all keys of a slot have been walked over, the key in parts and those to copy again are left of it.
	keyWalk
	// parts is the key that is being copied in parts.
	parts parts
	// again are keys behind the cursor that have got their value from one that the reader did not have wholly. They are in the slot of the
	// cursor, for that is where keys ahead and keys behind can meet. noted has the same names.
	again []string
	noted map[string]bool
	// The reader of a cursor that resumes a copy has some keys already.
	comparison
	// copied counts the keys that are behind the cursor.
	copied int
	// maxWhole is the constant, but in tests.
	maxWhole int64
	// value is that of the effect to come, and kind the type of the rows in it.
	value []byte
	kind  Type
	// times says when fields among these rows end.
	times Effect
}

const (
	// What is copied takes time for each key and each row too. Small ones count as that many bytes more, so that a page takes about as long
	// whatever is in it.
	keyCost = 64
	rowCost = 16
	// slotCost is that of a slot with few keys.
	slotCost = 64
	// maxWhole is how large a value may be to be copied at once, in bytes with those costs.
	maxWhole = 16 << 10
)

// Copy returns a cursor before all keys of some slots. Close it when it isn't needed any more.
func (s *Space) Copy(set slots.Set) *CopyCursor {
	c := &CopyCursor{keyWalk: s.walk(set), noted: map[string]bool{}, comparison: comparison{compared: true}, maxWhole: maxWhole}
	s.cursors = append(s.cursors, c)
	return c
}

// CopyKeys returns a cursor that copies some keys of a slot and no others, in their order. While it is used nobody may do anything to them but delete
// them. It need not be closed.
func (s *Space) CopyKeys(slot slots.Slot, keys []string) *CopyCursor {
	return &CopyCursor{keyWalk: keyWalk{space: s, slot: slot, walked: true}, again: slices.Clone(keys), comparison: comparison{compared: true}, maxWhole: maxWhole}
}

// Close ends the copy.
func (c *CopyCursor) Close() {
	s := c.space
	s.cursors = slices.DeleteFunc(s.cursors, func(other *CopyCursor) bool { return other == c })
}

// Copied returns how many keys the cursor has passed.
func (c *CopyCursor) Copied() int { return c.copied }

// Whole reports whether the last page has ended behind a whole key: the next one does not go on with a value.
func (c *CopyCursor) Whole() bool { return !c.parts.active }

// Behind reports whether the reader has what there is of a key: the cursor has passed it, or has found it kept.
func (c *CopyCursor) Behind(slot slots.Slot, key []byte) bool {
	return c.keyWalk.Behind(slot, key) || slot == c.slot && c.kept[string(key)]
}

// Needed returns what a reader that is given no more than it needs has to apply for an effect on the data, if anything: nothing for a key that is
// ahead. A FlushAll means the slots of the cursor only.
func (c *CopyCursor) Needed(e *Effect) (_ Effect, needed bool) {
	switch e.Kind {
	case FlushAll:
		return *e, true
	case FlushSlot:
		return *e, c.slots.Contains(e.Slot) && e.Slot <= c.slot
	case Rename, Copy:
		from, to := c.Behind(e.Slot, e.Key), c.Behind(e.Slot, e.Value)
		switch {
		case from && !to && e.Kind == Copy:
			return *e, false
		case from && !to: // it will come under its new name
			return Effect{Kind: Delete, Slot: e.Slot, Key: e.Key}, true
		case to && !from:
			return Effect{Kind: Delete, Slot: e.Slot, Key: e.Value}, true
		}
		return *e, from
	}
	return *e, c.Behind(e.Slot, e.Key)
}

// Page appends the binary form of the next effects to dst: about limit bytes of them. More than limit and maxWhole
// bytes come only with an element that is so long itself.
// Some pages are empty though the cursor isn't done.
func (c *CopyCursor) Page(dst []byte, limit int) []byte {
	p := page{data: dst, left: limit}
	for p.left > 0 && !c.Done() && !c.Starved() {
		switch {
		case !c.compared:
			c.compareNext(&p)
		case c.parts.active:
			c.nextPart(&p)
		case !c.walked:
			c.copyKeys(&p)
		case len(c.again) > 0:
			key := c.again[0]
			c.again = c.again[1:]
			delete(c.noted, key)
			c.copyAgain(&p, []byte(key))
		default:
			c.enter(c.slot + 1)
			p.left -= slotCost
		}
	}
	return p.data
}

// page is one that is being written.
type page struct {
	data []byte
	// left is how much may still be added, in bytes. It takes into account what small things cost.
	left int
}

func (p *page) add(e *Effect) {
	before := len(p.data)
	p.data = e.Append(p.data)
	p.left -= len(p.data) - before
}

// copyKeys copies keys of the slot until the page is full, or a value has to go in parts.
func (c *CopyCursor) copyKeys(p *page) {
	c.visit(func() bool { return p.left > 0 }, func(key []byte, value Value) bool {
		c.copied++
		if c.kept[string(key)] {
			p.left -= keyCost
			return true
		}
		c.copyValue(p, key, value)
		return !c.parts.active
	})
}

// copyAgain copies a key behind the cursor, of which the reader may have anything.
func (c *CopyCursor) copyAgain(p *page, key []byte) {
	value, found := c.space.Peek(c.slot, key)
	if !found {
		p.add(&Effect{Kind: Delete, Slot: c.slot, Key: key})
		return
	}
	c.copyValue(p, key, value)
}

// copyValue copies a key, or begins to.
func (c *CopyCursor) copyValue(p *page, key []byte, value Value) {
	p.left -= keyCost
	if value.CopySize() > c.maxWhole {
		c.beginParts(p, key, value)
		return
	}
	if value.Type() == String {
		var scratch [MaxIntegerLength]byte
		p.add(&Effect{Kind: Set, Slot: c.slot, Key: key, Value: value.Bytes(&scratch), ExpireAt: value.ExpireAt()})
		return
	}
	p.add(&Effect{Kind: Delete, Slot: c.slot, Key: key})
	if value.Type() == Stream {
		for cursor, more := []byte(nil), true; more; more = cursor != nil {
			cursor = c.copyStream(p, key, value, cursor, int(c.maxWhole))
		}
		c.copyExpiry(p, key, value)
		return
	}
	c.beginRows(value.Type())
	for row := range value.Rows(0) {
		c.addRow(p, value, row)
	}
	c.endRows(p, key, 0)
	c.copyExpiry(p, key, value)
}

// copyExpiry ends the copy of a collection.
func (c *CopyCursor) copyExpiry(p *page, key []byte, value Value) {
	if at := value.ExpireAt(); at != 0 {
		p.add(&Effect{Kind: ExpireAt, Slot: c.slot, Key: key, ExpireAt: at})
	}
}

// CopySize returns about how much it takes to copy a value, in bytes. It may be more.
func (v Value) CopySize() int64 {
	if v.Type() == String {
		return int64(v.Len())
	}
	b := v.store.arena.at(v.ref)
	return int64(v.header.valueLength()) + v.store.collectionBytes(b, v.header) + int64(v.Count())*rowCost
}

// tellCursors tells the cursors of a Rename or a Copy, or of a change of a list, of which so many elements are new.
func (s *Space) tellCursors(e *Effect, inserted int) {
	for _, c := range s.cursors {
		switch {
		case e.Slot != c.slot:
		case e.Kind == Rename:
			c.renamed(e.Key, e.Value)
		case e.Kind == Copy:
			c.replaced(e.Key, e.Value)
		default:
			c.parts.follow(e, inserted)
		}
	}
}

// renamed follows a Rename in the cursor's slot. The reader applies it too, to what it has of the key.
func (c *CopyCursor) renamed(from, to []byte) {
	behind := c.Behind(c.slot, to)
	if c.parts.isOf(from) {
		// What is missing still is; but it comes as a whole if the new name is ahead.
		c.parts.key = append(c.parts.key[:0], to...)
		c.parts.active = behind
		return
	}
	c.replaced(from, to)
}

// replaced follows a key that gets the value of another one. The reader gives it what it has of that, which may not be all.
func (c *CopyCursor) replaced(from, to []byte) {
	if c.parts.isOf(to) {
		c.parts.active = false
	}
	whole := c.Behind(c.slot, from) && !c.noted[string(from)] && !c.parts.isOf(from)
	if c.Behind(c.slot, to) && !whole && !c.noted[string(to)] {
		c.noted[string(to)] = true
		c.again = append(c.again, string(to))
	}
}
