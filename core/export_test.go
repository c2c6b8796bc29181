package core

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/store/settings"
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

// A push between two pieces would corrupt the file.
func TestExportHasNoPushes(t *testing.T) {
	t.Parallel()
	h := dataHarness(t, settings.FsyncEverySecond)
	h.open(1)
	for i := range 4000 {
		h.expect(1, fmt.Sprintf("SET key:%d %x", i, sha256.Sum256([]byte{byte(i), byte(i >> 8)})), "+OK\r\n")
	}
	want := h.node.Space().Digest()
	h.open(2)
	h.send(2, "HELLO 3\r\nSUBSCRIBE c\r\n")
	h.take(2)
	h.send(2, "SYNC\r\n")
	h.expect(1, "PUBLISH c news", ":1\r\n")
	h.drainAll()
	if h.takeFile(2).Digest() != want {
		t.Error("the file has other keys than the node")
	}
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
		h := openHarness(t, options)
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

// fillRandomly sets keys to 1,000 bytes that cannot be compressed, through the client 0.
func (h *harness) fillRandomly(tag string, count int) {
	value := make([]byte, 1000)
	random.New(h.node.counters.Changes).Fill(value)
	h.setUp(func() {
		for i := range count {
			h.send(0, request("SET", fmt.Sprint(tag, i), string(value)))
			if got := h.take(0); got != replyOK {
				h.t.Fatalf("SET returned %q", got)
			}
		}
	})
}

// The step that ends the migration must not have to write the departing keys. A reader that has
// stalled must not hold up the migration, and one that reads must cost no memory.
func TestExportWritesDepartingSlotsBeforeTheyLeave(t *testing.T) {
	for _, stalled := range []bool{true, false} {
		g := newTestGroup(t, 3)
		source := g.nodes[0]
		source.fillRandomly(slotKey(4), 100)
		source.fillRandomly(slotKey(5), 3000) // more than the reader takes during the migration
		source.fillRandomly(slotKey(6), 1000)
		want := source.node.Space().Digest()
		source.askForFile(2)
		g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 6 6 NODE "+nodeName(2), replyOK)
		for i := 0; source.node.Space().Count(6) > 0; i++ {
			if i == 10_000 {
				t.Fatalf("stalled %t: %s", stalled, g.do(0, "CLUSTER GETSLOTMIGRATIONS"))
			}
			if !stalled && i%20 == 0 {
				source.step(&ClientDrained{Client: 2})
			}
			before := source.node.exports.Memory()
			g.advance(2 * time.Millisecond)
			if held := source.node.exports.Memory(); held > before+200_000 || (!stalled && held > 200_000) {
				t.Fatalf("stalled %t: the export has grown from %d to %d bytes", stalled, before, held)
			}
		}
		for !source.closed[2] {
			source.step(&ClientDrained{Client: 2})
		}
		if got := source.takeFile(2); got.Digest() != want {
			t.Errorf("stalled %t: the file has %d keys, which differ from the snapshot", stalled, got.Len())
		}
	}
}

// The flush waits neither for a reader that has stalled, nor for the slots before its own.
func TestFlushSlotDoesNotWaitForAWholeExport(t *testing.T) {
	for _, stalled := range []bool{true, false} {
		g := newUnreplicatedGroup(t, testOptions)
		h := g.nodes[0]
		h.fillRandomly(slotKey(4), 100)
		h.fillRandomly(slotKey(5), 3000)
		h.fillRandomly(slotKey(6), 1100)
		want := h.node.Space().Digest()
		h.askForFile(2)
		g.expect(0, "CLUSTER FLUSHSLOT 6", "")
		for i := 0; h.take(0) != replyOK; i++ {
			if i == 1000 {
				t.Fatalf("stalled %t: the flush still waits", stalled)
			}
			if !stalled && i%20 == 0 {
				h.step(&ClientDrained{Client: 2})
			}
			g.advance(2 * time.Millisecond)
		}
		var before slots.Set
		before.Add(5)
		if !h.node.exports.Needs(before) {
			t.Errorf("stalled %t: the flush has waited for another slot", stalled)
		}
		for !h.closed[2] {
			h.step(&ClientDrained{Client: 2})
		}
		if got := h.takeFile(2); got.Digest() != want {
			t.Errorf("stalled %t: the file has %d keys, which differ from the snapshot", stalled, got.Len())
		}
	}
}

func TestActiveExpiryLetsAnExportWriteALargeValueInSteps(t *testing.T) {
	for _, expire := range []string{"PEXPIRE large 500", "HPEXPIRE large 500 FIELDS 1 7"} {
		g := newUnreplicatedGroup(t, testOptions)
		h := g.nodes[0]
		value := make([]byte, 1000)
		random.New(1).Fill(value)
		for i := range 1500 {
			h.send(0, request("HSET", "large", strconv.Itoa(i), string(value)))
		}
		h.send(0, expire+"\r\n")
		want := h.node.Space().Digest()
		h.askForFile(2)
		for end := h.clock.Now + time.Second; h.node.Space().Expiring() > 0; {
			if h.clock.Now > end {
				t.Fatalf("%s: nothing has expired", expire)
			}
			before := h.node.exports.Memory()
			h.clock.Now += time.Millisecond
			h.clock.Wall++
			h.step(&DeadlineReached{})
			if written := h.node.exports.Memory() - before; written > 200_000 {
				t.Fatalf("%s: one step has written %d bytes", expire, written)
			}
		}
		for !h.closed[2] {
			h.step(&ClientDrained{Client: 2})
		}
		if h.takeFile(2).Digest() != want {
			t.Errorf("%s: the file differs from the snapshot", expire)
		}
	}
}

// In a full container, writes wait for the reader of a snapshot, also if that reads from a replica.
// They do not wait long for one that has stopped.
func TestWritesWaitForASnapshot(t *testing.T) {
	const limit, writer, reader = 2 << 20, 1, 2
	for _, test := range []struct {
		node  int
		stops bool
	}{{0, false}, {0, true}, {1, false}, {1, true}} {
		g := newReplicatedGroup(t, func() Options {
			options := dataOptions(settings.FsyncEverySecond)
			options.MemoryLimit = limit
			return options
		})
		g.expect(0, "CONFIG SET maxmemory-policy allkeys-random", replyOK)
		primary, h, source, value := g.nodes[0], g.nodes[test.node], random.New(1), make([]byte, 10_000)
		primary.open(writer)
		answered := func() bool {
			g.advance(time.Millisecond)
			return primary.take(writer) == replyOK
		}
		write := func() bool {
			source.Fill(value)
			behind, changes := primary.node.exports.Behind, primary.node.counters.Changes
			primary.send(writer, request("SET", fmt.Sprint(source.Uint64()), string(value)))
			if behind && primary.node.counters.Changes > changes {
				t.Fatalf("%+v: keys change while the snapshot is behind", test)
			}
			return answered()
		}
		for range 250 {
			write()
		}
		h.askForFile(reader)
		want := h.node.Space().Digest()
		waits := 0
		for !h.closed[reader] {
			for ok := write(); !ok; ok = answered() {
				if waits++; waits > 60 || h.node.exports.Memory() > limit/6 {
					t.Fatalf("%+v: after %d waits, the snapshot holds %d bytes", test, waits, h.node.exports.Memory())
				}
				if test.stops {
					g.advance(100 * time.Millisecond)
				} else {
					h.step(&ClientDrained{Client: reader})
				}
			}
			if waits >= 2 {
				h.step(&ClientDrained{Client: reader})
			}
		}
		if shard, _ := primary.node.State().ShardOf(primary.node.ID()); waits == 0 || len(shard.InSync) != 2 {
			t.Errorf("%+v: writes have waited %d times, and %d members are in sync", test, waits, len(shard.InSync))
		}
		if !test.stops && h.takeFile(reader).Digest() != want {
			t.Errorf("%+v: the file differs from the snapshot", test)
		}
	}
}

// A script cannot wait halfway.
func TestExportEndsBeforeTheContainerIsFull(t *testing.T) {
	options := testOptions()
	options.MemoryLimit, options.ScriptSlice = 3<<20, 1<<30
	h := openHarness(t, options)
	h.open(9)
	h.fillRandomly("{key}", 2500)
	h.askForFile(2)
	h.fillRandomly("{key}", 500)
	if held, _ := strconv.Atoi(h.infoField("current_cow_size")); h.closed[2] || held < 400_000 {
		t.Fatalf("the export holds %d bytes, and has ended: %t", held, h.closed[2])
	}
	h.send(0, request("EVAL", "for i = 0, 2499 do redis.call('SETRANGE', '{key}' .. i, 0, 'x') end", "0"))
	if h.expectInfo("current_cow_size:0"); !h.closed[2] {
		t.Error("the export goes on")
	}
}

// One script can leave a slow reader so far behind that it would stop all writes for long.
func TestSlowReaderStopsWritesOnlyBriefly(t *testing.T) {
	const reader, keys = 2, 300
	options := testOptions()
	options.MemoryLimit = 30 << 20
	options.ScriptSlice = 1 << 30
	h := openHarness(t, options)
	value := make([]byte, 100_000)
	random.New(1).Fill(value)
	for i := range keys {
		h.send(0, request("SET", fmt.Sprint("{key}", i), string(value)))
	}
	h.askForFile(reader)
	h.inline(0, `EVAL "for i = 1, 85 do redis.call('SETRANGE', '{key}' .. i, 0, 'x') end" 0`)
	h.send(0, request("SET", "key", "value"))
	seconds := 0
	for ; h.take(0) != replyOK && seconds < 20; seconds++ {
		h.step(&ClientDrained{Client: reader})
		h.advance(time.Second)
	}
	if seconds != 5 || !h.closed[reader] {
		t.Errorf("the write has waited for %d seconds, and the export has ended: %t", seconds, h.closed[reader])
	}
}
