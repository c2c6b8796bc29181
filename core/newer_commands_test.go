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

func TestScriptMemoryIsASetting(t *testing.T) {
	h := openHarness(t, testOptions())
	const script = `EVAL "return #('x'):rep(7e7)" 0`
	h.expectPart(0, script, ":70000000\r\n")
	h.inline(0, "CONFIG SET lua-memory-limit 1mb")
	h.expectPart(0, script, "not enough memory (lua-memory-limit)")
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

// advance moves the clocks forward, and lets the node do what is due.
func (h *harness) advance(d time.Duration) {
	h.clock.Now, h.clock.Wall = h.clock.Now+d, h.clock.Wall+d.Milliseconds()
	h.step(&DeadlineReached{})
}
