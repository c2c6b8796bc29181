package core

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/settings"
)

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
	for i := range count {
		h.send(0, request("SADD", "set", fmt.Sprintf("%0*d", size, i)))
	}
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
