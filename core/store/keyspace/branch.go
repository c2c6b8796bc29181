package keyspace

import "github.com/ember-cluster/ember/core/step/marks"

// branch is an inner node of a table's trie. It has one segment for each value of the next
// branchBits bits of the hash.
type branch [1 << branchBits]segment

const (
	branchBits  = 4
	branchBytes = 16 * 48
	// hashWidth is the number of bits in a hash. Once branches have consumed them all, the
	// remaining keys have equal hashes and their segment cannot be split.
	hashWidth = 64
)

const _ = -uint(hashWidth % branchBits) // fails to compile unless branchBits divides hashWidth

// at returns the segment for rest, a hash with the branch's prefix shifted out.
func (f *branch) at(rest uint64) *segment { return &f[rest>>(hashWidth-branchBits)] }

// mergeThreshold is the number of keys at which a branch is merged into one segment. It is well
// below both a segment's capacity and the cluster size that forces a split, so adding and removing
// one key does not split and merge repeatedly.
func (s *store) mergeThreshold() int { return s.maxHomes * 3 / 2 }

// split replaces a segment with a branch.
func (t *table) split(s *store, a *segment, prefixLen uint) {
	s.marks.Hit(marks.TableDivides)
	entries := s.gather(a, make([]hashedRef, 0, a.count))
	t.hold(branchBytes - a.memory())
	*a = segment{count: a.count, branch: &branch{}}
	var counts [1 << branchBits]int
	for _, e := range entries {
		counts[e.hash<<prefixLen>>(hashWidth-branchBits)]++
	}
	for i, count := range counts {
		if count > 0 {
			homes := min(homesFor(count), s.maxHomes)
			a.branch[i] = segment{buckets: make([]bucket, homes), homes: homes}
			t.hold(a.branch[i].memory())
		}
	}
	for _, e := range entries {
		t.insertBelow(s, a.branch.at(e.hash<<prefixLen), prefixLen+branchBits, e.hash, e.ref)
	}
}

// merge replaces a branch and its descendants with one segment.
func (t *table) merge(s *store, a *segment, prefixLen uint) {
	s.marks.Hit(marks.TableJoins)
	entries := s.gather(a, make([]hashedRef, 0, a.count))
	t.hold(-a.totalMemory())
	homes := homesFor(a.count)
	*a = segment{buckets: make([]bucket, homes), homes: homes, count: a.count}
	for _, e := range entries {
		a.put(e.hash<<prefixLen, tagOf(e.hash), e.ref)
	}
	t.hold(a.memory())
}

// gather appends the entries of a segment and its descendants, in unspecified order.
func (s *store) gather(a *segment, entries []hashedRef) []hashedRef {
	if a.branch != nil {
		for i := range a.branch {
			entries = s.gather(&a.branch[i], entries)
		}
		return entries
	}
	for i := range a.buckets {
		entries = s.gatherBucket(&a.buckets[i], entries)
	}
	return entries
}

// gatherBucket appends the entries of a bucket.
func (s *store) gatherBucket(b *bucket, entries []hashedRef) []hashedRef {
	s.prefetchEntries(b)
	for used := b.used(); used != 0; used = used.rest() {
		ref := b.references[used.first()]
		entries = append(entries, hashedRef{hash: s.hashAt(ref), ref: ref})
		s.touched++
	}
	return entries
}

// totalMemory returns the size in bytes of a segment and its descendants.
func (a *segment) totalMemory() int64 {
	size := a.memory()
	if a.branch != nil {
		for i := range a.branch {
			size += a.branch[i].totalMemory()
		}
	}
	return size
}
