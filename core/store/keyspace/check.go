package keyspace

import (
	"fmt"

	"github.com/ember-cluster/ember/core/slots"
)

// Check verifies the Space's invariants and returns the first violation. It visits every key and
// every block. Each call checks only a rotating subset of the empty slots, because checking all of
// them would dominate its running time.
func (s *Space) Check() error {
	seen := inventory{external: make([]bool, s.store.outside.entries.length), owners: make([]uint16, s.store.nodes.references.length)}
	for slot, ok := s.occupied.Next(0); ok; slot, ok = s.occupied.Next(slot + 1) {
		t := s.tables[slot]
		if t == nil {
			return fmt.Errorf("keyspace: slot %d: marked as occupied but has no table", slot)
		}
		if err := s.checkTable(slot, t, &seen); err != nil {
			return fmt.Errorf("keyspace: slot %d: %w", slot, err)
		}
	}
	if err := s.checkStaging(&seen); err != nil {
		return err
	}
	if err := s.checkEmpty(); err != nil {
		return err
	}
	if err := s.checkDropped(&seen); err != nil {
		return err
	}
	if err := s.store.checkNodes(&seen); err != nil {
		return fmt.Errorf("keyspace: %w", err)
	}
	want := totals{
		keys: s.Len(), expiring: s.expiry.size(), dropped: s.droppedExpiring,
		bytes: s.bytes, tables: s.tableBytes, live: s.store.arena.live,
	}
	if seen.totals != want {
		return fmt.Errorf("keyspace: tables hold %+v, totals say %+v", seen.totals, want)
	}
	if !s.candidates.sorted() {
		return fmt.Errorf("keyspace: eviction candidates are out of order")
	}
	if err := s.population.check(s, s.occupied); err != nil {
		return err
	}
	if !s.hidden.Empty() {
		if err := s.visible.check(s, s.occupied.Subtract(s.hidden)); err != nil {
			return err
		}
	}
	if err := s.expiry.check(); err != nil {
		return err
	}
	if err := s.store.outside.check(seen.external); err != nil {
		return err
	}
	return s.store.arena.check()
}

// checkedAtOnce is the number of slots that one call of checkEmpty examines.
const checkedAtOnce = slots.Count / 16

// checkEmpty verifies that no slot has a table without being marked as occupied.
func (s *Space) checkEmpty() error {
	for range checkedAtOnce {
		slot := s.nextChecked
		s.nextChecked = (slot + 1) % slots.Count
		if s.tables[slot] != nil && !s.occupied.Contains(slot) {
			return fmt.Errorf("keyspace: slot %d: has a table but is not marked as occupied", slot)
		}
	}
	return nil
}

// inventory accumulates what Check has seen.
type inventory struct {
	totals
	// external marks the external indexes that have an owner.
	external []bool
	// owners counts the trees that hold each node ID.
	owners []uint16
	// fieldsOnly counts the current table's hashes in which only fields expire.
	fieldsOnly int
}

type totals struct {
	keys, expiring int
	dropped        int // expiring entries of flushed slots; not included in keys
	bytes, tables  int64
	live           uint64 // in arena units
}

// droppedSlot returns the slot that a dropped key was in. In standalone mode that is a database,
// which only the key's expiry item still records.
func (s *Space) droppedSlot(ref reference) slots.Slot {
	b := s.store.arena.at(ref)
	if s.Standalone() && b.header().hasExpiry() && b.heapIndex() < s.expiry.size() {
		return s.expiry.items.at(b.heapIndex()).slot
	}
	return slots.Of(s.store.key(ref))
}

// checkDropped checks the entries that await lazy freeing.
func (s *Space) checkDropped(seen *inventory) error {
	before := seen.totals
	for i := range s.dropped {
		d := *s.dropped[i].segment
		seen.tables += d.totalMemory()
		if d.branch == nil {
			d.buckets = d.buckets[s.dropped[i].from:]
		}
		var err error
		d.references(func(ref reference) {
			if err == nil {
				err = s.checkEntry(s.droppedSlot(ref), ref, seen)
			}
		})
		if err != nil {
			return fmt.Errorf("keyspace: dropped: %w", err)
		}
	}
	seen.dropped = seen.expiring - before.expiring
	seen.keys, seen.bytes = before.keys, before.bytes
	return nil
}

// check verifies the key counts against the tables of the counted slots.
func (p *population) check(s *Space, counted slots.Set) error {
	if want := s.populationOf(counted); *p != *want {
		return fmt.Errorf("keyspace: the slot groups hold %d keys, counted as %d", want.keys, p.keys)
	}
	return nil
}

func (s *Space) checkTable(slot slots.Slot, t *table, seen *inventory) error {
	if t.count == 0 {
		return fmt.Errorf("empty table")
	}
	before := seen.totals
	seen.fieldsOnly = 0
	if err := s.checkSegment(slot, &t.segment, 0, 0, seen); err != nil {
		return err
	}
	if counted := s.expiry.fieldsOnly[slot]; counted != seen.fieldsOnly {
		return fmt.Errorf("only fields expire in %d hashes, counted as %d", seen.fieldsOnly, counted)
	}
	seen.tables += tableBytes
	if held := t.totalMemory(); held != t.held() {
		return fmt.Errorf("%d bytes of segments, counted as %d", held, t.held())
	}
	expiring, bytes := seen.expiring-before.expiring, seen.bytes-before.bytes
	if expiring != int(t.expiring) || bytes != t.bytes {
		return fmt.Errorf("%d of %d keys expire and they use %d bytes, counted as %d and %d", expiring, t.count, bytes, t.expiring, t.bytes)
	}
	return nil
}

