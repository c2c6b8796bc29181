package keyspace

import "github.com/ember-cluster/ember/core/slots"

// revisits lists the keys that a CopyCursor copies again after its last slot, because MOVE or COPY
// has given them a value of another slot that the reader did not have whole.
//
// They wait for the end because all keys are passed by then. The cursor can thus follow a value
// that moves while it is copied in parts, so a client that keeps moving one cannot stall the copy.
type revisits struct {
	keys []slotKey
	// stale has an entry for each of keys. It is false if the reader has since become up to date.
	stale map[slotKey]bool
	// begun is set once all slots are passed. The cursor's slot is then that of the latest key.
	begun bool
}

type slotKey struct {
	slot slots.Slot
	key  string
}

// inUse reports whether the list is affected even by a Rename or Copy within a slot.
func (r *revisits) inUse() bool { return r.begun || len(r.keys) > 0 }

// setStale records whether a key must be copied again.
func (r *revisits) setStale(key slotKey, stale bool) {
	if _, listed := r.stale[key]; !listed {
		if !stale {
			return
		}
		r.keys = append(r.keys, key)
	}
	if r.stale == nil {
		r.stale = map[slotKey]bool{}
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

// leaveSlot advances to the next slot or, after the last, to the next key to revisit.
func (c *CopyCursor) leaveSlot(p *page) {
	p.left -= slotCost
	r := &c.revisits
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
		c.recopyKey(p, []byte(next.key))
	}
	delete(r.stale, next)
}
