package core

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
)

// askForFile sends what redis-cli --rdb does.
func (h *harness) askForFile(client ClientID) {
	h.t.Helper()
	h.open(client)
	h.expect(client, "REPLCONF capa eof", "+OK\r\n")
	h.expect(client, "SYNC", "-ERR Redis replication is not supported. To fetch a snapshot, send REPLCONF capa eof and REPLCONF rdb-only 1 first, "+
		"as redis-cli --rdb does\r\n")
	h.expect(client, "REPLCONF rdb-only 1", "+OK\r\n")
	h.send(client, "SYNC\r\n")
}

// takeFile returns the keys in the RDB file that a client received.
func (h *harness) takeFile(client ClientID) *keyspace.Space {
	h.t.Helper()
	header, file, _ := strings.Cut(h.take(client), "\r\n")
	mark, ok := strings.CutPrefix(header, "$EOF:")
	file, whole := strings.CutSuffix(file, mark)
	if !ok || len(mark) != 40 || !whole || !h.closed[client] {
		h.t.Fatalf("%q is not the start of a complete file of %d bytes, closed %t", header, len(file), h.closed[client])
	}
	space := keyspace.New(1)
	r := rdb.NewFileReader(strings.NewReader(file), int64(len(file)))
	r.Wanted.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
	err := r.Read(func(e *keyspace.Mutation) error {
		space.Apply(*e)
		return nil
	})
	if err != nil {
		h.t.Fatal(err)
	}
	return space
}

// Other clients write during the export. Only one that would change a large value waits, and only
// until the file has that value, even if the reader has stalled.
func TestExportIsASnapshot(t *testing.T) {
	t.Parallel()
	h := dataHarness(t, settings.FsyncEverySecond)
	h.open(1)
	members := &strings.Builder{}
	for i := range 4000 {
		fmt.Fprintf(members, " %d %x", i, sha256.Sum256([]byte{byte(i), byte(i >> 8)}))
	}
	for _, key := range []string{"large", "other"} {
		h.expect(1, "ZADD "+key+members.String(), ":4000\r\n")
	}
	for i := range 50 {
		h.expect(1, fmt.Sprintf("SET key:%d %d", i, i), "+OK\r\n")
	}
	want := h.node.Space().Digest()
	h.askForFile(2)
	h.open(3)
	h.open(4)
	h.send(3, "MULTI\r\nZREMRANGEBYRANK large 0 0\r\nSET {large}x new\r\nEXEC\r\n")
	if got := h.take(3); got != "+OK\r\n+QUEUED\r\n+QUEUED\r\n" {
		t.Errorf("the write to a large value did not wait: %q", got)
	}
	h.expect(4, "ZCARD large", ":4000\r\n")
	for i := range 50 {
		h.expect(1, fmt.Sprintf("SET key:%d new", i), "+OK\r\n")
	}
	h.expect(1, "SET another key", "+OK\r\n")
	for h.node.exports.Urgent() {
		if due := h.node.NextDeadline(); due > h.clock.Now {
			t.Fatalf("a client waits, but the next deadline is in %v", due-h.clock.Now)
		}
		h.step(&DeadlineReached{})
	}
	if got := h.take(3); got != "*2\r\n:1\r\n+OK\r\n" {
		t.Errorf("the write to a large value returned %q", got)
	}
	h.drainAll()
	if got := h.takeFile(2); got.Digest() != want {
		t.Errorf("the file has %d keys, which differ from the snapshot", got.Len())
	}
	h.expect(1, "ZADD other 1 more", ":1\r\n")
}

// FLUSHALL ends an export, and so does a disconnect.
func TestFlushEndsAnExport(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.open(1)
	h.expect(1, "SET key "+strings.Repeat("value", 100_000), "+OK\r\n")
	h.askForFile(2)
	h.expect(1, "FLUSHALL", "+OK\r\n")
	if !h.closed[2] {
		t.Error("the export continues")
	}
	h.expect(1, "SET key "+strings.Repeat("value", 100_000), "+OK\r\n")
	h.askForFile(3)
	h.send(1, "APPEND key x\r\n")
	h.step(&ClientClosed{Client: 3})
	if got := h.take(1); got != ":500001\r\n" {
		t.Errorf("the export has ended, but the waiting client got %q", got)
	}
}

// A save makes the driver write an RDB file, with or without a data log.
func TestSavingWritesADump(t *testing.T) {
	for _, appendOnly := range []string{"yes", "no"} {
		options, asked := dataOptions(settings.FsyncEverySecond), 0
		options.SaveDump = func() { asked++ }
		h := dataHarnessOf(t, options)
		h.open(1)
		h.open(9)
		h.expect(1, "CONFIG SET appendonly "+appendOnly, "+OK\r\n")
		h.expect(1, "SET a 1", "+OK\r\n")
		h.expect(0, "SAVE", "")
		h.expect(1, "BGSAVE", "-ERR Background save already in progress\r\n")
		h.expectInfo("rdb_bgsave_in_progress:1")
		h.step(&DumpSaved{})
		if appendOnly == "yes" {
			if got := h.take(0); got != "" {
				t.Errorf("SAVE returned %q while the log had less than the file", got)
			}
			h.persistData()
		}
		if got := h.take(0); got != "+OK\r\n" || asked != 1 {
			t.Errorf("appendonly %s: SAVE returned %q, the driver was asked %d times", appendOnly, got, asked)
		}
		h.expect(1, "BGSAVE", "+Background saving started\r\n")
		h.step(&DumpSaved{Reason: "the keys cannot be saved: No space left on device"})
		h.expectInfo("rdb_bgsave_in_progress:0", "rdb_last_bgsave_status:err", "rdb_saves:1")
		h.expect(0, "SAVE", "")
		h.step(&DumpSaved{Reason: "no"})
		if got := h.take(0); got != "-ERR no\r\n" {
			t.Errorf("SAVE is told %q", got)
		}
	}
}

// The export's reader has stalled, so the node has nothing to do until it continues.
func TestFlushOfALargeDatabaseWaitsIdlyForAnExport(t *testing.T) {
	h := standaloneHarness(t, standaloneOptions())
	h.send(1, eval("for i = 1, 2000 do redis.call('set', i, string.rep('v', 500)) end"))
	h.runScript(1)
	h.askForFile(3)
	h.send(1, "FLUSHDB\r\n")
	for range 10 {
		h.step(&DeadlineReached{})
	}
	if got := h.take(1); got != "" || h.node.NextDeadline() <= h.clock.Now {
		t.Fatalf("FLUSHDB returned %q, and the next step is due in %v", got, h.node.NextDeadline()-h.clock.Now)
	}
	h.step(&ClientClosed{Client: 3})
	if got := h.take(1); got != replyOK {
		t.Errorf("the export has ended, but FLUSHDB returned %q", got)
	}
}
