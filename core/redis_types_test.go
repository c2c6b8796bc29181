package core

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// drawPlace draws a longitude and a latitude, often near others. Different numbers never give the
// same place, because Redis returns equally distant members in no defined order.
func drawPlace(t *rapid.T, number int) []string {
	place := rapid.SampledFrom([][2]float64{
		{13.361389, 38.115556}, {0, 0}, {179.999, 10}, {-179.999, 10}, {20, 84}, {-70, -84}, {-45, 70},
	}).Draw(t, "near")
	wide := rapid.SampledFrom([]float64{0.0001, 0.01, 1, 60}).Draw(t, "wide")
	for i, most := range []float64{180, 85.05} {
		place[i] = min(most, max(-most, place[i]+wide*float64(rapid.IntRange(-1000, 1000).Draw(t, "aside"))/1000))
	}
	place[1] -= math.Copysign(float64(number*number)*0.00001, place[1])
	return []string{strconv.FormatFloat(place[0], 'f', -1, 64), strconv.FormatFloat(place[1], 'f', -1, 64)}
}

// drawSearch draws a search of any form and radius, with any options.
func drawSearch(t *rapid.T) []string {
	size := func() string {
		return strconv.FormatFloat(rapid.SampledFrom([]float64{0, 0.01, 1, 50, 300, 2000, 9000, 30000}).Draw(t, "size"), 'f', -1, 64)
	}
	unit := rapid.SampledFrom([]string{"m", "km", "KM", "mi", "ft"}).Draw(t, "unit")
	member := fmt.Sprint("m", rapid.IntRange(0, 20).Draw(t, "member"))
	var words []string
	switch rapid.IntRange(0, 4).Draw(t, "command") {
	case 0:
		words = append(append([]string{"GEORADIUS", "{t}1"}, drawPlace(t, 30)...), size(), unit)
	case 1:
		words = []string{"GEORADIUSBYMEMBER", "{t}1", member, size(), unit}
	case 2:
		words = append(append([]string{"GEOSEARCH", "{t}1", "FROMLONLAT"}, drawPlace(t, 30)...), "BYBOX", size(), size(), unit)
	case 3:
		words = []string{"GEOSEARCH", "{t}1", "BYRADIUS", size(), unit, "FROMMEMBER", member}
	case 4:
		words = append(append([]string{"GEOSEARCHSTORE", "{t}2", "{t}1", "FROMLONLAT"}, drawPlace(t, 30)...), "BYRADIUS", size(), unit)
	}
	for _, option := range []string{
		"WITHDIST", "WITHHASH", "WITHCOORD", "ASC", "DESC", "COUNT 3", "COUNT 2 ANY", "ANY", "STORE {t}2", "STOREDIST {t}2", "STOREDIST",
	} {
		if rapid.IntRange(0, 4).Draw(t, option) == 0 {
			words = append(words, strings.Fields(option)...)
		}
	}
	return words
}

// The test compares what searches find and store, including order and digits.
func TestGeoSearchMatchesRedis(t *testing.T) {
	r := newServerPair(t)
	rapid.Check(t, func(t *rapid.T) {
		r.both(1, "FLUSHALL")
		r.both(1, "HELLO", rapid.SampledFrom([]string{"2", "3"}).Draw(t, "protocol"))
		same := func(words ...string) {
			if node, redis := r.both(1, words...); !sameReply(node, redis) && !sameDistances(node, redis) {
				t.Fatalf("%q\n node %.900q\nredis %.900q", words, node, redis)
			}
		}
		words := []string{"GEOADD", "{t}1"}
		for i := range rapid.IntRange(1, 20).Draw(t, "members") {
			words = append(append(words, drawPlace(t, i)...), fmt.Sprint("m", i))
		}
		same(words...)
		same("ZRANGE", "{t}1", "0", "-1", "WITHSCORES")
		same("GEOHASH", "{t}1", "m0", "m1", "m2", "m3")
		same("GEOPOS", "{t}1", "m0", "m1", "m2", "m3")
		for range 8 {
			same("GEODIST", "{t}1", "m0", fmt.Sprint("m", rapid.IntRange(0, 20).Draw(t, "to")))
			search := drawSearch(t)
			same(search...)
			if slices.Contains(search, "{t}2") {
				same("ZRANGE", "{t}2", "0", "-1", "WITHSCORES")
			}
		}
	})
}

