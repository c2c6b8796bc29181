package core

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/settings"
)

// dataOptions returns the options of a node with a data log.
func dataOptions(fsync string) Options {
	options := testOptions()
	settings := settings.Default()
	settings.AppendOnly, settings.AppendFsync = true, fsync
	options.Settings, options.DataLog = &settings, true
	return options
}

// dataHarness returns a node with all slots, an empty data log and one client.
func dataHarness(t testing.TB, fsync string) *harness {
	t.Helper()
	return dataHarnessOf(t, dataOptions(fsync))
}

func dataHarnessOf(t testing.TB, options Options) *harness {
	t.Helper()
	h := newHarness(t, options)
	h.step(&DataRecords{End: true})
	h.persist()
	h.open(0)
	h.send(0, "CLUSTER ADDSLOTSRANGE 0 16383\r\n")
	h.persist()
	h.persistData()
	if got := h.take(0); got != "+OK\r\n" {
		t.Fatalf("adding all slots: %q", got)
	}
	return h
}

// reload restarts the node from both logs, and returns it while it is loading.
func (h *harness) reload(fsync string) *harness {
	h.t.Helper()
	next := h.restart(dataOptions(fsync))
	next.persist()
	next.open(0)
	return next
}

// load delivers data log records to a node.
func (h *harness) load(data []string) {
	h.t.Helper()
	for i, record := range data {
		h.step(&DataRecords{First: uint64(i) + 1, Records: [][]byte{[]byte(record)}})
	}
	h.data = data
	h.step(&DataRecords{End: true, Last: uint64(len(data))})
}

// persistData makes the data log durable.
func (h *harness) persistData() {
	h.t.Helper()
	h.step(&Persisted{Log: DataLog, Position: uint64(len(h.data))})
}

// BenchmarkLoggedPipeline is BenchmarkPipeline with a data log.
func BenchmarkLoggedPipeline(b *testing.B) {
	benchmarkPipeline(b, 1000, dataHarness(b, settings.FsyncEverySecond).node)
}

func TestKeysSurviveARestart(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	before := len(h.data)
	h.expect(0, "SET a 1", "+OK\r\n")
	h.expect(0, "RPUSH l x y z", ":3\r\n")
	h.expect(0, "DEL a", ":1\r\n")
	h.expect(0, "SET b 2 PXAT 1767225700000", "+OK\r\n")
	if len(h.data)-before != 4 {
		t.Fatalf("%d records for 4 writes", len(h.data)-before)
	}
	again := h.reload(settings.FsyncEverySecond)
	again.expect(0, "GET b", "-LOADING Redis is loading the dataset in memory\r\n")
	again.expect(0, "DBSIZE", "-LOADING Redis is loading the dataset in memory\r\n")
	if got := again.do(0, "CLUSTER INFO"); !strings.Contains(got, "cluster_state:ok") {
		t.Errorf("CLUSTER INFO while loading: %q", got)
	}
	again.load(h.data)
	again.expect(0, "GET a", "$-1\r\n")
	again.expect(0, "LRANGE l 0 -1", "*3\r\n$1\r\nx\r\n$1\r\ny\r\n$1\r\nz\r\n")
	again.expect(0, "PEXPIRETIME b", ":1767225700000\r\n")
	if got, want := again.node.Space().Digest(), h.node.Space().Digest(); got != want {
		t.Errorf("the data have digest %x after the restart, %x before", got, want)
	}
	again.expect(0, "SET c 3", "+OK\r\n")
	third := again.reload(settings.FsyncEverySecond)
	third.load(again.data)
	third.expect(0, "MGET b c", "-CROSSSLOT Keys in request don't hash to the same slot\r\n")
	third.expect(0, "GET c", "$1\r\n3\r\n")
}

func TestRepliesWaitForTheDisk(t *testing.T) {
	h := dataHarness(t, settings.FsyncAlways)
	h.open(1)
	h.open(2)
	h.expect(0, "SET a 1", "")
	h.expect(1, "GET a", "")
	h.expect(1, "GET b", "") // replies keep their order
	h.expect(2, "GET b", "$-1\r\n")
	h.expect(2, "SET a x NX", "") // changes nothing, but reveals that the key exists
	h.persistData()
	for client, want := range []string{"+OK\r\n", "$1\r\n1\r\n$-1\r\n", "$-1\r\n"} {
		if got := h.take(ClientID(client)); got != want {
			t.Errorf("client %d got %q, want %q", client, got, want)
		}
	}
	h.expect(1, "GET a", "$1\r\n1\r\n")
}

