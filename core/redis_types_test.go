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

// drawnCollectionRows are the commands on collections, and some that treat all types alike.
func drawnCollectionRows() (rows []*command.Spec) {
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

// sameReply reports whether two replies are the same, but for the digits of a floating-point number: Redis prints fewer since 7.2.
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

// unordered are the commands that return elements of hashes and sets, which have an order of their own in Redis once one is long.
var unordered = []string{"hgetall", "hkeys", "hvals", "hscan", "smembers", "sscan", "sinter", "sunion", "sdiff"}

// isExcepted reports whether a command is answered in another way, and should be.
func isExcepted(words []string) bool {
	has := func(word string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, word) })
	}
	name := strings.ToLower(words[0])
	switch {
	case strings.HasSuffix(name, "scan"): // Redis returns a small collection as a whole when a scan goes on, not only what is left
		return len(words) > 2 && words[2] != "0"
	case name == "lpos": // since 7.2, it refuses what has no negative
		return has("-9223372036854775808")
	case strings.HasSuffix(name, "lex"), strings.HasSuffix(name, "lexcount"): // means nothing unless all scores are the same
		return true
	}
	return has("bylex") || len(words) > 3 && (name == "zrank" || name == "zrevrank") // WITHSCORE came with 7.2
}

// TestRandomCommandsOnCollectionsAreAnsweredAsByRedis compares the replies to drawn commands, and in the end the digests of all keys.
func TestRandomCommandsOnCollectionsAreAnsweredAsByRedis(t *testing.T) {
	r := newRivals(t)
	if r == nil {
		return
	}
	rows := drawnCollectionRows()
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
