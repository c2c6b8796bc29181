package rdb

import (
	"bytes"
	"fmt"
	"math"
	"testing"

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
