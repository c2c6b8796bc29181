package core

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/internal/batch"
)

// keyOfSlot0 is in the slot that twoNodes leaves unassigned. "foo" is in slot 12182, and "bar" in
// 5061.
const keyOfSlot0 = "{3560}"

func TestRedirectedCommandsHaveNoEffect(t *testing.T) {
	options := testOptions()
	options.RequireFullCoverage = false
	h := bootTwoNodes(t, options)
	for _, words := range []string{"SET foo 1", "MSET bar 1 foo 1", "APPEND " + keyOfSlot0 + " 1", "SET bar"} {
		h.do(0, words)
	}
	if got := h.node.Space().Len(); got != 0 {
		t.Errorf("%d keys", got)
	}
	if got := *h.node.Counters(); got.Redirects != 1 || got.Unserved != 1 {
		t.Errorf("counted %d redirects and %d refusals", got.Redirects, got.Unserved)
	}
}

// A command on existing keys allocates nothing, because replies, effects and arguments reuse their
// memory.
func TestHotPathDoesNotAllocate(t *testing.T) {
	h := openHarness(t, testOptions())
	h.expect(0, "SET key value", "+OK\r\n")
	h.expect(0, "SET number 1", "+OK\r\n")
	batch := &ClientBatch{Inputs: []ClientInput{{Client: 0}}}
	for _, c := range []struct {
		words []string
		limit float64
	}{
		{[]string{"GET", "key"}, 0},
		{[]string{"EXISTS", "key"}, 0},
		{[]string{"SET", "key", "other"}, 1}, // the stored value
		{[]string{"INCR", "number"}, 0},
	} {
		batch.Inputs[0].Bytes = []byte(request(c.words...))
		if got := testing.AllocsPerRun(200, func() { h.node.Step(h.clock, batch) }); got > c.limit {
			t.Errorf("%v allocates %v times", c.words, got)
		}
	}
}

// The keyspace identifies a window's keys by their addresses, and a driver reuses its buffers, so
// nothing cached for one batch may apply to the next.
func TestBuffersMayBeReusedBetweenBatches(t *testing.T) {
	h := openHarness(t, testOptions())
	for _, key := range []string{"a", "b", "c"} {
		h.do(0, "SET "+key+" "+key+key)
	}
	buffer := []byte(request("GET", "a") + request("GET", "c"))
	place := strings.LastIndexByte(string(buffer[:len(buffer)/2]), 'a')
	for _, key := range []byte("abcba") {
		buffer[place] = key
		h.step(&ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: buffer}}})
		if got, want := h.take(0), fmt.Sprintf("$2\r\n%c%c\r\n$2\r\ncc\r\n", key, key); got != want {
			t.Errorf("GET %c: got %q, want %q", key, got, want)
		}
	}
}

// A protocol error ends a client's input wherever it is in a window, and the next client's input
// still runs.
func TestProtocolErrorAtEveryWindowPosition(t *testing.T) {
	t.Parallel()
	for before := range 2*batch.WindowSize + 1 {
		h := openHarness(t, testOptions())
		h.open(1)
		broken := strings.Repeat(request("PING"), before) + "*x\r\n"
		h.step(&ClientBatch{Inputs: []ClientInput{
			{Client: 0, Bytes: []byte(broken)}, {Client: 1, Bytes: []byte(request("PING"))},
		}})
		want := strings.Repeat("+PONG\r\n", before) + "-ERR Protocol error: invalid multibulk length\r\n"
		if got := h.take(0); got != want {
			t.Errorf("%d commands before the error: %q", before, got)
		}
		if got := h.take(1); got != "+PONG\r\n" {
			t.Errorf("%d commands before the error, another client: %q", before, got)
		}
	}
}

// BenchmarkPipeline sends batches of 32 commands to a node with 16-byte keys and 64-byte values: a
// million, which miss the CPU cache, or a thousand, which fit.
func BenchmarkPipeline(b *testing.B) {
	for _, keys := range []int{1_000, 1_000_000} {
		b.Run(fmt.Sprintf("keys=%d", keys), func(b *testing.B) { benchmarkPipeline(b, keys, benchmarkNode(b)) })
	}
}

