package workload

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/linearizability"
)

// waitingOperation draws a blocking command on a tag's keys. Usually another client adds an element
// at about the same time.
func (d *drawer) waitingOperation(t *tag) []string {
	list, queue, set := t.collections[2], t.queue, t.collections[3]
	if d.source.Chance(random.Million / 12) {
		return d.args("CLIENT", "UNBLOCK", Choose(d.source, []string{"TIMEOUT", "ERROR"}))
	}
	seconds := Choose(d.source, []string{"0.05", "0.4", "1", "2.5", "0"})
	if d.source.Chance(random.Million * 2 / 3) {
		d.concurrent = Choose(d.source, [][]string{
			{"RPUSH", queue, d.value()}, {"RPUSH", list, d.value(), d.value()}, {"LMOVE", list, queue, "LEFT", "RIGHT"}, {"ZADD", set, "1", d.element()},
			{"MULTI", ";", "RPUSH", queue, d.value(), ";", "LPOP", queue, ";", "LPUSH", list, d.value(), ";", "EXEC"},
			{"MULTI", ";", "RPUSH", list, "e0", ";", "COPY", list, queue, ";", "EXEC"},
			{"MULTI", ";", "RPUSH", list, "e0", ";", "RENAME", list, queue, ";", "EXEC"},
		})
	}
	switch name := d.command([]string{"BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP"}); name {
	case "BLMOVE":
		return d.args(name, queue, list, "LEFT", Choose(d.source, []string{"LEFT", "RIGHT"}), seconds)
	case "BRPOPLPUSH":
		return d.args(name, queue, Choose(d.source, []string{list, queue}), seconds)
	case "BLMPOP":
		return d.args(name, seconds, "2", queue, list, "RIGHT", "COUNT", "2")
	case "BZPOPMIN", "BZPOPMAX":
		return d.args(name, set, seconds)
	case "BZMPOP":
		return d.args(name, seconds, "1", set, "MAX")
	default:
		return d.args(name, list, queue, seconds)
	}
}

// drawnID returns the first part of an explicit stream ID. It grows with time, so clients choose
// similar IDs.
func (d *drawer) drawnID() int { return 1 + int(d.at/(200*time.Millisecond)) }

// recentIDs appends some IDs that the tag's log probably has.
func (d *drawer) recentIDs(args ...string) []string {
	for range 1 + d.source.IntN(3) {
		args = append(args, strconv.Itoa(max(d.drawnID()-d.source.IntN(10), 1))+"-"+strconv.Itoa(d.source.IntN(3)))
	}
	return d.args(args...)
}

// streamOperation draws a command on a tag's stream, where the node assigns IDs, or on its log,
// where clients do.
func (d *drawer) streamOperation(t *tag) []string {
	key, id := t.stream, "*"
	if d.source.Chance(random.Million / 2) {
		key = t.log
		id = strconv.Itoa(d.drawnID()) + "-*"
	}
	most := strconv.Itoa(5 + d.source.IntN(60))
	names := []string{"XADD", "XADD", "XADD", "XADD MAXLEN", "XREAD", "group", "group", "group", "XLEN", "XRANGE", "XDEL", "XTRIM", "DEL"}
	switch name := d.command(names); name {
	case "XADD":
		return d.args(name, key, id, "f", d.value())
	case "XADD MAXLEN":
		return d.args("XADD", key, "MAXLEN", most, id, "f", d.value(), "g"+d.element(), d.value())
	case "XREAD":
		return d.streamRead(key)
	case "XLEN":
		return d.args(name, key)
	case "XRANGE":
		if d.source.Chance(random.Million / 2) {
			return d.args("XREVRANGE", key, "+", "-", "COUNT", "5")
		}
		return d.args(name, key, "-", "+")
	case "XDEL":
		return d.recentIDs(name, t.log)
	case "XTRIM":
		if key == t.log && d.source.Chance(random.Million/2) {
			return d.args(name, key, "MINID", strconv.Itoa(max(d.drawnID()-10, 0)))
		}
		return d.args(name, key, "MAXLEN", most)
	case "DEL":
		if d.source.Chance(random.Million * 3 / 4) {
			return d.args("XLEN", key)
		}
		return d.args(name, key)
	default:
		return d.groupOperation(t, key)
	}
}

