package keyspace

import (
	"bytes"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/random"
)

func TestOldestDeliveriesAgreeWithSorting(t *testing.T) {
	s, r, name := New(1), random.New(1), []byte("g")
	var change StreamChange
	change.State(StreamState{})
	change.Group(name, StreamID{}, 0)
	var consumers [][]byte
	for _, length := range []int{1, 1, 1, 1, 2, maxShortText, maxElementText} {
		consumer := bytes.Repeat([]byte{'c'}, length)
		consumers = append(consumers, consumer)
		change.Consumer(name, consumer, 0, 0)
	}
	var all []delivery
	for i := range 2000 {
		d := delivery{at: int64(r.IntN(300)), id: StreamID{1 + uint64(i), uint64(r.IntN(20))}}
		all = append(all, d)
		change.Pending(name, consumers[r.IntN(len(consumers))], []PendingEntry{{ID: d.id, Delivered: d.at}})
	}
	s.Apply(Mutation{Kind: ChangeStream, Value: change})
	slices.SortFunc(all, delivery.compare)
	value, _ := s.Peek(0, nil)
	group, _ := value.Stream().Group(name)
	for count := 1; count < len(all); count *= 3 {
		if got := group.oldestDeliveries(count); !slices.Equal(got, all[:count]) {
			t.Fatalf("the first %d are %v, want %v", count, got, all[:count])
		}
	}
}
