package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/random"
)

// commandGrammar draws write commands from the syntax that COMMAND DOCS shows, so it covers a new
// command or option without any change. All keys are in the slot of "a", and few enough to collide.
type commandGrammar struct {
	*random.Stream
	// wall is the time around which expiry times and stream IDs are drawn.
	wall  int64
	specs []*command.Spec

	// spec is the command being drawn, and count the value of its last argument such as numkeys.
	spec  *command.Spec
	count int
}

// keyTypes are the names of the keys, each of which usually holds the type that it is named after.
var keyTypes = []string{"string", "hash", "list", "set", "sorted-set", "stream", "hyperloglog"}

// grammarSpecs returns the commands to draw. Those of streams and hashes occur twice, because they
// have the most state.
func grammarSpecs(all []*command.Spec, standalone bool) (specs []*command.Spec) {
	for _, s := range all {
		specs = append(specs, grammarSpecs(s.Subcommands, standalone)...)
		if !inGrammar(s, standalone) {
			continue
		}
		specs = append(specs, s)
		if s.Group == "stream" || s.Group == "hash" {
			specs = append(specs, s)
		}
	}
	return specs
}

func inGrammar(s *command.Spec, standalone bool) bool {
	switch s.Name {
	case "pfcount", "hgetall", "hlen": // these reads may write a cache or delete expired fields
		return true
	case "migrate", "restore", "restore-asking": // their arguments cannot be drawn
		return false
	case "spop", "zremrangebylex": // two nodes may rightly differ
		return false
	case "swapdb", "move", "flushall", "flushdb":
		return standalone
	}
	return s.Flags.Has(command.Write) && !s.Flags.Has(command.Admin) && s.Group != "scripting" && s.Group != "cluster"
}

// growingScripts make collections large enough to change their encoding and to be copied in parts.
// ARGV[1] is a size, and ARGV[2] selects one of the two keys of a type.
var growingScripts = []string{
	"for i = 1, ARGV[1] do redis.pcall('hset', '{a}hash'..ARGV[2], 'e'..i, i) end",
	"for i = 1, ARGV[1] do redis.pcall('hpexpire', '{a}hash'..ARGV[2], ARGV[1]*5 + i%7*100, 'fields', 1, 'e'..i) end",
	"for i = 1, ARGV[1] do redis.pcall('rpush', '{a}list'..ARGV[2], 'e'..i%20) end",
	"for i = 1, ARGV[1] do redis.pcall('sadd', '{a}set'..ARGV[2], ARGV[2] == '0' and i or 'e'..i) end",
	"for i = 1, ARGV[1] do redis.pcall('zadd', '{a}sorted-set'..ARGV[2], i%50*ARGV[2], 'e'..i) end",
	"for i = 1, ARGV[1] do redis.pcall('pfadd', '{a}hyperloglog'..ARGV[2], ARGV[1]..i) end",
	`local key = '{a}stream'..ARGV[2]
	redis.pcall('xgroup', 'create', key, 'g', 0, 'mkstream')
	for i = 1, ARGV[1] do
		if type(redis.pcall('xadd', key, '1-*', 'f', i)) == 'table' then redis.pcall('xadd', key, '*', 'f', i) end
	end
	redis.pcall('xreadgroup', 'group', 'g', 'c', 'count', math.floor(ARGV[1]/2), 'streams', key, '>')`,
	`local name = '{a}'..({'hash', 'list', 'set', 'sorted-set', 'stream', 'string'})[ARGV[1]%6 + 1]
	local payload = redis.call('dump', name..ARGV[2])
	if payload then redis.call('restore', name..(1 - ARGV[2]), 0, payload, 'replace') end`,
}

// draw returns a command, and whether it may block.
func (g *commandGrammar) draw() (words []string, blocks bool) {
	if g.IntN(25) == 0 {
		return []string{"EVAL", g.oneOf(growingScripts...), "1", "{a}", fmt.Sprint(1 + g.IntN(400)), fmt.Sprint(g.IntN(2))}, false
	}
	for {
		g.spec, g.count = g.specs[g.IntN(len(g.specs))], 0
		if strings.HasPrefix(g.spec.Name, "flush") && g.IntN(15) > 0 {
			continue
		}
		words = g.appendArguments(strings.Split(g.spec.Name, "|"), g.spec.Arguments)
		if !slices.Contains(words, "BYLEX") { // its result is unspecified if the scores differ
			return words, g.spec.Flags.Has(command.Blocking)
		}
	}
}

func (g *commandGrammar) appendArguments(words []string, arguments []command.Argument) []string {
	for i := range arguments {
		a := &arguments[i]
		if a.Optional && g.IntN(10) < 7 {
			continue
		}
		for n := range g.repetitions(a) {
			if a.Token != "" && (n == 0 || a.MultipleToken) {
				words = append(words, a.Token)
			}
			switch a.Type {
			case command.TokenArgument:
			case command.OneOf:
				chosen := a.Arguments[g.IntN(len(a.Arguments))]
				chosen.Optional = false
				words = g.appendArguments(words, []command.Argument{chosen})
			case command.Block:
				words = g.appendArguments(words, a.Arguments)
			default:
				words = append(words, g.value(a))
			}
		}
	}
	return words
}

