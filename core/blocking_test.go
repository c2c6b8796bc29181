package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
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

func TestBlockedClientsAreServedInOrder(t *testing.T) {
	h := blockingHarness(t, 3)
	h.block(1, "BLPOP {m}x m 0")
	h.block(2, "BRPOP {m}x 0")
	h.block(2, "PING") // waits for the blocked command
	h.block(3, "BLPOP m 0")
	h.expect(0, "RPUSH m a", ":1\r\n")
	h.told("one element", bulks("m", "a"), "", "")
	h.block(1, "BLPOP m 0")
	h.expect(0, "RPUSH m a b c", ":3\r\n")
	h.told("three elements", bulks("m", "b"), "", bulks("m", "a"))
	h.expect(0, "RPUSH {m}x d e", ":2\r\n")
	h.told("the other list", "", bulks("{m}x", "e")+"+PONG\r\n", "")
	h.expect(0, "LRANGE m 0 -1", bulks("c"))
	h.expect(0, "LRANGE {m}x 0 -1", bulks("d"))
}

// Blocked clients are served after the transaction, so they never see an element that it pushed and
// popped.
func TestBlockedClientsSeeWholeTransactions(t *testing.T) {
	h := blockingHarness(t, 2)
	h.block(1, "BLPOP l 0")
	h.block(2, "BLPOP l 0")
	h.send(0, "MULTI\r\nRPUSH l a\r\nLPOP l\r\nBLPOP l 0\r\nEXEC\r\n")
	h.told("an element that has gone", "", "")
	if got := h.take(0); !strings.HasSuffix(got, "*3\r\n:1\r\n$1\r\na\r\n*-1\r\n") {
		t.Errorf("%q", got)
	}
	h.send(0, "MULTI\r\nRPUSH l a\r\nRPUSH l b\r\nLPUSH l c\r\nEXEC\r\n")
	h.told("three elements", bulks("l", "c"), bulks("l", "a"))
}

func TestMovedElementsServeFurtherClients(t *testing.T) {
	h := blockingHarness(t, 3)
	h.block(1, "BLMOVE a{t} b{t} LEFT RIGHT 0")
	h.block(2, "BLMOVE b{t} c{t} LEFT RIGHT 0")
	h.block(3, "BLPOP c{t} 0")
	h.expect(0, "RPUSH a{t} x", ":1\r\n")
	h.told("from list to list", "$1\r\nx\r\n", "$1\r\nx\r\n", bulks("c{t}", "x"))
	h.expect(0, "DBSIZE", ":0\r\n")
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

// A blocked XREADGROUP gets an error when the group or the key is deleted, or the key changes type.
func TestGroupReadersLearnOfDeletion(t *testing.T) {
	noGroup := "-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option\r\n"
	for _, test := range []struct{ command, want string }{
		{"XGROUP DESTROY s g", noGroup}, {"DEL s", noGroup}, {"FLUSHALL", noGroup}, {"RENAME s {s}2", noGroup},
		{"SET s text", "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"},
		{"XADD s 5-5 f v", "*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n5-5\r\n" + bulks("f", "v")},
		{"XTRIM s MAXLEN 0", ""}, {"XGROUP CREATE s h 0", ""}, {"XGROUP CREATECONSUMER s g d", ""},
	} {
		h := blockingHarness(t, 3)
		h.do(0, "XADD s 1-1 f v")
		h.do(0, "XGROUP CREATE s g $")
		h.block(1, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >")
		h.block(2, "XREAD BLOCK 0 STREAMS {s}9 s 0 7")
		h.block(3, "BLPOP {s}9 0")
		h.do(0, test.command)
		h.told(test.command, test.want, "", "")
	}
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

// A blocked client is redirected to the node on which its key will be created: with ASK while the
// slot is open.
func TestBlockedClientsAreRedirected(t *testing.T) {
	for _, ending := range []string{"DEL {bar}s", "FLUSHALL", "RENAME {bar}s {bar}t"} {
		t.Run(ending, func(t *testing.T) { testBlockedClientsAreRedirected(t, ending) })
	}
}

func testBlockedClientsAreRedirected(t *testing.T, ending string) {
	options := testOptions()
	options.RequireFullCoverage = false
	h := bootTwoNodes(t, options)
	h.open(1)
	h.open(2)
	h.open(3)
	h.do(0, "XADD {bar}s 1-1 f v")
	h.do(0, "SET {bar}t x")
	h.block(1, "BLPOP bar 0")
	h.block(2, "BLPOP baz 0")
	h.block(3, "XREAD BLOCK 0 STREAMS {bar}s 1-1")
	var set slots.Set
	set.Add(slots.Of([]byte("bar")))
	one, two := topology.ShardID{1}, topology.ShardID{2}
	h.told("the slot is served", "", "", "")
	state, result := h.node.State().Apply(topology.MarkMigrating{Source: one, Target: two, Epoch: 1, Slots: set})
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	h.learn(state)
	h.step(&DeadlineReached{})
	h.told("the slot is leaving", "-ASK 5061 127.0.0.1:7002\r\n", "", "")
	h.do(0, ending)
	h.told("the key is gone", "", "", "-ASK 5061 127.0.0.1:7002\r\n")
}

// A slot migrates with a stream on which XREADGROUP is blocked. The purge of the keys wakes that
// client too, but it must get only one reply.
func TestBlockedClientsOfMigratedSlotAreRedirectedOnce(t *testing.T) {
	g := newTestGroup(t, 2)
	h, key := g.nodes[0], slotKey(5)
	g.expect(0, "XGROUP CREATE "+key+" g $ MKSTREAM", replyOK)
	h.open(1)
	h.open(2)
	h.send(1, request("BLPOP", key+"list", "0"))
	h.send(2, request("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", key, ">"))
	g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1), replyOK)
	for range 20 {
		g.advance(100 * time.Millisecond)
	}
	for client := range ClientID(2) {
		if got := h.take(client + 1); got != "-MOVED 5 127.0.0.1:7002\r\n" {
			t.Errorf("client %d got %q", client+1, got)
		}
	}
}
