package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
)

// loadFrom delivers the data log records that remain after those before a position are released.
func (h *harness) loadFrom(data []string, released uint64) {
	h.t.Helper()
	for i, record := range data[max(released, 1)-1:] {
		h.step(&DataRecords{First: max(released, 1) + uint64(i), Records: [][]byte{[]byte(record)}})
	}
	h.data = data
	h.step(&DataRecords{End: true, Last: uint64(len(data))})
}

// endRewrite runs the node until a rewrite is durable.
func (h *harness) endRewrite() {
	h.t.Helper()
	for range 10_000 {
		if h.node.store.Rewriter.Progress().Running {
			h.clock.Now = max(h.clock.Now, h.node.NextDeadline())
			h.step(&DeadlineReached{})
			h.persistData()
			continue
		}
		return
	}
	h.t.Fatal("the rewrite does not end")
}

// The log is rewritten when it has grown, and a restart then needs none of the earlier records.
func TestLogIsRewritten(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.expect(0, "CONFIG SET auto-aof-rewrite-min-size 100kb", "+OK\r\n")
	written := 0
	for i := 0; !h.node.store.Rewriter.Progress().Running; i++ {
		value := strings.Repeat("v", 100+i%7)
		h.expect(0, fmt.Sprintf("SET key%d %s", i%500, value), "+OK\r\n")
		if written += len(value); written > 200<<10 {
			t.Fatal("the log has 200 KiB of values, but no rewrite began")
		}
	}
	h.expect(0, "RENAME key1 {key1}2", "+OK\r\n")
	h.expect(0, "PEXPIREAT key2 1767225700000", ":1\r\n")
	h.endRewrite()
	if h.dataReleased < 500 || h.dataReleased > uint64(len(h.data)) {
		t.Fatalf("of %d records those before %d are released", len(h.data), h.dataReleased)
	}
	h.expect(0, "RPUSH list a b", ":2\r\n")
	again := h.reload(settings.FsyncEverySecond)
	again.loadFrom(h.data, h.dataReleased)
	if got, want := again.node.Space().Digest(), h.node.Space().Digest(); got != want {
		t.Errorf("the data have digest %x after the restart, %x before", got, want)
	}
	again.expect(0, "PEXPIRETIME key2", ":1767225700000\r\n")
	if again.dataReleased != h.dataReleased {
		t.Errorf("the next start releases the records before %d, want %d", again.dataReleased, h.dataReleased)
	}
}

// A rewrite without keys ends in the step in which it begins. Wherever a crash cuts its records,
// the next boot must not release the only record of the function libraries.
func TestRewriteWithoutKeysKeepsTheLibraries(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.send(0, request("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)"))
	before := len(h.data)
	h.send(0, request("BGREWRITEAOF"))
	for last := before + 1; last <= len(h.data); last++ {
		second := h.reload(settings.FsyncEverySecond)
		second.loadFrom(h.data[:last:last], 0)
		third := h.reload(settings.FsyncEverySecond)
		if third.loadFrom(second.data, second.dataReleased); third.node.Space().Libraries() == nil {
			t.Errorf("a crash after record %d of %d loses the libraries", last, len(h.data))
		}
	}
}

// Turning appendonly off and on leaves a gap in the log. A restart loads the data from before the
// gap until a rewrite has ended.
func TestLogIsTurnedOnAgain(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.expect(0, "SET a old", "+OK\r\n")
	h.expect(0, "CONFIG SET appendonly no", "+OK\r\n")
	h.expect(0, "SET a new", "+OK\r\n")
	h.expect(0, "CONFIG SET appendonly yes", "+OK\r\n")
	before := len(h.data)
	h.step(&LogReopened{Log: DataLog, Position: uint64(before)})
	h.endRewrite()
	h.expect(0, "SET b 1", "+OK\r\n")
	for last, want := range map[int]string{before: "old", before + 1: "old", len(h.data): "new"} {
		again := h.reload(settings.FsyncEverySecond)
		again.load(h.data[:last:last])
		again.expect(0, "GET a", fmt.Sprintf("$3\r\n%s\r\n", want))
		again.expect(0, "SET c 1", "+OK\r\n") // extends the loaded data, also at the next start
		third := again.reload(settings.FsyncEverySecond)
		third.load(again.data)
		third.expect(0, "GET a", fmt.Sprintf("$3\r\n%s\r\n", want))
		third.expect(0, "GET c", "$1\r\n1\r\n")
	}
}

