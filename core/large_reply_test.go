package core

import (
	"fmt"
	"strings"
	"testing"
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
