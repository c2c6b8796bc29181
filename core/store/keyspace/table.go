package keyspace

import "github.com/ember-cluster/ember/core/step/marks"

// table is the hash table of one slot. It is a single segment while it is small and its keys are
// near their homes. Otherwise it is a trie: a branch has one segment for each value of the next
// four bits of the hash, and each of those may branch again.
//
//	hash     0 ──────────────────────────────────────────────────── 2⁶⁴
//	branch   │ 0       │ 1     │ 2                     │ … │ 15      │
//	         │ segment │ empty │ branch: │ 20 │ 21 │ … │   │ segment │
//
// A segment spreads its hash range evenly over its homes, which works while the hashes are uniform.
// A client that deletes or reinserts keys in SCAN order breaks that: it leaves one part of the
// range full and the rest empty. Each segment is therefore sized for its own keys, and splits if
// they still cluster. Every order of insertions and deletions costs about the same, and a mutation
// rebuilds at most one segment.
//
// On a 64-bit machine the struct fills one cache line. That matters because most slots have a
// table.
type table struct {
	segment
	// pieces is the memory of all segments and branches, in units of bucketBytes.
	pieces int32
	// expiring is the number of keys that have an expiry time.
	expiring uint32
	// bytes is the sum of the footprints of the entries.
	bytes int64
}

const (
	// A segment grows by a quarter when its load factor would exceed 7/8, and shrinks when it falls
	// below 7/16. Afterwards the load factor is at most 7/10, so adding and removing one key does
	// not resize it repeatedly.
	fullNumerator, fullDenominator = 7, 8
	emptyDenominator               = 16
	roomNumerator, roomDenominator = 7, 10
	// MaxTableHomes is the largest number of home buckets in a segment that can still be split. It
	// limits a resize to moving a few hundred keys.
	MaxTableHomes = 64
	// A segment splits, if it can, when a key would be maxProbeDistance buckets from its home. With
	// uniform hashes the longest distance is about four.
	maxProbeDistance = 16
)

func newTable() *table { return &table{} }

func tooFull(count, homes int) bool {
	return count*fullDenominator > homes*lanesPerBucket*fullNumerator
}

func tooEmpty(count, homes int) bool {
	return count*emptyDenominator < homes*lanesPerBucket*fullNumerator && homesFor(count) < homes
}

// homesFor returns the number of homes for a new segment with count keys.
func homesFor(count int) int {
	const perHome = lanesPerBucket * roomNumerator
	return (count*roomDenominator + perHome - 1) / perHome
}

// place is a key's position in a table. It is valid until a key is added to or removed from that
// table.
type place struct {
	bucket *bucket
	lane   int
}

// reference returns the field that holds the key's reference.
func (p place) reference() *reference { return &p.bucket.references[p.lane] }

// segmentOf returns the segment for a hash, and the hash with that segment's prefix shifted out.
func (t *table) segmentOf(hash uint64) (a *segment, rest uint64) {
	a = &t.segment
	for a.branch != nil {
		a = a.branch.at(hash)
		hash <<= branchBits
	}
	return a, hash
}

// find returns the place of a key.
func (t *table) find(s *store, hash uint64, key []byte) (place, bool) {
	if t == nil {
		return place{}, false
	}
	a, rest := t.segmentOf(hash)
	tag := tagOf(hash)
	for i := a.home(rest); i < len(a.buckets); i++ {
		b := &a.buckets[i]
		for candidates := b.match(tag); candidates != 0; candidates = candidates.rest() {
			lane := candidates.first()
			if s.holds(b.references[lane], key) {
				return place{bucket: b, lane: lane}, true
			}
		}
		if b.overflow == 0 {
			break
		}
	}
	return place{}, false
}

// locate returns the place of the entry ref, whose key has the given hash.
func (t *table) locate(hash uint64, ref reference) (place, bool) {
	return t.search(hash, func(candidate reference) bool { return candidate == ref })
}

// search returns the place of the first entry that has the hash's tag and satisfies accept.
func (t *table) search(hash uint64, accept func(reference) bool) (place, bool) {
	if t == nil {
		return place{}, false
	}
	a, rest := t.segmentOf(hash)
	tag := tagOf(hash)
	for i := a.home(rest); i < len(a.buckets); i++ {
		b := &a.buckets[i]
		for candidates := b.match(tag); candidates != 0; candidates = candidates.rest() {
			if lane := candidates.first(); accept(b.references[lane]) {
				return place{bucket: b, lane: lane}, true
			}
		}
		if b.overflow == 0 {
			break
		}
	}
	return place{}, false
}