// Under appendfsync no the disk may lose records that it had accepted. The node still has the data,
// and rewrites the log.
func TestLogThatLostRecordsIsRewritten(t *testing.T) {
	h := dataHarness(t, settings.FsyncNever)
	h.expect(0, "SET a 1", "+OK\r\n")
	h.expect(0, "SET b 2", "+OK\r\n")
	h.persistData()
	h.step(&LogFailed{Log: DataLog, Reason: "Input/output error"})
	h.data = h.data[:1]
	h.step(&LogReopened{Log: DataLog, Position: 1})
	h.endRewrite()
	again := h.reload(settings.FsyncNever)
	again.load(h.data)
	again.expect(0, "GET b", "$1\r\n2\r\n")
}

// loseLastRecord makes a node's data log fail, and reopens it without its last record.
func (h *harness) loseLastRecord() {
	h.step(&LogFailed{Log: DataLog, Reason: "Input/output error"})
	h.data = h.data[:len(h.data)-1]
	h.step(&LogReopened{Log: DataLog, Position: uint64(len(h.data))})
}

// A restart would ignore all records since the loss, until the rewrite has ended.
func TestWritesWaitForTheRepairOfALog(t *testing.T) {
	h := dataHarness(t, settings.FsyncNever)
	h.open(1)
	h.open(2)
	h.expect(0, "SET a 1", replyOK)
	h.expect(0, "SET a 2", replyOK)
	h.persistData()
	h.loseLastRecord()
	h.expect(1, "SET b 1", "")
	h.expect(2, "GET b", "")
	h.expect(0, "GET a", "$1\r\n2\r\n")
	h.endRewrite()
	if got := h.take(1) + h.take(2); got != replyOK+"$1\r\n1\r\n" {
		t.Errorf("after the repair, the clients got %q", got)
	}
}

func TestReplicaIsOutOfSyncDuringTheRepairOfItsLog(t *testing.T) {
	g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncNever) })
	g.must(0, "SET a 1", replyOK)
	g.prompt, g.slow = false, true
	g.nodes[1].loseLastRecord()
	g.awaitInSync(1)
	g.pass(3)
	if g.must(0, "SET a 2", replyOK); len(g.ownShard(0).InSync) != 1 {
		t.Error("the replica has rejoined before the repair")
	}
	g.prompt, g.slow = true, false
	g.awaitInSync(2)
}

// When a log is reopened at an earlier position, replies stop waiting for the lost positions,
// because the rewrite covers them.
func TestRepliesDoNotWaitForLostRecords(t *testing.T) {
	for _, fsync := range []string{settings.FsyncAlways, settings.FsyncNever} {
		h := dataHarness(t, fsync)
		h.open(1)
		early := len(h.data)
		for range 20 {
			h.send(0, request("SET", "a", "1"))
		}
		if fsync == settings.FsyncNever {
			h.persistData()
			h.expect(1, "SET b 2", "+OK\r\n")
			h.expect(1, "WAITAOF 1 0 0", "")
		}
		h.step(&LogFailed{Log: DataLog, Reason: "Input/output error"})
		if fsync == settings.FsyncAlways {
			h.expect(1, "CONFIG SET appendonly no", "+OK\r\n")
			h.expect(1, "CONFIG SET appendonly yes", "+OK\r\n")
		}
		h.take(0)
		h.data = h.data[:early]
		h.step(&LogReopened{Log: DataLog, Position: uint64(early)})
		h.endRewrite()
		h.expect(0, "GET a", "$1\r\n1\r\n")
		h.expect(0, "WAITAOF 1 0 0", "*2\r\n:1\r\n:0\r\n")
		if got := h.take(1); fsync == settings.FsyncNever && got != "*2\r\n:1\r\n:0\r\n" {
			t.Errorf("the client that waited for a lost record got %q", got)
		}
	}
}

// A rewrite that is too far ahead of the disk asks for an fsync, instead of waiting for the
// periodic one.
func TestRewriteThatIsAheadOfTheDiskRequestsAnFsync(t *testing.T) {
	options := dataOptions(settings.FsyncEverySecond)
	options.Scale = 50
	h := openHarness(t, options)
	for i := range 500 {
		h.expect(0, fmt.Sprintf("SET key%d %s", i, strings.Repeat("v", 100)), "+OK\r\n")
	}
	h.do(0, "BGREWRITEAOF")
	before := h.syncs
	for range 200 {
		h.clock.Now += time.Millisecond
		h.step(&DeadlineReached{})
	}
	progress := h.node.store.Rewriter.Progress()
	if paused := progress.Processed < progress.Total; !paused || h.syncs != before+1 {
		t.Errorf("%d fsyncs were requested after %d of %d keys, want 1", h.syncs-before, progress.Processed, progress.Total)
	}
}

