package keyspace

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"pgregory.net/rapid"
)

// copyMachine changes a Space while a cursor copies it to two readers: one, if it is there, is given all effects since the copy began, the other what it needs.
type copyMachine struct {
	source, all, needed *Space
	slots               slots.Set
	cursor              *CopyCursor
	whole               int64
	// largest is the length of the longest value that an effect has had.
	largest int
}

// The keys are in three slots, of which the first two are copied where not all are.
var copiedKeys = rapid.Custom(func(t *rapid.T) []byte {
	return fmt.Appendf(nil, "{%c}%d", 'a'+rapid.IntRange(0, 2).Draw(t, "tag"), rapid.IntRange(0, 5).Draw(t, "name"))
})

// key draws one, and every other time that which is being copied in parts.
func (m *copyMachine) key(t *rapid.T) []byte {
	if m.cursor != nil && m.cursor.parts.active && rapid.Bool().Draw(t, "in parts") {
		return bytes.Clone(m.cursor.parts.key)
	}
	return copiedKeys.Draw(t, "key")
}

func (m *copyMachine) apply(e Effect) {
	if e.Kind.hasKey() {
		e.Slot = slots.Of(e.Key)
	}
	m.largest = max(m.largest, len(e.Value))
	if m.cursor != nil {
		if m.all != nil {
			m.all.Apply(e)
		}
		if needed, ok := m.cursor.Needed(&e); ok {
			m.needed.Apply(needed)
		}
	}
	m.source.Apply(e)
}

// start begins a copy, perhaps in the place of another one. The readers may have anything.
func (m *copyMachine) start() {
	if m.cursor != nil {
		m.cursor.Close()
	}
	m.cursor = m.source.Copy(m.slots)
	m.cursor.maxWhole = m.whole
	m.needed.Apply(Effect{Kind: FlushAll}) // an effect that it would need tells it of what is gone
	m.all.Apply(Effect{Kind: FlushAll})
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
	// Beside its value an effect has a key and some lengths. Of a stream the name of a group stands in three records that belong together.
	if most := limit + int(m.whole) + 3*m.largest + 200; len(page) > most {
		t.Fatalf("a page of %d bytes, at most %d are asked for", len(page), most)
	}
	for len(page) > 0 {
		e, size, err := DecodeEffect(page)
		if err != nil {
			t.Fatal(err)
		}
		if m.all != nil {
			m.all.Apply(e)
		}
		m.needed.Apply(e)
		page = page[size:]
	}
}

// changes has some effects and pages follow each other.
func (m *copyMachine) changes(t *rapid.T) {
	for range rapid.IntRange(1, 20).Draw(t, "changes") {
		m.change(t)
		if !m.cursor.Done() && rapid.Bool().Draw(t, "page") {
			m.page(t)
		}
	}
}

// change applies an effect that a command would have made for what there is.
func (m *copyMachine) change(t *rapid.T) {
	key := m.key(t)
	value, found := m.source.Peek(slots.Of(key), key)
	kind := value.Type()
	if !found {
		kind = rapid.SampledFrom([]Type{String, List, PlainSet, Hash, SortedSet, Stream}).Draw(t, "type")
	}
	e := Effect{Key: key}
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
		if m.cursor != nil && m.cursor.parts.active && rapid.Bool().Draw(t, "onto parts") {
			e.Key, e.Value = copiedKeys.Draw(t, "other"), bytes.Clone(m.cursor.parts.key)
			e.Key = append(e.Value[:3:3], e.Key[3:]...)
		}
	default:
		m.changeValue(t, &e, kind, value)
	}
	m.apply(e)
}

// drawNaming draws an effect that gives another key the value of one. A string is renamed only: to copy one is to Set the other.
func drawNaming(t *rapid.T, kind Type) EffectKind {
	if kind != String && rapid.Bool().Draw(t, "copy") {
		return Copy
	}
	return Rename
}

func (m *copyMachine) changeValue(t *rapid.T, e *Effect, kind Type, value Value) {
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

// drawFieldTimes has some fields of a hash end, or not any more.
func drawFieldTimes(t *rapid.T, e *Effect, value Value) {
	e.Kind = ExpireFields
	left := rapid.IntRange(1, value.Count()).Draw(t, "fields")
	for row := range value.Rows(rapid.IntRange(0, value.Count()-1).Draw(t, "from")) {
		if left--; left < 0 {
			return
		}
		e.AddFieldTime(rapid.Int64Range(0, 20).Draw(t, "time"), row.Element().Append(nil))
	}
}

// drawStreamChange draws what commands do to a stream: add entries, deliver them, take them away.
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
		m.apply(Effect{Kind: FlushAll})
		return
	}
	m.apply(Effect{Kind: FlushSlot, Slot: slots.Of(copiedKeys.Draw(t, "key"))})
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

