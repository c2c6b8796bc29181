package keyspace

import "github.com/ember-cluster/ember/core/slots"

// A key can move against the direction of a copy. Say that the cursor has passed database 0 and is in
// database 1, when a client moves the key k from database 2 to database 0:
//
//	1. The reader gets the MOVE. It has nothing of database 2 yet, so it has no value to move.
//	2. The cursor reaches database 2, where k no longer is. The reader would thus never get k.
//	3. So onMove has listed k of database 0, and the cursor returns for it after its last slot.

// revisits lists the keys that a CopyCursor copies again after its last slot, because MOVE or COPY
// has given them a value that the reader did not have whole.
//
// They wait for the end because all keys are passed by then. The cursor can thus follow a value
// that is moved or duplicated while it is copied in parts, so a client that keeps doing that cannot
// stall the copy.
type revisits struct {
	keys []slotKey
	// stale has an entry for each of keys. It is false if the reader has since become up to date.
	stale map[slotKey]bool
	// positions says how much the reader has of a stale key whose value was being copied in parts
	// under another key. The revisit continues from there.
	positions map[slotKey]*partialKey
	// retried is the latest result of retry.
	retried bool
	// withinSlot lets a Copy within a slot start the list. The reader must apply all mutations.
	withinSlot bool
	// begun is set once all slots are passed. The cursor's slot is then that of the latest key.
	begun bool
}

type slotKey struct {
	slot slots.Slot
	key  string
}

// affectsRevisits reports whether onMove must handle a Rename or Copy.
func (c *CopyCursor) affectsRevisits(e *Mutation) bool {
	r := &c.revisits
	inUse := r.begun || len(r.keys) > 0
	duplicatesPartial := e.Kind == Copy && e.Slot == c.slot && c.partial.isOf(e.Key)
	return e.Slot != e.Destination() || inUse || r.withinSlot && duplicatesPartial
}

// setStale records whether a key must be copied again, from its start.
func (r *revisits) setStale(key slotKey, stale bool) {
	delete(r.positions, key)
	if _, listed := r.stale[key]; !listed {
		if !stale {
			return
		}
		r.keys = append(r.keys, key)
	}
	if r.stale == nil {
		r.stale = map[slotKey]bool{}
		r.positions = map[slotKey]*partialKey{}
	}
	r.stale[key] = stale
}

// onMove handles a Rename or Copy between any two slots. The reader applies it to whatever it has
// of the source.
func (c *CopyCursor) onMove(e *Mutation) {
	from, to := slotKey{e.Slot, string(e.Key)}, slotKey{e.Destination(), string(e.Value)}
	inParts := from.slot == c.slot && c.partial.isOf(e.Key)
	queued := c.revisits.stale[from] || from.slot == c.slot && c.queued[from.key]
	whole := c.Passed(from.slot, e.Key) && !inParts && !queued
	c.revisits.setStale(to, c.Passed(to.slot, e.Value) && !whole)
	position := c.revisits.positions[from]
	if inParts && c.revisits.begun {
		position = &c.partial
	}
	if position != nil {
		c.revisits.positions[to] = position.cloneFor(e.Value)
	}
	if to.slot == c.slot && c.partial.isOf(e.Value) {
		c.partial.active = false
	}
	if e.Kind == Copy {
		return
	}
	c.revisits.setStale(from, false)
	switch {
	case inParts && c.revisits.begun: // continue at the destination
		c.slot = to.slot
		c.partial.key = append(c.partial.key[:0], e.Value...)
		c.revisits.setStale(to, false)
	case inParts:
		c.partial.active = false
	}
}

// retry revisits the key that was last copied in parts, if its value has been replaced, and reports
// whether it did. It declines every other time: if the cursor always stayed or always went on, a
// client that copies a value back and forth could overwrite all its progress.
func (c *CopyCursor) retry(p *page) bool {
	r, key := &c.revisits, slotKey{c.slot, string(c.partial.key)}
	r.retried = !r.retried && r.stale[key]
	if r.retried {
		c.revisit(p, key)
		r.setStale(key, false)
	}
	return r.retried
}

// leaveSlot advances to the next slot or, after the last, to the next key to revisit.
func (c *CopyCursor) leaveSlot(p *page) {
	p.left -= slotCost
	r := &c.revisits
	if r.begun && c.retry(p) {
		return
	}
	if r.begun {
		c.slot = slots.Count
	} else {
		c.enter(c.slot + 1)
	}
	if !c.Done() || len(r.keys) == 0 {
		return
	}
	next := r.keys[0]
	r.keys = r.keys[1:]
	r.begun = true
	c.slot, c.walked = next.slot, true
	if r.stale[next] {
		c.revisit(p, next)
	}
	delete(r.stale, next)
	delete(r.positions, next)
}

// revisit begins to copy what the reader lacks of a stale key in the cursor's slot.
func (c *CopyCursor) revisit(p *page, key slotKey) {
	if position := c.revisits.positions[key]; position != nil {
		c.partial = *position
		return
	}
	c.recopyKey(p, []byte(key.key))
}
