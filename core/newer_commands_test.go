package core

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

// inline sends commands in the inline format, which allows quotes, and returns their replies.
func (h *harness) inline(client ClientID, lines string) string {
	h.send(client, lines+"\r\n")
	return h.take(client)
}

// expectPart runs inline commands and checks that their replies contain a text.
func (h *harness) expectPart(client ClientID, words, part string) {
	h.t.Helper()
	if reply := h.inline(client, words); !strings.Contains(reply, part) {
		h.t.Errorf("%s: %.300q lacks %q", words, reply, part)
	}
}

const (
	noWritesScript  = `"#!lua flags=no-writes\nreturn redis.call('get', KEYS[1])"`
	noWritesLibrary = `"#!lua name=l\nredis.register_function{function_name='f', flags={'no-writes'}, callback=function(k) return redis.call('get', k[1]) end}"`
)

// noWritesCalls loads a no-writes script and function, and returns the commands that read key a.
func noWritesCalls(do func(words string) string) []string {
	do("FUNCTION LOAD " + noWritesLibrary)
	digest := strings.Fields(do("SCRIPT LOAD " + noWritesScript))[1]
	return []string{"EVAL " + noWritesScript + " 1 a", "EVALSHA " + digest + " 1 a", "FCALL f 1 a"}
}

func TestNoWritesScriptsRunDuringAPause(t *testing.T) {
	h := blockingHarness(t, 1)
	calls := noWritesCalls(func(words string) string { return h.inline(0, words) })
	h.inline(0, "CLIENT PAUSE 1000 WRITE")
	for _, call := range calls {
		h.expectPart(1, call, "$-1\r\n")
		h.expectPart(1, "MULTI\r\n"+call+"\r\nEXEC", "*1\r\n$-1\r\n")
	}
	h.expectPart(1, `EVAL_RO "return redis.call('publish', 'c', 'm')" 0`, "not allowed from read-only scripts")
	h.expectPart(1, "INFO commandstats", "cmdstat_publish:calls=0,usec=0,usec_per_call=0.00,rejected_calls=1")
	h.block(1, "EVAL return 0")
}

func TestNoWritesScriptsRunOnReplicas(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.must(0, "SET a 1", replyOK)
	g.must(1, "READONLY", replyOK)
	g.nodes[0].inline(0, "FUNCTION LOAD "+noWritesLibrary)
	g.advance(time.Second)
	for _, call := range noWritesCalls(func(words string) string { return g.nodes[1].inline(0, words) }) {
		g.nodes[1].expectPart(0, call, "$1\r\n1\r\n")
	}
	g.nodes[1].expectPart(0, `EVAL "#!lua\nreturn 1" 1 a`, "-MOVED")
	g.nodes[1].expectPart(0, `EVAL "#!lua\nreturn 1" 0`, "-READONLY")
}

func TestScriptMemoryIsASetting(t *testing.T) {
	h := openHarness(t, testOptions())
	const script = `EVAL "return #('x'):rep(7e7)" 0`
	h.expectPart(0, script, ":70000000\r\n")
	h.inline(0, "CONFIG SET lua-memory-limit 1mb")
	h.expectPart(0, script, "not enough memory (lua-memory-limit)")
}

func TestBlockedClaimWakesForIdleAndReleasedEntries(t *testing.T) {
	h := blockingHarness(t, 1)
	h.inline(0, "XGROUP CREATE s g 0 MKSTREAM\r\nXADD s 1 f v\r\nXREADGROUP GROUP g c STREAMS s >")
	const claim = "XREADGROUP GROUP g d CLAIM 1000 BLOCK 5000 STREAMS s >"
	served := func(when string, want bool) {
		t.Helper()
		if reply := h.take(1); strings.Contains(reply, "1-0") != want {
			t.Errorf("%s: %q", when, reply)
		}
	}
	h.block(1, claim)
	h.inline(0, "CLIENT PAUSE 1500 WRITE")
	h.advance(1400 * time.Millisecond)
	served("during a pause", false)
	h.advance(300 * time.Millisecond)
	served("once it is idle", true)
	h.block(1, claim)
	h.inline(0, "XNACK s g FAIL IDS 1 1")
	served("once it is released", true)
}

func TestClusterScanVisitsEveryNode(t *testing.T) {
	g := newTestGroup(t, 3)
	const keys = 60
	// follow sends a command to each node until one does not redirect it.
	follow := func(words string) (reply string) {
		for node := range g.nodes {
			if reply = g.do(node, words); !strings.HasPrefix(reply, "-MOVED") {
				break
			}
		}
		return reply
	}
	for i := range keys {
		follow(fmt.Sprintf("SET {%d}key%d v", i%7, i))
	}
	seen := 0
	for cursor, calls := "0", 0; (cursor != "0" || calls == 0) && calls < keys; calls++ {
		reply := follow("CLUSTERSCAN " + cursor + " COUNT 4")
		cursor, seen = strings.Fields(reply)[2], seen+strings.Count(reply, "}key")
	}
	if seen != keys {
		t.Errorf("the scan returned %d of %d keys", seen, keys)
	}
}