// sameDistances reports whether two replies match except for the last bits of numbers, which in C
// depend on the math library, and for what follows the 17 decimals that Redis 7.0 prints.
func sameDistances(node, redis string) bool {
	mine, theirs := strings.Split(node, "\r\n"), strings.Split(redis, "\r\n")
	if len(mine) != len(theirs) {
		return false
	}
	for i := range mine {
		// the RESP3 prefix of a double
		x, err := strconv.ParseFloat(strings.TrimPrefix(mine[i], ","), 64)
		y, err2 := strconv.ParseFloat(strings.TrimPrefix(theirs[i], ","), 64)
		isLength := strings.HasPrefix(mine[i], "$") && strings.HasPrefix(theirs[i], "$")
		if mine[i] != theirs[i] && !isLength && (err != nil || err2 != nil || math.Abs(x-y) > 1e-14*math.Abs(x)+1e-17) {
			return false
		}
	}
	return true
}

// The test compares the bytes of HyperLogLogs after random commands: sparse, dense, and during the
// conversion.
func TestHyperLogLogsMatchRedis(t *testing.T) {
	r := newServerPair(t)
	keys := []string{"{t}1", "{t}2", "{t}3"}
	rapid.Check(t, func(t *rapid.T) {
		r.both(1, "FLUSHALL")
		r.both(1, "CONFIG", "SET", "hll-sparse-max-bytes", rapid.SampledFrom([]string{"3000", "100", "0", "16kb"}).Draw(t, "sparse"))
		drawnKey := rapid.SampledFrom(keys)
		for range rapid.IntRange(1, 30).Draw(t, "commands") {
			words := []string{rapid.SampledFrom([]string{"PFADD", "PFADD", "PFADD", "PFCOUNT", "PFMERGE", "PFDEBUG"}).Draw(t, "command")}
			switch words[0] {
			case "PFADD":
				words = append(words, drawnKey.Draw(t, "key"))
				first := rapid.IntRange(0, 3000).Draw(t, "first")
				for i := range rapid.SampledFrom([]int{0, 1, 3, 50, 1000}).Draw(t, "count") {
					words = append(words, fmt.Sprint("element ", first+i))
				}
			case "PFDEBUG":
				words = append(words, rapid.SampledFrom([]string{
					"GETREG", "decode", "Encoding", "todense", "other",
				}).Draw(t, "word"), drawnKey.Draw(t, "key"))
			default:
				words = append(words, rapid.SliceOfN(drawnKey, 1, 3).Draw(t, "keys")...)
			}
			if node, redis := r.both(1, words...); node != redis {
				t.Fatalf("%.100q\n node %.600q\nredis %.600q", words, node, redis)
			}
			for _, key := range keys {
				if node, redis := r.both(1, "GET", key); node != redis {
					t.Fatalf("%s after %.100q\n node %.2000q\nredis %.2000q", key, words, node, redis)
				}
			}
		}
	})
}

