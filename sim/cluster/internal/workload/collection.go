package workload

import (
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
)

// waitingOperation draws a blocking command on a tag's keys. Usually another client adds an element
// at about the same time.
func (d *drawer) waitingOperation(t tag) []string {
	list, queue, set := t.key(":list"), t.key(":queue"), t.key(":zset")
	if d.source.Chance(random.Million / 12) {
		return []string{"CLIENT", "UNBLOCK", Choose(d.source, []string{"TIMEOUT", "ERROR"})}
	}
	seconds := Choose(d.source, []string{"0.05", "0.4", "1", "2.5", "0"})
	if d.source.Chance(random.Million * 2 / 3) {
		d.concurrent = Choose(d.source, [][]string{
			{"RPUSH", queue, d.value()}, {"RPUSH", list, d.value(), d.value()}, {"LMOVE", list, queue, "LEFT", "RIGHT"},
			{"ZADD", set, "1", "e" + strconv.Itoa(d.source.IntN(20))},
			{"MULTI", ";", "RPUSH", queue, d.value(), ";", "LPOP", queue, ";", "LPUSH", list, d.value(), ";", "EXEC"},
			{"MULTI", ";", "RPUSH", list, "e0", ";", "COPY", list, queue, ";", "EXEC"},
			{"MULTI", ";", "RPUSH", list, "e0", ";", "RENAME", list, queue, ";", "EXEC"},
		})
	}
	switch name := d.command([]string{"BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP"}); name {
	case "BLMOVE":
		return []string{name, queue, list, "LEFT", Choose(d.source, []string{"LEFT", "RIGHT"}), seconds}
	case "BRPOPLPUSH":
		return []string{name, queue, Choose(d.source, []string{list, queue}), seconds}
	case "BLMPOP":
		return []string{name, seconds, "2", queue, list, "RIGHT", "COUNT", "2"}
	case "BZPOPMIN", "BZPOPMAX":
		return []string{name, set, seconds}
	case "BZMPOP":
		return []string{name, seconds, "1", set, "MAX"}
	default:
		return []string{name, list, queue, seconds}
	}
}

// collectionOperation draws a command on a tag's collections of one type.
func (d *drawer) collectionOperation(t tag) []string {
	if d.source.Chance(random.Million / 40) {
		return []string{"DEL", t.key(Choose(d.source, collectionSuffixes))}
	}
	suffix := Choose(d.source, collectionSuffixes)
	key := t.key(suffix)
	switch suffix {
	case ":hash":
		return d.plain("hash", key)
	case ":set":
		return d.plain("set", key, key, t.key(":pool"))
	case ":list":
		return d.plain("list", key, key, key, t.key(":queue"))
	}
	return d.plain("sorted-set", key, key, key, t.key("old:zset"))
}

// plain draws a command of a group of the command table, on some of the given keys.
func (d *drawer) plain(group string, keys ...string) []string {
	return d.grammar.Plain(d.moment(), group, keys)
}

func (d *drawer) moment() compose.Moment {
	return compose.Moment{At: d.at, Tag: "{t0}", OtherTag: "{t1}", Value: d.value}
}

// streamOperation draws a command on a tag's stream, where the node assigns IDs, or on its log,
// where clients do. The grammar draws neither blocking reads nor assigned IDs.
func (d *drawer) streamOperation(t tag) []string {
	key, timeout := Choose(d.source, []string{t.key(":stream"), t.key(":log")}), strconv.Itoa(1+d.source.IntN(2000))
	switch kind := d.source.IntN(50); {
	case kind == 0:
		return []string{"DEL", key}
	case kind < 4:
		return []string{"XREAD", "BLOCK", timeout, "STREAMS", key, "$"}
	case kind < 7:
		return []string{"XREADGROUP", "GROUP", "g", d.consumer(), "BLOCK", timeout, "STREAMS", key, ">"}
	case kind < 11:
		return []string{"XADD", t.key(":stream"), "*", "f", d.value()}
	case kind < 14:
		return []string{"XADD", t.key(":stream"), "MAXLEN", strconv.Itoa(5 + d.source.IntN(60)), "*", "f", d.value(), "g", d.value()}
	case kind < 21:
		names := []string{"xgroup|create", "xreadgroup", "xautoclaim", "xpending", "xtrim", "xrange"}
		return d.grammar.Plain(d.moment(), "stream", []string{t.key(":stream")}, names...)
	case kind < 28:
		return d.pendingOperation(t.key(":log"), "xack", "xdel", "xclaim", "xclaim", "xautoclaim", "xackdel")
	}
	return d.plain("stream", t.key(":log"))
}

func (d *drawer) consumer() string { return "c" + strconv.Itoa(d.source.IntN(3)) }

// referenceOperation draws a stream command of Redis 8, or an older one that gives it something to
// work on.
func (d *drawer) referenceOperation(t tag) []string {
	// No entry is ever idle for this long, so CLAIM takes only those that XNACK has released.
	claim := []string{"XREADGROUP", "GROUP", "g", d.consumer(), "CLAIM", "100000000000"}
	names := []string{"xdelex", "xackdel", "xnack", "xtrim"}
	switch d.source.IntN(12) {
	case 0:
		return append(claim, "STREAMS", t.key(":log"), ">")
	case 1:
		return append(claim, "BLOCK", strconv.Itoa(1+d.source.IntN(500)), "STREAMS", t.key(":log"), ">")
	case 2: // clients choose the same idempotent ID for a second
		return []string{"XADD", t.key(":stream"), "IDMP", "p", strconv.Itoa(int(d.at / time.Second)), "*", "f", d.value()}
	case 3, 4:
		return d.pendingOperation(t.key(":log"), names...)
	}
	return d.grammar.Plain(d.moment(), "stream", []string{t.key(":log")}, append(names, "xadd", "xadd", "xgroup|create")...)
}

// pendingOperation draws a transaction that makes entries pending, runs one of the named commands,
// and shows the result. Independent commands rarely find such an entry.
func (d *drawer) pendingOperation(key string, names ...string) []string {
	commands := append([][]string{{"MULTI"}}, d.grammar.PlainPending(d.moment(), key)...)
	commands = append(commands, d.grammar.Plain(d.moment(), "stream", []string{key}, names...))
	return joined(append(commands, []string{"XPENDING", key, "g", "-", "+", "100"}, []string{"EXEC"}))
}
