package keyspace

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"pgregory.net/rapid"
)

// copyMachine modifies a Space while a cursor copies it to two readers. One, which is optional,
// receives every mutation since the copy began. The other receives only what Needed returns.
type copyMachine struct {
	source, all, needed *Space
	slots               slots.Set
	cursor              *CopyCursor
	whole               int64
	// largest is the length of the longest mutation Value so far.
	largest int
	// receive, if set, takes the place of needed.Apply.
	receive func(Mutation)
}

// The keys are in three slots. A partial copy covers the first two.
var copiedKeys = rapid.Custom(func(t *rapid.T) []byte {
	return fmt.Appendf(nil, "{%c}%d", 'a'+rapid.IntRange(0, 2).Draw(t, "tag"), rapid.IntRange(0, 5).Draw(t, "name"))
})

// key draws a key. Half of the time it is the one being copied in parts.
func (m *copyMachine) key(t *rapid.T) []byte {
	if m.cursor != nil && m.cursor.partial.active && rapid.Bool().Draw(t, "in parts") {
		return bytes.Clone(m.cursor.partial.key)
	}
	return copiedKeys.Draw(t, "key")
}

func (m *copyMachine) apply(e Mutation) {
	if e.Kind.hasKey() {
		e.Slot = slots.Of(e.Key)
	}
	m.largest = max(m.largest, len(e.Value))
	if m.cursor != nil {
		if m.all != nil {
			m.all.Apply(e)
		}
		if needed, ok := m.cursor.Needed(&e); ok {
			m.deliverNeeded(needed)
		}
	}
	m.source.Apply(e)
}

func (m *copyMachine) deliverNeeded(e Mutation) {
	if m.receive != nil {
		m.receive(e)
		return
	}
	m.needed.Apply(e)
}

// start starts a copy, replacing any current one. The readers may hold arbitrary data.
func (m *copyMachine) start() {
	if m.cursor != nil {
		m.cursor.Close()
	}
	m.cursor = m.source.Copy(m.slots)
	m.cursor.maxWhole = m.whole
	// this reader receives no deletions of keys that are ahead
	m.needed.Apply(Mutation{Kind: FlushAll})
	m.all.Apply(Mutation{Kind: FlushAll})
}

func (m *copyMachine) page(t *rapid.T) {
	if m.cursor == nil {
		return
	}
	if m.cursor.Done() {
		m.start()
	}
	m.copy(t, rapid.SampledFrom([]int{1, 50, 200, 1000, 20000}).Draw(t, "limit"))
}

// copy gives the readers a page.
func (m *copyMachine) copy(t rapid.TB, limit int) {
	page := m.cursor.Page(nil, limit)
	// A mutation also has a key and some lengths. In a stream, a group's name appears in three
	// records that cannot be separated.
	if most := limit + int(m.whole) + 3*m.largest + 200; len(page) > most {
		t.Fatalf("a page of %d bytes, at most %d are asked for", len(page), most)
	}
	for len(page) > 0 {
		e, size, err := DecodeMutation(page)
		if err != nil {
			t.Fatal(err)
		}
		if m.all != nil {
			m.all.Apply(e)
		}
		m.deliverNeeded(e)
		page = page[size:]
	}
}

// changes interleaves mutations and pages.
func (m *copyMachine) changes(t *rapid.T) {
	for range rapid.IntRange(1, 20).Draw(t, "changes") {
		m.change(t)
		if !m.cursor.Done() && rapid.Bool().Draw(t, "page") {
			m.page(t)
		}
	}
}

