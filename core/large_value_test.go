package core

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// A large argument that arrives in pieces gets its full buffer at once. If that would reserve too
// much, the buffer grows with what has arrived, whatever length was announced.
func TestLargeArgumentIsBufferedWithFewCopies(t *testing.T) {
	t.Parallel()
	const size, piece = 32 << 20, 64 << 10
	for most, bound := range map[int]int{1: 3 * size, 12: 2*size - 1} {
		options := testOptions()
		options.Limits.QueryBuffer, options.Limits.QueryBuffers = size+piece, bound
		h := openHarness(t, options)
		for client := range ClientID(2) { // only one of the two can reserve its full size
			if client > 0 {
				h.open(client)
			}
			h.send(client, fmt.Sprintf("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n", size))
			h.send(client, strings.Repeat("v", 100))
		}
		c := h.node.clients.Get(1)
		moves, before := 0, &c.Pending[0]
		value := strings.Repeat("v", piece)
		for sent := 100; sent < size; sent += piece {
			h.send(1, value[:min(piece, size-sent)])
			if &c.Pending[0] != before {
				moves, before = moves+1, &c.Pending[0]
			}
			if most > 1 && cap(c.Pending) > 2*len(c.Pending)+piece {
				t.Fatalf("%d bytes are reserved for %d", cap(c.Pending), len(c.Pending))
			}
		}
		if moves > most || h.node.clients.Reserved() == 0 {
			t.Errorf("the argument was copied %d times, %d bytes are reserved", moves, h.node.clients.Reserved())
		}
		h.send(1, "\r\n")
		if got := h.take(1); got != "+OK\r\n" || c.Pending != nil {
			t.Errorf("got %q, and %d bytes are kept", got, cap(c.Pending))
		}
		h.expect(1, "STRLEN k", fmt.Sprintf(":%d\r\n", size))
		h.step(&ClientClosed{Client: 0})
		if h.node.clients.Reserved() != 0 {
			t.Errorf("%d bytes are reserved for no client", h.node.clients.Reserved())
		}
	}
}

// The bytes of an effect that is marked as kept never change. Large replies are marked so, small
// ones are not.
func TestLargeRepliesAreNotReused(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	h.do(1, "SUBSCRIBE news")
	large := strings.Repeat("x", 2*step.MaxArena)
	var kept [][2][]byte
	step := func(words ...string) {
		t.Helper()
		event := &ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: []byte(request(words...))}}}
		for _, effect := range h.node.Step(h.clock, event) {
			if len(effect.Bytes) > step.MaxArena != effect.Kept {
				t.Errorf("%s: %d bytes, kept: %v", words[0], len(effect.Bytes), effect.Kept)
			}
			if effect.Kept {
				kept = append(kept, [2][]byte{effect.Bytes, bytes.Clone(effect.Bytes)})
			}
		}
		h.node.Step(h.clock, &ClientDrained{Client: 0})
		h.node.Step(h.clock, &ClientDrained{Client: 1})
	}
	for range 3 {
		step("ECHO", large)
		step("PUBLISH", "news", large)
		step("ECHO", "small")
	}
	if len(kept) != 6 {
		t.Errorf("%d effects are kept", len(kept))
	}
	for _, k := range kept {
		if !bytes.Equal(k[0], k[1]) {
			t.Error("kept bytes were overwritten")
		}
	}
}

func TestRequestsThatSpanReadsShareABuffer(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	var buffers [2]*byte
	for client := range ClientID(2) {
		text := request("SET", fmt.Sprint("{k}", client), strings.Repeat(fmt.Sprint(client), 100_000))
		h.send(client, text[:60_000])
		h.send(client, text[60_000:len(text)-1])
		buffers[client] = &h.node.clients.Get(client).Pending[0]
		h.send(client, "\n")
		if got := h.take(client); got != replyOK {
			t.Errorf("client %d got %q", client, got)
		}
	}
	if buffers[0] != buffers[1] {
		t.Error("the second request has allocated a buffer")
	}
	h.expect(0, "GETRANGE {k}0 99998 -1", "$2\r\n00\r\n")
}

// largeWrite is a way to store one large text in the key {k}.
type largeWrite struct {
	name string
	// write stores the text, read returns it, and change changes the key but not the text.
	write, read, change []string
}

