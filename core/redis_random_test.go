package core

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// drawnSpecs are the commands whose replies depend only on earlier commands, or on the time in a
// comparable way.
func drawnSpecs() (rows []*command.Spec) {
	unfit := []string{
		// random, history-dependent, or unable to fail
		"dump", "keys", "migrate", "object", "randomkey", "restore-asking", "role", "scan", "wait", "waitaof",
	}
	groups := []string{"string", "bitmap", "generic", "transactions"}
	for _, row := range command.Specs() {
		if slices.Contains(groups, row.Group) && !slices.Contains(unfit, row.Name) && inRedis7(row.Since) {
			rows = append(rows, row)
		}
	}
	return append(rows, command.Lookup([]byte("echo")), command.Lookup([]byte("select")), command.Lookup([]byte("flushall")))
}

// inRedis7 reports whether the server of these tests has a command or option of some version.
func inRedis7(since string) bool { return since < "8" }

var (
	drawnKeys   = rapid.SampledFrom([]string{"{t}1", "{t}2", "{t}3", "{t}4", "{t}", "other"})
	drawnValues = rapid.SampledFrom([]string{
		"", "a", "abc", "0", "1", "-1", "10", "12345678901234567890", "9223372036854775807", "-9223372036854775808", "1.5", "-0.1", "3.0e3",
		" 1", "1 ", "+1", "007", "nan", "\x00", "\xff\x00\xf0", "a longer text that does not fit into an embedded string of Redis",
	})
	drawnIntegers = rapid.SampledFrom([]string{
		"0", "1", "2", "7", "8", "100", "-1", "-2", "-100", "1000", "4294967295", "4294967296", "9223372036854775807", "-9223372036854775808",
		"9223372036854775808", "", "x", "1.0", " 1", "01", "#1", "#0", "1048576", "536870912",
	})
	drawnDoubles = rapid.SampledFrom([]string{"0", "1", "-1.5", "0.1", "1e3", "1e-7", "3.14159265358979", "1e17", "inf", "nan", "x", "", "1e400", "0x1p3"})
	// Times are far from now, so that both servers agree on whether they have passed.
	drawnTimes = rapid.SampledFrom([]string{
		"0", "-1", "1000000", "100000000", "9223372036854775807", "-9223372036854775808", "9223372036854775", "x", "", "1.5",
	})
	drawnBitTypes = rapid.SampledFrom([]string{"u8", "i8", "u1", "i64", "u63", "i5", "u64", "u0", "x", "i3"})
	drawnPatterns = rapid.SampledFrom([]string{"*", "a*", "[^a]", "{t}?", "\\*", "["})
)

// drawAnyCommand draws a command from its documented syntax, and sometimes corrupts it.
func drawAnyCommand(t *rapid.T, rows []*command.Spec) []string {
	row := rapid.SampledFrom(rows).Draw(t, "row")
	if len(row.Subcommands) > 0 {
		row = rapid.SampledFrom(row.Subcommands).Draw(t, "subcommand")
	}
	words := strings.Split(row.Name, "|")
	timed := row.Group == "generic" || slices.Contains([]string{"set", "getex", "setex", "psetex"}, row.Name)
	for i := range row.Arguments {
		words = drawArgument(t, words, &row.Arguments[i], timed)
	}
	if len(words) > 1 && rapid.IntRange(0, 4).Draw(t, "spoil") == 0 {
		at := rapid.IntRange(1, len(words)-1).Draw(t, "at")
		switch rapid.IntRange(0, 2).Draw(t, "how") {
		case 0:
			words = slices.Delete(words, at, at+1)
		case 1:
			words = slices.Insert(words, at, words[at])
		case 2:
			words[at] = rapid.OneOf(drawnValues, drawnTimes).Draw(t, "instead")
		}
	}
	return words
}

