package workload

import (
	"strconv"

	"github.com/ember-cluster/ember/core/random"
)

// collectionOperation draws a command on one of a tag's collections. It occasionally adds enough
// elements to change the collection's encoding.
func (d *drawer) collectionOperation(t *tag) []string {
	if d.source.Chance(random.Million / 40) {
		return d.args("DEL", Choose(d.source, t.collections[:]))
	}
	switch kind := d.source.IntN(len(t.collections)); kind {
	case 0:
		return d.hashOperation(t.collections[kind])
	case 1:
		if d.source.Chance(random.Million / 5) {
			return d.joinSets(t)
		}
		return d.setOperation(t.collections[kind])
	case 2:
		return d.listOperation(t.collections[kind])
	default:
		return d.sortedOperation(t.collections[kind])
	}
}

// element draws the name of a field or member.
func (d *drawer) element() string { return "e" + strconv.Itoa(d.source.IntN(20)) }

// many draws the number of elements that a command adds.
func (d *drawer) many() int {
	if d.source.Chance(random.Million / 30) {
		return 30 + d.source.IntN(150)
	}
	return 1 + d.source.IntN(2)
}

// adding draws a command that adds elements. The function appends the arguments for each.
func (d *drawer) adding(name, key string, element func(args []string, name string) []string) []string {
	args, count := []string{name, key}, d.many()
	first := d.source.IntN(20)
	for i := range count {
		args = element(args, "e"+strconv.Itoa(first+i))
	}
	return args
}

func (d *drawer) hashOperation(key string) []string {
	names := []string{"HSET", "HSET", "HSETNX", "HGET", "HMGET", "HDEL", "HLEN", "HGETALL", "HINCRBY", "HEXPIRE", "HPERSIST"}
	switch name := d.command(names); name {
	case "HSET":
		return d.adding(name, key, func(args []string, field string) []string { return append(args, field, d.value()) })
	case "HSETNX":
		return d.args(name, key, d.element(), d.value())
	case "HMGET", "HDEL":
		return d.args(name, key, d.element(), d.element())
	case "HINCRBY":
		return d.args(name, key, "n"+strconv.Itoa(d.source.IntN(3)), strconv.Itoa(d.source.IntN(100)-50))
	case "HGET":
		return d.args(name, key, d.element())
	case "HEXPIRE": // expire at once, or after the run has ended
		if d.source.IntN(4) == 0 {
			return d.args(name, key, "0", "FIELDS", "2", d.element(), d.element())
		}
		return append(d.args(name, key, "1000000000"), d.someFields()...)
	case "HPERSIST":
		return append(d.args(name, key), d.someFields()...)
	default:
		return d.args(name, key)
	}
}

// someFields returns a FIELDS clause with enough fields that one usually exists.
func (d *drawer) someFields() []string {
	fields := []string{"FIELDS", "8"}
	first := d.source.IntN(13)
	for i := range 8 {
		fields = append(fields, "e"+strconv.Itoa(first+i))
	}
	return fields
}

func (d *drawer) setOperation(key string) []string {
	switch name := d.command([]string{"SADD", "SADD", "SREM", "SISMEMBER", "SCARD", "SMEMBERS", "SPOP"}); name {
	case "SADD":
		return d.adding(name, key, func(args []string, member string) []string { return append(args, member) })
	case "SREM":
		return d.args(name, key, d.element(), d.element())
	case "SISMEMBER":
		return d.args(name, key, d.element())
	default:
		return d.args(name, key)
	}
}

// joinSets draws a command on both sets of a tag.
func (d *drawer) joinSets(t *tag) []string {
	a, b := t.collections[1], t.pool
	if d.source.Chance(random.Million / 2) {
		a, b = b, a
	}
	switch name := d.command([]string{"SMOVE", "SMOVE", "SUNION", "SINTER", "SDIFF", "SUNIONSTORE", "SINTERSTORE", "SDIFFSTORE"}); name {
	case "SMOVE":
		return d.args(name, a, b, d.element())
	case "SUNION", "SINTER", "SDIFF":
		return d.args(name, a, b)
	default:
		return d.args(name, t.pool, a, b)
	}
}

func (d *drawer) listOperation(key string) []string {
	switch name := d.command([]string{"LPUSH", "RPUSH", "LPOP", "RPOP", "LPOP", "RPOP", "LLEN", "LRANGE"}); name {
	case "LPUSH", "RPUSH":
		return d.adding(name, key, func(args []string, _ string) []string { return append(args, d.value()) })
	case "LRANGE":
		return d.args(name, key, strconv.Itoa(d.source.IntN(10)-5), strconv.Itoa(d.source.IntN(10)-5))
	default:
		return d.args(name, key)
	}
}

func (d *drawer) sortedOperation(key string) []string {
	score := func() string { return strconv.Itoa(d.source.IntN(10)) }
	switch name := d.command([]string{"ZADD", "ZADD", "ZREM", "ZSCORE", "ZRANK", "ZCARD", "ZINCRBY", "ZRANGE", "ZPOPMIN"}); name {
	case "ZADD":
		return d.adding(name, key, func(args []string, member string) []string { return append(args, score(), member) })
	case "ZREM", "ZSCORE", "ZRANK":
		return d.args(name, key, d.element())
	case "ZINCRBY":
		return d.args(name, key, score(), d.element())
	case "ZRANGE":
		return d.args(name, key, "0", strconv.Itoa(d.source.IntN(10)-5))
	default:
		return d.args(name, key)
	}
}
