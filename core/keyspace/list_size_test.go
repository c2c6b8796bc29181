package keyspace

import (
	"math"
	"strconv"
	"testing"

	"github.com/ember-cluster/ember/core/internal/listpack"
	"github.com/ember-cluster/ember/core/random"
)

// Long series of 16-bit integers are measured eight at a time.
func TestListpackSizeOfShortIntegers(t *testing.T) {
	s, r, want := New(1), random.New(1), 0
	for i := range 2000 {
		number := int64(r.IntN(1<<16)) - 1<<15
		number >>= r.IntN(4)
		want += listpack.IntegerSize(number)
		s.Apply(Mutation{Kind: Insert, Offset: uint32(i), Value: AppendElement(nil, strconv.AppendInt(nil, number, 10))})
		list, _ := s.Peek(0, nil)
		if got := list.ListpackSize(math.MaxInt); got != want {
			t.Fatalf("up to %d, the size is %d instead of %d", number, got, want)
		}
	}
}