func benchmarkPipeline(b *testing.B, keys int, node *Node) {
	const batch = 32
	at := Clock{Now: time.Second, Wall: wallStart}
	number := 0
	step := func(input []byte) {
		size := len(input) / batch
		for i := range batch {
			number = (number + 611953) % keys // consecutive keys are far apart in memory
			command := input[i*size : (i+1)*size]
			key := command[bytes.Index(command, []byte("key:")):]
			rest := number
			for place := 15; place > 9; place-- {
				key[place] = byte('0' + rest%10)
				rest /= 10
			}
		}
		replies, appended := 0, uint64(0)
		for _, effect := range node.Step(at, &ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: input}}}) {
			switch effect.Kind {
			case Reply:
				replies += len(effect.Bytes)
			case Append:
				appended = effect.Position
			}
		}
		if appended%1024 == 1023 {
			node.Step(at, &Persisted{Log: DataLog, Position: appended})
		}
		if replies != len("+OK\r\n")*batch && replies != len("$64\r\n\r\n")*batch+64*batch {
			b.Fatalf("%d bytes of replies to %d commands", replies, batch)
		}
	}
	const key = "key:000000000000"
	set := bytes.Repeat([]byte(request("SET", key, strings.Repeat("v", 64))), batch)
	get := bytes.Repeat([]byte(request("GET", key)), batch)
	for range (keys + batch - 1) / batch {
		step(set)
	}
	for name, input := range map[string][]byte{"GET": get, "SET": set} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; i < b.N; i += batch {
				step(input)
			}
		})
	}
}

// benchmarkNode returns a node that owns all slots and has one client, 0.
func benchmarkNode(b *testing.B) *Node { return openHarness(b, testOptions()).node }

// fastPathMix holds fast path commands, and others that change how the following ones must run.
var fastPathMix = []string{
	"SET a 1", "SET b x", "GET a", "GET b", "INCR a", "INCR b", "DEL a", "HSET h f v", "HGET h f", "HGET a f", "ZADD z 1 m",
	"ZRANGE z 0 -1", "RPUSH l x y",
	"LPOP l", "MGET a a", "MGET a b", "EXPIRE a 100", "PERSIST a", "SET a", "GET", "EXISTS a", "TYPE h", "LRANGE l 0 -1", "GETSET b y",
	"MULTI", "EXEC", "DISCARD", "WATCH a", "UNWATCH", "CLIENT REPLY OFF", "CLIENT REPLY SKIP", "CLIENT REPLY ON", "CLIENT TRACKING ON",
	"CLIENT TRACKING OFF", "HELLO 3", "HELLO 2", "SUBSCRIBE c", "UNSUBSCRIBE", "PUBLISH c x", "ASKING", "READONLY", "RESET",
	"MONITOR", "BLPOP l 0",
	"CONFIG SET notify-keyspace-events KEA", "CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0", "CLIENT NO-TOUCH ON",
	"CLUSTER DELSLOTS 15495", "CLUSTER ADDSLOTS 15495",
	"CLIENT PAUSE 100 WRITE", "CLIENT UNPAUSE", "ACL SETUSER default -set", "ACL SETUSER default +@all",
	"CONFIG SET slowlog-log-slower-than 0",
}

// allInvalid is the invalidation that a tracking client gets after a flush. It may follow the
// replies to commands already sent.
const allInvalid = ">2\r\n$10\r\ninvalidate\r\n_\r\n"

// A client's replies depend on its commands, not on how many arrive together.
func TestFastPathMatchesSlowPath(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		commands := rapid.SliceOfN(rapid.SampledFrom(fastPathMix), 1, 40).Draw(r, "commands")
		together, apart := openHarness(t, testOptions()), openHarness(t, testOptions())
		var batch strings.Builder
		for _, command := range commands {
			request := request(strings.Fields(command)...)
			batch.WriteString(request)
			apart.send(0, request)
			apart.persist()
		}
		together.send(0, batch.String())
		together.persist()
		got, want := together.take(0), apart.take(0)
		if strings.ReplaceAll(got, allInvalid, "") != strings.ReplaceAll(want, allInvalid, "") {
			r.Fatalf("%q together:\n%q\none by one:\n%q", commands, got, want)
		}
		if got, want := together.node.Space().Digest(), apart.node.Space().Digest(); got != want {
			r.Fatalf("%q: the data differ", commands)
		}
		if got, want := together.node.Counters().Commands, apart.node.Counters().Commands; got != want {
			r.Fatalf("%q: %d commands were counted, want %d", commands, got, want)
		}
	})
}