func TestCommandLogRecordsLargeRequestsAndReplies(t *testing.T) {
	h := openHarness(t, testOptions())
	h.inline(0, "CONFIG SET commandlog-reply-larger-than 100000 commandlog-request-larger-than 30")
	h.inline(0, "SETRANGE large 100000 v\r\nGET small\r\nCONFIG SET commandlog-request-larger-than -1")
	h.expectPart(0, "COMMANDLOG GET 1 large-request", ":48\r\n"+bulks("SETRANGE", "large", "100000", "v"))
	h.inline(0, "GET large") // on the fast path
	h.expectPart(0, "COMMANDLOG GET -1 large-reply", ":100012\r\n"+bulks("GET", "large"))
}

func TestHotKeysSurviveManyColdKeys(t *testing.T) {
	h := openHarness(t, testOptions())
	h.expectPart(0, "HOTKEYS START METRICS 1 NET COUNT 1 DURATION 5", replyOK)
	for i := range 3000 {
		if h.inline(0, "GET "+strconv.Itoa(i)); i%100 == 0 {
			h.inline(0, "GET hot")
		}
	}
	h.advance(6 * time.Second)
	h.inline(0, "GET hot")
	h.expectPart(0, "HOTKEYS GET", "by-net-bytes\r\n*2\r\n$3\r\nhot\r\n:810\r\n")
	h.expectPart(0, "HOTKEYS RESET", replyOK)
}

func TestClientFilters(t *testing.T) {
	h := blockingHarness(t, 2)
	h.inline(1, "CLIENT SETNAME old\r\nCLIENT SETINFO lib-name go\r\nCLIENT CAPA redirect")
	h.inline(2, "CLIENT SETNAME busy\r\nCLIENT NO-TOUCH on")
	h.advance(3 * time.Second)
	h.inline(2, "PING")
	for filter, want := range map[string]string{
		"IDLE 2": "old", "MAXAGE 4": "", "NAME busy": "busy", "NOT-NAME busy": "old", "LIB-NAME go": "old", "CAPA r": "old", "FLAGS T": "busy",
		"NOT-FLAGS T IP 127.0.0.1": "old", "ID 3 2 DB 0": "busy old", "NOT-ID 2 9": "busy", "NOT-TYPE normal": "",
		"ID 3 ID 2": "busy old", "NOT-ID 2 NOT-ID 3": "",
	} {
		var names []string
		for _, field := range strings.Fields(h.inline(0, "CLIENT LIST "+filter+" SKIPME yes")) {
			if name, ok := strings.CutPrefix(field, "name="); ok {
				names = append(names, name)
			}
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s: %q, want %q", filter, got, want)
		}
	}
	h.expectPart(0, "CLIENT KILL ID 2 2 3 NOT-NAME busy", ":1\r\n")
}

func TestMigrateSlotsAcceptsTheKeywordOfValkeyCli(t *testing.T) {
	g := newTestGroup(t, 3)
	g.awaitReply(0, "CLUSTER MIGRATESLOTS SLOTSRANGE\x00 0 0 NODE "+nodeName(1), "OK")
}

// advance moves the clocks forward, and lets the node do what is due.
func (h *harness) advance(d time.Duration) {
	h.clock.Now, h.clock.Wall = h.clock.Now+d, h.clock.Wall+d.Milliseconds()
	h.step(&DeadlineReached{})
}

func TestReplicaServesWatchAndScriptsWithoutFlags(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.must(0, "SET a 1", replyOK)
	g.must(1, "READONLY", replyOK)
	g.advance(time.Second)
	g.nodes[1].expectPart(0, `EVAL "return redis.call('GET', KEYS[1])" 1 a`, "$1\r\n1\r\n")
	g.nodes[1].expectPart(0, `EVAL "return redis.call('DEL', KEYS[1])" 1 a`, "-READONLY")
	g.must(1, "WATCH a", replyOK)
	g.must(0, "SET a 2", replyOK)
	g.advance(time.Second)
	g.must(1, "MULTI", replyOK)
	g.must(1, "GET a", "+QUEUED\r\n")
	g.must(1, "EXEC", "*-1\r\n")
}

func TestReplicaWarnsAboveMaxmemory(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.must(1, "CONFIG SET maxmemory 100000", replyOK)
	g.must(0, "SETRANGE a 200000 x", ":200001\r\n")
	g.advance(time.Second)
	tells(t, g.nodes[1].logLines, "exceed maxmemory limit=100000")
}
