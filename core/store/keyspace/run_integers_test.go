package keyspace

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/random"
)

func TestNewSetOfIntegersIsAsAfterOneAddForEachMember(t *testing.T) {
	for seed := range uint64(400) {
		draws, got, want := random.New(seed), New(1), New(1)
		all, bits := addOf(PlainSet), 1+draws.IntN(64)
		for i := range 1 + draws.IntN(1<<draws.IntN(10)) {
			member := fmt.Append(nil, []int64{int64(i), int64(draws.Uint64()) >> (64 - bits)}[seed%2])
			if draws.IntN(200) == 0 {
				member = []byte([]string{"", "01", "-0", "1x", "9223372036854775808"}[draws.IntN(5)])
			}
			all.Value = AppendElement(all.Value, member)
			want.Apply(addOf(PlainSet, AppendElement(nil, member)))
		}
		got.Apply(all)
		value, _ := got.Peek(0, nil)
		other, _ := want.Peek(0, nil)
		if got.Digest() != want.Digest() || !other.isLarge() && !bytes.Equal(value.runData(), other.runData()) {
			t.Fatalf("seed %d: the sets or their runs differ", seed)
		}
	}
}
