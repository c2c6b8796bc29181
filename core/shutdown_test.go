package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
)

// A node exits once its log is synced, so a rewrite must not add a page after each sync.
func TestShutdownAbandonsARewrite(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	for i := range 100 {
		h.expect(0, fmt.Sprintf("SET key%d %s", i, strings.Repeat("v", 20<<10)), "+OK\r\n")
	}
	h.send(0, request("BGREWRITEAOF"))
	if !h.node.store.Rewriter.Progress().Running {
		t.Fatal("no rewrite is running")
	}
	h.step(&Shutdown{})
	records := len(h.data)
	h.clock.Now += 10 * time.Millisecond
	if h.persistData(); len(h.data) != records {
		t.Errorf("a sync during the shutdown is followed by %d more records", len(h.data)-records)
	}
	again := h.reload(settings.FsyncEverySecond)
	if again.loadFrom(h.data, h.dataReleased); again.node.Space().Digest() != h.node.Space().Digest() {
		t.Error("the data differ after the restart")
	}
}

// Nor must a backlog of expired keys. The next boot deletes them.
func TestShutdownStopsActiveExpiry(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.expect(0, "SET a 1 PX 10", "+OK\r\n")
	h.step(&Shutdown{})
	records := len(h.data)
	h.clock.Now += time.Second
	h.clock.Wall += 1000
	if h.persistData(); len(h.data) != records {
		t.Errorf("a sync during the shutdown is followed by %d more records", len(h.data)-records)
	}
}

// The node has decided that it has nothing to save, so it would lose a write that it acknowledged.
func TestNothingIsExecutedAfterShutdown(t *testing.T) {
	h := openHarness(t, testOptions())
	h.stopped = func(command.StopOptions) {}
	h.open(1)
	h.step(&ClientBatch{Inputs: []ClientInput{
		{Client: 0, Bytes: []byte(request("SHUTDOWN") + request("NOSUCHCOMMAND") + request("SET", "a", "1"))},
		{Client: 1, Bytes: []byte(request("SET", "b", "1"))},
	}})
	if got, keys := h.take(0)+h.take(1), h.node.Space().Len(); got != "" || keys > 0 {
		t.Errorf("the stopped node has replied %q, and has %d keys", got, keys)
	}
}