// change applies a mutation that a command could have made for the current data.
func (m *copyMachine) change(t *rapid.T) {
	key := m.key(t)
	value, found := m.source.Peek(slots.Of(key), key)
	kind := value.Type()
	if !found {
		kind = rapid.SampledFrom([]Type{String, List, PlainSet, Hash, SortedSet, Stream}).Draw(t, "type")
	}
	e := Mutation{Key: key}
	switch rapid.IntRange(0, 12).Draw(t, "effect") {
	case 0:
		e.Kind, e.Value = Set, drawValue(t)
	case 1:
		e.Kind = Delete
	case 2:
		e.Kind, e.ExpireAt = ExpireAt, rapid.Int64Range(1, 1<<40).Draw(t, "expiry")
	case 3:
		e.Kind = Persist
	case 4, 5:
		e.Kind, e.Value = drawNaming(t, kind), fmt.Appendf(nil, "%s%d", key[:3], rapid.IntRange(0, 5).Draw(t, "to"))
		if m.cursor != nil && m.cursor.partial.active && rapid.Bool().Draw(t, "onto parts") {
			e.Key, e.Value = copiedKeys.Draw(t, "other"), bytes.Clone(m.cursor.partial.key)
			e.Key = append(e.Value[:3:3], e.Key[3:]...)
		}
	default:
		m.changeValue(t, &e, kind, value)
	}
	m.apply(e)
}

// drawNaming draws Rename or Copy. Strings are only renamed, because COPY of a string is a Set.
func drawNaming(t *rapid.T, kind Type) MutationKind {
	if kind != String && rapid.Bool().Draw(t, "copy") {
		return Copy
	}
	return Rename
}

func (m *copyMachine) changeValue(t *rapid.T, e *Mutation, kind Type, value Value) {
	switch kind {
	case String:
		e.Kind, e.Value = Append, drawValue(t)
		if rapid.Bool().Draw(t, "over") {
			e.Kind, e.Offset = Overwrite, uint32(rapid.IntRange(0, value.Len()+5).Draw(t, "offset"))
		}
	case List:
		count := value.Count()
		e.Offset = uint32(rapid.SampledFrom([]int{0, count / 3, count / 2, max(count-1, 0), count}).Draw(t, "at"))
		switch rapid.IntRange(0, 4).Draw(t, "list") {
		case 0:
			e.Kind, e.Count = Cut, uint32(rapid.IntRange(1, max(count, 1)).Draw(t, "count"))
		case 1:
			e.Kind, e.Value = Replace, []byte(drawElement(t))
		default:
			e.Kind, e.Value = Insert, drawRows(t, nil, kind)
		}
	case Stream:
		e.Kind, e.Value = ChangeStream, drawStreamChange(t, value)
	default:
		if kind == Hash && value.Count() > 0 && rapid.IntRange(0, 2).Draw(t, "times") == 0 {
			drawFieldTimes(t, e, value)
			return
		}
		if value.Count() > 0 && rapid.IntRange(0, 2).Draw(t, "remove") == 0 {
			e.Kind = Remove
			number := rapid.IntRange(0, value.Count()-1).Draw(t, "from")
			left := rapid.IntRange(1, value.Count()).Draw(t, "elements")
			if kind == SortedSet && rapid.Bool().Draw(t, "range") {
				e.Kind = RemoveRange
				for _, end := range []int{number, min(number+left, value.Count()) - 1} {
					row := value.Row(end)
					e.Value = AppendEnd(e.Value, row.Score(), row.Element().Append(nil))
				}
				return
			}
			for row := range value.Rows(number) {
				if left--; left < 0 {
					break
				}
				e.Value = AppendElement(e.Value, row.Element().Append(nil))
			}
			return
		}
		e.Kind, e.Value = Add, drawRows(t, BeginAdd(nil, kind), kind)
	}
}

// drawFieldTimes sets or clears the expiry times of some fields.
func drawFieldTimes(t *rapid.T, e *Mutation, value Value) {
	e.Kind = ExpireFields
	left := rapid.IntRange(1, value.Count()).Draw(t, "fields")
	for row := range value.Rows(rapid.IntRange(0, value.Count()-1).Draw(t, "from")) {
		if left--; left < 0 {
			return
		}
		e.AddFieldTime(rapid.Int64Range(0, 20).Draw(t, "time"), row.Element().Append(nil))
	}
}

