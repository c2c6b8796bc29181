package compose

import (
	"math"
	"testing"

	"github.com/ember-cluster/ember/linearizability"
)

func TestOnlyCountsThatOverflowInAScriptAreRounded(t *testing.T) {
	for count, want := range map[int64]int64{math.MaxInt64 - 1: math.MaxInt64, math.MaxInt64 - 512: math.MaxInt64 - 512, 7: 7} {
		reply := linearizability.Reply{Items: []linearizability.Reply{{Int: count}}}
		if got := roundLargest(reply).Items[0].Int; got != want {
			t.Errorf("%d becomes %d, want %d", count, got, want)
		}
	}
}