// homeBucket returns the home bucket of a hash, or nil.
func (t *table) homeBucket(hash uint64) *bucket { return t.bucketAt(hash, 0) }

// secondBucket returns the bucket after the home of a hash, or nil.
func (t *table) secondBucket(hash uint64) *bucket { return t.bucketAt(hash, 1) }

func (t *table) bucketAt(hash uint64, distance int) *bucket {
	if t == nil {
		return nil
	}
	a, rest := t.segmentOf(hash)
	if i := a.home(rest) + distance; i < len(a.buckets) {
		return &a.buckets[i]
	}
	return nil
}

// insert adds an entry. Its key must not be in the table.
func (t *table) insert(s *store, hash uint64, ref reference) {
	t.insertBelow(s, &t.segment, 0, hash, ref)
}

// insertBelow inserts into a segment whose hashes share their first prefixLen bits.
func (t *table) insertBelow(s *store, a *segment, prefixLen uint, hash uint64, ref reference) {
	for ; ; prefixLen += branchBits {
		a.count++
		if a.branch == nil && tooFull(a.count, a.homes) {
			t.enlarge(s, a, prefixLen)
		}
		if a.branch == nil {
			break
		}
		a = a.branch.at(hash << prefixLen)
	}
	before := len(a.buckets)
	distance := a.put(hash<<prefixLen, tagOf(hash), ref)
	t.pieces += int32(len(a.buckets) - before)
	if distance >= maxProbeDistance && prefixLen < hashWidth {
		t.split(s, a, prefixLen)
	}
}

// remove removes the entry at p, whose key has the given hash.
func (t *table) remove(s *store, hash uint64, p place) {
	a, prefixLen := &t.segment, uint(0)
	var merged *segment
	var mergedPrefixLen uint
	for ; a.branch != nil; prefixLen += branchBits {
		if a.count--; a.count <= s.mergeThreshold() && merged == nil {
			merged, mergedPrefixLen = a, prefixLen
		}
		a = a.branch.at(hash << prefixLen)
	}
	a.count--
	a.take(hash<<prefixLen, p)
	switch {
	case merged != nil:
		t.merge(s, merged, mergedPrefixLen)
	case tooEmpty(a.count, a.homes):
		s.marks.Hit(marks.TableShrinks)
		t.resize(s, a, prefixLen, homesFor(a.count))
	}
}

// enlarge grows a segment, or splits it if it is at the maximum size.
func (t *table) enlarge(s *store, a *segment, prefixLen uint) {
	if homes := s.grownHomes(a, prefixLen); homes <= s.maxHomes || prefixLen >= hashWidth {
		s.marks.Hit(marks.TableGrows)
		t.resize(s, a, prefixLen, homes)
		return
	}
	t.split(s, a, prefixLen)
}

// resize rebuilds a segment with the given number of homes.
func (t *table) resize(s *store, a *segment, prefixLen uint, homes int) {
	resized := segment{buckets: make([]bucket, homes), homes: homes, count: a.count}
	farthest := 0
	for i := range a.buckets {
		b := &a.buckets[i]
		s.prefetchEntries(b)
		for used := b.used(); used != 0; used = used.rest() {
			lane := used.first()
			ref := b.references[lane]
			farthest = max(farthest, resized.put(s.hashAt(ref)<<prefixLen, b.tag(lane), ref))
			s.touched++
		}
	}
	if farthest >= maxProbeDistance && prefixLen < hashWidth {
		t.split(s, a, prefixLen)
		return
	}
	t.hold(resized.memory() - a.memory())
	*a = resized
}

// prefetchEntries prefetches the entries of a bucket.
func (s *store) prefetchEntries(b *bucket) {
	for used := b.used(); used != 0; used = used.rest() {
		prefetchEntry(&s.arena.at(b.references[used.first()])[0])
	}
}

// tableBytes is the size of the table struct on a 64-bit machine.
const tableBytes = 64

// memory returns the table's total size in bytes.
func (t *table) memory() int64 { return tableBytes + t.held() }

// held returns the size in bytes of all segments and branches. hold adds to it.
func (t *table) held() int64      { return int64(t.pieces) * bucketBytes }
func (t *table) hold(bytes int64) { t.pieces += int32(bytes / bucketBytes) }
