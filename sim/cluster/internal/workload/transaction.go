package workload

import (
	"strconv"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/linearizability"
)

func (d *drawer) tag() *tag { return d.keys.tag(d.source.IntN(d.workload.Tags)) }

// anyKey draws one of a tag's keys.
func (d *drawer) anyKey(t *tag) string { return t.key(Choose(d.source, tagSuffixes)) }

// renameOperation draws a command on two keys of a tag.
func (d *drawer) renameOperation(t *tag) []string {
	from, to := d.anyKey(t), d.anyKey(t)
	switch name := d.command([]string{"RENAME", "RENAMENX", "COPY", "COPY REPLACE", "MSETNX"}); name {
	case "COPY REPLACE":
		return d.args("COPY", from, to, "REPLACE")
	case "MSETNX":
		return d.args("MSETNX", t.key("a"), d.value(), t.key("b"), d.value())
	default:
		return d.args(name, from, to)
	}
}

// bitOperation draws a command on a part of a string.
func (d *drawer) bitOperation() []string {
	const bytes = 24
	if d.source.Chance(random.Million / 4) {
		return d.joinBits(d.tag())
	}
	key := d.keys.bits.name(d.source.IntN(d.workload.Counters))
	if d.source.Chance(random.Million / 4) { // a counter is a string too
		key = d.keys.counters.name(d.source.IntN(d.workload.Counters))
	}
	number := func(n int) string { return strconv.Itoa(d.source.IntN(n)) }
	names := []string{"SETBIT", "SETBIT", "SETBIT", "GETBIT", "BITCOUNT", "BITCOUNT RANGE", "BITPOS", "BITPOS", "BITPOS RANGE", "SETRANGE", "GETRANGE", "DEL"}
	switch name := d.command(names); name {
	case "SETBIT": // most bits stay zero
		return d.args(name, key, number(8*bytes), Choose(d.source, []string{"0", "0", "0", "1"}))
	case "BITPOS RANGE":
		return d.args("BITPOS", key, number(2), strconv.Itoa(d.source.IntN(2*bytes)-bytes), strconv.Itoa(d.source.IntN(2*bytes)-bytes))
	case "DEL":
		return d.args(name, key)
	case "GETBIT":
		return d.args(name, key, number(8*bytes))
	case "BITCOUNT":
		return d.args(name, key)
	case "BITCOUNT RANGE":
		return d.args("BITCOUNT", key, strconv.Itoa(d.source.IntN(2*bytes)-bytes), strconv.Itoa(d.source.IntN(2*bytes)-bytes))
	case "BITPOS":
		return d.args(name, key, number(2))
	case "SETRANGE":
		return d.args(name, key, number(bytes), d.value())
	default:
		return d.args(name, key, number(bytes), strconv.Itoa(d.source.IntN(bytes)-bytes/2))
	}
}

// transaction appends a MULTI block on a tag's keys to ahead, which may be scratch space. It
// occasionally includes a command with too many arguments, or ends with DISCARD.
func (d *drawer) transaction(ahead []string, t *tag) []string {
	args := append(ahead, "MULTI")
	for range 1 + d.source.IntN(4) {
		args = append(append(args, linearizability.Separator), d.queued(t)...)
	}
	if d.source.Chance(random.Million / 12) {
		args = append(args, linearizability.Separator, "STRLEN", t.key("a"), t.key("b"))
	}
	end := "EXEC"
	if d.source.Chance(random.Million / 12) {
		end = "DISCARD"
	}
	d.words = append(args, linearizability.Separator, end)
	return d.args(d.words...)
}

// watchingTransaction draws WATCH, a read and a transaction.
func (d *drawer) watchingTransaction(t *tag) []string {
	key := d.anyKey(t)
	others := []string{"", "", t.lock, t.key("a"), t.key("b")}
	switch other := Choose(d.source, others); other {
	case key, "":
		d.words = append(d.words[:0], "WATCH", key, linearizability.Separator, "GET", key, linearizability.Separator)
	default:
		d.words = append(d.words[:0], "WATCH", other, key, linearizability.Separator, "MGET", other, key, linearizability.Separator)
	}
	return d.transaction(d.words, t)
}

var queuedCommands = []string{"SET", "SET", "SET", "GET", "MGET", "MSET", "APPEND", "DEL", "INCR", "PEXPIRE", "rename", "lock", "collection"}

// queued draws a command of a transaction.
func (d *drawer) queued(t *tag) []string {
	switch key := d.anyKey(t); d.command(queuedCommands) {
	case "GET":
		return d.args("GET", key)
	case "MGET":
		return d.args("MGET", t.key("a"), t.key("b"), t.key("c"))
	case "MSET":
		return d.args("MSET", t.key("a"), d.value(), t.key("b"), d.value())
	case "APPEND":
		return d.args("APPEND", key, d.value())
	case "DEL":
		return d.args("DEL", key)
	case "INCR":
		return d.args("INCR", key) // usually an error, which must not affect the later commands
	case "PEXPIRE":
		return d.args("PEXPIRE", key, strconv.Itoa(1+d.source.IntN(Choose(d.source, []int{100, 3000}))))
	case "rename":
		return d.renameOperation(t)
	case "collection":
		if d.workload.Weights[FamilyCollections] > 0 {
			return d.collectionOperation(t)
		}
		if d.workload.Weights[FamilyStreams] > 0 {
			return d.plain("stream", t.log)
		}
		return d.args("GET", key)
	case "lock":
		return d.args("SET", t.lock, d.value(), "NX", "PX", strconv.Itoa(1+d.source.IntN(100)))
	default:
		return d.args("SET", key, d.value())
	}
}

// inspection draws a command that reads a key's metadata.
func (d *drawer) inspection(key string) []string {
	switch name := d.command([]string{"EXISTS", "TYPE", "STRLEN", "ENCODING", "REFCOUNT"}); name {
	case "ENCODING", "REFCOUNT":
		return d.args("OBJECT", name, key)
	default:
		return d.args(name, key)
	}
}
