package core

import (
	"strings"
	"testing"
	"time"
)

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