// drawStreamChange draws a change that adds, delivers or removes entries.
func drawStreamChange(t *rapid.T, value Value) []byte {
	var change StreamChange
	stream := value.Stream()
	state := stream.StreamState
	group, consumer := []byte(streamNames.Draw(t, "group")), []byte(streamNames.Draw(t, "consumer"))
	_, found := stream.Group(group)
	switch rapid.IntRange(0, 9).Draw(t, "stream") {
	case 0:
		change.Trim(streamIDs.Draw(t, "from"))
	case 1:
		change.Remove(streamIDs.Draw(t, "id"))
	case 2:
		change.RemoveGroup(group)
	case 3:
		change.RemoveConsumer(group, consumer)
	case 4:
		change.Acknowledge(group, rapid.SliceOfN(streamIDs, 1, 20).Draw(t, "ids"))
	case 5, 6, 7:
		if !found {
			change.Group(group, StreamID{}, 0)
		}
		entries := make([]PendingEntry, rapid.IntRange(1, 60).Draw(t, "delivered"))
		for i := range entries {
			entries[i].ID = streamIDs.Draw(t, "id")
		}
		change.Consumer(group, consumer, rapid.Int64Range(0, 9).Draw(t, "seen"), -1)
		change.Pending(group, consumer, entries)
	default:
		for range rapid.IntRange(1, 40).Draw(t, "entries") {
			state.LastID, _ = state.LastID.Next()
			state.Added++
			change.Entry(state.LastID, [][]byte{[]byte("field"), []byte(drawElement(t))})
		}
		state.LastID.Milliseconds += rapid.SampledFrom([]uint64{0, 1, 255}).Draw(t, "pause")
	}
	var first StreamChange
	first.State(state)
	return append(first, change...)
}

func drawRows(t *rapid.T, value []byte, kind Type) []byte {
	for range rapid.IntRange(1, rapid.SampledFrom([]int{1, 10, 100}).Draw(t, "up to")).Draw(t, "rows") {
		if kind == SortedSet {
			value = AppendScore(value, drawScore(t))
		}
		value = AppendElement(value, []byte(drawElement(t)))
		if kind == Hash {
			value = AppendElement(value, []byte(drawElement(t)))
		}
	}
	return value
}

func (m *copyMachine) flush(t *rapid.T) {
	if rapid.IntRange(0, 4).Draw(t, "all") == 0 {
		m.apply(Mutation{Kind: FlushAll})
		return
	}
	m.apply(Mutation{Kind: FlushSlot, Slot: slots.Of(copiedKeys.Draw(t, "key"))})
}

// check compares the readers with the source if they should be equal.
func (m *copyMachine) check(t rapid.TB) {
	if m.cursor == nil || !m.cursor.Done() {
		return
	}
	for slot, ok := m.slots.Next(0); ok; slot, ok = m.slots.Next(slot + 1) {
		if m.source.tables[slot] == nil && m.all.tables[slot] == nil && m.needed.tables[slot] == nil {
			continue
		}
		want := m.source.DigestSlot(slot)
		if m.all.DigestSlot(slot) != want || m.needed.DigestSlot(slot) != want {
			t.Fatalf("slot %d: the readers have %d and %d keys, want %d:\n%s%s%s", slot, m.all.Count(slot), m.needed.Count(slot), m.source.Count(slot),
				describeSlot(m.source, slot), describeSlot(m.all, slot), describeSlot(m.needed, slot))
		}
	}
}

func describeSlot(s *Space, slot slots.Slot) string {
	text := ""
	for key := range s.Keys(slot, math.MaxInt) {
		value, _ := s.Peek(slot, key)
		text += fmt.Sprintf("%s: %s until %d; ", key, value.Describe(), value.ExpireAt())
	}
	return text + "\n"
}

