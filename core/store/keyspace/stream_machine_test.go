package keyspace

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"pgregory.net/rapid"
)

// modelStream is a stream of maps.
type modelStream struct {
	state   StreamState
	entries map[StreamID]string
	groups  map[string]*modelGroup
}

type modelGroup struct {
	lastID    StreamID
	read      int64
	consumers map[string][2]int64 // seen, active
	pending   map[StreamID]PendingEntry
}

// clone returns a stream that is equal and shares nothing.
func (s *modelStream) clone() *modelStream {
	c := &modelStream{state: s.state, entries: maps.Clone(s.entries), groups: map[string]*modelGroup{}}
	for name, g := range s.groups {
		c.groups[name] = &modelGroup{lastID: g.lastID, read: g.read, consumers: maps.Clone(g.consumers), pending: maps.Clone(g.pending)}
	}
	return c
}

// streamMachine drives a Space beside maps, and copies one of its streams while that changes.
type streamMachine struct {
	space, replica, copied *Space
	model                  map[string]*modelStream
	// copying is the key that is being copied, "" if there is none; cursor is where the next page
	// begins.
	copying string
	cursor  []byte
}

func (m *streamMachine) apply(t *rapid.T, e Mutation) {
	e.Slot = slots.Of(e.Key)
	encoded := e.Append(nil)
	decoded, size, err := DecodeMutation(encoded)
	if err != nil || size != len(encoded) || !sameMutation(decoded, e) {
		t.Fatalf("%v came back as %v, %d bytes of %d, %v", e, decoded, size, len(encoded), err)
	}
	m.space.Apply(e)
	m.replica.Apply(decoded)
	if m.copying != "" && string(e.Key) == m.copying {
		m.copied.Apply(decoded)
	}
}

var (
	streamKeys  = rapid.SampledFrom([]string{"{a}1", "{a}2"})
	streamNames = rapid.SampledFrom([]string{"", "g", "group", "group 1", "group 2", "group 10", string(bytes.Repeat([]byte{'n'}, maxElementText+5))})
	streamIDs   = rapid.Custom(func(t *rapid.T) StreamID {
		ms := rapid.SampledFrom([]uint64{0, 1, 2, 255, 256, 257, 1 << 40, 1<<40 + 1, 1<<64 - 1}).Draw(t, "ms")
		return StreamID{ms, uint64(rapid.IntRange(0, 300).Draw(t, "sequence"))}
	})
)

// change draws a few records and applies them to the model.
func (m *streamMachine) change(t *rapid.T) {
	key := streamKeys.Draw(t, "key")
	s, change := m.model[key], StreamChange(nil)
	for range rapid.IntRange(1, 12).Draw(t, "records") {
		switch kind := streamRecordKind(rapid.IntRange(1, 10).Draw(t, "kind")); kind {
		case stateRecord, entryRecord, removalRecord, trimRecord:
			s = m.changeEntries(t, key, s, &change, kind)
		default:
			s.changeGroups(t, &change, kind)
		}
	}
	if len(change) > 0 {
		m.apply(t, Mutation{Kind: ChangeStream, Key: []byte(key), Value: change})
	}
}

func (m *streamMachine) changeEntries(t *rapid.T, key string, s *modelStream, change *StreamChange, kind streamRecordKind) *modelStream {
	id := streamIDs.Draw(t, "id")
	switch kind {
	case stateRecord:
		if s == nil {
			s = &modelStream{entries: map[StreamID]string{}, groups: map[string]*modelGroup{}}
			m.model[key] = s
		}
		s.state = StreamState{LastID: s.topID(), MaxDeletedID: id, Added: rapid.Uint64().Draw(t, "added")}
		change.State(s.state)
		return s
	case removalRecord:
		if change.Remove(id); s != nil {
			delete(s.entries, id)
		}
		return s
	case trimRecord:
		if change.Trim(id); s != nil {
			maps.DeleteFunc(s.entries, func(entry StreamID, _ string) bool { return entry.Compare(id) < 0 })
		}
		return s
	}
	if id.IsZero() {
		return s
	}
	// in a row, as producers add them
	for range rapid.SampledFrom([]int{1, 1, 1, 40}).Draw(t, "entries") {
		elements := [][]byte{[]byte(rapid.SampledFrom([]string{"field", "field", "7", fmt.Sprint("f", len(*change))}).Draw(t, "field")), []byte(drawElement(t))}
		if rapid.IntRange(0, 9).Draw(t, "another") == 0 {
			elements = append(elements, []byte(drawElement(t)), []byte(drawElement(t)))
		}
		if change.Entry(id, elements); s != nil {
			s.entries[id] = fmt.Sprintf("%q", elements)
			if id.Compare(s.state.LastID) > 0 {
				s.state.LastID = id
			}
		}
		id, _ = id.Next()
	}
	return s
}

