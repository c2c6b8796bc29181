package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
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

func TestPauseStopsExpiry(t *testing.T) {
	h := openHarness(t, testOptions())
	h.do(0, "SET k v PX 100")
	h.do(0, "CLIENT PAUSE 1000 WRITE")
	h.clock.Now += 500 * time.Millisecond
	h.clock.Wall += 500
	h.step(&DeadlineReached{})
	h.expect(0, "GET k", "$-1\r\n")
	h.expect(0, "DBSIZE", ":1\r\n")
	h.send(0, request("SET", "other", "v"))
	if got := h.take(0); got != "" {
		t.Fatalf("a write in a pause of writes: %q", got)
	}
	h.clock.Now += 500 * time.Millisecond
	if h.node.NextDeadline() > h.clock.Now {
		t.Fatal("the end of the pause is not a deadline")
	}
	h.step(&DeadlineReached{})
	if got := h.take(0); got != "+OK\r\n" {
		t.Fatalf("after the pause: %q", got)
	}
	h.expect(0, "DBSIZE", ":1\r\n")
}

// A pause that has run out admits writes before the step ends it.
func TestWriteToAnExpiredKeyAsAPauseRunsOut(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.send(0, request("SET", "k", "old", "PX", "50")+request("CLIENT", "PAUSE", "100", "WRITE"))
	h.persistData()
	h.take(0)
	h.clock.Now += 100 * time.Millisecond
	h.clock.Wall += 100
	h.expect(0, "APPEND k new", ":3\r\n")
	h.expect(0, "GET k", "$3\r\nnew\r\n")
}