func (g *commandGrammar) repetitions(a *command.Argument) int {
	switch {
	case !a.Multiple, g.spec.Name == "xreadgroup": // its keys and IDs must be equally many
		return 1
	case g.count > 0:
		return g.count
	}
	return 1 + g.IntN(3)
}

var extremeNumbers = []string{
	"0", "-1", "9223372036854775807", "-9223372036854775808", "4294967296", "2147483648", "281474976710655", "281474976710656",
	"9223372036854", "inf", "1e308",
}

// value draws one argument.
func (g *commandGrammar) value(a *command.Argument) string {
	switch a.Name {
	case "numkeys", "numfields", "numids":
		g.count = 1 + g.IntN(4)
		return fmt.Sprint(g.count)
	case "timeout":
		return "1"
	}
	switch {
	case a.Type == command.KeyArgument:
		return g.key()
	case a.Type == command.PatternArgument:
		return g.oneOf("#", "{a}string*", "{a}hash*->e1")
	case a.Type == command.StringArgument:
		return g.stringValue(a.Name)
	case g.IntN(40) == 0:
		return g.oneOf(extremeNumbers...)
	}
	return g.numberValue(a)
}

func (g *commandGrammar) numberValue(a *command.Argument) string {
	switch {
	case a.Type == command.TimeArgument && strings.Contains(a.Name, "milli"):
		return fmt.Sprint(g.wall + g.Between(-200, 2800))
	case a.Type == command.TimeArgument:
		return fmt.Sprint(g.wall/1000 + g.Between(-1, 4))
	case a.Type == command.DoubleArgument:
		return fmt.Sprint(float64(g.Between(-20, 80)) / 2)
	case a.Name == "milliseconds", a.Name == "ms":
		return fmt.Sprint(g.IntN(3000))
	case strings.Contains(a.Name, "db"), g.spec.Name == "swapdb":
		return fmt.Sprint(g.IntN(3))
	}
	return fmt.Sprint([]int64{g.Between(0, 3), g.Between(-3, 4), g.Between(-20, 280)}[g.IntN(3)])
}

func (g *commandGrammar) stringValue(name string) string {
	switch name {
	case "group":
		return g.oneOf("g", "g", "h")
	case "consumer", "pid", "iid":
		return g.oneOf("c", "d", "e")
	case "min-idle-time":
		return g.oneOf("0", "0", "100")
	case "encoding":
		return g.oneOf("u8", "i5", "i64", "u63")
	case "min", "max":
		return g.oneOf("-", "+", "[e1", "(e3", "1", "5", "-inf", "(20")
	case "threshold":
		return g.oneOf(g.streamID(), fmt.Sprint(g.IntN(300)))
	}
	switch {
	case g.spec.Name == "xreadgroup" && name == "id":
		return g.oneOf(">", ">", ">", "0")
	case g.spec.Group == "stream" && (strings.Contains(name, "id") || name == "start"):
		return g.streamID()
	}
	return g.element()
}

// key usually draws a key of the type that the command needs.
func (g *commandGrammar) key() string {
	name := g.spec.Group
	switch name {
	case "bitmap":
		name = "string"
	case "geo":
		name = "sorted-set"
	}
	if !slices.Contains(keyTypes, name) || g.IntN(25) == 0 {
		name = g.oneOf(keyTypes...)
	}
	return fmt.Sprint("{a}", name, g.IntN(2))
}

func (g *commandGrammar) element() string {
	switch percent := g.IntN(100); {
	case percent < 40:
		return fmt.Sprint("e", g.IntN(12))
	case percent < 60:
		return fmt.Sprint("e", g.IntN(400))
	case percent < 80:
		return fmt.Sprint(g.Between(-5, 24))
	case percent < 83:
		return g.oneOf("", "007", "-0", "9223372036854775807", "-9223372036854775808", "1.5", "\x00\xff")
	case percent < 97: // around the sizes at which encodings change
		return strings.Repeat(g.oneOf("a", "b", "c"), 1<<g.IntN(10)+g.IntN(3))
	}
	return strings.Repeat(fmt.Sprint(g.IntN(1000)), 1<<g.IntN(13))
}

func (g *commandGrammar) streamID() string {
	switch n := g.IntN(20); {
	case n < 14:
		return fmt.Sprintf("%d-%d", g.wall-100*g.Between(0, 2), g.IntN(6))
	case n < 18:
		return fmt.Sprintf("1-%d", g.IntN(300))
	}
	return g.oneOf("0", "0-1", "$", "18446744073709551615-18446744073709551615")
}

func (g *commandGrammar) oneOf(words ...string) string { return words[g.IntN(len(words))] }
