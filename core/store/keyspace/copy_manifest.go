package keyspace

import (
	"math"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// An interrupted copy can be resumed. The reader lists the keys that it has in a manifest, slot by
// slot:
//
//	entry   slot (2 B), key length, key, digest of the key, value and expiry time (8 B)
//
// Before the new cursor copies a slot, it compares each entry with the current data. An identical
// key is kept and counts as passed from then on. For any other key the cursor emits a Delete, and
// the key is ahead as in a fresh copy. So it does not matter how much of the earlier copy the
// reader applied, or what either side has lost or changed since.
//
// An entry stays accurate until it is compared, because the reader receives no mutations for keys
// that are ahead. Only a flush invalidates entries.

const (
	// maxListed is the largest CopySize of a value that gets a digest in a manifest, so that
	// computing a digest does not stall a Step. Larger values have noDigest and are copied again.
	maxListed = 256 << 10
	noDigest  = 0
	// fewKept is the largest kept map that is reused for the next slot, because clearing a map
	// takes time proportional to its peak size.
	fewKept = 1024
)

// ManifestCursor writes the manifest of some slots, a page at a time.
type ManifestCursor struct{ keys KeyCursor }

// Manifest returns a cursor that lists the keys of the given slots.
func (s *Space) Manifest(set slots.Set) *ManifestCursor {
	return &ManifestCursor{KeyCursor{s.walk(set)}}
}

// Done reports whether all keys are listed.
func (c *ManifestCursor) Done() bool { return c.keys.Done() }

// Page appends whole entries to dst, for as many keys as a copy's page with the same limit would
// hold.
func (c *ManifestCursor) Page(dst []byte, limit int) []byte {
	for limit > 0 && !c.Done() {
		slot := c.keys.Slot()
		c.keys.Visit(func() bool { return limit > 0 }, func(key []byte, value Value) bool {
			digest, cost := listedDigest(key, value)
			dst = wire.AppendUint64(wire.AppendPrefixed(wire.AppendUint16(dst, uint16(slot)), key), digest)
			limit -= cost
			return true
		})
		limit -= slotCost
	}
	return dst
}

// listedDigest returns a key's manifest digest and the cost to charge against the page limit.
func listedDigest(key []byte, value Value) (digest uint64, cost int) {
	size := value.CopySize()
	if size > int64(value.store.scale.Of(maxListed)) {
		return noDigest, keyCost + len(key)
	}
	return digestOf(key, value), keyCost + len(key) + int(size)
}

type manifestEntry struct {
	slot   slots.Slot
	key    []byte
	digest uint64
}

func readManifestEntry(r *wire.Reader) manifestEntry {
	return manifestEntry{slot: slots.Slot(r.Uint16()), key: r.Prefixed(math.MaxInt32), digest: r.Uint64()}
}

// comparison is a CopyCursor's state for its reader's manifest.
type comparison struct {
	// entries holds the entries not yet compared. None belongs to a slot that the cursor has
	// passed.
	entries []byte
	// open is set while more of the manifest may arrive.
	open bool
	// last is the slot of the latest entry received.
	last slots.Slot
	// compared is set once all entries of the current slot have been compared.
	compared bool
	// flushed is the first slot whose entries no flush has invalidated.
	flushed slots.Slot
	// kept holds the current slot's keys that the reader already has. keptCount counts such keys in
	// all slots.
	kept      map[string]bool
	keptCount int
}

// Resume is like Copy, but for a reader that already has keys in the slots. The reader must receive
// only the mutations that Needed returns. The cursor advances only as far as the manifest passed to
// Compare.
func (s *Space) Resume(set slots.Set) *CopyCursor {
	c := s.Copy(set)
	c.open = true
	c.enter(0)
	return c
}

// Compare adds the next page of the reader's manifest. If the page is invalid, Compare ignores all
// of it and returns a *wire.Error.
func (c *CopyCursor) Compare(page []byte) error {
	r, last := wire.NewReader(page), c.last
	for r.Len() > 0 {
		entry := readManifestEntry(&r)
		if !c.open || !entry.slot.Valid() || entry.slot < last || !c.slots.Contains(entry.slot) {
			r.Fail(wire.Malformed)
		}
		last = entry.slot
	}
	if err := r.Finish(); err != nil {
		return err
	}
	c.entries, c.last = append(c.entries, page...), last
	return nil
}

// EndManifest marks the manifest as complete.
func (c *CopyCursor) EndManifest() { c.open = false }

// Uncompared returns the number of manifest bytes not yet compared.
func (c *CopyCursor) Uncompared() int { return len(c.entries) }

// Starved reports whether the cursor needs more of the manifest to continue.
func (c *CopyCursor) Starved() bool { return c.open && len(c.entries) == 0 }

// Kept returns the number of keys skipped because the reader already had them.
func (c *CopyCursor) Kept() int { return c.keptCount }

// enter advances to the first slot at or after from that may need work. That includes empty slots,
// because the reader may have keys in them.
func (c *CopyCursor) enter(from slots.Slot) {
	if len(c.kept) > fewKept {
		c.kept = nil
	}
	clear(c.kept)
	if c.compared = !c.open && len(c.entries) == 0; c.compared {
		c.nextSlot(from)
		return
	}
	c.begun, c.walked, c.slot = false, false, slots.Count
	if slot, ok := c.slots.Next(from); ok {
		c.slot = slot
	}
}

// compareNext compares the next entry, or sets compared if the current slot has no more.
func (c *CopyCursor) compareNext(p *page) {
	r := wire.NewReader(c.entries)
	entry := readManifestEntry(&r)
	if c.compared = len(c.entries) == 0 || entry.slot > c.slot; c.compared {
		return
	}
	c.entries = c.entries[len(c.entries)-r.Len():]
	if c.slot < c.flushed || c.kept[string(entry.key)] {
		p.left -= keyCost
		return
	}
	digest, cost := uint64(noDigest), keyCost
	if value, found := c.space.Peek(c.slot, entry.key); found && entry.digest != noDigest {
		digest, cost = listedDigest(entry.key, value)
	}
	p.left -= cost
	if digest == noDigest || digest != entry.digest {
		p.add(&Mutation{Kind: Delete, Slot: c.slot, Key: entry.key})
		return
	}
	if c.kept == nil {
		c.kept = map[string]bool{}
	}
	c.kept[string(entry.key)] = true
	c.keptCount++
}

// notifyFlush reports a flush to the open cursors. Their readers apply it too, which invalidates
// the affected manifest entries.
func (s *Space) notifyFlush(e *Mutation) {
	for _, c := range s.cursors {
		if c.stages && (e.Kind == FlushAll || e.Slot == c.slot) { // the reader keeps what is staged
			c.partial.active = false
		}
		switch {
		case e.Kind == FlushAll:
			c.flushed = slots.Count
		case e.Slot == c.slot:
			c.flushed = max(c.flushed, c.slot+1)
		}
	}
}