// TestCopyAgreesWithItsSource uses small limits for tables, runs, leaves, chunks and maxWhole, so
// that a few keys cross all of them.
func TestCopyAgreesWithItsSource(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &copyMachine{source: New(rapid.Uint64().Draw(t, "seed")), all: New(1), needed: New(2)}
		m.slots.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
		if rapid.Bool().Draw(t, "some slots") {
			m.slots.Remove(slots.Of([]byte("c")))
		}
		m.whole = rapid.SampledFrom([]int64{0, 100, 1000, maxWhole}).Draw(t, "whole")
		store := &m.source.store
		store.maxRun = rapid.SampledFrom([]int{100, maxInlineValue}).Draw(t, "run")
		store.leafBytes = rapid.SampledFrom([]int{80, leafBytes}).Draw(t, "leaf")
		store.maxChildren = rapid.SampledFrom([]int{4, maxChildren}).Draw(t, "children")
		store.hashBits = rapid.SampledFrom([]uint64{math.MaxUint64, 7 << 61, 0}).Draw(t, "hash bits")
		store.maxHomes = rapid.SampledFrom([]int{1, MaxTableHomes}).Draw(t, "homes")
		store.arena.limit = rapid.SampledFrom([]uint32{300, chunkUnits}).Draw(t, "chunk units")
		for range rapid.IntRange(0, 60).Draw(t, "before") {
			m.change(t)
		}
		m.start()
		t.Repeat(map[string]func(*rapid.T){
			"changes": m.changes, "pages": m.page, "pages 2": m.page, "flush": m.flush,
			"": func(t *rapid.T) { m.check(t) },
		})
		for !m.cursor.Done() {
			m.page(t)
		}
		m.check(t)
		for _, reader := range []*Space{m.all, m.needed} {
			if err := reader.Check(); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// TestCopyFollowsRenames renames keys of a slot while the third of them is copied in parts.
func TestCopyFollowsRenames(t *testing.T) {
	for name, renames := range map[string][]struct{ from, to int }{
		"passed to partial":                  {{0, 2}},
		"partial to passed":                  {{2, 0}},
		"partial to ahead":                   {{2, 4}},
		"ahead to passed":                    {{4, 0}},
		"ahead to passed to passed":          {{4, 0}, {0, 1}},
		"ahead to passed and back":           {{4, 0}, {0, 4}},
		"ahead to partial":                   {{4, 2}},
		"partial away, then its name reused": {{2, 0}, {1, 2}},
		"missing to passed":                  {{4, 1}, {4, 0}},
	} {
		for _, kind := range []Type{List, PlainSet} {
			for _, gone := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, %v, %t", name, kind, gone), func(t *testing.T) {
					m, order := copyInParts(t, kind)
					for _, rename := range renames {
						m.apply(Mutation{Kind: Rename, Key: order[rename.from], Value: order[rename.to]})
					}
					m.copy(t, 200)
					if gone {
						m.apply(Mutation{Kind: Delete, Key: order[renames[len(renames)-1].to]})
					}
					for !m.cursor.Done() {
						m.copy(t, 200)
					}
					m.check(t)
				})
			}
		}
	}
}

// copyInParts returns a copy that is halfway through the third of five keys, and the keys in order.
func copyInParts(t *testing.T, kind Type) (m *copyMachine, order [][]byte) {
	m = &copyMachine{source: New(1), all: New(2), needed: New(3), whole: 100}
	m.slots.Add(slots.Of([]byte("a")))
	for i := range 5 {
		e := Mutation{Kind: Insert, Key: fmt.Appendf(nil, "{a}%d", i)}
		if kind != List {
			e.Kind, e.Value = Add, BeginAdd(nil, kind)
		}
		for element := range 100 * (i + 1) {
			e.Value = AppendElement(e.Value, fmt.Appendf(nil, "element %d of %d", element, i))
		}
		m.apply(e)
	}
	for key := range m.source.Keys(slots.Of([]byte("a")), 5) {
		order = append(order, bytes.Clone(key))
	}
	m.start()
	for !m.cursor.partial.isOf(order[2]) || m.cursor.partial.count == 0 {
		m.copy(t, 200)
	}
	return m, order
}

// A slot that was dropped is not copied, nor are keys that were added and removed since.
func TestCopyOfNothing(t *testing.T) {
	s := New(1)
	c := s.Copy(s.Occupied())
	if !c.Done() {
		t.Error("there is something to copy in an empty Space")
	}
	c.Close()
	s.Apply(set("a", "1", 0))
	c = s.Copy(s.Occupied())
	s.flushSlot(slots.Of([]byte("a")))
	page := c.Page(nil, 100)
	if !c.Done() || len(page) != 0 || !c.Passed(slots.Of([]byte("a")), []byte("a")) {
		t.Errorf("page %q, done %t", page, c.Done())
	}
	c.Close()
	if len(s.cursors) != 0 {
		t.Error("a closed cursor is still registered")
	}
}

