package core

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// blockingHarness returns a node that owns all slots and has some clients.
func blockingHarness(t *testing.T, clients int) *harness {
	h := openHarness(t, testOptions())
	for client := range clients {
		h.open(ClientID(client + 1))
	}
	return h
}

// told checks the replies of clients 1, 2 and so on.
func (h *harness) told(what string, want ...string) {
	h.t.Helper()
	for i, want := range want {
		if got := h.take(ClientID(i + 1)); got != want {
			h.t.Errorf("%s: client %d got %q, want %q", what, i+1, got, want)
		}
	}
}

func bulks(words ...string) string {
	text := fmt.Sprintf("*%d\r\n", len(words))
	for _, word := range words {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
	}
	return text
}

// block sends a command that blocks its client.
func (h *harness) block(client ClientID, words string) {
	h.t.Helper()
	h.expect(client, words, "")
}

func TestBlockingEnds(t *testing.T) {
	h := blockingHarness(t, 4)
	h.do(2, "HELLO 3")
	h.block(1, "BLPOP l 1.5")
	h.block(2, "BZPOPMIN z 1")
	h.block(3, "BLPOP l 0")
	h.block(4, "XREAD BLOCK 100000 STREAMS s $")
	if got := h.do(0, "INFO clients"); !strings.Contains(got, "blocked_clients:4\r\n") || !strings.Contains(got, "clients_in_timeout_table:3\r\ntotal_blocking_keys:3\r\n") {
		t.Errorf("%q", got)
	}
	if got := h.do(0, "CLIENT LIST ID 3"); !strings.Contains(got, " flags=b ") {
		t.Errorf("%q", got)
	}
	if deadline := h.node.NextDeadline(); deadline > h.clock.Now+time.Second {
		t.Errorf("the next deadline is in %v", deadline-h.clock.Now)
	}
	h.clock.Now += time.Second
	h.step(&DeadlineReached{})
	h.told("after a second", "", "_\r\n", "", "")
	h.clock.Now += 500 * time.Millisecond
	h.step(&DeadlineReached{})
	h.told("after half a second more", "*-1\r\n", "", "", "")
	h.expect(0, "CLIENT UNBLOCK 4 ERROR", ":1\r\n")
	h.told("an error", "", "", "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n", "")
	h.expect(0, "CLIENT UNBLOCK 4", ":0\r\n")
	h.expect(0, "CLIENT UNBLOCK 5 TIMEOUT", ":1\r\n")
	h.told("a timeout before its time", "", "", "", "*-1\r\n")
	h.block(3, "BLPOP l 0")
	h.step(&ClientClosed{Client: 3})
	h.expect(0, "RPUSH l a", ":1\r\n")
	h.expect(0, "LLEN l", ":1\r\n")
}

// A new entry retries the readers of each group only until one has received it. The others keep
// their order, and write nothing to the log.
func TestGroupReadersAreNotRetriedInVain(t *testing.T) {
	entry := func(id string) string {
		return "*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n" + id + "\r\n" + bulks("f", "v")
	}
	h := blockingHarness(t, 6)
	h.do(0, "XGROUP CREATE s g $ MKSTREAM")
	h.do(0, "XGROUP CREATE s h $")
	for i, group := range []string{"g", "g", "g", "g", "h"} {
		h.block(ClientID(i+1), fmt.Sprintf("XREADGROUP GROUP %s c%d COUNT 1 BLOCK 0 STREAMS s >", group, i))
	}
	h.block(6, "XREAD BLOCK 0 STREAMS s $")
	before := h.node.counters.Changes
	h.do(0, "XADD s 1-1 f v")
	h.told("one entry", entry("1-1"), "", "", "", entry("1-1"), entry("1-1"))
	if changes := h.node.counters.Changes - before; changes != 3 {
		t.Errorf("an entry and its two deliveries made %d changes", changes)
	}
	for _, command := range []string{"MULTI", "XADD s 2-1 f v", "XADD s 3-1 f v", "EXEC"} {
		h.do(0, command)
	}
	h.told("two entries", "", entry("2-1"), entry("3-1"), "")
	h.block(5, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >")
	h.do(0, "XGROUP DESTROY s h")
	h.told("another group destroyed", "", "", "", "", "")
	h.do(0, "XGROUP DESTROY s g")
	noGroup := "-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option\r\n"
	h.told("the group destroyed", "", "", "", noGroup, noGroup)
}
