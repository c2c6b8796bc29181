package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// A command that would be refused is refused at once during a pause.
func TestPauseHoldsOnlyWhatWouldBeExecuted(t *testing.T) {
	options := testOptions()
	options.RequireFullCoverage = false
	for _, test := range []struct{ mode, commands, want string }{
		{"WRITE", "GET bar", "$-1\r\n"},
		{"WRITE", "SET bar 1", ""},
		{"WRITE", "SET bar", "-ERR wrong number of arguments for 'set' command\r\n"},
		{"WRITE", "SET foo 1", "-MOVED 12182 127.0.0.1:7002\r\n"},
		{"WRITE", "MSET foo 1 bar 1", "-CROSSSLOT Keys in request don't hash to the same slot\r\n"},
		{"WRITE", "MULTI\r\nSET foo 1\r\nSET bar 1", "+OK\r\n-MOVED 12182 127.0.0.1:7002\r\n"},
		{"WRITE", "SUBSCRIBE c\r\nSET bar 1", "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n-ERR Can't execute 'set': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context\r\n"},
		{"ALL", "GET bar", ""},
		{"ALL", "GET bar 1", "-ERR wrong number of arguments for 'get' command\r\n"},
		{"ALL", "NOTHING", "-ERR unknown command 'NOTHING', with args beginning with: \r\n"},
		{"ALL", "SET foo 1", "-MOVED 12182 127.0.0.1:7002\r\n"},
	} {
		h := bootTwoNodes(t, options)
		h.do(0, "CLIENT PAUSE 1000 "+test.mode)
		h.open(1)
		h.send(1, test.commands+"\r\n")
		if got := h.take(1); got != test.want {
			t.Errorf("%s, %q: %q, want %q", test.mode, test.commands, got, test.want)
		}
	}
}

// A client that resumes after a pause may start and end another before all clients have resumed.
// Clients held by that second pause must resume too.
func TestNestedPauseHoldsNobody(t *testing.T) {
	h := openHarness(t, testOptions())
	h.do(0, "CLIENT PAUSE 100 ALL")
	for client, commands := range []string{1: "GET k\r\nCLIENT PAUSE 60000 WRITE\r\n", 2: "SET k 1\r\n", 3: "GET k\r\nCLIENT UNPAUSE\r\n"} {
		if client > 0 {
			h.open(ClientID(client))
			h.send(ClientID(client), commands)
		}
	}
	h.clock.Now += 100 * time.Millisecond
	h.step(&DeadlineReached{})
	if err := h.node.Check(); err != nil {
		t.Error(err)
	}
	if due := h.node.NextDeadline(); due > h.clock.Now {
		t.Errorf("the next deadline is %v, and the time is %v", due, h.clock.Now)
	}
	h.step(&DeadlineReached{})
	h.persist()
	if got := h.take(2); !strings.HasSuffix(got, "+OK\r\n") {
		t.Errorf("got %q", got)
	}
}

func TestUnauthenticatedClientIsRefusedInAPause(t *testing.T) {
	options := testOptions()
	settings := settings.Default()
	settings.RequirePass = "secret"
	options.Settings = &settings
	h := newHarness(t, options)
	h.persist()
	h.open(0)
	h.send(0, "AUTH secret\r\nCLIENT PAUSE 1000\r\n")
	h.open(1)
	h.send(1, "SET k 1\r\n")
	if got := h.take(1); !strings.HasPrefix(got, "-NOAUTH ") {
		t.Errorf("got %q", got)
	}
}

// A web page can make a browser send commands in a request body. None may run, however the request
// is split.
func TestHTTPIsNotExecuted(t *testing.T) {
	for _, request := range []string{
		"POST / HTTP/1.1\r\nContent-Type: text/plain\r\n\r\nSET k 1\r\n",
		"post / HTTP/1.1\r\n\r\nSET k 1\r\n",
		"PUT / HTTP/1.1\r\nHost: localhost:6379\r\n\r\nSET k 1\r\n",
		"GET /k HTTP/1.1\r\nHOST: localhost\r\n\r\nSET k 1\r\n",
		"PING\r\nPOST / HTTP/1.1\r\nSET k 1\r\n",
		"MULTI\r\nSET k 1\r\nPOST / HTTP/1.1\r\nEXEC\r\n",
		"SUBSCRIBE c\r\nPOST / HTTP/1.1\r\nUNSUBSCRIBE\r\nSET k 1\r\n",
		"CLIENT PAUSE 100\r\nPOST / HTTP/1.1\r\nSET k 1\r\n",
		"*2\r\n$4\r\nPOST\r\n$1\r\n/\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\n1\r\n",
	} {
		for _, piece := range []int{1, 7, len(request)} {
			h := openHarness(t, testOptions())
			h.open(1)
			for rest := request; rest != "" && !h.closed[1]; {
				n := min(piece, len(rest))
				h.send(1, rest[:n])
				rest = rest[n:]
			}
			if !h.closed[1] || h.node.space.Len() != 0 {
				t.Errorf("%q in pieces of %d: closed %t, %d keys", request, piece, h.closed[1], h.node.space.Len())
			}
		}
	}
	h := openHarness(t, testOptions())
	h.send(0, "host:x\r\nPING\r\n")
	if got := h.take(0); !strings.HasSuffix(got, "+PONG\r\n") {
		t.Errorf("a word that only begins like a header: %q", got)
	}
}

// A client that resumes after a pause changes appendfsync. A client that resumed just before it
// gets its reply in the same step.
func TestSettingChangedAfterAPauseReleasesReplies(t *testing.T) {
	g := newTestGroupOf(t, 1, func() Options { return dataOptions(settings.FsyncAlways) })
	h := g.nodes[0]
	g.expect(0, "CLIENT PAUSE 100 WRITE", replyOK)
	h.open(1)
	h.open(2)
	h.send(1, "SET a 1\r\n")
	h.send(2, "SET b 1\r\nCONFIG SET appendfsync everysec\r\n")
	h.clock.Now += 100 * time.Millisecond
	h.step(&DeadlineReached{})
	if got := h.take(1); got != replyOK {
		t.Errorf("got %q", got)
	}
}

// A pause that has run out does not make the next one stricter, even if both fall into one step.
func TestAnEndedPauseIsNotExtended(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	h.do(0, "CLIENT PAUSE 100 ALL")
	h.send(1, "GET k\r\n")
	h.clock.Now += 100 * time.Millisecond
	h.do(0, "CLIENT PAUSE 60000 WRITE")
	if got := h.take(1); got != "$-1\r\n" {
		t.Errorf("a read got %q during a pause of writes", got)
	}
}
