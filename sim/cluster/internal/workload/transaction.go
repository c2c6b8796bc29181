package workload

import (
	"strconv"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/linearizability"
)

func (d *drawer) tag() tag { return tagOf(d.source.IntN(d.workload.Tags)) }

// anyKey draws one of a tag's keys.
func (d *drawer) anyKey(t tag) string { return t.key(Choose(d.source, stringSuffixes)) }

// renameOperation draws a command on two keys of a tag.
func (d *drawer) renameOperation(t tag) []string {
	from, to := d.anyKey(t), d.anyKey(t)
	switch name := d.command([]string{"RENAME", "RENAMENX", "COPY", "COPY REPLACE", "MSETNX"}); name {
	case "COPY REPLACE":
		return []string{"COPY", from, to, "REPLACE"}
	case "MSETNX":
		return []string{"MSETNX", t.key("a"), d.value(), t.key("b"), d.value()}
	default:
		return []string{name, from, to}
	}
}

// bitOperation draws a command on a part of a string.
func (d *drawer) bitOperation() []string {
	const bytes = 24
	if d.source.Chance(random.Million / 4) {
		return d.joinBits(d.tag())
	}
	key := bitmapKeys.name(d.source.IntN(d.workload.Counters))
	if d.source.Chance(random.Million / 4) { // a counter is a string too
		key = d.counter()
	}
	number := func(n int) string { return strconv.Itoa(d.source.IntN(n)) }
	index := func() string { return strconv.Itoa(d.source.IntN(2*bytes) - bytes) }
	names := []string{"SETBIT", "SETBIT", "SETBIT", "GETBIT", "BITCOUNT", "BITCOUNT RANGE", "BITPOS", "BITPOS", "BITPOS RANGE", "SETRANGE", "GETRANGE", "DEL"}
	switch name := d.command(names); name {
	case "SETBIT": // most bits stay zero
		return []string{name, key, number(8 * bytes), Choose(d.source, []string{"0", "0", "0", "1"})}
	case "BITPOS RANGE":
		return []string{"BITPOS", key, number(2), index(), index()}
	case "DEL", "BITCOUNT":
		return []string{name, key}
	case "GETBIT":
		return []string{name, key, number(8 * bytes)}
	case "BITCOUNT RANGE":
		return []string{"BITCOUNT", key, index(), index()}
	case "BITPOS":
		return []string{name, key, number(2)}
	case "SETRANGE":
		return []string{name, key, number(bytes), d.value()}
	default:
		return []string{name, key, number(bytes), strconv.Itoa(d.source.IntN(bytes) - bytes/2)}
	}
}

// joined returns the input for the commands of a transaction.
func joined(commands [][]string) (args []string) {
	for _, words := range commands {
		args = append(append(args, linearizability.Separator), words...)
	}
	return args[1:]
}

// transaction draws a MULTI block on a tag's keys. It occasionally includes a command with too many
// arguments, or ends with DISCARD.
func (d *drawer) transaction(t tag) []string {
	commands := [][]string{{"MULTI"}}
	for range 1 + d.source.IntN(4) {
		commands = append(commands, d.queued(t))
	}
	if d.source.Chance(random.Million / 12) {
		commands = append(commands, []string{"STRLEN", t.key("a"), t.key("b")})
	}
	end := "EXEC"
	if d.source.Chance(random.Million / 12) {
		end = "DISCARD"
	}
	return joined(append(commands, []string{end}))
}

// watchingTransaction draws WATCH, a read and a transaction.
func (d *drawer) watchingTransaction(t tag) []string {
	key := d.anyKey(t)
	other := Choose(d.source, []string{key, key, t.key("lock"), t.key("a"), t.key("b")})
	if other == key {
		return joined([][]string{{"WATCH", key}, {"GET", key}, d.transaction(t)})
	}
	return joined([][]string{{"WATCH", other, key}, {"MGET", other, key}, d.transaction(t)})
}

var queuedCommands = []string{"SET", "SET", "SET", "GET", "MGET", "MSET", "APPEND", "DEL", "INCR", "PEXPIRE", "rename", "lock", "collection"}

// queued draws a command of a transaction.
func (d *drawer) queued(t tag) []string {
	key := d.anyKey(t)
	switch name := d.command(queuedCommands); name {
	case "GET", "DEL", "INCR": // INCR is usually an error, which must not affect the later commands
		return []string{name, key}
	case "MGET":
		return []string{"MGET", t.key("a"), t.key("b"), t.key("c")}
	case "MSET":
		return []string{"MSET", t.key("a"), d.value(), t.key("b"), d.value()}
	case "PEXPIRE":
		return []string{"PEXPIRE", key, strconv.Itoa(1 + d.source.IntN(Choose(d.source, []int{100, 3000})))}
	case "rename":
		return d.renameOperation(t)
	case "collection":
		if d.workload.Weights[FamilyCollections] > 0 {
			return d.collectionOperation(t)
		}
		if d.workload.Weights[FamilyStreams] > 0 {
			return d.plain("stream", t.key(":log"))
		}
		return []string{"GET", key}
	case "lock":
		return []string{"SET", t.key("lock"), d.value(), "NX", "PX", strconv.Itoa(1 + d.source.IntN(100))}
	default: // SET or APPEND
		return []string{name, key, d.value()}
	}
}

// inspection draws a command that reads a key's metadata.
func (d *drawer) inspection() []string {
	key := Choose(d.source, []string{d.str(), counterKeys.name(0)})
	switch name := d.command([]string{"EXISTS", "TYPE", "STRLEN", "ENCODING", "REFCOUNT"}); name {
	case "ENCODING", "REFCOUNT":
		return []string{"OBJECT", name, key}
	default:
		return []string{name, key}
	}
}
