package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// A subscriber learns of a change no earlier than the client that made it.
func TestEventsWaitForTheLog(t *testing.T) {
	options := testOptions()
	options.DataLog = true
	changed := options.settings()
	changed.AppendOnly, changed.AppendFsync = true, settings.FsyncAlways
	options.Settings = &changed
	h := newHarness(t, options)
	h.persist()
	h.step(&DataRecords{End: true})
	h.open(0)
	h.send(0, "CLUSTER ADDSLOTSRANGE 0 16383\r\nCONFIG SET notify-keyspace-events KA\r\n")
	h.persist()
	h.open(1)
	h.send(1, "PSUBSCRIBE __key*\r\n")
	h.step(&Persisted{Log: DataLog, Position: uint64(len(h.data))})
	h.take(0)
	h.take(1)
	h.send(0, "SET k 1\r\n")
	if writer, listener := h.take(0), h.take(1); writer != "" || listener != "" {
		t.Errorf("before the change is durable: %q, %q", writer, listener)
	}
	h.step(&Persisted{Log: DataLog, Position: uint64(len(h.data))})
	if writer, listener := h.take(0), h.take(1); writer != "+OK\r\n" || !strings.HasSuffix(listener, "__keyspace@0__:k\r\n$3\r\nset\r\n") {
		t.Errorf("once it is durable: %q, %q", writer, listener)
	}
}

// Only the primary publishes keyspace events.
func TestReplicasPublishNoEvents(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	const listener = 9
	for _, node := range g.nodes[:2] {
		node.open(listener)
		node.send(listener, "CONFIG SET notify-keyspace-events KA\r\nPSUBSCRIBE __key*\r\n")
		node.take(listener)
	}
	g.expect(0, "SET k 1 PX 20", "+OK\r\n")
	g.advance(time.Second)
	want := "__keyspace@0__:k\r\n$3\r\nset\r\n|__keyspace@0__:k\r\n$6\r\nexpire\r\n|__keyspace@0__:k\r\n$7\r\nexpired\r\n"
	got := g.nodes[0].take(listener)
	for _, message := range strings.Split(want, "|") {
		if !strings.Contains(got, message) {
			t.Errorf("the primary did not publish %q, but %q", message, got)
		}
	}
	if got := g.nodes[1].take(listener); got != "" {
		t.Errorf("the replica published %q", got)
	}
}
