package core

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
)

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
		{"stream", []string{"XADD", "{k}", "MAXLEN", "9", "1-1", "f", text, "g", "7"}, words("XRANGE {k} - +"), words("XADD {k} 2-1 f other")},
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
