package core

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/longtest"
)

// largeFamily has the commands on one type of value. In a command, a lowercase letter stands for an
// argument that largeDraw.argument draws, and what follows "…" is repeated up to 512 times.
type largeFamily struct {
	// fill adds elements. It is among the commands too, so that values grow again.
	fill     string
	commands []string
}

var largeFamilies = map[string]largeFamily{
	"list": {"RPUSH k … e", []string{
		"LPUSH k … e", "LPOP k n", "RPOP k n", "LINSERT k BEFORE e e", "LINSERT k AFTER e e", "LSET k i e", "LREM k s e", "LINDEX k i",
		"LTRIM k n -2", "LTRIM k 1 i", "LRANGE k i i", "LPOS k e RANK -1 COUNT 0", "LMOVE k k LEFT RIGHT", "LMOVE k k RIGHT LEFT",
		"LMPOP 2 k k LEFT COUNT n", "SORT k BY nosort LIMIT n n",
	}},
	"set": {"SADD k … e", []string{
		"SREM k … e", "SMISMEMBER k … e", "SMOVE k k e", "SCARD k", "SINTERCARD 2 k k LIMIT n", "SUNIONSTORE k k k", "SINTERSTORE k k k",
		"SDIFFSTORE k k k", "SDIFF k k", "SMEMBERS k",
	}},
	"integer set": {"SADD k … i", []string{"SREM k … i", "SMISMEMBER k … i", "SMOVE k k i", "SINTERSTORE k k k", "SORT k DESC LIMIT n n"}},
	"hash": {"HSET k … e e", []string{
		"HDEL k … e", "HMGET k … e", "HSETNX k e e", "HINCRBY k e i", "HSTRLEN k e", "HLEN k", "HGETALL k",
	}},
	"sorted set": {"ZADD k … i e", []string{
		"ZADD k GT CH … i e", "ZREM k … e", "ZINCRBY k i e", "ZMSCORE k … e", "ZRANK k e", "ZREVRANK k e", "ZCOUNT k i i",
		"ZRANGE k i i WITHSCORES", "ZRANGE k i i BYSCORE REV LIMIT n n", "ZPOPMIN k n", "ZPOPMAX k n", "ZREMRANGEBYRANK k i i",
		"ZREMRANGEBYSCORE k i i", "ZRANGESTORE k k n i", "ZUNIONSTORE k 2 k k AGGREGATE MAX", "ZINTERSTORE k 2 k k AGGREGATE MIN",
		"ZDIFFSTORE k 2 k k",
	}},
	"string": {"SETRANGE k o v", []string{
		"APPEND k v", "SET k v", "GETRANGE k n o", "STRLEN k", "SETBIT k o 1", "BITCOUNT k n o", "BITPOS k 1 o", "BITOP XOR k k k",
		"BITFIELD k INCRBY u13 o n",
	}},
	"stream": {"XADD k a e e", []string{
		"XDEL k … d", "XRANGE k d + COUNT n", "XREVRANGE k d - COUNT n", "XLEN k", "XTRIM k MAXLEN 300", "XTRIM k MINID n",
		"XGROUP CREATE k G d", "XREADGROUP GROUP G C COUNT n STREAMS k >", "XACK k G … d", "XPENDING k G",
	}},
}

var (
	largeKeys = []string{"{t}1", "{t}2", "{t}3"}
	// anyValueCommands apply to every family.
	anyValueCommands = []string{"COPY k k REPLACE", "RENAME k k"}
	// unorderedOfLarge are the commands whose order is undefined.
	unorderedOfLarge = []string{"SDIFF", "SMEMBERS", "HGETALL"}
)

// largeSize bounds the indexes and the number of distinct elements.
const largeSize = 4000

// largeDraw draws the commands of largeFamilies.
type largeDraw struct {
	*rand.Rand
	// lastID is the ID of the newest stream entry.
	lastID int
}

func (d *largeDraw) command(pattern string) (words []string) {
	once, repeated, _ := strings.Cut(pattern, "…")
	for word := range strings.FieldsSeq(once + strings.Repeat(repeated, 1+d.IntN(1<<d.IntN(10)))) {
		words = append(words, d.argument(word))
	}
	return words
}

func (d *largeDraw) argument(word string) string {
	switch word {
	case "k":
		return largeKeys[d.IntN(len(largeKeys))]
	case "e":
		return largeElement(d.IntN(largeSize))
	case "i": // an index or a score
		return strconv.Itoa(d.IntN(2*largeSize) - largeSize)
	case "n": // a count
		return strconv.Itoa(1 + d.IntN(1<<d.IntN(9)))
	case "s": // a small count from either end
		return strconv.Itoa(d.IntN(7) - 3)
	case "o": // an offset
		return strconv.Itoa(d.IntN(1 << d.IntN(19)))
	case "v":
		return strings.Repeat(largeElement(d.IntN(largeSize))[:1], 1+d.IntN(1<<d.IntN(17)))
	case "a": // a new ID
		d.lastID++
		return fmt.Sprint(d.lastID, "-1")
	case "d": // an earlier ID
		return fmt.Sprint(d.IntN(d.lastID+1), "-1")
	}
	return word
}

// largeElement returns one of largeSize elements: integers, short texts and a few long ones.
func largeElement(number int) string {
	switch {
	case number%3 == 0:
		return strconv.Itoa(number * number)
	case number%500 == 1:
		return fmt.Sprint(number, strings.Repeat("x", 5*number))
	}
	return fmt.Sprint("element-", number, strings.Repeat("y", number%90))
}

// The other comparisons use a few small elements. Here values grow to thousands, and shrink again,
// so that they change their encodings and split and merge their nodes.
func TestRandomCommandsOnLargeValuesMatchRedis(t *testing.T) {
	defer func(interval int) { checkInterval = interval }(checkInterval)
	checkInterval = 32 // the values are large
	r := newServerPair(t)
	for name, family := range largeFamilies {
		t.Run(name, func(t *testing.T) {
			r.reset(t)
			draw := &largeDraw{Rand: rand.New(rand.NewPCG(1, 2))}
			patterns := slices.Concat(family.commands, anyValueCommands)
			for step := range longtest.Pick(1000, 3000) {
				pattern := family.fill
				if growing := step%250 < 100; !growing && draw.IntN(4) > 0 {
					pattern = patterns[draw.IntN(len(patterns))]
				}
				r.expectSame(step, draw.command(pattern))
				if step%50 == 49 {
					r.expectSame(step, append([]string{"DEBUG", "DIGEST-VALUE"}, largeKeys...))
				}
			}
		})
	}
}

func (r *serverPair) expectSame(step int, words []string) {
	r.t.Helper()
	compare := sameReply
	if slices.Contains(unorderedOfLarge, words[0]) {
		compare = comparisons["sorted"]
	}
	if node, redis := r.both(1, words...); !compare(node, redis) {
		r.t.Fatalf("command %d: %.60q\n node %.600q\nredis %.600q", step, words[:min(len(words), 12)], node, redis)
	}
}