// Every write waits for the replica, so its rewrite must leave as much time as the primary's.
func TestReplicaPacesItsRewriteByThePrimarysWrites(t *testing.T) {
	g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncEverySecond) })
	for i := range 400 {
		g.expect(0, fmt.Sprintf("SET k%d %s", i, strings.Repeat("x", 10_000)), replyOK)
	}
	var writes [2]int
	for node, h := range g.nodes[:2] {
		g.do(node, "BGREWRITEAOF")
		for ; h.node.store.Rewriter.Progress().Running; writes[node]++ {
			g.expect(0, "SET a 1", replyOK)
			g.advance(500 * time.Microsecond)
		}
	}
	if writes[0] == 0 || writes[1] < writes[0]*2/3 {
		t.Errorf("%d writes fit into the primary's rewrite, and %d into the replica's", writes[0], writes[1])
	}
}

// smallDisk is a node whose keys take a third of its disk.
type smallDisk struct {
	*harness
	writes int
}

const smallDiskKeys, smallDiskValue, smallDiskSize = 300, 10_000, 3 * 300 * 10_300

func newSmallDisk(t *testing.T) *smallDisk {
	d := &smallDisk{harness: dataHarness(t, settings.FsyncEverySecond)}
	d.settle()
	for range smallDiskKeys {
		d.write()
		d.settle()
	}
	return d
}

// settle syncs the data log and reports the free space.
func (d *smallDisk) settle() {
	d.t.Helper()
	d.measure() // before the sync releases anything
	d.persistData()
	d.measure()
}

func (d *smallDisk) measure() {
	d.t.Helper()
	free := int64(smallDiskSize)
	for _, record := range d.data[max(d.dataReleased, 1)-1:] {
		free -= int64(len(record)) + 32
	}
	if free < 0 {
		d.t.Fatalf("after %d writes the log exceeds the disk by %d bytes", d.writes, -free)
	}
	d.step(&DiskMeasured{Free: free, Total: smallDiskSize})
}

// write overwrites a key, and reports whether the write was executed at once.
func (d *smallDisk) write() bool {
	d.t.Helper()
	d.writes++
	reply := d.do(0, fmt.Sprintf("SET key%d %s", d.writes%smallDiskKeys, strings.Repeat("v", smallDiskValue)))
	if reply != "" && reply != replyOK {
		d.t.Fatalf("write %d got %q", d.writes, reply)
	}
	return reply == replyOK
}

func TestOverwritesOnASmallDiskAreNeverRefused(t *testing.T) {
	d := newSmallDisk(t)
	for range 3 * smallDiskKeys {
		if !d.write() {
			t.Fatalf("write %d waits, although the disk keeps up", d.writes)
		}
		d.settle()
	}
	if rewrites := d.node.store.Rewriter.Progress().Count; rewrites < 3 {
		t.Errorf("%d rewrites", rewrites)
	}
}

func TestWritesWaitForARewriteOnASlowSmallDisk(t *testing.T) {
	d := newSmallDisk(t)
	for range 5 {
		for d.write() {
			d.measure()
		}
		for range 3 {
			d.settle()
			d.step(&DeadlineReached{})
		}
		if reply := d.take(0); reply != replyOK {
			t.Fatalf("the write that waited got %q", reply)
		}
	}
}

// The disk has no room for a second rewrite beside most of the first.
func TestRestartContinuesARewrite(t *testing.T) {
	d := newSmallDisk(t)
	for range 3 {
		for d.node.store.Rewriter.Progress().Processed < smallDiskKeys*3/4 {
			d.write()
			d.settle()
		}
		digest, released := d.node.Space().Digest(), d.dataReleased
		again := d.reload(settings.FsyncEverySecond)
		again.loadFrom(d.data, released)
		again.dataReleased = released
		if d.harness = again; d.node.Space().Digest() != digest {
			t.Fatal("the restart has changed the keys")
		}
		for d.dataReleased == released {
			d.settle()
			d.write()
		}
	}
}
