package core

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/resp"
	"pgregory.net/rapid"
)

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