func TestFailedDiskRefusesOnlyWrites(t *testing.T) {
	for _, fsync := range []string{settings.FsyncAlways, settings.FsyncEverySecond} {
		h := dataHarness(t, fsync)
		h.open(1)
		h.send(0, request("SET", "a", "1"))
		h.persistData()
		durable := len(h.data)
		h.send(0, request("SET", "b", "2"))
		h.take(0)
		h.step(&LogFailed{Log: DataLog, Reason: "No space left on device"})
		h.expect(1, "SET c 3", "-MISCONF Errors writing to the AOF file: No space left on device\r\n")
		h.expect(1, "GET a", "$1\r\n1\r\n")
		h.expect(1, "SHUTDOWN", "-ERR Errors trying to SHUTDOWN. Check logs.\r\n")
		h.data = h.data[:durable] // the disk lacks the second one
		h.step(&LogReopened{Log: DataLog, Position: uint64(durable)})
		if len(h.data) != durable+1 {
			t.Fatalf("%s: %d records after the log was reopened, want %d", fsync, len(h.data), durable+1)
		}
		h.persistData()
		h.send(1, request("SET", "c", "3"))
		h.persistData()
		if got := h.take(1); got != "+OK\r\n" {
			t.Errorf("%s: SET after the log was reopened: %q", fsync, got)
		}
		again := h.reload(fsync)
		again.load(h.data)
		again.expect(0, "GET b", "$1\r\n2\r\n")
	}
}

// A sync may fail although the disk has the records. Their replies are sent once the log is
// reopened, even without another write.
func TestRecordsKeptByAFailedSyncAreCommitted(t *testing.T) {
	h := dataHarness(t, settings.FsyncAlways)
	h.expect(0, "SET a 1", "")
	h.step(&LogFailed{Log: DataLog, Reason: "Input/output error"})
	h.step(&LogReopened{Log: DataLog, Position: uint64(len(h.data))})
	if got := h.take(0); got != "+OK\r\n" {
		t.Errorf("after the log was reopened with the record: %q", got)
	}
	h.expect(0, "CLUSTER COUNTKEYSINSLOT 5", ":0\r\n")
}

// A reply that waited for records lost by a failed disk is released when CONFIG SET restarts the
// log, even if the new log is shorter.
func TestRepliesDoNotWaitForAClosedLog(t *testing.T) {
	h := dataHarness(t, settings.FsyncAlways)
	h.open(1)
	durable := len(h.data)
	for range 20 {
		h.expect(0, "SET a 1", "")
	}
	h.step(&LogFailed{Log: DataLog, Reason: "Input/output error"})
	h.expect(1, "CONFIG SET appendonly no", "+OK\r\n")
	if got := h.take(0); got != strings.Repeat("+OK\r\n", 20) {
		t.Errorf("after appendonly no: %q", got)
	}
	h.expect(1, "CONFIG SET appendonly yes", "+OK\r\n")
	h.data = h.data[:durable]
	h.step(&LogReopened{Log: DataLog, Position: uint64(durable)})
	h.persistData()
	h.expect(0, "PING", "+PONG\r\n")
}

func TestSlowDiskHoldsWriters(t *testing.T) {
	options := dataOptions(settings.FsyncEverySecond)
	options.Limits.Unpersisted = 4000
	h := dataHarnessOf(t, options)
	h.logLines = nil
	h.open(1)
	value := strings.Repeat("v", 1000)
	for i := range 4 {
		h.expect(0, "SET a "+value, "+OK\r\n")
		if i == 1 && (len(h.logLines) != 1 || !strings.Contains(h.logLines[0], "slow")) {
			t.Errorf("the backlog is a quarter of its limit, but the log has %q", h.logLines)
		}
	}
	h.expect(0, "SET a last", "")
	h.expect(1, "STRLEN a", ":1000\r\n")
	h.step(&Persisted{Log: DataLog, Position: uint64(len(h.data) - 3)})
	h.expect(0, "GET a", "") // waits for the write
	h.persistData()
	if got := h.take(0); got != "+OK\r\n$4\r\nlast\r\n" {
		t.Errorf("when the disk has caught up: %q", got)
	}
	for range 4 {
		h.expect(0, "SET a "+value, "+OK\r\n")
	}
	h.expect(0, "SET a last", "")
	h.step(&LogFailed{Log: DataLog, Reason: "gone"})
	if got := h.take(0); got != "-MISCONF Errors writing to the AOF file: gone\r\n" {
		t.Errorf("when the disk has failed: %q", got)
	}
}

// Invalidations and published messages wait for the disk like the write's reply, including messages
// for other nodes.
func TestPushesWaitForTheDisk(t *testing.T) {
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncAlways) })
	h := g.nodes[0]
	h.persistData()
	h.open(1)
	h.open(2)
	g.expect(0, "SUBSCRIBE news", "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n")
	g.expect(1, "SUBSCRIBE news", "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n")
	key := slotKey(5)
	h.send(1, request("HELLO", "3")+request("CLIENT", "TRACKING", "ON", "BCAST"))
	h.take(1)
	h.send(2, request("MULTI")+request("SET", key, "1")+request("PUBLISH", "news", "it is set")+request("EXEC"))
	g.settle()
	said := func() string { return h.take(0) + g.nodes[1].take(0) + h.take(1) + h.take(2) }
	if got := said(); got != "" {
		t.Errorf("before the write is on the disk: %q", got)
	}
	h.persistData()
	g.settle()
	message := "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$9\r\nit is set\r\n"
	invalidation := ">2\r\n$10\r\ninvalidate\r\n*1\r\n$" + fmt.Sprint(len(key)) + "\r\n" + key + "\r\n"
	if got, want := said(), message+message+invalidation+"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:1\r\n"; got != want {
		t.Errorf("when the write is on the disk: %q, want %q", got, want)
	}
}
