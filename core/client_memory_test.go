package core

import (
	"strings"
	"testing"
)

// The driver's output queues count toward maxmemory, as in Redis.
func TestUnreadRepliesCountAgainstMaxMemory(t *testing.T) {
	unread := 0
	options := testOptions()
	options.Unread = func() int { return unread }
	h := openHarness(t, options)
	h.expect(0, "CONFIG SET maxmemory 100mb", "+OK\r\n")
	h.expect(0, "SET k v", "+OK\r\n")
	unread = 200 << 20
	if got := h.do(0, "SET k v"); !strings.HasPrefix(got, "-OOM ") {
		t.Errorf("got %q", got)
	}
	h.expect(0, "GET k", "$1\r\nv\r\n")
	unread = 0
	h.expect(0, "SET k v", "+OK\r\n")
}

func TestClientsAreEvictedForMemory(t *testing.T) {
	queued := map[ClientID]int{1: 3 << 20, 2: 5 << 20, 3: 6 << 20}
	options := testOptions()
	options.Queued = func(id ClientID) int { return queued[id] }
	options.Unread = func() int { return queued[1] + queued[2] + queued[3] }
	h := openHarness(t, options)
	for id := range ClientID(3) {
		h.open(id + 1)
	}
	h.send(3, "CLIENT NO-EVICT on\r\n")
	h.expect(0, "CONFIG SET maxmemory-clients 10mb", "+OK\r\n")
	h.expect(0, "PING", "+PONG\r\n")
	if h.closed[1] || !h.closed[2] || h.closed[3] || h.node.counters.EvictedClients != 1 {
		t.Errorf("closed: %v", h.closed)
	}
}
