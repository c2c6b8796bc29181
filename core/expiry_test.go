package core

import (
	"fmt"
	"testing"
	"time"
)

func TestActiveExpiry(t *testing.T) {
	h := openHarness(t, testOptions())
	const keys = 3*expiryBatch + 1
	for i := range keys {
		h.do(0, fmt.Sprintf("SET key%d v PX 1000", i))
	}
	h.expect(0, "SET lasting v", "+OK\r\n")
	steps := 0
	for ; h.node.Space().Len() > 1; steps++ {
		deadline := h.node.NextDeadline()
		if deadline == Never || steps > 100 {
			t.Fatalf("%d keys are left after %d steps, next deadline %v", h.node.Space().Len(), steps, deadline)
		}
		elapsed := max(deadline-h.clock.Now, 0)
		h.clock.Now += elapsed
		h.clock.Wall += int64((elapsed + time.Millisecond - 1) / time.Millisecond)
		h.step(&DeadlineReached{})
	}
	if steps < keys/expiryBatch {
		t.Errorf("%d keys expired in %d steps: the work per step is not bounded", keys, steps)
	}
	if got := h.node.Counters().ExpiredKeys; got != keys {
		t.Errorf("counted %d", got)
	}
	if h.node.expiry.next != Never {
		t.Error("an expiry is scheduled although no key has a TTL")
	}
}

// A cycle that found only keys with extended TTLs is soon followed by another.
func TestExtendedTTLsDoNotDelayExpiry(t *testing.T) {
	h := openHarness(t, testOptions())
	for i := range 3 * expiryBatch {
		h.do(0, fmt.Sprintf("SET key%d v PX 1000", i))
		h.expect(0, fmt.Sprintf("PEXPIRE key%d 900000", i), ":1\r\n")
	}
	h.expect(0, "SET last v PX 1001", "+OK\r\n")
	began := h.clock.Now
	for h.node.Counters().ExpiredKeys == 0 {
		elapsed := max(h.node.NextDeadline()-h.clock.Now, 0)
		h.clock.Now += elapsed
		h.clock.Wall += int64((elapsed + time.Millisecond - 1) / time.Millisecond)
		h.step(&DeadlineReached{})
		if took := h.clock.Now - began; took > 1001*time.Millisecond+h.node.options.ExpiryInterval {
			t.Fatalf("the key is still there after %v", took)
		}
	}
	if got := h.node.Space().Len(); got != 3*expiryBatch {
		t.Errorf("%d keys are left", got)
	}
}

// A key that expired during a pause stays expired until it is deleted, even if the wall clock goes
// back.
func TestClockGoingBackRevivesNoKey(t *testing.T) {
	h := openHarness(t, testOptions())
	h.expect(0, "SET k v PX 1000", replyOK)
	h.expect(0, "CLIENT PAUSE 10000 WRITE", replyOK)
	h.clock.Wall += 2000
	h.expect(0, "GET k", "$-1\r\n")
	h.clock.Wall -= 1500
	h.expect(0, "GET k", "$-1\r\n")
	h.expect(0, "CLIENT UNPAUSE", replyOK)
	h.expect(0, "GET k", "$-1\r\n")
	for range 3 {
		h.clock.Now += time.Second
		h.step(&DeadlineReached{})
	}
	if got := h.node.Wall(); got != h.clock.Wall {
		t.Errorf("the node's wall time is %d with nothing left to delete, but the clock shows %d", got, h.clock.Wall)
	}
}