// Both servers get strings that are not HyperLogLogs or have the wrong number of registers.
func TestCorruptHyperLogLogsMatchRedis(t *testing.T) {
	r := newServerPair(t)
	header := "HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80"
	for _, value := range []string{
		"", "HYLL", "12345", header, header + "\x7f\xff", header + "\x7f", header + "\x7f\xfe", header + "\x7f\xff\x00",
		header + "\x7f\xfe\x83",
		"HYLL\x00" + header[5:], "HYLL\x02" + header[5:] + "\x7f\xff", "hyll" + header[4:] + "\x7f\xff",
		"HYLL\x00" + header[5:] + strings.Repeat("\x41\x10\x04", 4096), "HYLL\x00" + header[5:] + strings.Repeat("\xff", 12288),
		"HYLL\x00" + header[5:] + strings.Repeat("\xff", 12287), "HYLL\x00" + header[5:] + strings.Repeat("\xff", 12289),
	} {
		for _, command := range []string{"PFCOUNT {t}1", "PFCOUNT {t}1 {t}2", "PFMERGE {t}2 {t}1", "PFDEBUG GETREG {t}1"} {
			r.both(1, "DEL", "{t}2")
			r.both(1, "SET", "{t}1", value)
			node, redis := r.both(1, strings.Fields(command)...)
			if node != redis {
				t.Errorf("%.40q: %s\n node %.100q\nredis %.100q", value, command, node, redis)
			}
		}
	}
}

// streamTemplates are commands in which K, I, R, G, C, N and V stand for a key, an ID, a range
// bound, a group, a consumer, a number and a value. Brackets mark optional words, and dots repeat
// the preceding one or two.
var streamTemplates = []string{
	"XADD K I V V", "XADD K I V V", "XADD K I V V V V", "XADD K I f V", "XADD K I f V", "XADD K [NOMKSTREAM] MAXLEN [~] N [LIMIT N] I V V",
	"XADD K MINID [=] I I V V", "XLEN K", "XRANGE K R R [COUNT N]", "XREVRANGE K R R [COUNT N]", "XDEL K I [I] [I]",
	"XTRIM K MAXLEN [~] N [LIMIT N]", "XTRIM K MINID [~] I [LIMIT N]", "XSETID K I [ENTRIESADDED N] [MAXDELETEDID I]",
	"XREAD [COUNT N] STREAMS K I", "XREAD [COUNT N] STREAMS K K I I", "XREAD STREAMS K $",
	"XGROUP CREATE K G I [MKSTREAM] [ENTRIESREAD N]", "XGROUP CREATE K G $ MKSTREAM", "XGROUP CREATE K G 0 MKSTREAM",
	"XGROUP SETID K G I [ENTRIESREAD N]",
	"XGROUP DESTROY K G", "XGROUP CREATECONSUMER K G C", "XGROUP DELCONSUMER K G C",
	"XREADGROUP GROUP G C [COUNT N] [NOACK] STREAMS K >", "XREADGROUP GROUP G C [COUNT N] STREAMS K >",
	"XREADGROUP GROUP G C STREAMS K K > >",
	"XREADGROUP GROUP G C [COUNT N] STREAMS K I", "XACK K G I [I] [I]", "XPENDING K G", "XPENDING K G R R N [C]",
	"XPENDING K G IDLE 0 R R N [C]",
	"XCLAIM K G C 0 I [I] [FORCE] [JUSTID] [RETRYCOUNT N] [LASTID I]", "XCLAIM K G C 1000000 I [I]", "XCLAIM K G C 0 I IDLE N",
	"XCLAIM K G C 0 I TIME N",
	"XAUTOCLAIM K G C 0 R [COUNT N] [JUSTID]", "XAUTOCLAIM K G C 1000000 R", "XINFO STREAM K", "XINFO GROUPS K", "XINFO GROUPS K",
	"DEL K", "RENAME K K", "COPY K K [REPLACE]", "SET K V", "HSET K f V", "EXPIRE K 1000", "TYPE K", "OBJECT ENCODING K",
}