func (s *modelStream) topID() (topID StreamID) {
	for id := range s.entries {
		if id.Compare(topID) > 0 {
			topID = id
		}
	}
	return topID
}

func (s *modelStream) changeGroups(t *rapid.T, change *StreamChange, kind streamRecordKind) {
	name, consumer := streamNames.Draw(t, "group"), streamNames.Draw(t, "consumer")
	var g *modelGroup
	if s != nil {
		g = s.groups[name]
	}
	switch kind {
	case setGroupRecord:
		id, read := streamIDs.Draw(t, "id"), rapid.Int64Range(-1, 1000).Draw(t, "read")
		change.Group([]byte(name), id, read)
		if s != nil && g == nil {
			g = &modelGroup{consumers: map[string][2]int64{}, pending: map[StreamID]PendingEntry{}}
			s.groups[name] = g
		}
		if g != nil {
			g.lastID, g.read = id, read
		}
	case removeGroupRecord:
		if change.RemoveGroup([]byte(name)); s != nil {
			delete(s.groups, name)
		}
	case setConsumerRecord:
		seen, active := rapid.Int64Range(0, 1<<41).Draw(t, "seen"), rapid.Int64Range(-1, 1<<41).Draw(t, "active")
		if change.Consumer([]byte(name), []byte(consumer), seen, active); g != nil {
			g.consumers[consumer] = [2]int64{seen, active}
		}
	case removeConsumerRecord:
		if change.RemoveConsumer([]byte(name), []byte(consumer)); g != nil {
			delete(g.consumers, consumer)
			maps.DeleteFunc(g.pending, func(_ StreamID, e PendingEntry) bool { return string(e.Consumer) == consumer })
		}
	case pendingRecord:
		g.deliver(t, change, name, consumer)
	case acknowledgedRecord:
		ids := rapid.SliceOfN(streamIDs, 1, 20).Draw(t, "ids")
		change.Acknowledge([]byte(name), ids)
		for _, id := range ids {
			if g != nil {
				delete(g.pending, id)
			}
		}
	}
}

func (g *modelGroup) deliver(t *rapid.T, change *StreamChange, name, consumer string) {
	entries := make([]PendingEntry, rapid.IntRange(1, 60).Draw(t, "delivered"))
	for i := range entries {
		entries[i] = PendingEntry{
			ID: streamIDs.Draw(t, "id"), Consumer: []byte(consumer), Delivered: rapid.Int64Range(0, 1<<41).Draw(t, "at"),
			Deliveries: uint64(rapid.IntRange(0, 300).Draw(t, "times")),
		}
		if g == nil {
			continue
		}
		if _, found := g.consumers[consumer]; found {
			g.pending[entries[i].ID] = entries[i]
		}
	}
	change.Pending([]byte(name), []byte(consumer), entries)
}