func largeWrites(text string) []largeWrite {
	space := keyspace.New(1)
	space.Apply(keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte("k")), Key: []byte("k"), Value: []byte(text)})
	value, _ := space.Peek(slots.Of([]byte("k")), []byte("k"))
	payload := string(new(rdb.Encoder).AppendPayload(nil, value))
	words, get, setRange := strings.Fields, strings.Fields("GET {k}"), []string{"SETRANGE", "{k}", fmt.Sprint(len(text)), "more"}
	return []largeWrite{
		{"hash", []string{"HSET", "{k}", "a", "b", "f", text, "g", "h"}, words("HGET {k} f"), words("HSET {k} g other")},
		{"field", []string{"HSET", "{k}", text, "v"}, words("HKEYS {k}"), words("HSET {k} g other")},
		{"list", []string{"RPUSH", "{k}", "a", text, "b"}, words("LRANGE {k} 0 -1"), words("LPUSH {k} other")},
		{"set", []string{"SADD", "{k}", text, "a", "b", "c"}, words("SMEMBERS {k}"), words("SADD {k} other")},
		{"sorted set", []string{"ZADD", "{k}", "1", text, "2", "a"}, words("ZRANGE {k} 0 -1"), words("ZADD {k} 3 other")},
		{"stream", []string{"XADD", "{k}", "MAXLEN", "9", "1-1", "f", text, "g", "7"}, words("XRANGE {k} - +"),
			words("XADD {k} 2-1 f other")},
		{"append", []string{"APPEND", "{k}", text}, get, setRange},
		{"setrange", []string{"SETRANGE", "{k}", "0", text}, get, setRange},
		{"restore", []string{"RESTORE", "{k}", "0", payload}, get, setRange},
	}
}

// A copy goes on correctly after a large element, which it neither copies twice nor overwrites.
func TestLargeElementsAreCopied(t *testing.T) {
	for _, w := range largeWrites(largeText(2 << 20)) {
		h := openHarness(t, testOptions())
		h.send(0, request(w.write...)+request(w.change...))
		if w.name == "stream" {
			h.send(0, request("XGROUP", "CREATE", "{k}", "g", "0")+request("XADD", "{k}", "3-1", "f", largeText(3<<20)))
		}
		digest, copied := h.node.Space().Digest(), keyspace.New(2)
		cursor := h.node.Space().Copy(h.node.Space().Occupied())
		for !cursor.Done() {
			for page := cursor.Page(nil, 64<<10); len(page) > 0; {
				mutation, size, err := keyspace.DecodeMutation(page)
				if err != nil {
					t.Fatalf("%s: %v", w.name, err)
				}
				copied.Apply(mutation)
				page = page[size:]
			}
		}
		cursor.Close()
		if copied.Digest() != digest || h.node.Space().Digest() != digest {
			t.Errorf("%s: the copy or the original has other data", w.name)
		}
	}
}

// The keyspace keeps a string that BITOP or RESTORE has built, even one that is not large.
func TestBuiltStringsAreAllocatedOnce(t *testing.T) {
	text := strings.Repeat("0123456789abcdef", 2<<10)
	h := openHarness(t, testOptions())
	h.send(0, request("SET", "{k}source", text)+request("SET", "{k}", "short"))
	writes := largeWrites(text)
	restore := append(writes[len(writes)-1].write, "REPLACE")
	for _, write := range [][]string{{"BITOP", "OR", "{k}", "{k}source"}, restore} {
		h.do(0, "DEL {k}")
		input := request(write...)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		h.node.Step(h.clock, &ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: []byte(input)}}})
		runtime.ReadMemStats(&after)
		if allocated := int(after.TotalAlloc - before.TotalAlloc); allocated > len(text)*3/2 {
			t.Errorf("%s: %d bytes are allocated for %d", write[0], allocated, len(text))
		}
		h.do(0, "BITOP NOT {k}other {k}source")
		if got := h.do(0, "GET {k}"); !strings.Contains(got, text) {
			t.Errorf("%s: the text has changed", write[0])
		}
	}
}