// drawnStreamWords are the values of the templates' placeholders.
var drawnStreamWords = map[string]*rapid.Generator[string]{
	"K": rapid.SampledFrom([]string{"{t}1", "{t}1", "{t}1", "{t}2", "{t}3"}),
	"I": rapid.SampledFrom([]string{
		"1", "1-1", "1-2", "2-0", "2-*", "3-1", "3-5", "3-*", "4", "5", "6-1", "7-7", "8", "9-9", "10-0", "20-1", "0-0", "0-1",
		"0", "9-*", "300-1",
		"18446744073709551615-18446744073709551615", "18446744073709551615-*", "x", "-", "+", "", "1-", "-1", "1-x", "01-02",
		" 3", "18446744073709551616",
	}),
	"R": rapid.SampledFrom([]string{
		"-", "-", "+", "+", "1", "2", "3-1", "(3-1", "(3", "9-9", "(0", "(-", "(+", "(0-0",
		"(18446744073709551615-18446744073709551615", "x", "(",
	}),
	"G": rapid.SampledFrom([]string{"g", "g", "g", "h", ""}),
	"C": rapid.SampledFrom([]string{"c", "c", "d", "e", ""}),
	"N": rapid.SampledFrom([]string{"0", "1", "1", "2", "3", "5", "10", "100", "-1", "-5", "x", "9223372036854775807", "1.5"}),
	"V": rapid.SampledFrom([]string{"a", "b", "f", "", "12", "-70000", "a longer text that does not fit into an embedded string of Redis"}),
}

var streamKeysOfTest = []string{"{t}1", "{t}2", "{t}3"}

func drawStreamCommand(t *rapid.T) (words []string) {
	optional := false
	for _, word := range strings.Fields(rapid.SampledFrom(streamTemplates).Draw(t, "template")) {
		if strings.HasPrefix(word, "[") {
			optional = rapid.Bool().Draw(t, "omit")
			word = word[1:]
		}
		end := strings.HasSuffix(word, "]")
		word = strings.TrimSuffix(word, "]")
		if !optional {
			if generator := drawnStreamWords[word]; generator != nil {
				word = generator.Draw(t, word)
			}
			words = append(words, word)
		}
		optional = optional && !end
	}
	if rapid.IntRange(0, 15).Draw(t, "spoil") == 0 {
		at := rapid.IntRange(1, len(words)-1).Draw(t, "at")
		if rapid.Bool().Draw(t, "remove") {
			words = slices.Delete(words, at, at+1)
		} else {
			words = slices.Insert(words, at, words[at])
		}
	}
	return words
}

// The test compares the replies to random commands, and finally the streams and their groups.
func TestRandomStreamCommandsMatchRedis(t *testing.T) {
	r := newServerPair(t)
	rapid.Check(t, func(t *rapid.T) {
		r.both(1, "RESET")
		r.both(1, "FLUSHALL")
		r.both(1, "HELLO", rapid.SampledFrom([]string{"2", "3"}).Draw(t, "protocol"))
		nodeEntries := rapid.SampledFrom([]string{"1", "3", "100"}).Draw(t, "entries of a node")
		r.both(1, "CONFIG", "SET", "stream-node-max-entries", nodeEntries)
		var sent [][]string
		for range rapid.IntRange(1, 60).Draw(t, "commands") {
			words := drawStreamCommand(t)
			if words[0] == "XREAD" && slices.Contains(words, "+") {
				continue // since 7.4, this reads the last entry
			}
			sent = append(sent, words)
			compare := comparisons[""]
			if name := strings.ToUpper(words[0]); name == "XPENDING" || name == "XINFO" && len(words) > 1 &&
				strings.EqualFold(words[1], "STREAM") {
				compare = comparisons["digits"] // times, and the nodes of a radix tree
			}
			// Since 7.2, a consumer is created even if it receives nothing.
			if strings.HasSuffix(words[0], "CLAIM") && len(words) > 3 {
				r.both(1, "XGROUP", "CREATECONSUMER", words[1], words[2], words[3])
			} else if words[0] == "XREADGROUP" && len(words) > 3 {
				for _, key := range streamKeysOfTest {
					r.both(1, "XGROUP", "CREATECONSUMER", key, words[2], words[3])
				}
			}
			node, redis := r.both(1, words...)
			if strings.Contains(node, "smaller than current max_deleted_entry_id") && !strings.Contains(redis, "max_deleted_entry_id") {
				// Redis compares these two only since 7.2.
				if strings.HasPrefix(redis, "+OK") {
					return // from here on the streams differ
				}
				continue
			}
			// 7.2 has a different message
			unbalanced := strings.Contains(node, "Unbalanced") && strings.Contains(redis, "Unbalanced")
			if !compare(withoutProgress(node), withoutProgress(redis)) && !unbalanced {
				t.Fatalf("%q\n node %.900q\nredis %.900q\nbehind %q", words, node, redis, sent)
			}
		}
		for _, key := range streamKeysOfTest {
			for _, words := range []string{"EXISTS ", "TYPE ", "DEBUG DIGEST-VALUE ", "XINFO GROUPS ", "XPENDING g ", "XRANGE - + "} {
				words := strings.Fields(words)
				words = slices.Insert(words, min(len(words), 1+strings.Count(words[0], "XINFO")+strings.Count(words[0], "DEBUG")), key)
				if node, redis := r.both(1, words...); withoutProgress(node) != withoutProgress(redis) {
					t.Fatalf("%q\n node %.900q\nredis %.900q\nbehind %q", words, node, redis, sent)
				}
			}
		}
	})
}