func (m *streamMachine) other(t *rapid.T) {
	key, name := streamKeys.Draw(t, "key"), streamKeys.Draw(t, "name")
	e := Mutation{Key: []byte(key)}
	switch rapid.IntRange(0, 3).Draw(t, "effect") {
	case 3:
		e.Kind, e.Value = Copy, []byte(name)
		if s := m.model[key]; key != name {
			if delete(m.model, name); s != nil {
				m.model[name] = s.clone()
			}
		}
		m.copying = "" // a copy would start over
	case 0:
		e.Kind = Delete
		delete(m.model, key)
	case 1:
		e.Kind, e.Value = Rename, []byte(name)
		if s := m.model[key]; key != name {
			delete(m.model, key)
			if delete(m.model, name); s != nil {
				m.model[name] = s
			}
		}
		m.copying = "" // a copy would start over
	case 2:
		e.Kind, e.Value = Add, AppendElement(BeginAdd(nil, PlainSet), []byte("member"))
		if m.model[key] == nil {
			return // it would make a set
		}
	}
	m.apply(t, e)
}

// copyPage copies another page of the stream that is being copied, and compares the two at the end.
func (m *streamMachine) copyPage(t *rapid.T) {
	if m.copying == "" {
		m.copying, m.cursor = streamKeys.Draw(t, "key"), nil
		m.copied = New(2)
	}
	key := []byte(m.copying)
	value, found := m.space.Peek(slots.Of(key), key)
	if !found {
		m.copying = ""
		return
	}
	page, next := value.Stream().StreamPage(nil, m.cursor, rapid.SampledFrom([]int{1, 100, 5000}).Draw(t, "limit"))
	if next != nil && bytes.Equal(next, m.cursor) {
		t.Fatalf("the cursor stays at %x", next)
	}
	if len(page) > 0 {
		m.copied.Apply(Mutation{Kind: ChangeStream, Slot: slots.Of(key), Key: key, Value: page})
	}
	if m.cursor = next; next != nil {
		return
	}
	if copied, _ := m.copied.Peek(slots.Of(key), key); copied.Stream().digest(digestKey) != value.Stream().digest(digestKey) {
		t.Fatalf("the copy is %v, not %v", describeStream(copied.Stream()), describeStream(value.Stream()))
	}
	m.copying = ""
}

// describeStream returns all that a stream holds.
func describeStream(s StreamView) *modelStream {
	m := &modelStream{state: s.StreamState, entries: map[StreamID]string{}, groups: map[string]*modelGroup{}}
	for e := range s.Entries(StreamID{}, MaxStreamID, false) {
		var elements []string
		for element := range e.Elements() {
			elements = append(elements, string(element))
		}
		if e.Count() != len(elements) {
			panic(fmt.Sprintf("%d elements, counted as %d", len(elements), e.Count()))
		}
		m.entries[e.ID] = fmt.Sprintf("%q", elements)
	}
	for g := range s.Groups(nil) {
		described := &modelGroup{lastID: g.LastID, read: g.Read, consumers: map[string][2]int64{}, pending: map[StreamID]PendingEntry{}}
		for c := range g.Consumers(nil) {
			described.consumers[string(c.Name)] = [2]int64{c.Seen, c.Active}
		}
		for e := range g.Pending(StreamID{}) {
			described.pending[e.ID] = e
		}
		m.groups[string(g.Name)] = described
	}
	return m
}

func (s *modelStream) String() string {
	text := fmt.Sprintf("%v entries %v", s.state, s.entries)
	for _, name := range slices.Sorted(maps.Keys(s.groups)) {
		text += fmt.Sprintf(" group %.20q %v", name, *s.groups[name])
	}
	return text
}

func (m *streamMachine) check(t *rapid.T) {
	if err := m.space.Check(); err != nil {
		t.Fatal(err)
	}
	if m.space.Len() != len(m.model) || m.space.Digest() != m.replica.Digest() {
		t.Fatalf("%d keys, want %d, or another digest", m.space.Len(), len(m.model))
	}
	for _, key := range slices.Sorted(maps.Keys(m.model)) {
		value, _ := m.space.Peek(slots.Of([]byte(key)), []byte(key))
		if value.Type() != Stream {
			t.Fatalf("%q is a %v", key, value.Type())
		}
		s, want := value.Stream(), m.model[key]
		if got := describeStream(s); got.String() != want.String() {
			t.Fatalf("%q is\n%v, want\n%v", key, got, want)
		}
		want.checkRanges(t, s)
	}
}

