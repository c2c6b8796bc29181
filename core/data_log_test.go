package core

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/settings"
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
	return openHarness(t, dataOptions(fsync))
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
	h.loadFrom(data, 0)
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
	h := openHarness(t, options)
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

// A node does not start with an empty data log, another node's, or an older copy.
func TestNodeRefusesTheWrongDataLog(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	other := openHarness(t, func() Options {
		options := dataOptions(settings.FsyncEverySecond)
		options.Random.Uint64()
		return options
	}())
	for _, node := range []*harness{h, other} {
		node.expect(0, "SET a 1", "+OK\r\n")
		node.persistData()
		node.persist()
	}
	early, data := len(h.data), h.data
	h = h.reload(settings.FsyncEverySecond)
	h.load(data)
	h.expect(0, "SET a 2", "+OK\r\n")
	h.persistData()
	h.persist()
	untied := append(other.data[:len(other.data):len(other.data)], string(datalog.BlankOwnership()))
	for name, test := range map[string]struct {
		data    []string
		refusal string
	}{
		"its own":       {h.data, ""},
		"none":          {nil, "the data log is empty"},
		"another's":     {other.data, "belongs to another node"},
		"an older copy": {h.data[:early:early], "the data log ends at record"},
		"put together":  {untied, ""},
	} {
		again := h.reload(settings.FsyncEverySecond)
		again.load(test.data)
		if test.refusal != "" {
			if !errors.Is(again.refusal, ErrDataLost) || !strings.Contains(again.refusal.Error(), test.refusal) || !again.node.Loading() {
				t.Errorf("%s: refused with %v, want %q", name, again.refusal, test.refusal)
			}
			continue
		}
		// From here on it must start after a crash at any point.
		for crash := range 5 {
			if again.refusal != nil {
				t.Fatalf("%s: refused after %d persisted records: %v", name, crash, again.refusal)
			}
			if got := again.do(0, "GET a"); !strings.HasPrefix(got, "$1") {
				t.Errorf("%s: GET a: %q", name, got)
			}
			third := again.reload(settings.FsyncEverySecond)
			third.load(again.data)
			if third.refusal != nil {
				t.Errorf("%s: refused at the next start, after %d syncs: %v", name, crash, third.refusal)
			}
			if crash%2 == 0 {
				again.persistData()
			} else {
				again.step(&Persisted{Position: again.base + uint64(len(again.records))})
			}
		}
	}
}

// writes are command templates. k and o stand for keys of one slot, n for a small number and v for
// a text.
var writes = strings.Split(strings.TrimSpace(`
SET k v
SET k v PX 1n0
SETRANGE k n v
APPEND k v
INCRBY k n
GETEX k PX 1n0
GETDEL k
PERSIST k
DEL k
RENAME k o
COPY k o REPLACE
BITOP NOT o k
SETBIT k n 1
PFADD k v n
HSET k n v v n
HINCRBY k n n
HDEL k n
RPUSH k v n v
LPOP k n
LINSERT k BEFORE v n
LSET k 0 n
LMOVE k o LEFT RIGHT
SADD k n v
SPOP k
SMOVE k o v
SUNIONSTORE o k o
ZADD k n v 1 n
ZINCRBY k n v
ZPOPMIN k
ZRANGESTORE o k 0 n
GEOADD k 1n 2n v
SORT k ALPHA STORE o
FLUSHALL
`), "\n")

// drawWrite returns one of writes, as words.
func drawWrite(t *rapid.T) []string {
	keys := rapid.Permutation([]string{"{t}a", "{t}b", "{t}c"}).Draw(t, "keys")
	number := fmt.Sprint(rapid.IntRange(0, 9).Draw(t, "n"))
	text := strings.Repeat("v", rapid.SampledFrom([]int{1, 3, 70, 3000}).Draw(t, "v"))
	words := strings.Fields(rapid.SampledFrom(writes).Draw(t, "write"))
	for i, word := range words[1:] {
		switch {
		case word == "k":
			word = keys[0]
		case word == "o":
			word = keys[1]
		case word == "v":
			word = text
		case word == strings.ToLower(word):
			word = strings.ReplaceAll(word, "n", number)
		default:
			word = strings.ReplaceAll(word, "1n0", "1"+number+"0")
		}
		words[i+1] = word
	}
	return words
}

// A node executes random commands and transactions, and restarts from a prefix of its data log. Its
// data must equal those after some step, so no transaction is partial.
func TestEveryLogPrefixIsAPastState(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		options := dataOptions(rapid.SampledFrom([]string{
			settings.FsyncEverySecond, settings.FsyncAlways, settings.FsyncNever,
		}).Draw(r, "fsync"))
		h := openHarness(t, options)
		h.node.store.Log().SetPartSize(rapid.SampledFrom([]int{0, 1, 100, 2000}).Draw(r, "record"))
		states := map[int]uint64{len(h.data): h.node.Space().Digest()}
		first := len(h.data)
		for range rapid.IntRange(1, 30).Draw(r, "steps") {
			var batch strings.Builder
			transaction := rapid.IntRange(0, 3).Draw(r, "transaction") == 0
			if transaction {
				batch.WriteString(request("MULTI"))
			}
			for range rapid.IntRange(1, 5).Draw(r, "commands") {
				batch.WriteString(request(drawWrite(r)...))
			}
			if transaction {
				batch.WriteString(request("EXEC"))
			}
			h.clock.Now += 7e6
			h.clock.Wall += 7
			h.send(0, batch.String())
			states[len(h.data)] = h.node.Space().Digest()
			if rapid.Bool().Draw(r, "persist") {
				h.persistData()
			}
			h.take(0)
		}
		cut := rapid.IntRange(first, len(h.data)).Draw(r, "cut")
		whole := cut
		for _, known := states[whole]; !known; _, known = states[whole] {
			whole--
		}
		again := h.restart(options)
		again.clock = h.clock
		again.persist()
		again.node.expiry.off = true
		again.load(h.data[:cut:cut])
		if again.refusal != nil {
			r.Fatalf("refused: %v", again.refusal)
		}
		if got := again.node.Space().Digest(); got != states[whole] {
			r.Fatalf("with %d of %d records the data have digest %x, want %x as after record %d:\n%v", cut, len(h.data), got,
				states[whole], whole, again.node)
		}
	})
}
