package keyspace

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
)

// Changes like those of XADD store exactly their entries, whether or not they take the fast path.
func TestAppendedEntriesAreReadBack(t *testing.T) {
	shapes := [][]string{{"name", "n"}, {"name"}, {"name", "n", "x"}, {"nam", "n"}, {"7", "n"}, {strings.Repeat("n", 150)}}
	key := []byte("key")
	for first := range 2 * len(shapes) {
		s, source := New(1), random.New(uint64(first))
		if first >= len(shapes) {
			s.SetSmallCollections()
		}
		var state StreamState
		var want []string
		var ids []StreamID
		for i := range 700 {
			var fields [][]byte
			names := shapes[first%len(shapes)]
			if i > namesFrom && source.IntN(5) == 0 {
				names = shapes[source.IntN(len(shapes))]
			}
			for _, name := range names {
				size := []int{0, 0, 0, 0, 20, 60, 200, 1100}[source.IntN(8)]
				fields = append(fields, []byte(name), fmt.Append(bytes.Repeat([]byte{'v'}, size), i))
			}
			state.LastID, state.Added = StreamID{1<<40 + uint64(i/300), uint64(i % 300)}, state.Added+1
			var change StreamChange
			change.State(state)
			change.Entry(state.LastID, fields)
			ids, want = append(ids, state.LastID), append(want, fmt.Sprintf("%v %q", state.LastID, fields))
			if i%50 == 49 {
				ids, want = ids[3:], want[3:]
				change.Trim(ids[0])
			}
			for range 1 + source.IntN(10)/9 { // a copy may receive a change twice
				s.Apply(Mutation{Kind: ChangeStream, Slot: slots.Of(key), Key: key, Value: change})
			}
			if i%100 == 70 { // shares the last leaf
				s.Apply(Mutation{Kind: Copy, Slot: slots.Of(key), Key: key, Value: []byte("{key}copy")})
			}
		}
		value, _ := s.Peek(slots.Of(key), key)
		var got []string
		for entry := range value.Stream().Entries(StreamID{}, MaxStreamID, false) {
			var fields []string
			for element := range entry.Elements() {
				fields = append(fields, string(element))
			}
			got = append(got, fmt.Sprintf("%v %q", entry.ID, fields))
		}
		if err := s.Check(); err != nil || !slices.Equal(got, want) || value.Stream().StreamState != state {
			t.Errorf("run %d: the entries or the state differ, or %v", first, err)
		}
	}
}

// A record of many pending entries has the same result as a record for each.
func TestPendingEntriesAgreeWithSingleOnes(t *testing.T) {
	key, group := []byte("key"), []byte("group")
	consumers := [][]byte{[]byte("a"), bytes.Repeat([]byte{'b'}, 200), bytes.Repeat([]byte{'c'}, 1100), []byte("missing")}
	for seed := range uint64(12) {
		batched, single, source := New(1), New(1), random.New(seed)
		if seed%2 == 0 {
			batched.SetSmallCollections()
		}
		var all, each StreamChange
		all.State(StreamState{})
		all.Group(group, StreamID{}, 0)
		for _, name := range consumers[:3] {
			all.Consumer(group, name, 0, 0)
		}
		each = slices.Clone(all)
		for next := uint64(0); next < 1500; {
			entries, name := make([]PendingEntry, 1+source.IntN(1<<source.IntN(8))), consumers[source.IntN(1+source.IntN(4))]
			for i := range entries {
				id := next
				if next++; source.IntN(20) == 0 {
					id = uint64(source.IntN(int(next) + 5))
				}
				entries[i] = PendingEntry{ID: StreamID{id / 300, id % 300}, Delivered: int64(next), Deliveries: next % 3}
				each.Pending(group, name, entries[i:i+1])
			}
			if all.Pending(group, name, entries); source.IntN(2) == 0 {
				batched.Apply(Mutation{Kind: ChangeStream, Slot: slots.Of(key), Key: key, Value: all})
				single.Apply(Mutation{Kind: ChangeStream, Slot: slots.Of(key), Key: key, Value: each})
				all, each = nil, nil
				for _, s := range []*Space{batched, single} { // shares the last leaves
					s.Apply(Mutation{Kind: Copy, Slot: slots.Of(key), Key: key, Value: fmt.Append(nil, "{key}", next%3)})
				}
			}
		}
		if err := batched.Check(); err != nil || batched.Digest() != single.Digest() {
			t.Errorf("seed %d: the content differs, or %v", seed, err)
		}
	}
}

func TestAppendingToAStreamDoesNotAllocate(t *testing.T) {
	s, key, fields := New(1), []byte("key"), [][]byte{[]byte("field"), []byte("value")}
	var change StreamChange
	var state StreamState
	allocations := testing.AllocsPerRun(1000, func() {
		state.LastID.Sequence++
		change = change[:0]
		change.State(state)
		change.Entry(state.LastID, fields)
		s.Apply(Mutation{Kind: ChangeStream, Slot: slots.Of(key), Key: key, Value: change})
	})
	if allocations > 0 {
		t.Errorf("%v allocations for each entry", allocations)
	}
}

// One change may create a consumer, give it entries and remove it, before it has been written.
func TestConsumerIsCreatedAndRemovedInOneChange(t *testing.T) {
	s, name := New(1), []byte("g")
	var change StreamChange
	change.State(StreamState{})
	change.Group(name, StreamID{}, 0)
	for i, consumer := range [][]byte{[]byte("z"), []byte("a")} {
		change.Consumer(name, consumer, 0, 0)
		change.Pending(name, consumer, []PendingEntry{{ID: StreamID{1, uint64(i)}}})
	}
	change.RemoveConsumer(name, []byte("a"))
	s.Apply(Mutation{Kind: ChangeStream, Value: change})
	if err := s.Check(); err != nil {
		t.Fatal(err)
	}
	value, _ := s.Peek(0, nil)
	group, _ := value.Stream().Group(name)
	if _, found := group.Consumer([]byte("z")); !found || group.ConsumerCount() != 1 || group.PendingCount() != 1 {
		t.Errorf("%d consumers with %d entries, the other one is found %t", group.ConsumerCount(), group.PendingCount(), found)
	}
}

// The fast path for a stream's first entries must not restore a last ID that the change has
// lowered.
func TestLastIDIsLoweredBeforeEntriesInOneChange(t *testing.T) {
	s := New(1)
	fields := [][]byte{[]byte("field"), bytes.Repeat([]byte{'x'}, 100)}
	var first, second StreamChange
	first.State(StreamState{LastID: StreamID{9, 0}})
	first.Entry(StreamID{1, 0}, fields)
	second.Entry(StreamID{5, 0}, fields)
	second.Remove(StreamID{5, 0})
	second.State(StreamState{LastID: StreamID{1, 0}})
	second.Entry(StreamID{2, 0}, fields)
	second.Entry(StreamID{3, 0}, fields)
	s.Apply(Mutation{Kind: ChangeStream, Value: first})
	s.Apply(Mutation{Kind: ChangeStream, Value: second})
	if value, _ := s.Peek(0, nil); value.Stream().LastID != (StreamID{3, 0}) {
		t.Errorf("the last ID is %v, want 3-0", value.Stream().LastID)
	}
}