func drawArgument(t *rapid.T, words []string, a *command.Argument, timed bool) []string {
	if a.Optional && rapid.Bool().Draw(t, "omit") {
		return words
	}
	count := 1
	if a.Multiple {
		count = rapid.IntRange(1, 3).Draw(t, "count")
	}
	if a.Token != "" && a.Type != command.TokenArgument {
		words = append(words, a.Token)
	}
	for range count {
		switch a.Type {
		case command.KeyArgument:
			words = append(words, drawnKeys.Draw(t, "key"))
		case command.IntegerArgument, command.TimeArgument:
			if timed || a.Type == command.TimeArgument {
				words = append(words, drawnTimes.Draw(t, "time"))
			} else {
				words = append(words, drawnIntegers.Draw(t, "integer"))
			}
		case command.DoubleArgument:
			words = append(words, drawnDoubles.Draw(t, "double"))
		case command.PatternArgument:
			words = append(words, drawnPatterns.Draw(t, "pattern"))
		case command.TokenArgument:
			words = append(words, a.Token)
		case command.OneOf:
			known := slices.DeleteFunc(slices.Clone(a.Arguments), func(a command.Argument) bool { return !inRedis7(a.Since) })
			words = drawArgument(t, words, &known[rapid.IntRange(0, len(known)-1).Draw(t, "alternative")], timed)
		case command.Block:
			for i := range a.Arguments {
				words = drawArgument(t, words, &a.Arguments[i], timed)
			}
		default:
			if a.Name == "encoding" {
				words = append(words, drawnBitTypes.Draw(t, "type"))
			} else {
				words = append(words, drawnValues.Draw(t, "value"))
			}
		}
	}
	return words
}

func TestRandomCommandsMatchRedis(t *testing.T) {
	r := newServerPair(t)
	rows := drawnSpecs()
	rapid.Check(t, func(t *rapid.T) {
		r.both(1, "RESET")
		r.both(1, "FLUSHALL")
		r.both(1, "HELLO", rapid.SampledFrom([]string{"2", "3"}).Draw(t, "protocol"))
		for range rapid.IntRange(1, 40).Draw(t, "commands") {
			words := drawAnyCommand(t, rows)
			if depends(words) || storesInStore(words) || r.hasInvalidBitRange(words) {
				continue
			}
			node, redis := r.both(1, words...)
			compare := comparisons[""]
			if name := strings.ToLower(words[0]); strings.HasSuffix(name, "ttl") || strings.HasSuffix(name, "expiretime") || name == "exec" {
				compare = comparisons["digits"]
			}
			if !compare(node, redis) {
				t.Fatalf("%q\n node %.600q\nredis %.600q", words, node, redis)
			}
		}
	})
}

// depends reports whether a command's effect depends on the exact millisecond.
func depends(words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.EqualFold(word, "gt") || strings.EqualFold(word, "lt") })
}

// hasInvalidBitRange reports whether a command is a BITCOUNT or BITPOS with an invalid range. Ember
// checks the range before it looks at the key, like Redis 8. Redis 7.0 does it the other way round.
func (r *serverPair) hasInvalidBitRange(words []string) bool {
	hasRange := words[0] == "bitcount" || words[0] == "bitpos"
	if !hasRange || len(words) < 3 {
		return false
	}
	// Another client asks, because the first may be in a transaction.
	node, redis := r.both(2, append([]string{words[0], "absent"}, words[2:]...)...)
	return strings.HasPrefix(node, "-ERR") && strings.HasPrefix(redis, ":")
}

// storesInStore reports whether a destination is named "store". Redis mistakes that for the option,
// and takes the next argument as the key.
func storesInStore(words []string) bool {
	for i := range words[1:] {
		if strings.EqualFold(words[i], "store") && strings.EqualFold(words[i+1], "store") {
			return true
		}
	}
	return false
}

// collectionGroups are the groups of the commands on collections.
var collectionGroups = []string{"hash", "set", "list", "sorted-set"}

