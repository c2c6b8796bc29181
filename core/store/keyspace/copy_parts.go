package keyspace

import (
	"bytes"
	"cmp"
	"iter"

	"github.com/ember-cluster/ember/core/internal/preempt"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// partialKey is a key that a CopyCursor copies in parts because its value is too large for one
// page. The reader has the value up to some position, and the next part continues from there.
//
// The value may be deleted or replaced meanwhile. The reader then builds the whole new value from
// mutations alone, and further parts change nothing.
type partialKey struct {
	active bool
	key    []byte
	kind   Type
	// count is the position: bytes of a string, or elements of a list. The reader has count
	// elements of the list, or all of them.
	count int
	// begun is set once a row has been copied. The last such row is the position: (score, element)
	// in a sorted set, (hash, element) in a hash or set.
	begun   bool
	score   Score
	hash    uint64
	element []byte
	// buffer holds the copy of a short element.
	buffer []byte
	// cursor is the position in a stream.
	cursor []byte
}

func (q *partialKey) isOf(key []byte) bool { return q.active && string(q.key) == string(key) }

// cloneFor returns the same position in another key that has the same value.
func (q *partialKey) cloneFor(key []byte) *partialKey {
	clone := *q
	clone.key, clone.cursor, clone.buffer = bytes.Clone(key), bytes.Clone(q.cursor), nil
	if len(q.element) <= preempt.Piece { // it is in q.buffer
		clone.element = bytes.Clone(q.element)
	}
	return &clone
}

// setElement records the position's element. It does not copy a long one, because the bytes of an
// external element never change, even after its removal.
func (q *partialKey) setElement(e Element) {
	if q.element = e.cell.text; len(q.element) <= preempt.Piece {
		q.buffer = e.Append(q.buffer[:0])
		q.element = q.buffer
	}
}

// beginParts starts to copy a key in parts by deleting whatever the reader has of it.
func (c *CopyCursor) beginParts(p *page, key []byte, value Value) {
	c.space.store.marks.Hit(marks.CopiedInParts)
	c.partial = partialKey{active: true, key: append(c.partial.key[:0], key...), kind: value.Type(), buffer: c.partial.buffer}
	discard := func(p *page) { p.add(&Mutation{Kind: Delete, Slot: c.slot, Key: key}) }
	if discard(p); c.stages {
		p.stage(key, discard)
	}
}

// nextPart copies as much of the value as fits in the page.
func (c *CopyCursor) nextPart(p *page) {
	q := &c.partial
	value, found := c.space.Peek(c.slot, q.key)
	if !found || value.Type() != q.kind {
		q.active = false
		return
	}
	var finished bool
	switch q.kind {
	case String:
		finished = c.nextBytes(p, value)
	case Stream:
		q.cursor = c.copyStream(p, q.key, value, q.cursor, p.left)
		finished = q.cursor == nil
	default:
		finished = c.nextRows(p, value)
	}
	if finished {
		c.copyExpiry(p, q.key, value)
		q.active = false
	}
}

// copyStream copies about limit bytes of a stream from cursor on. It returns the next cursor, or
// nil at the end.
func (c *CopyCursor) copyStream(p *page, key []byte, value Value, cursor []byte, limit int) (next []byte) {
	part := value.Stream().page(c.value[:0], cursor, limit)
	c.value, c.tail = part.page, part.tail
	if len(c.value) > 0 { // empty if everything after the cursor was removed
		c.add(p, &Mutation{Kind: ChangeStream, Slot: c.slot, Key: key, Value: c.value})
	}
	return part.next
}

// nextBytes copies the next part of a string. It sends the last byte first, so that the reader
// allocates the string once instead of growing it repeatedly.
func (c *CopyCursor) nextBytes(p *page, value Value) (finished bool) {
	var scratch [MaxIntegerLength]byte
	text := value.Bytes(&scratch)
	if c.partial.count == 0 && len(text) > 0 {
		last := len(text) - 1
		p.add(&Mutation{Kind: Overwrite, Slot: c.slot, Key: c.partial.key, Offset: uint32(last), Value: text[last:]})
	}
	from := min(c.partial.count, len(text))
	to := min(from+max(p.left, 1), len(text))
	p.add(&Mutation{Kind: Overwrite, Slot: c.slot, Key: c.partial.key, Offset: uint32(from), Value: text[from:to]})
	c.partial.count = to
	return to == len(text)
}

func (c *CopyCursor) nextRows(p *page, value Value) (finished bool) {
	q := &c.partial
	c.beginRows(q.kind)
	offset, copied := q.count, 0
	var hash uint64
	var last Row
	for h, row := range q.rest(value) {
		if copied > 0 && p.left <= len(c.value) || c.tail != nil {
			break
		}
		c.addRow(p, row)
		hash, last = h, row
		copied++
	}
	if copied > 0 {
		q.count += copied
		if q.begun, q.hash = true, hash; q.kind != List {
			q.setElement(last.Element())
		}
		if q.kind == SortedSet {
			q.score = last.Score()
		}
		c.endRows(p, q.key, offset)
	}
	for range q.rest(value) {
		return false
	}
	return true
}

// rest iterates over the rows after the position. For a hash or set it also yields their hashes.
func (q *partialKey) rest(value Value) iter.Seq2[uint64, Row] {
	return func(yield func(uint64, Row) bool) {
		if q.kind.isHashed() {
			value.eachByHash(q.hash, func(hash uint64, row Row) bool {
				return q.begun && q.order(hash, row) >= 0 || yield(hash, row)
			})
			return
		}
		number := q.count
		if q.kind == SortedSet && q.begun {
			number = value.Rank(Bound{order: byScoreAndMember, inclusive: true, score: q.score, member: q.element})
		}
		for row := range value.Rows(number) {
			if !yield(0, row) {
				return
			}
		}
	}
}

// order compares the position in a hash or set with a row.
func (q *partialKey) order(hash uint64, row Row) int {
	if hash != q.hash {
		return cmp.Compare(q.hash, hash)
	}
	var scratch [MaxIntegerLength]byte
	return bytes.Compare(q.element, row.Text(&scratch))
}

// onListChanged adjusts the position in a list for a mutation. The mutation changes the reader's
// prefix exactly as it changes that part of the source's list, because Apply ignores an Insert past
// the end and clamps a Cut:
//
//	source   a b c d│e f g     Insert at 2: a b x c d│e f g     Insert at 6: a b c d│e f x g
//	reader   a b c d                        a b x c d                        a b c d
func (q *partialKey) onListChanged(e *Mutation, inserted int) {
	if q.kind != List || !q.isOf(e.Key) {
		return
	}
	switch offset := int64(e.Offset); {
	case offset > int64(q.count):
	case e.Kind == Insert:
		q.count += inserted
	case e.Kind == Cut:
		q.count -= int(min(int64(e.Count), int64(q.count)-offset))
	}
}

// eachByHash visits the rows of a hash or set whose hash is at least from, in (hash, element)
// order, until visit returns false. visit must not call eachByHash, which uses scratch space.
func (v Value) eachByHash(from uint64, visit func(hash uint64, row Row) bool) {
	if !v.isLarge() {
		r := v.run()
		r.eachByHash(from, visit)
		return
	}
	t := v.tree()
	p := t.toHash(from)
	for {
		leaf := t.leaf(&p)
		if !leaf.eachByHash(from, visit) || !t.next(&p) {
			return
		}
	}
}

// eachByHash implements Value.eachByHash for one run. It returns false if visit stopped it.
func (r *run) eachByHash(from uint64, visit func(hash uint64, row Row) bool) bool {
	rows := r.sortedByHash()
	var x, y [MaxIntegerLength]byte
	for i, w := range rows { // order equal hashes by their elements
		for ; i > 0 && rows[i-1].key == w.key; i-- {
			if bytes.Compare(r.rowAt(int(rows[i-1].from)).Text(&x), r.rowAt(int(w.from)).Text(&y)) < 0 {
				break
			}
			rows[i-1], rows[i] = w, rows[i-1]
		}
	}
	for _, w := range rows {
		if w.key >= from && !visit(w.key, r.rowAt(int(w.from))) {
			return false
		}
	}
	return true
}

// beginRows starts a mutation that adds rows to a collection.
func (c *CopyCursor) beginRows(kind Type) {
	c.value = c.value[:0]
	if c.kind = kind; kind != List {
		c.value = BeginAdd(c.value, kind)
	}
}

func (c *CopyCursor) addRow(p *page, row Row) {
	var scratch [MaxIntegerLength]byte
	p.left -= rowCost
	if c.kind == SortedSet {
		c.value = AppendScore(c.value, row.Score())
	}
	last := row.Text(&c.scratch)
	if c.kind == Hash {
		c.value = AppendElement(c.value, last)
		last = row.ValueText(&c.scratch)
		if at := row.ExpireAt(); at != 0 {
			p.left -= rowCost
			c.times.AddFieldTime(at, row.Text(&scratch))
		}
	}
	if len(last) > preempt.Piece { // only in a value that is copied in parts
		c.value, c.tail = wire.AppendUvarint(c.value, uint64(len(last))), last
	} else {
		c.value = AppendElement(c.value, last)
	}
}

// add adds a mutation of kind Add, Insert or ChangeStream, whose Value continues in c.tail.
func (c *CopyCursor) add(p *page, m *Mutation) {
	tail := c.tail
	if c.tail = nil; tail == nil {
		p.add(m)
		return
	}
	if s := c.space; s.beforeLargePage != nil && int64(len(tail)) >= max(largePage, s.bytes/8) {
		s.beforeLargePage()
	}
	m.Standalone = p.standalone
	data := wire.AppendPrefixed(append(p.data, m.kindByte()), m.Key)
	data = append(wire.AppendUvarint(data, uint64(len(m.Value)+len(tail))), m.Value...)
	if data = preempt.Append(data, tail); m.Kind == Insert {
		data = wire.AppendUvarint(data, uint64(m.Offset))
	}
	data = m.appendSlot(data)
	p.data, p.left = data, p.left-(len(data)-len(p.data))
}

// endRows adds the mutation to the page, followed by the expiry times of its fields. List rows are
// inserted at offset.
func (c *CopyCursor) endRows(p *page, key []byte, offset int) {
	e := Mutation{Kind: Add, Slot: c.slot, Key: key, Value: c.value}
	if c.kind == List {
		e.Kind, e.Offset = Insert, uint32(offset)
	}
	c.add(p, &e)
	if len(c.times.Value) > 0 {
		c.times.Kind, c.times.Slot, c.times.Key = ExpireFields, c.slot, key
		p.add(&c.times)
		c.times = Mutation{Value: c.times.Value[:0]}
	}
}
