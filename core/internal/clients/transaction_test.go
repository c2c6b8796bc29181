package clients

import (
	"bytes"
	"math/rand/v2"
	"runtime"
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

// A value of 4 KiB is just over half of what a long queue allocates ahead.
func TestQueueAllocatesAboutWhatItIsChargedFor(t *testing.T) {
	table, c := &Table{LargeArgument: 1 << 20}, &Client{}
	request := &Request{Args: [][]byte{[]byte("SET"), []byte("key"), make([]byte, 4<<10)}}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 4 * maxAhead {
		table.Enqueue(c, request, 0)
	}
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > uint64(c.queueBytes)*5/4 {
		t.Errorf("a queue of %d bytes has allocated %d", c.queueBytes, allocated)
	}
}