// checkRanges compares what is asked for by an ID or a number.
func (s *modelStream) checkRanges(t *rapid.T, stream StreamView) {
	from, to := streamIDs.Draw(t, "from"), streamIDs.Draw(t, "to")
	before, want := 0, []StreamID(nil)
	for _, id := range slices.SortedFunc(maps.Keys(s.entries), StreamID.Compare) {
		if id.Compare(from) < 0 {
			before++
		} else if id.Compare(to) <= 0 {
			want = append(want, id)
		}
		if _, found := stream.Entry(id); !found {
			t.Fatalf("%v is not found", id)
		}
	}
	for _, backward := range []bool{false, true} {
		var got []StreamID
		for e := range stream.Entries(from, to, backward) {
			got = append(got, e.ID)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("from %v to %v, backward %t: %v, want %v", from, to, backward, got, want)
		}
		slices.Reverse(want)
	}
	if stream.CountBefore(from) != before || stream.Len() != len(s.entries) || stream.TopID() != s.topID() {
		t.Fatalf("%d of %d entries are before %v, want %d of %d; the top is %v", stream.CountBefore(from), stream.Len(), from, before, len(s.entries), stream.TopID())
	}
	if before < stream.Len() && len(want) > 0 && stream.At(before) != want[0] {
		t.Fatalf("entry %d is %v, want %v", before, stream.At(before), want[0])
	}
}

// TestStreamsAgreeWithMaps crosses every size limit of the trees within a few steps, and copies
// streams while they change.
func TestStreamsAgreeWithMaps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &streamMachine{space: New(rapid.Uint64().Draw(t, "seed")), replica: New(1), model: map[string]*modelStream{}}
		store := &m.space.store
		store.leafBytes = rapid.SampledFrom([]int{80, 300, leafBytes}).Draw(t, "leaf")
		store.maxChildren = rapid.SampledFrom([]int{4, 9, maxChildren}).Draw(t, "children")
		store.arena.limit = rapid.SampledFrom([]uint32{300, 512, chunkUnits}).Draw(t, "chunk units")
		t.Repeat(map[string]func(*rapid.T){
			"change": m.change, "change 2": m.change, "change 3": m.change, "other": m.other, "copy": m.copyPage, "copy 2": m.copyPage, "": m.check,
		})
	})
}

// A group with many pending entries is removed immediately and freed lazily.
func TestLargeStreamsAreFreedLazily(t *testing.T) {
	s, key := New(1), []byte("k")
	slot := slots.Of(key)
	change := func(fill func(*StreamChange)) {
		var c StreamChange
		fill(&c)
		s.Apply(Mutation{Kind: ChangeStream, Slot: slot, Key: key, Value: c})
	}
	change(func(c *StreamChange) {
		c.State(StreamState{})
		c.Group([]byte("g"), StreamID{}, 0)
		c.Consumer([]byte("g"), []byte("c"), 0, 0)
	})
	small := s.Bytes()
	const batches, batch = 100, 1000
	for i := range batches {
		entries := make([]PendingEntry, batch)
		for j := range entries {
			entries[j].ID = StreamID{uint64(i), uint64(j)}
		}
		change(func(c *StreamChange) { c.Pending([]byte("g"), []byte("c"), entries) })
	}
	nodes := s.store.nodes.bytes
	change(func(c *StreamChange) { c.RemoveGroup([]byte("g")) })
	if s.Bytes() >= small || s.store.nodes.bytes < nodes/2 || !s.Working() {
		t.Fatalf("%d bytes of a stream, %d of nodes, which were %d", s.Bytes(), s.store.nodes.bytes, nodes)
	}
	for s.Working() {
		s.Work()
	}
	if err := s.Check(); err != nil || s.store.nodes.bytes != 0 {
		t.Fatalf("%d bytes of nodes, %v", s.store.nodes.bytes, err)
	}
}
