package command

import (
	"github.com/zeebo/xxh3"

	"github.com/ember-cluster/ember/core/keyspace"
)

// memberFinder looks up many members in one set or sorted set. Once enough lookups have failed to
// pay for a pass over the set, it builds a Bloom filter, which rejects most absent members several
// times faster than a search. Members that are crafted to pass the filter only cost that search.
type memberFinder struct {
	keyspace.Value
	// expected is the number of lookups that the caller will make, or 0 if that is unknown.
	expected     int
	hits, misses int
	// filter is nil until it is built. Each member sets three bits of one word.
	filter []uint64
}

const (
	// minMisses is the number of failed lookups that pay for allocating a filter.
	minMisses = 16
	// membersPerMiss is the number of members that a filter can take in the time of a search.
	membersPerMiss = 8
	membersPerWord = 4
)

// find is like Find.
func (f *memberFinder) find(member []byte) (keyspace.Row, bool) {
	if f.filter != nil {
		if word, bits := f.place(member); *word&bits != bits {
			return keyspace.Row{}, false
		}
	}
	row, found := f.Find(member)
	if found {
		f.hits++
	} else if f.misses++; f.filter == nil && f.filterPays() {
		f.build()
	}
	return row, found
}

// filterPays reports whether the failed lookups pay for a filter: those so far, or those to be
// expected at the same rate.
func (f *memberFinder) filterPays() bool {
	if f.misses <= minMisses {
		return false
	}
	lookups := f.hits + f.misses
	return int64(max(f.expected, lookups))*int64(f.misses)/int64(lookups) > int64(f.Count()/membersPerMiss)
}

func (f *memberFinder) build() {
	f.filter = make([]uint64, f.Count()/membersPerWord+1)
	var scratch [keyspace.MaxIntegerLength]byte
	f.Texts(0, f.Count(), &scratch, func(member []byte) {
		word, bits := f.place(member)
		*word |= bits
	})
}

// place returns a member's word of the filter, and its bits there.
func (f *memberFinder) place(member []byte) (word *uint64, bits uint64) {
	hash := xxh3.Hash(member)
	return &f.filter[hash>>32*uint64(len(f.filter))>>32], 1<<(hash%64) | 1<<(hash>>6%64) | 1<<(hash>>12%64)
}