// Besides its input buffer, a large write allocates its size once.
func TestLargeWritesAllocateOnce(t *testing.T) {
	text := largeText(2 * clients.LargeInput)
	for _, w := range largeWrites(text) {
		h := newTestGroupOf(t, 1, func() Options { return dataOptions(settings.FsyncEverySecond) }).nodes[0]
		input := request(w.write...)
		h.send(0, input[:100])
		h.send(0, input[100:len(input)-1])
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		h.node.Step(h.clock, &ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: []byte("\n")}}})
		runtime.ReadMemStats(&after)
		allowed := len(text) * 5 / 4
		if w.name == "restore" {
			allowed += len(text) // the payload is compressed, so the input buffer is small
		}
		if allocated := int(after.TotalAlloc - before.TotalAlloc); allocated > allowed || h.node.Space().Len() != 1 {
			t.Errorf("%s: %d bytes are allocated for %d", w.name, allocated, len(text))
		}
	}
}

// A large element shares its memory with the logs, and a large string with its input buffer. Writes
// in the same step, later input and reuse of the log's chunks must not change it, on the
// primary or the replica, and the logs must hold what the keyspace holds.
func TestKeptValuesDoNotChange(t *testing.T) {
	text := largeText(clients.LargeInput + 100)
	small, writes := request("SET", "{k}small", strings.Repeat("s", 100)), largeWrites(text)
	for i, w := range slices.Concat(writes, writes) {
		if i%longtest.Pick(4, 1) != 0 {
			continue
		}
		input := request(w.write...)
		if i >= len(writes) {
			w.name += " in a transaction"
			input = request("MULTI") + small + input + request(w.change...) + strings.Repeat(small, 30) + request("EXEC")
		}
		t.Run(w.name, func(t *testing.T) {
			g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncAlways) })
			h := g.nodes[0]
			// The end of the write arrives with most of the next command.
			next := request("SET", "{k}next", strings.Repeat("n", 8<<10))
			h.send(0, input[:len(input)/2])
			h.send(0, input[len(input)/2:]+next[:len(next)-1])
			g.advance(time.Second)
			h.send(0, "\n"+request("DEL", "{k}next")+request("ECHO", "end"))
			g.crawlToReply("end\r\n")
			for i := range 3 {
				h.send(0, request("HSET", "{k}next", "f", strings.Repeat(fmt.Sprint(i), len(text)>>(2*i)))+request("ECHO", "end"))
				g.crawlToReply("end\r\n")
			}
			g.advance(time.Second)
			if !strings.Contains(g.do(0, strings.Join(w.read, " ")), text) {
				t.Fatal("the text has changed")
			}
			digest := h.node.Space().Digest()
			same := func(when string, node int) {
				t.Helper()
				if space := g.nodes[node].node.Space(); space.Digest() != digest {
					t.Errorf("node %d has other data %s", node, when)
				} else if err := space.Check(); err != nil {
					t.Error(err)
				}
			}
			same("after replication", 1)
			g.mute[0], g.mute[1] = true, true
			for node := range 2 {
				logged := slices.Clone(g.nodes[node].data)
				restarted := g.restart(node)
				for i, record := range logged {
					restarted.step(&DataRecords{First: uint64(i) + 1, Records: [][]byte{[]byte(record)}, Kept: true})
				}
				restarted.data = logged
				restarted.step(&DataRecords{End: true, Last: uint64(len(logged))})
			}
			same("after a restart", 0)
			g.unmute(0)
			g.unmute(1)
			g.pass(20)
			same("after a restart", 1)
		})
	}
}

func bulkOf(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

// A long string is sent from the keyspace's memory. The client still gets what the command read,
// whatever changes the key before the reply is written.
func TestLongStringsAreSentWithoutACopy(t *testing.T) {
	h := openHarness(t, testOptions())
	old, next := strings.Repeat("a", 100<<10), strings.Repeat("b", 100<<10)
	h.expect(0, "SET {k} "+old, "+OK\r\n")
	pipeline := request("GET", "{k}") + request("SETRANGE", "{k}", "0", "x") + request("MGET", "{k}", "{k}none", "{k}") +
		request("MULTI") + request("SET", "{k}", next, "GET") + request("EVAL", "return #redis.call('GET', KEYS[1])", "1", "{k}") +
		request("GETDEL", "{k}") + request("EXEC")
	var got strings.Builder
	attached := 0
	for _, effect := range h.node.Step(h.clock, &ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: []byte(pipeline)}}}) {
		got.Write(effect.Bytes)
		if effect.Kept && len(effect.Bytes) == len(old) {
			attached++
		}
	}
	changed, length := bulkOf("x"+old[1:]), fmt.Sprintf(":%d\r\n", len(old))
	want := bulkOf(old) + length + "*3\r\n" + changed + "$-1\r\n" + changed +
		"+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n" + changed + length + bulkOf(next)
	if got.String() != want || attached != 5 {
		t.Errorf("%d strings were not copied, want 5; the replies are right: %t", attached, got.String() == want)
	}
}

