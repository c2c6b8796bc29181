package keyspace

import (
	"math"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// A copy that was cut short need not begin from nothing. The reader lists what it has in a manifest, slot by slot:
//
//	entry   slot (2), length of the key, the key, digest of the key with its value and expiry (8)
//
// Before the next cursor copies a slot, it compares each entry with what there is now. A key that is the same is kept: it counts as behind from then on.
// The reader is told to delete any other one, which leaves it ahead as in every copy. So it does not matter how much of the last copy the reader has
// applied, or what either side has lost or changed since.
//
// An entry stays true until it is compared, since the reader is given no effect on a key that is ahead. Only a flush voids entries.

const (
	// maxListed is how large a value may be to have a digest in a manifest, in the bytes of CopySize: to make one must not hold up a Step. Larger
	// values have noDigest, and are copied again.
	maxListed = 256 << 10
	noDigest  = 0
	// fewKept bounds the keys whose map serves the next slot too: to clear one takes as long as it has ever been large.
	fewKept = 1024
)

// ManifestCursor writes the manifest of some slots, a page at a time.
type ManifestCursor struct{ keys KeyCursor }

// Manifest returns a cursor before all keys of some slots.
func (s *Space) Manifest(set slots.Set) *ManifestCursor {
	return &ManifestCursor{KeyCursor{s.walk(set)}}
}

// Done reports whether all keys are listed.
func (c *ManifestCursor) Done() bool { return c.keys.Done() }

// Page appends whole entries to dst, for as many keys as a page of a copy with that limit would have.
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

// listedDigest returns the digest of a key in a manifest, and how much of a page it takes to make it.
func listedDigest(key []byte, value Value) (digest uint64, cost int) {
	size := value.CopySize()
	if size > maxListed {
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

// comparison is what a CopyCursor knows of its reader's manifest.
type comparison struct {
	// entries are those that are yet to be compared, open says that more may come, and last is the slot of the latest one that has. Invariant: none
	// is of a slot behind the cursor.
	entries []byte
	open    bool
	last    slots.Slot
	// compared says that all entries of the cursor's slot are.
	compared bool
	// flushed is the first slot whose entries no flush has made void.
	flushed slots.Slot
	// kept are the keys of the cursor's slot that the reader has, keptCount counts those of all slots.
	kept      map[string]bool
	keptCount int
}

// Resume returns a cursor as Copy does, for a reader that has keys of the slots already and is given what is Needed, no more. The cursor goes as far as
// the reader's manifest has come: see Compare.
func (s *Space) Resume(set slots.Set) *CopyCursor {
	c := s.Copy(set)
	c.open = true
	c.enter(0)
	return c
}

// Compare takes the next page of the reader's manifest. With an error, a *wire.Error, it takes nothing.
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

// EndManifest says that the reader has no other keys.
func (c *CopyCursor) EndManifest() { c.open = false }

// Uncompared returns how many bytes of the manifest wait for the cursor.
func (c *CopyCursor) Uncompared() int { return len(c.entries) }

// Starved reports whether the cursor cannot go on before more of the manifest has come.
func (c *CopyCursor) Starved() bool { return c.open && len(c.entries) == 0 }

// Kept returns how many keys were not copied, since the reader had them.
func (c *CopyCursor) Kept() int { return c.keptCount }

// enter goes to the first slot from one on in which there may be something to do. The reader may have keys in a slot that is empty here.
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

// compareNext compares the next entry, or finds that the slot has no more.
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
		p.add(&Effect{Kind: Delete, Slot: c.slot, Key: entry.key})
		return
	}
	if c.kept == nil {
		c.kept = map[string]bool{}
	}
	c.kept[string(entry.key)] = true
	c.keptCount++
}

// tellFlush tells the cursors of a flush. Those whose readers apply it too cannot rely on what these have listed.
func (s *Space) tellFlush(e *Effect) {
	for _, c := range s.cursors {
		switch {
		case e.Kind == FlushAll:
			c.flushed = slots.Count
		case e.Slot == c.slot:
			c.flushed = max(c.flushed, c.slot+1)
		}
	}
}
