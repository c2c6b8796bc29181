package clients

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestQueuedArgumentsAreSeparateCopies(t *testing.T) {
	r, table, c := rand.New(rand.NewPCG(1, 1)), &Table{LargeArgument: 1 << 20}, &Client{}
	var want [][][]byte
	for i := range 2 * maxAhead {
		args := make([][]byte, 1+r.IntN(5))
		for at := range args {
			args[at] = bytes.Repeat([]byte{byte(i + at)}, r.IntN(1<<r.IntN(10)))
		}
		want = append(want, CloneArguments(args))
		table.Enqueue(c, &Request{Args: args}, 0)
		clear(args[0])
	}
	for i, queued := range c.Queue {
		_ = append(queued.Args, append(queued.Args[0], 0)) // must not overwrite a neighbor
		isNil := func(arg []byte) bool { return arg == nil }
		if !slices.EqualFunc(queued.Args, want[i], bytes.Equal) || slices.ContainsFunc(queued.Args, isNil) {
			t.Fatalf("command %d is %q, want %q", i, queued.Args, want[i])
		}
	}
}
