package core

import (
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/command"
	"pgregory.net/rapid"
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
