package keyspace

import (
	"encoding/binary"
	"iter"
)

// A Finder looks up many members in one set or sorted set. It takes them as the rows of another
// collection, which saves formatting and parsing integers. Like its Value, it is valid until the
// next Apply.
//
// Once enough lookups have failed to pay for a pass over the set, a Finder builds a Bloom filter,
// which rejects most absent members several times faster than a search. The filter's hash is not
// keyed, but a member that is crafted to pass it only costs that search. It halves the time to
// intersect two large sets that have little in common.
type Finder struct {
	set Value
	// expected is the number of lookups that the caller has announced.
	expected     int
	hits, misses int
	// near is the leaf of the previous search.
	near leafRange
	// filter is nil until it is built. Each member sets three bits of one word.
	filter []uint64
	// smallFilter backs the filter of a small set.
	smallFilter [smallFilterWords]uint64
}

const (
	// minMisses is the number of failed lookups that pay for allocating a filter.
	minMisses = 16
	// membersPerMiss is the number of members that a filter can take in the time of a search.
	membersPerMiss   = 8
	membersPerWord   = 4
	smallFilterWords = 8
)

// Reset makes the Finder search a set, a sorted set or the zero Value.
func (f *Finder) Reset(set Value) {
	*f = Finder{}
	f.set = set
}

// Expect announces a number of further lookups. It does not affect results.
func (f *Finder) Expect(lookups int) { f.expected += lookups }

// Find returns the row that has the same member as other.
func (f *Finder) Find(other Row) (Row, bool) {
	if f.filter != nil {
		if word, bits := f.place(other); *word&bits != bits {
			return Row{}, false
		}
	}
	if f.set.store == nil {
		return Row{}, false
	}
	row, found := f.search(other)
	if found {
		f.hits++
		return row, true
	}
	f.misses++
	if f.filter == nil && f.filterPays() {
		f.buildFilter()
	}
	return Row{}, false
}

// search is Find without the filter.
func (f *Finder) search(other Row) (Row, bool) {
	var member cell
	member.read(other)
	if member.code >= codeInteger && member.code < codeScore {
		// A set of integers may store it wider than its canonical encoding.
		member.code = integerCode(int64(member.number))
	}
	s := f.set.store
	r, hash := run{store: s, kind: f.set.Type()}, uint64(0)
	if f.set.isLarge() {
		root := f.near.root
		if root == 0 {
			root = f.set.hashTreeRoot()
		}
		hash = s.hashCell(&member)
		r.data = s.leafNear(&f.near, root, hash)
	} else if r.data = f.set.runData(); r.grouped() {
		hash = s.hashCell(&member)
	}
	w, found := r.find(&member, hash)
	return r.asRow(w), found
}

// filterPays reports whether the failed lookups pay for a filter: those so far, or those to be
// expected at the same rate. A small filter needs no allocation, so the first failure decides.
func (f *Finder) filterPays() bool {
	count := f.set.Count()
	if f.misses <= minMisses {
		isSmall := count < smallFilterWords*membersPerWord
		manyExpected := f.expected > count/2+1
		return f.misses == 1 && isSmall && manyExpected
	}
	lookups := f.hits + f.misses
	return int64(max(f.expected, lookups))*int64(f.misses)/int64(lookups) > int64(count/membersPerMiss)
}

func (f *Finder) buildFilter() {
	f.filter = f.smallFilter[:]
	if words := f.set.Count()/membersPerWord + 1; words > smallFilterWords {
		f.filter = make([]uint64, words)
	}
	for row := range f.set.Rows(0) {
		word, bits := f.place(row)
		*word |= bits
	}
}

// place returns a member's word of the filter, and its bits there.
func (f *Finder) place(row Row) (word *uint64, bits uint64) {
	var hash uint64
	switch code, data := row.first(); {
	case code <= maxShortText:
		hash = filterHash(data[:code])
	case code < codeScore:
		hash = scramble(readNumber(code, data, 0))
	default:
		hash = filterHash(row.store.longTextOf(code, data, nil))
	}
	return &f.filter[hash>>32*uint64(len(f.filter))>>32], 1<<(hash>>14%64) | 1<<(hash>>20%64) | 1<<(hash>>26%64)
}

// scramble makes the high bits of a number depend on all of its bits.
func scramble(number uint64) uint64 {
	const odd = 0x9e3779b97f4a7c15 // 2⁶⁴ divided by the golden ratio
	number *= odd
	return (number ^ number>>32) * odd
}

// filterHash returns the filter's hash of a string.
func filterHash(text []byte) uint64 {
	hash := uint64(len(text))
	for ; len(text) >= 8; text = text[8:] {
		hash = scramble(hash ^ binary.LittleEndian.Uint64(text))
	}
	var rest uint64
	for _, b := range text {
		rest = rest<<8 | uint64(b)
	}
	return scramble(hash ^ rest<<8)
}

// Members iterates over a set or sorted set in the order in which a Finder looks its members
// up fastest. That is the order of their hashes if the set is large.
func (v Value) Members() iter.Seq[Row] {
	return func(yield func(Row) bool) {
		if v.store == nil {
			return
		}
		if !v.isLarge() {
			r := v.run()
			r.each(r.start(), yield)
			return
		}
		t := tree{store: v.store, kind: v.Type(), root: v.hashTreeRoot()}
		p, _ := t.toRow(0, v.Count())
		leaf := t.leaf(&p)
		for leaf.each(leaf.start(), yield) && t.next(&p) {
			leaf = t.leaf(&p)
		}
	}
}