// drawnCollectionSpecs are the commands on collections, and some that apply to all types.
func drawnCollectionSpecs() (rows []*command.Spec) {
	byChance := []string{"hrandfield", "spop", "srandmember", "zrandmember"}
	for _, row := range command.Specs() {
		waits, newer := row.Flags.Has(command.Blocking), row.Since >= "7.4"
		if slices.Contains(collectionGroups, row.Group) && !slices.Contains(byChance, row.Name) && !waits && !newer {
			rows = append(rows, row)
		}
	}
	for _, name := range []string{"del", "set", "append", "type", "exists", "rename", "renamenx", "copy", "expire", "persist"} {
		rows = append(rows, command.Lookup([]byte(name)))
	}
	return rows
}

// sameReply reports whether two replies match except for the digits of floating-point numbers, of
// which Redis prints fewer since 7.2.
func sameReply(node, redis string) bool {
	if node == redis {
		return true
	}
	mine, _, err := resp.ReadValue([]byte(node), resp.ReplyLimits{})
	theirs, _, err2 := resp.ReadValue([]byte(redis), resp.ReplyLimits{})
	return err == nil && err2 == nil && sameValue(&mine, &theirs)
}

func sameValue(a, b *resp.Value) bool {
	if a.Kind != b.Kind || a.Int != b.Int || len(a.Array) != len(b.Array) {
		return false
	}
	for i := range a.Array {
		if !sameValue(&a.Array[i], &b.Array[i]) {
			return false
		}
	}
	if string(a.Str) == string(b.Str) {
		return true
	}
	x, err := strconv.ParseFloat(string(a.Str), 64)
	y, err2 := strconv.ParseFloat(string(b.Str), 64)
	return err == nil && err2 == nil && x == y
}

// unordered are the commands that return elements of hashes and sets, whose order in Redis is
// undefined once an element is long.
var unordered = []string{"hgetall", "hkeys", "hvals", "hscan", "smembers", "sscan", "sinter", "sunion", "sdiff"}

// isExcepted reports whether the reply to a command differs on purpose.
func isExcepted(words []string) bool {
	has := func(word string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, word) })
	}
	name := strings.ToLower(words[0])
	switch {
	// Redis returns a small collection whole, even for a nonzero cursor
	case strings.HasSuffix(name, "scan"):
		return len(words) > 2 && words[2] != "0"
	case name == "lpos": // 7.2 refuses a rank that cannot be negated
		return has("-9223372036854775808")
	// undefined unless all scores are equal
	case strings.HasSuffix(name, "lex"), strings.HasSuffix(name, "lexcount"):
		return true
	}
	// WITHSCORE came with 7.2
	return has("bylex") || len(words) > 3 && (name == "zrank" || name == "zrevrank")
}

// The test compares the replies to random commands, and finally the digests of all keys.
func TestRandomCollectionCommandsMatchRedis(t *testing.T) {
	r := newServerPair(t)
	rows := drawnCollectionSpecs()
	rapid.Check(t, func(t *rapid.T) {
		r.both(1, "RESET")
		r.both(1, "FLUSHALL")
		r.both(1, "HELLO", rapid.SampledFrom([]string{"2", "3"}).Draw(t, "protocol"))
		for range rapid.IntRange(1, 60).Draw(t, "commands") {
			words := drawAnyCommand(t, rows)
			if depends(words) || isExcepted(words) {
				continue
			}
			compare := sameReply
			if slices.Contains(unordered, strings.ToLower(words[0])) {
				compare = comparisons["sorted"]
			}
			if node, redis := r.both(1, words...); !compare(node, redis) {
				t.Fatalf("%q\n node %.600q\nredis %.600q", words, node, redis)
			}
		}
		for _, key := range []string{"{t}1", "{t}2", "{t}3", "{t}4", "{t}", "other"} {
			for _, words := range []string{"EXISTS ", "TYPE ", "DEBUG DIGEST-VALUE "} {
				if node, redis := r.both(1, strings.Fields(words+key)...); node != redis {
					t.Fatalf("%s%s\n node %.600q\nredis %.600q", words, key, node, redis)
				}
			}
		}
	})
}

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
