package keyspace

import (
	"bytes"
	"cmp"
	"slices"
)

// hashedRef is an entry with the hash of its key.
type hashedRef struct {
	hash uint64
	ref  reference
}

// walk visits a segment's entries whose hash is at least from, in (hash, key) order, until visit
// returns false. The segment's hashes share their first prefixLen bits. walk reports whether it
// reached the end. The table must not change during the call.
func (s *store) walk(a *segment, prefixLen uint, from uint64, visit func(hashedRef) bool) bool {
	return s.walkSifted(a, prefixLen, from, nil, visit)
}

// sieve removes entries from a group before they are hashed and sorted, which is most of the cost
// of a walk.
type sieve struct {
	// wanted selects the keys to keep.
	wanted func(key []byte) bool
	// left is the number of keys that the walk has yet to pass. A group in which it may end is not
	// sifted, because the end depends on the order of all keys.
	left *int
}

func (f *sieve) sift(s *store, group []hashedRef) []hashedRef {
	if f == nil || f.wanted == nil || len(group) >= *f.left {
		return group
	}
	kept := slices.DeleteFunc(group, func(e hashedRef) bool { return !f.wanted(s.key(e.ref)) })
	*f.left -= len(group) - len(kept)
	return kept
}

// walkSifted is walk with a sieve, which may be nil.
func (s *store) walkSifted(a *segment, prefixLen uint, from uint64, f *sieve, visit func(hashedRef) bool) bool {
	if a.branch == nil {
		return s.walkBuckets(a, prefixLen, from, f, visit)
	}
	for i := from << prefixLen >> (hashWidth - branchBits); i < 1<<branchBits; i++ {
		if a.branch[i].count > 0 && !s.walkSifted(&a.branch[i], prefixLen+branchBits, from, f, visit) {
			return false
		}
		from = 0 // all later segments hold greater hashes
	}
	return true
}

// walkBuckets implements walk for a segment without a branch. It sorts one group of buckets at a
// time, where a group ends at a bucket with no overflow. Every key's home is in its own group, so
// the groups are already in order.
func (s *store) walkBuckets(a *segment, prefixLen uint, from uint64, f *sieve, visit func(hashedRef) bool) bool {
	var memory [8 * lanesPerBucket]hashedRef
	run := memory[:0]
	for i := a.home(from << prefixLen); i < len(a.buckets); i++ {
		b := &a.buckets[i]
		for used := b.used(); used != 0; used = used.rest() {
			ref := b.references[used.first()]
			prefetchEntry(s.arena.address(ref))
			run = append(run, hashedRef{ref: ref})
		}
		if b.overflow > 0 {
			continue
		}
		s.touched += uint64(len(run))
		if from == 0 {
			run = f.sift(s, run)
		}
		for j := range run {
			run[j].hash = s.hashAt(run[j].ref)
		}
		s.sort(run)
		for _, e := range run {
			if e.hash >= from && !visit(e) { // the first group may start before from
				return false
			}
		}
		run = run[:0]
		from = 0 // all later groups hold greater hashes
	}
	return true
}

// sort sorts entries by (hash, key).
func (s *store) sort(entries []hashedRef) {
	if len(entries) > 16*lanesPerBucket {
		slices.SortFunc(entries, s.compare)
		return
	}
	// An insertion sort is faster, because most entries are out of order only within their bucket.
	for i, e := range entries {
		for ; i > 0 && entries[i-1].hash > e.hash; i-- {
			entries[i] = entries[i-1]
		}
		for ; i > 0 && entries[i-1].hash == e.hash && s.compare(entries[i-1], e) > 0; i-- {
			entries[i] = entries[i-1]
		}
		entries[i] = e
	}
}

func (s *store) compare(x, y hashedRef) int {
	if order := cmp.Compare(x.hash, y.hash); order != 0 {
		return order
	}
	return bytes.Compare(s.key(x.ref), s.key(y.ref))
}