// A string that is not copied counts for the size of its reply, and for the burst after which a
// client's next commands wait.
func TestLongStringsCountAsOutput(t *testing.T) {
	options := testOptions()
	h := openHarness(t, options)
	value := strings.Repeat("a", options.Limits.ReplyBurst+1)
	h.expect(0, "SET k "+value, "+OK\r\n")
	twice := &ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: []byte(request("GET", "k") + request("GET", "k"))}}}
	sent := 0
	for _, effect := range h.node.Step(h.clock, twice) {
		sent += len(effect.Bytes)
	}
	if sent != len(bulkOf(value)) {
		t.Errorf("%d bytes were sent before the client had read, want %d", sent, len(bulkOf(value)))
	}
	h.open(1)
	if log := h.do(1, "COMMANDLOG GET 1 large-reply"); !strings.Contains(log, fmt.Sprintf(":%d\r\n", sent)) {
		t.Errorf("the log of large replies is %q, want a size of %d", log, sent)
	}
}

// A large reply takes its own size in memory, also if it must wait for the disk or learns its
// length last. The driver need not copy it either.
func TestLargeRepliesAreNotCopied(t *testing.T) {
	const count, size = 2000, 10_000
	h := dataHarness(t, settings.FsyncAlways)
	h.setUp(func() {
		for i := range count {
			h.send(0, request("SADD", "set", fmt.Sprintf("%0*d", size, i)))
		}
	})
	h.step(&Persisted{Log: DataLog, Position: uint64(len(h.data))})
	for _, input := range []string{"SMEMBERS set\r\n", "SINTER set set\r\n", "SET k v\r\nSMEMBERS set\r\n"} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		kept := 0
		events := []Event{&ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: []byte(input)}}}, &ClientDrained{Client: 0}}
		for ; len(events) > 0; events = events[1:] {
			for _, effect := range h.node.Step(h.clock, events[0]) {
				if effect.Kind == Append {
					events = append(events, &Persisted{Log: effect.Log, Position: effect.Position})
				} else if effect.Kept {
					kept += len(effect.Bytes)
				}
			}
		}
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; kept < count*size || allocated > count*size*3/2 {
			t.Errorf("%q allocates %d bytes, and gives %d to the driver", input, allocated, kept)
		}
	}
}

// The command is put into a transaction's queue, so that nothing copies or touches the long
// argument, and it takes no memory.
func TestWriteWithOversizedArgumentIsRefusedBeforeItIsLogged(t *testing.T) {
	long := make([]byte, keyspace.MaxStringLength+1)
	h := dataHarness(t, settings.FsyncEverySecond)
	h.expect(0, "CONFIG SET proto-max-bulk-len 1gb", replyOK)
	h.expect(0, "CONFIG SET slowlog-log-slower-than -1", replyOK)
	writes := []string{"SET k ?", "MSET k 1 {k}2 ?", "APPEND k ?", "HSET k f 1 ? v", "RPUSH k 1 ?", "ZADD k 1 ?", "FUNCTION LOAD ?"}
	for _, words := range writes {
		logged := len(h.data)
		h.expect(0, "MULTI", replyOK)
		h.expect(0, words, "+QUEUED\r\n")
		args := h.node.clients.Get(0).Queue[0].Args
		for i := range args {
			if string(args[i]) == "?" {
				args[i] = long
			}
		}
		h.expect(0, "EXEC", "*1\r\n-"+string(errOversized)+"\r\n")
		if len(h.data) > logged || h.node.space.Len() > 0 {
			t.Fatalf("%s has changed the data", words)
		}
	}
	for _, name := range []string{"restore", "restore-asking", "echo"} {
		if writesOversized(command.Lookup([]byte(name)), [][]byte{[]byte(name), nil, nil, long}, 0) {
			t.Errorf("%s is refused for an argument that it does not store", name)
		}
	}
}
