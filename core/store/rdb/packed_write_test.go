package rdb

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// The size that a list computes is that of the listpack that is written for its elements.
func TestListKnowsItsListpackSize(t *testing.T) {
	var elements [][]byte
	for bits := range 63 {
		power := int64(1) << bits
		for _, number := range []int64{power - 1, power, -power, -power - 1} {
			elements = append(elements, fmt.Append(nil, number))
		}
	}
	for _, length := range []int{0, 1, 63, 64, 125, 126, 191, 192, 1024, 1025, 4095, 4096, 20_000} {
		elements = append(elements, bytes.Repeat([]byte{'x'}, length))
	}
	space := keyspace.New(1)
	var pack listpackWriter
	for i, element := range elements {
		space.Apply(keyspace.Mutation{Kind: keyspace.Insert, Offset: uint32(i), Value: keyspace.AppendElement(nil, element)})
		list, _ := space.Peek(0, nil)
		before := len(pack.data)
		pack.text(element)
		want := len(pack.data)
		if got := ListpackSize(list.Row(i).Element()); got != want-before {
			t.Fatalf("%.20q takes %d bytes instead of %d", element, got, want-before)
		}
		if got := list.ListpackSize(math.MaxInt); got != want {
			t.Fatalf("up to %.20q, the size is %d instead of %d", element, got, want)
		}
		if list.ListpackSize(want) != want || list.ListpackSize(want/2) <= want/2 {
			t.Fatalf("up to %.20q, a limit leads to a wrong result", element)
		}
	}
}

// The fast paths that store and pack a list give the listpack of its elements, or none above the
// limit.
func TestPackedListHasItsElements(t *testing.T) {
	var encoder Encoder
	packed, refused := 0, 0
	for seed := range uint64(200) {
		draws := random.New(seed)
		var want listpackWriter
		var elements []byte
		count, mix := 1+draws.IntN(1<<draws.IntN(13)), draws.IntN(4)
		for range count {
			element := fmt.Append(nil, draws.Uint64()>>(40+draws.IntN(24)))
			switch {
			case mix == 3 && draws.IntN(count) == 0: // the fast paths stop at these
				element = [][]byte{bytes.Repeat([]byte{'x'}, 64), []byte("4294967296")}[draws.IntN(2)]
			case mix == 1 || (mix > 1 && draws.IntN(8) == 0):
				element = bytes.Repeat([]byte{byte('a' + draws.IntN(26))}, draws.IntN(64))
			case mix > 1 && draws.IntN(8) == 0:
				element = fmt.Append(nil, -draws.IntN(1<<draws.IntN(31)))
			}
			want.text(element)
			elements = keyspace.AppendElement(elements, element)
		}
		space := keyspace.New(1)
		space.Apply(keyspace.Mutation{Kind: keyspace.Insert, Value: elements})
		list, _ := space.Peek(0, nil)
		got := encoder.packRows(list, math.MaxInt)
		switch fits := len(want.data) <= maxPacked; {
		case fits && bytes.Equal(got, want.finish()):
			packed++
		case !fits && got == nil:
			refused++
		default:
			t.Fatalf("seed %d: got %x", seed, got)
		}
	}
	if packed < 100 || refused < 5 {
		t.Errorf("%d lists were packed and %d refused", packed, refused)
	}
}
