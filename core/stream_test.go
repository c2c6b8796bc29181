package core

import (
	"strings"
	"testing"
)

// Clients set the counters of a stream and a group to their maximum, and continue reading.
func TestStreamCountersAtTheirMaximum(t *testing.T) {
	const most = "9223372036854775807"
	h := openHarness(t, testOptions())
	for _, words := range []string{
		"XADD s 1-1 a 1", "XADD s 1-2 a 1", "XADD s 1-3 a 1",
		"XGROUP CREATE s read 0 ENTRIESREAD " + most, "XREADGROUP GROUP read c COUNT 1 STREAMS s >",
		"XSETID s 9-9 ENTRIESADDED " + most, "XADD s 10-1 a 1", "XGROUP CREATE s added 1-0", "XREADGROUP GROUP added c COUNT 1 STREAMS s >",
	} {
		h.send(0, request(strings.Fields(words)...))
		if got := h.take(0); got == "" || got[0] == '-' {
			t.Errorf("%s: %q", words, got)
		}
	}
	h.expect(0, "XLEN s", ":4\r\n")
}
