package keyspace

import "bytes"

// lastLookup caches a command's most recent lookup of a field, a member or a list's end, so that
// the mutation that follows need not search again. That saves a quarter of the time of ZADD in a large set.
type lastLookup struct {
	// ref is the collection's entry, or noReference if nothing is cached. Apply clears it.
	ref reference
	// code, number and text identify the field or member. text is a copy.
	code   uint8
	number uint64
	text   []byte
	// at is its position. An editor stores the results of its own searches here too.
	at elementPos

	// end is the cached end of a list.
	end listEnd
}

// elementPos is the result of searching for a field or member: in a tree that is ordered by hash,
// or in the run of a small collection, where path is unused.
type elementPos struct {
	path  path
	hash  uint64
	row   row
	found bool
	// score is the score of a sorted set's member that was found.
	score Score
	// time is the expiry time of a hash's field that was found, or 0.
	time int64
}

// search searches the tree at root, which is ordered by hash, and returns the leaf. kind is the
// type of the collection.
func (at *elementPos) search(s *store, kind Type, root uint32, element *cell, hash uint64) []byte {
	at.hash = hash
	s.findHash(&at.path, root, hash)
	leaf := run{store: s, kind: kind}
	leaf.data, _ = s.node(at.path.leaf)
	at.find(&leaf, element)
	return leaf.data
}

// find searches r, the run that at leads to.
func (at *elementPos) find(r *run, element *cell) {
	at.row, at.found = r.find(element, at.hash)
	at.time = 0
	switch {
	case at.found && r.kind == SortedSet:
		at.score = r.score(&at.row)
	case at.found && r.kind == Hash:
		at.time = r.timeOf(&at.row)
	}
}

// Locate is like Find, and caches the position for a directly following mutation of the same field
// or member.
func (v Value) Locate(element []byte) (Row, bool) {
	r := run{store: v.store, kind: v.Type()}
	if !v.isLarge() && r.kind != SortedSet {
		return v.Find(element)
	}
	var c cell
	c.set(element)
	l := &v.store.lastLookup
	l.remember(v.ref, &c)
	if v.isLarge() {
		r.data = l.at.search(v.store, r.kind, v.hashTreeRoot(), &c, v.store.hashCell(&c))
	} else {
		r.data = v.runData()
		l.at.find(&r, &c)
	}
	return r.asRow(l.at.row), l.at.found
}

// LocateScore is like Locate, but returns the score of a sorted set's member.
func (v Value) LocateScore(member []byte) (score Score, found bool) {
	if _, found = v.Locate(member); !found {
		return 0, false
	}
	return v.store.lastLookup.at.score, true
}

// remember records the element whose position the caller is about to store in l.at. An external
// string is not worth a copy.
func (l *lastLookup) remember(ref reference, element *cell) {
	if element.code == codeExternal {
		l.ref = noReference
		return
	}
	l.ref, l.code, l.number, l.text = ref, element.code, element.number, append(l.text[:0], element.text...)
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
