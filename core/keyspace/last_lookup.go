package keyspace

import "bytes"

// lastLookup caches a command's most recent lookup of a sorted set's member or a list's end, so
// that the mutation that follows need not search again.
type lastLookup struct {
	// ref is the collection's entry, or noReference if nothing is cached. Apply clears it.
	ref reference
	// code, number and text identify the member. text is a copy.
	code   uint8
	number uint64
	text   []byte

	at    memberPos
	score Score
	found bool

	// end is the cached end of a list.
	end listEnd
}

// LocateScore returns the score of a sorted set's member. It caches the position for a directly
// following mutation of the same member.
func (v Value) LocateScore(member []byte) (score Score, found bool) {
	if v.store == nil {
		return 0, false
	}
	var c cell
	c.set(member)
	l := &v.store.lastLookup
	l.ref, l.code, l.number, l.text = v.ref, c.code, c.number, append(l.text[:0], c.text...)
	var r run
	if v.isLarge() {
		t := tree{store: v.store, kind: Hash, root: v.meta().members}
		l.at.hash = v.store.hashCell(&c)
		l.at.path = t.toHash(l.at.hash)
		r = t.leaf(&l.at.path)
	} else {
		r = v.run()
	}
	l.score, l.found = l.at.find(&r, &c)
	return l.score, l.found
}

// take reports whether the cache holds the given member. It clears the cache, because the caller is
// about to modify the collection.
func (l *lastLookup) take(ref reference, member *cell) bool {
	known := l.holds(ref, member)
	l.ref = noReference
	return known
}

// holds reports whether the cache holds the given member.
func (l *lastLookup) holds(ref reference, member *cell) bool {
	return l.ref == ref && l.code == member.code && l.number == member.number && bytes.Equal(l.text, member.text)
}
