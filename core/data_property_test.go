package core

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/settings"
)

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
		options := dataOptions(rapid.SampledFrom([]string{settings.FsyncEverySecond, settings.FsyncAlways, settings.FsyncNever}).Draw(r, "fsync"))
		h := dataHarnessOf(t, options)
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
			r.Fatalf("with %d of %d records the data have digest %x, want %x as after record %d:\n%v", cut, len(h.data), got, states[whole], whole, again.node)
		}
	})
}
