package keyspace

import "github.com/ember-cluster/ember/core/slots"

// The members that one mutation adds to a large sorted set are scattered over its member index, so
// each takes a search, a cache miss and a share of a split. If the members of many mutations are
// known to be new, none needs to be looked up. They can then be sorted by hash together, and the
// index written once. That halves the time of RESTORE and ZUNIONSTORE.

// maxUnindexedBytes limits the rows that wait for the index, so that their offsets fit a keyedRow.
const maxUnindexedBytes = 1 << 30

// AddNewMembers calls apply, which must do nothing but apply Adds of about count members to the
// sorted set at key. No member may be in the set already or occur twice. The result is that of the
// Adds alone, but members cannot be looked up until AddNewMembers returns.
func (s *Space) AddNewMembers(slot slots.Slot, key []byte, count int, apply func()) {
	if count <= s.store.scale.Of(batchRows) {
		apply()
		return
	}
	unindexed := &batch{rows: make([]keyedRow, 0, count)}
	s.store.unindexed = unindexed
	apply()
	s.store.unindexed = nil
	var e editor
	if len(unindexed.rows) > 0 && e.open(s, slot, key, SortedSet) {
		e.index(unindexed)
		e.close()
	}
}

// addUnindexed adds a batch of new members to the main tree only, if AddNewMembers allows that. It
// reports whether it did.
func (e *editor) addUnindexed(b *batch) bool {
	s := &e.space.store
	u := s.unindexed
	if u == nil || len(u.data) > maxUnindexedBytes {
		return false
	}
	if u.data == nil {
		likelySize := int64(len(b.data)/len(b.rows)+2) * int64(cap(u.rows))
		u.data = make([]byte, 0, min(likelySize, maxUnindexedBytes))
	}
	offset := uint32(len(u.data))
	u.data = append(u.data, b.data...)
	for _, w := range b.rows {
		u.rows = append(u.rows, keyedRow{key: w.key, from: offset + w.from, to: offset + w.to})
	}
	t := e.tree()
	t.insertScored(&run{store: s, kind: SortedSet, data: b.data}, b.rows)
	e.meta.root = t.root
	e.meta.count += int64(len(b.rows))
	b.data, b.rows = b.data[:0], b.rows[:0]
	return true
}

// index adds rows of the main tree to the member index.
func (e *editor) index(b *batch) {
	s := &e.space.store
	new(rowSorter).sort(b.rows)
	t := e.memberTree()
	t.addBatch(b)
	e.meta.index = t.root
	s.mergedRows = nil // too large to keep as scratch space
	all := run{store: s, kind: SortedSet, data: b.data}
	for _, collided := range b.repeated {
		w := all.row(int(collided.from))
		member, score := all.element(&w), all.second(&w)
		at := e.locate(&member)
		if at.found {
			panic("keyspace: a member that was added as new is repeated")
		}
		e.setMember(&member, &score, at)
	}
}
