package core

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// Few expired keys are stored at any time, however fast keys with short TTLs arrive, singly or in
// large batches.
func TestExpiredKeysDoNotPileUp(t *testing.T) {
	t.Parallel()
	for _, batch := range []int{1, 200, 4000} {
		h := openHarness(t, testOptions())
		const lifetime, perMillisecond, keys = 20, 200, 80_000
		most, began := 0, h.clock.Now
		for sent := 0; sent < keys; sent += batch {
			var input strings.Builder
			for i := range batch {
				input.WriteString(request("SET", fmt.Sprint("key", sent+i), "v", "PX", fmt.Sprint(lifetime)))
			}
			passed := time.Duration((sent+batch)/perMillisecond)*time.Millisecond - (h.clock.Now - began)
			h.clock.Now += passed
			h.clock.Wall += passed.Milliseconds()
			h.node.Step(h.clock, &ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: []byte(input.String())}}})
			most = max(most, h.node.Space().Len())
		}
		// The first cycle comes after 100 ms, and then needs some time to catch up.
		if dead := h.node.Space().Len() - lifetime*perMillisecond; dead > lifetime*perMillisecond/10+2*batch || most > 30_000 {
			t.Errorf("batches of %d: %d expired keys at the end, up to %d keys in all", batch, dead, most)
		}
	}
}