// TestCopyAgreesWithItsSource crosses every bound with few keys: those of tables, runs, leaves and chunks, and those between what is copied at
// once and what goes in parts.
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
		"one behind to the one in parts":        {{0, 2}},
		"the one in parts to one behind":        {{2, 0}},
		"the one in parts to one ahead":         {{2, 4}},
		"one ahead to one behind":               {{4, 0}},
		"one ahead to one behind, to the next":  {{4, 0}, {0, 1}},
		"one ahead to one behind, and forth":    {{4, 0}, {0, 4}},
		"one ahead to the one in parts":         {{4, 2}},
		"the one in parts away, another one to": {{2, 0}, {1, 2}},
		"one that is not there, to one behind":  {{4, 1}, {4, 0}},
	} {
		for _, kind := range []Type{List, PlainSet} {
			for _, gone := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, %v, %t", name, kind, gone), func(t *testing.T) {
					m, order := copyInParts(t, kind)
					for _, rename := range renames {
						m.apply(Effect{Kind: Rename, Key: order[rename.from], Value: order[rename.to]})
					}
					m.copy(t, 200)
					if gone {
						m.apply(Effect{Kind: Delete, Key: order[renames[len(renames)-1].to]})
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

// copyInParts returns a copy that has come to the middle of the third of five keys, and these in their order.
func copyInParts(t *testing.T, kind Type) (m *copyMachine, order [][]byte) {
	m = &copyMachine{source: New(1), all: New(2), needed: New(3), whole: 100}
	m.slots.Add(slots.Of([]byte("a")))
	for i := range 5 {
		e := Effect{Kind: Insert, Key: fmt.Appendf(nil, "{a}%d", i)}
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
	for !m.cursor.parts.isOf(order[2]) || m.cursor.parts.count == 0 {
		m.copy(t, 200)
	}
	return m, order
}

// A slot that has gone to another owner is not copied any more, nor is what has come since and gone.
func TestCopyOfNothing(t *testing.T) {
	s := New(1)
	c := s.Copy(s.Occupied())
	if !c.Done() {
		t.Error("there is something to copy in an empty Space")
	}
	c.Close()
	s.Apply(set("a", "1", 0))
	c = s.Copy(s.Occupied())
	s.DropSlot(slots.Of([]byte("a")))
	page := c.Page(nil, 100)
	if !c.Done() || len(page) != 0 || !c.Behind(slots.Of([]byte("a")), []byte("a")) {
		t.Errorf("page %q, done %t", page, c.Done())
	}
	c.Close()
	if len(s.cursors) != 0 {
		t.Error("a closed cursor is still told of changes")
	}
}

// A few keys are copied as they are, whatever there was of them, and others are left alone.
func TestSomeKeysAreCopied(t *testing.T) {
	source, reader := New(1), New(2)
	fillOne(source, Hash, 5000)
	slot := slots.Of([]byte("key"))
	for _, e := range []Effect{
		{Kind: Set, Key: []byte("{key}1"), Value: []byte("one"), ExpireAt: 5},
		{Kind: Set, Key: []byte("{key}2"), Value: []byte("two")},
	} {
		e.Slot = slot
		source.Apply(e)
	}
	for _, key := range []string{"key", "{key}1", "{key}3"} {
		reader.Apply(Effect{Kind: Append, Slot: slot, Key: []byte(key), Value: []byte("old")})
	}
	pages, ends := 0, 0
	for cursor := source.CopyKeys(slot, []string{"{key}1", "key"}); !cursor.Done(); pages++ {
		page := cursor.Page(nil, 1000)
		if cursor.Whole() {
			ends++
		}
		for len(page) > 0 {
			e, size, err := DecodeEffect(page)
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
		t.Errorf("%d bytes that end at %d", value.Len(), value.ExpireAt())
	}
	if count := reader.Count(slot); count != 3 {
		t.Errorf("%d keys", count)
	}
}

// A long string has its length from its first part on. To make room for each part anew would keep the clients of the reader waiting.
func TestALongStringGetsItsRoomAtOnce(t *testing.T) {
	const length = 1 << 20
	source, reader := New(1), New(2)
	key := []byte("key")
	slot := slots.Of(key)
	source.Apply(Effect{Kind: Set, Slot: slot, Key: key, Value: bytes.Repeat([]byte("v"), length)})
	var all slots.Set
	all.Add(slot)
	c := source.Copy(all)
	defer c.Close()
	pages := 0
	for ; !c.Done(); pages++ {
		for page := c.Page(nil, 32<<10); len(page) > 0; {
			e, size, err := DecodeEffect(page)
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