// streamRead draws an XREAD, usually a blocking one.
func (d *drawer) streamRead(key string) []string {
	if d.source.Chance(random.Million / 4) {
		return d.args("XREAD", "COUNT", "3", "STREAMS", key, "0")
	}
	return d.args("XREAD", "BLOCK", strconv.Itoa(1+d.source.IntN(2000)), "STREAMS", key, "$")
}

// groupOperation draws a command of one of three consumers, or one that administers their group.
func (d *drawer) groupOperation(t *tag, key string) []string {
	const group = "g"
	consumer := "c" + strconv.Itoa(d.source.IntN(3))
	names := []string{
		"XREADGROUP", "XREADGROUP", "XREADGROUP BLOCK", "XREADGROUP BLOCK", "XREADGROUP 0", "XACK", "XPENDING", "XPENDING RANGE", "XPENDING RANGE", "XCLAIM",
		"XAUTOCLAIM", "XAUTOCLAIM", "CREATE", "CREATE", "rare", "pending", "pending", "pending", "pending",
	}
	switch name := d.command(names); name {
	case "XREADGROUP":
		return d.args(name, "GROUP", group, consumer, "COUNT", "2", "STREAMS", key, ">")
	case "XREADGROUP BLOCK":
		return d.args("XREADGROUP", "GROUP", group, consumer, "BLOCK", strconv.Itoa(1+d.source.IntN(2000)), "STREAMS", key, ">")
	case "XREADGROUP 0":
		return d.args("XREADGROUP", "GROUP", group, consumer, "STREAMS", key, "0")
	case "XACK":
		return d.recentIDs(name, t.log, group)
	case "XPENDING":
		if d.source.Chance(random.Million / 2) {
			return d.args(name, key, group, "-", "+", "10", consumer)
		}
		return d.args(name, key, group)
	case "XPENDING RANGE":
		return d.args("XPENDING", key, group, "-", "+", "10")
	case "XCLAIM":
		// Few entries are pending, so name many. Only XPENDING shows how often they were delivered.
		args := []string{name, t.log, group, consumer, "0"}
		for id := max(d.drawnID()-12, 1); id <= d.drawnID(); id++ {
			args = append(args, strconv.Itoa(id)+"-0")
		}
		d.next = []string{"XPENDING", t.log, group, "-", "+", "10"}
		return d.args(args...)
	case "XAUTOCLAIM":
		return d.args(name, key, group, consumer, "0", "-", "COUNT", "3")
	case "pending":
		return d.pendingOperation(t.log, group, consumer)
	case "CREATE":
		return d.args("XGROUP", name, key, group, "0", "MKSTREAM")
	}
	switch d.command([]string{"DESTROY", "SETID", "DELCONSUMER"}) {
	case "DESTROY":
		return d.args("XGROUP", "DESTROY", key, group)
	case "SETID": // never backward because, as in Redis, that does not wake blocked readers
		return d.args("XGROUP", "SETID", key, group, "$")
	}
	return d.args("XGROUP", "DELCONSUMER", key, group, consumer)
}

// pendingOperation draws a transaction that makes an entry pending, runs a command on that entry,
// and shows the result. Independent commands rarely find one. The command may name the entry twice.
func (d *drawer) pendingOperation(key, group, consumer string) []string {
	id := strconv.Itoa(d.drawnID()) + "-" + strconv.Itoa(3+d.source.IntN(3))
	ids := slices.Repeat([]string{id}, 1+d.source.IntN(2))
	counted := append([]string{"IDS", strconv.Itoa(len(ids))}, ids...)
	command := Choose(d.source, [][]string{
		append([]string{"XACK", key, group}, ids...),
		append([]string{"XDEL", key}, ids...),
		append([]string{"XCLAIM", key, group, "c0", "0"}, ids...),
		{"XCLAIM", key, group, "c0", "0", id, "JUSTID"},
		append([]string{"XACKDEL", key, group, Choose(d.source, []string{"KEEPREF", "DELREF", "ACKED"})}, counted...),
	})
	args := []string{"MULTI"}
	for _, words := range [][]string{
		{"XGROUP", "CREATE", key, group, "0", "MKSTREAM"},
		{"XADD", key, id, "f", d.value()},
		{"XREADGROUP", "GROUP", group, consumer, "STREAMS", key, ">"},
		command,
		{"XPENDING", key, group, id, "+", "10"},
		{"EXEC"},
	} {
		args = append(append(args, linearizability.Separator), words...)
	}
	return args
}