// CopyKeys replaces the reader's version of the given keys and leaves other keys alone.
func TestCopyKeys(t *testing.T) {
	source, reader := New(1), New(2)
	fillOne(source, Hash, 5000)
	slot := slots.Of([]byte("key"))
	for _, e := range []Mutation{
		{Kind: Set, Key: []byte("{key}1"), Value: []byte("one"), ExpireAt: 5},
		{Kind: Set, Key: []byte("{key}2"), Value: []byte("two")},
	} {
		e.Slot = slot
		source.Apply(e)
	}
	for _, key := range []string{"key", "{key}1", "{key}3"} {
		reader.Apply(Mutation{Kind: Append, Slot: slot, Key: []byte(key), Value: []byte("old")})
	}
	pages, ends := 0, 0
	for cursor := source.CopyKeys(slot, []string{"{key}1", "key"}); !cursor.Done(); pages++ {
		page := cursor.Page(nil, 1000)
		if cursor.Whole() {
			ends++
		}
		for len(page) > 0 {
			e, size, err := DecodeMutation(page)
			if err != nil {
				t.Fatal(err)
			}
			reader.Apply(e)
			page = page[size:]
		}
	}
	if pages < 10 || ends != 1 {
		t.Errorf("%d pages, of which %d end with a key", pages, ends)
	}
	if value, _ := reader.Peek(slot, []byte("key")); value.Count() != 5000 {
		t.Errorf("%d fields", value.Count())
	}
	if value, _ := reader.Peek(slot, []byte("{key}1")); value.ExpireAt() != 5 || value.Len() != 3 {
		t.Errorf("%d bytes that expire at %d", value.Len(), value.ExpireAt())
	}
	if count := reader.Count(slot); count != 3 {
		t.Errorf("%d keys", count)
	}
}

// The first part of a long string gives it its full length, because growing it for each part would
// stall the reader's clients.
func TestCopiedStringIsAllocatedOnce(t *testing.T) {
	const length = 1 << 20
	source, reader := New(1), New(2)
	key := []byte("key")
	slot := slots.Of(key)
	source.Apply(Mutation{Kind: Set, Slot: slot, Key: key, Value: bytes.Repeat([]byte("v"), length)})
	var all slots.Set
	all.Add(slot)
	c := source.Copy(all)
	defer c.Close()
	pages := 0
	for ; !c.Done(); pages++ {
		for page := c.Page(nil, 32<<10); len(page) > 0; {
			e, size, err := DecodeMutation(page)
			if err != nil {
				t.Fatal(err)
			}
			reader.Apply(e)
			page = page[size:]
		}
		if value, _ := reader.Peek(slot, key); pages > 0 && value.Len() != length {
			t.Fatalf("after page %d it has %d bytes", pages, value.Len())
		}
	}
	if pages < length/(32<<10) || reader.Digest() != source.Digest() {
		t.Errorf("%d pages, and digest %x of %x", pages, reader.Digest(), source.Digest())
	}
}

func TestCopyKeyMakesThePagesOfANewCursor(t *testing.T) {
	s := New(1)
	for i, count := range []int{3000, 5, 2000, 3000, 1} {
		key := fmt.Append(nil, "key", i)
		add := Mutation{Kind: Add, Slot: slots.Of(key), Key: key, Value: BeginAdd(nil, []Type{Hash, PlainSet}[i%2])}
		for element := range 2 * count {
			add.Value = AppendElement(add.Value, fmt.Append(nil, element))
		}
		s.Apply(add)
		const limit = 40_000
		cursor := s.CopyKeys(add.Slot, []string{string(key)})
		s.CopyKey(add.Slot, key, nil, limit, func(page []byte) {
			if !bytes.Equal(page, cursor.Page(nil, limit)) {
				t.Errorf("a page of %s differs", key)
			}
		})
		if !cursor.Done() || s.spareCursor == nil {
			t.Errorf("pages of %s are missing, or the cursor was not kept", key)
		}
	}
}
