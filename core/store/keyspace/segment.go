package keyspace

import "math/bits"

// segment is an open-addressing hash table for the keys whose hashes share a prefix: all keys of a
// slot, or a part of them (see table). The first buckets are home buckets. Any after those hold
// only keys that overflowed.
type segment struct {
	buckets []bucket
	// homes is the number of home buckets. It is 0 if and only if there are no buckets.
	homes int
	// count is the number of keys in the buckets or under branch.
	count int
	// branch is set once the segment has been split because its keys were too many or too
	// clustered. The segment then has no buckets.
	branch *branch
}

// home returns the bucket where a search starts. rest is the hash with the segment's prefix shifted
// out. The result is monotonic in rest for any number of homes.
func (a *segment) home(rest uint64) int { return homeOf(rest, a.homes) }

// homeOf implements home for the given number of homes.
func homeOf(rest uint64, homes int) int {
	high, _ := bits.Mul64(rest, uint64(homes))
	return int(high)
}

// put stores ref in the first free lane at or after its home, and returns its distance from the
// home in buckets.
func (a *segment) put(rest uint64, tag uint8, ref reference) (distance int) {
	home := a.home(rest)
	for i := home; ; i++ {
		if i == len(a.buckets) {
			a.extend()
		}
		b := &a.buckets[i]
		if free := b.match(0); free != 0 {
			b.put(free.first(), tag, ref)
			return i - home
		}
		b.overflow++
	}
}

// extend adds a bucket at the end.
func (a *segment) extend() {
	grown := make([]bucket, len(a.buckets)+1)
	copy(grown, a.buckets)
	a.buckets = grown
}

// take removes the reference at p.
func (a *segment) take(rest uint64, p place) {
	p.bucket.clear(p.lane)
	for i := a.home(rest); ; i++ {
		passed := &a.buckets[i]
		if passed == p.bucket {
			return
		}
		passed.overflow--
	}
}

// references calls visit for every reference, in unspecified order.
func (a *segment) references(visit func(reference)) {
	if a.branch != nil {
		for i := range a.branch {
			a.branch[i].references(visit)
		}
		return
	}
	for i := range a.buckets {
		for used := a.buckets[i].used(); used != 0; used = used.rest() {
			visit(a.buckets[i].references[used.first()])
		}
	}
}

// memory returns the size in bytes of the buckets, or of the branch without its descendants.
func (a *segment) memory() int64 {
	if a.branch != nil {
		return branchBytes
	}
	return int64(len(a.buckets)) * bucketBytes
}

const bucketBytes = 64
