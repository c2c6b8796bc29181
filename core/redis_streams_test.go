package core

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// streamTemplates are commands in which K, I, R, G, C, N and V stand for a key, an ID, a range
// bound, a group, a consumer, a number and a value. Brackets mark optional words, and dots repeat
// the preceding one or two.
var streamTemplates = []string{
	"XADD K I V V", "XADD K I V V", "XADD K I V V V V", "XADD K I f V", "XADD K I f V", "XADD K [NOMKSTREAM] MAXLEN [~] N [LIMIT N] I V V",
	"XADD K MINID [=] I I V V", "XLEN K", "XRANGE K R R [COUNT N]", "XREVRANGE K R R [COUNT N]", "XDEL K I [I] [I]",
	"XTRIM K MAXLEN [~] N [LIMIT N]", "XTRIM K MINID [~] I [LIMIT N]", "XSETID K I [ENTRIESADDED N] [MAXDELETEDID I]",
	"XREAD [COUNT N] STREAMS K I", "XREAD [COUNT N] STREAMS K K I I", "XREAD STREAMS K $",
	"XGROUP CREATE K G I [MKSTREAM] [ENTRIESREAD N]", "XGROUP CREATE K G $ MKSTREAM", "XGROUP CREATE K G 0 MKSTREAM", "XGROUP SETID K G I [ENTRIESREAD N]",
	"XGROUP DESTROY K G", "XGROUP CREATECONSUMER K G C", "XGROUP DELCONSUMER K G C",
	"XREADGROUP GROUP G C [COUNT N] [NOACK] STREAMS K >", "XREADGROUP GROUP G C [COUNT N] STREAMS K >", "XREADGROUP GROUP G C STREAMS K K > >",
	"XREADGROUP GROUP G C [COUNT N] STREAMS K I", "XACK K G I [I] [I]", "XPENDING K G", "XPENDING K G R R N [C]", "XPENDING K G IDLE 0 R R N [C]",
	"XCLAIM K G C 0 I [I] [FORCE] [JUSTID] [RETRYCOUNT N] [LASTID I]", "XCLAIM K G C 1000000 I [I]", "XCLAIM K G C 0 I IDLE N", "XCLAIM K G C 0 I TIME N",
	"XAUTOCLAIM K G C 0 R [COUNT N] [JUSTID]", "XAUTOCLAIM K G C 1000000 R", "XINFO STREAM K", "XINFO GROUPS K", "XINFO GROUPS K",
	"DEL K", "RENAME K K", "COPY K K [REPLACE]", "SET K V", "HSET K f V", "EXPIRE K 1000", "TYPE K", "OBJECT ENCODING K",
}

// drawnStreamWords are the values of the templates' placeholders.
var drawnStreamWords = map[string]*rapid.Generator[string]{
	"K": rapid.SampledFrom([]string{"{t}1", "{t}1", "{t}1", "{t}2", "{t}3"}),
	"I": rapid.SampledFrom([]string{
		"1", "1-1", "1-2", "2-0", "2-*", "3-1", "3-5", "3-*", "4", "5", "6-1", "7-7", "8", "9-9", "10-0", "20-1", "0-0", "0-1", "0", "9-*", "300-1",
		"18446744073709551615-18446744073709551615", "18446744073709551615-*", "x", "-", "+", "", "1-", "-1", "1-x", "01-02", " 3", "18446744073709551616",
	}),
	"R": rapid.SampledFrom([]string{"-", "-", "+", "+", "1", "2", "3-1", "(3-1", "(3", "9-9", "(0", "(-", "(+", "(0-0", "(18446744073709551615-18446744073709551615", "x", "("}),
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
			if name := strings.ToUpper(words[0]); name == "XPENDING" || name == "XINFO" && len(words) > 1 && strings.EqualFold(words[1], "STREAM") {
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