var groupProgress = regexp.MustCompile(`entries-read\r\n.*\n\$3\r\nlag\r\n.*\n`)

// withoutProgress removes the entries read and the lag of groups from a reply, because Redis 7.0
// miscounts them after deletions. TestRepliesOfRedis8 in package command compares them.
func withoutProgress(reply string) string { return groupProgress.ReplaceAllString(reply, "") }

var groupLag = regexp.MustCompile(`\nlag\r\n.*\n`)

// withoutLag removes only the lag, which is computed from the stored numbers.
func withoutLag(reply string) string { return groupLag.ReplaceAllString(reply, "") }

// The test moves streams with groups from Redis to a node and back with DUMP and RESTORE.
func TestStreamPayloadsAreExchangedWithRedis(t *testing.T) {
	r := newServerPair(t)
	r.redisDo(1, "CONFIG", "SET", "stream-node-max-entries", "100")
	for _, size := range []int{0, 1, 99, 100, 1500} {
		r.redisDo(1, "DEL", "s")
		r.redisDo(1, "XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
		r.redisDo(1, "XGROUP", "CREATE", "s", "another group", "$", "ENTRIESREAD", "7")
		for i := range size {
			id := fmt.Sprintf("%d-%d", 1<<30+i/3, i%3+1)
			fields := []string{"XADD", "s", id, "field", strconv.Itoa(i * i * i), "text", strings.Repeat("x", i*67%5000)}
			if i%10 == 0 {
				fields = []string{"XADD", "s", id, "other", strings.Repeat("ab", 50)}
			}
			r.redisDo(1, fields...)
			if i%7 == 0 {
				r.redisDo(1, "XREADGROUP", "GROUP", "g", strconv.Itoa(i%3), "COUNT", "3", "STREAMS", "s", ">")
			}
			if i%11 == 0 {
				r.redisDo(1, "XDEL", "s", id)
			}
		}
		groups, pending := r.redisDo(1, "XINFO", "GROUPS", "s"), r.redisDo(1, "XPENDING", "s", "g")
		r.exchange(t, "s", fmt.Sprintf("a stream of %d", size))
		for words, want := range map[string]string{"XINFO GROUPS s": groups, "XPENDING s g": pending} {
			if node, redis := r.both(1, strings.Fields(words)...); withoutLag(node) != withoutLag(want) || redis != want {
				t.Fatalf("%s, %d entries\n node %q\nredis %q\n want %q", words, size, node, redis, want)
			}
		}
	}
}