// checkSegment verifies a segment whose keys' hashes start with the first prefixLen bits of prefix.
func (s *Space) checkSegment(slot slots.Slot, a *segment, prefix uint64, prefixLen uint, seen *inventory) error {
	before := seen.keys
	seen.tables += a.memory()
	switch {
	case a.branch != nil && (len(a.buckets) > 0 || a.homes > 0 || a.count <= s.store.mergeThreshold()):
		return fmt.Errorf("invalid branch with %d buckets, %d homes and %d keys", len(a.buckets), a.homes, a.count)
	case a.branch != nil:
		for i := range a.branch {
			if err := s.checkSegment(slot, &a.branch[i], prefix|uint64(i)<<(hashWidth-branchBits)>>prefixLen, prefixLen+branchBits, seen); err != nil {
				return err
			}
		}
	default:
		if err := s.checkBuckets(slot, a, prefix, prefixLen, seen); err != nil {
			return err
		}
	}
	if found := seen.keys - before; found != a.count {
		return fmt.Errorf("%d keys, counted as %d", found, a.count)
	}
	return nil
}

// checkSize verifies that a segment's size suits its number of keys.
func (s *store) checkSize(a *segment, prefixLen uint) error {
	splittable := prefixLen < hashWidth
	if tooFull(a.count, a.homes) || tooEmpty(a.count, a.homes) || splittable && a.homes > s.maxHomes || len(a.buckets) < a.homes {
		return fmt.Errorf("%d keys with %d homes in %d buckets", a.count, a.homes, len(a.buckets))
	}
	return nil
}

// checkBuckets verifies that every key of a segment is reachable and near its home, and that the
// overflow counts are correct.
func (s *Space) checkBuckets(slot slots.Slot, a *segment, prefix uint64, prefixLen uint, seen *inventory) error {
	if err := s.store.checkSize(a, prefixLen); err != nil {
		return err
	}
	passes := make([]uint32, len(a.buckets))
	for i := range a.buckets {
		b := &a.buckets[i]
		for used := b.used(); used != 0; used = used.rest() {
			lane := used.first()
			ref := b.references[lane]
			if err := s.checkEntry(slot, ref, seen); err != nil {
				return err
			}
			hash := s.store.hashAt(ref)
			home := a.home(hash << prefixLen)
			if b.tag(lane) != tagOf(hash) {
				return fmt.Errorf("key %q has the wrong tag in bucket %d", s.store.key(ref), i)
			}
			if (hash^prefix)>>(hashWidth-prefixLen) != 0 || home > i || home+maxProbeDistance <= i && prefixLen < hashWidth {
				return fmt.Errorf("key %q with home %d is in bucket %d, or in the wrong segment", s.store.key(ref), home, i)
			}
			for passed := home; passed < i; passed++ {
				passes[passed]++
			}
		}
	}
	for i, want := range passes {
		if got := a.buckets[i].overflow; got != want {
			return fmt.Errorf("%d keys overflow bucket %d, counted as %d", want, i, got)
		}
	}
	return nil
}

func (s *Space) checkEntry(slot slots.Slot, ref reference, seen *inventory) error {
	b := s.store.arena.at(ref)
	h := b.header()
	if !h.live() || h.kind() < String || h.kind() > Stream {
		return fmt.Errorf("the block at %#x has the header %#x", ref, uint64(h))
	}
	if h.hasExternal() {
		index := int(b.index(h))
		if index >= len(seen.external) || seen.external[index] {
			return fmt.Errorf("external index %d is missing or has two owners", index)
		}
		seen.external[index] = true
	}
	key := s.store.key(ref)
	if owner := slots.Of(key); owner != slot && slot != stagingSlot && !s.Standalone() {
		return fmt.Errorf("key %q belongs to slot %d", key, owner)
	}
	seen.keys++
	seen.bytes += s.store.footprint(ref)
	seen.live += uint64(h.units())
	if h.kind() != String {
		if err := s.checkCollection(ref, seen); err != nil {
			return fmt.Errorf("key %q: %w", key, err)
		}
	}
	if !h.hasExpiry() {
		return nil
	}
	seen.expiring++
	if slot != stagingSlot && !s.keyExpires(ref) {
		seen.fieldsOnly++
	}
	heapIndex := b.heapIndex()
	if heapIndex >= s.expiry.size() {
		return fmt.Errorf("key %q has heap index %d, which is out of range", key, heapIndex)
	}
	if item := *s.expiry.items.at(heapIndex); item.ref != ref || item.slot != slot || item.at > b.expireAt(h) && !s.expiry.postponed {
		return fmt.Errorf("key %q expires at %d but has the expiry item %+v", key, b.expireAt(h), item)
	}
	return nil
}

// check verifies the heap order. checkEntry has verified that each entry points to its item, and
// Check that there are no other items.
func (x *expiryIndex) check() error {
	for i := 1; i < x.size(); i++ {
		parent, item := *x.items.at((i - 1) / expiryArity), *x.items.at(i)
		if x.compare(parent, item) >= 0 {
			return fmt.Errorf("keyspace: expiry index: %q at %d is a child of %q at %d",
				x.store.key(item.ref), item.at, x.store.key(parent.ref), parent.at)
		}
	}
	return nil
}

// check verifies the byte count, and that every index is either in use or free.
func (o *externalTable) check(used []bool) error {
	for i := range o.free.length {
		index := *o.free.at(i)
		if used[index] {
			return fmt.Errorf("keyspace: external index %d is both free and in use, or free twice", index)
		}
		used[index] = true
	}
	var bytes int64
	for i := range o.entries.length {
		if !used[i] {
			return fmt.Errorf("keyspace: external index %d is leaked", i)
		}
		bytes += o.at(uint32(i)).memory()
	}
	if bytes != o.bytes {
		return fmt.Errorf("keyspace: %d external bytes, counted as %d", bytes, o.bytes)
	}
	return nil
}
