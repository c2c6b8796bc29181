package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/internal/commandtest"
	"github.com/ember-cluster/ember/core/store/command"
)

// A keyShape says what the keys of a case hold when its command arrives. A key that is present has
// a single element, so one removal deletes it, and no reply depends on chance.
type keyShape string

const (
	allPresent    keyShape = "present keys"
	allAbsent     keyShape = "absent keys"
	allExpired    keyShape = "expired keys"
	firstAbsent   keyShape = "an absent first key"
	onlyFirst     keyShape = "only the first key"
	expiredFields keyShape = "expired fields"
)

var keyShapes = []keyShape{allPresent, allAbsent, allExpired, firstAbsent, onlyFirst, expiredFields}

// A pairCase is a command with keys of its own, so that many can run in one cluster.
type pairCase struct {
	spec  *command.Spec
	words []string
	shape keyShape
	// keys has one key even if the command names none, because it may work on all keys.
	keys []caseKey
	// named is set if the command names its keys.
	named bool
	// disrupts is set if the command affects other clients or the cluster, and destroys if the keys
	// may then be gone.
	disrupts, destroys bool
}

// A caseKey is a key in slot 5.
type caseKey struct {
	name string
	// kind is that of the fixture that the command expects, and filled says whether the key has it.
	kind   string
	filled bool
}

func (c *pairCase) String() string {
	return fmt.Sprintf("%.80q on %s", strings.Join(c.words, " "), c.shape)
}

func (c *pairCase) keyNames() (names []string) {
	for _, key := range c.keys {
		names = append(names, key.name)
	}
	return names
}

// needsLiveKey reports whether the command names a key that exists and has not expired.
func (c *pairCase) needsLiveKey() bool {
	return c.named && c.shape != allAbsent && c.shape != allExpired
}

// otherExamples are for the commands that package commandtest lacks, in the syntax of data-driven
// tests, where "@" is a key. A command that is listed nowhere gets the arguments of bareExample.
const otherExamples = `
EVAL "return redis.call('APPEND', KEYS[1], 2)" 1 @; EVAL_RO "return redis.call('GET', KEYS[1])" 1 @
EVAL "#!lua\nreturn redis.call('DEL', KEYS[1])" 1 @; EVAL "return redis.call('RANDOMKEY')" 0
FCALL append 1 @; FCALL_RO get 1 @; FUNCTION LOAD "#!lua name=more\nredis.register_function('more', function() end)"
SCRIPT LOAD "return 1"; SCRIPT DEBUG NO; KEYS *; SCAN 0 COUNT 1000; CLUSTERSCAN 0; SELECT 0; SWAPDB 0 0
CLUSTER COUNTKEYSINSLOT 5; CLUSTER GETKEYSINSLOT 5 10; CLUSTER COUNTKEYSINSLOT 6; CLUSTER GETKEYSINSLOT 6 10
CLUSTER REPLICAS n1; CLUSTER SLAVES n1; CLUSTER COUNT-FAILURE-REPORTS n2; CLUSTER MEET n3; CLUSTER SLOT-STATS SLOTSRANGE 5 6
SPUBLISH {5}channel x; SSUBSCRIBE {5}channel; WAIT 1 1; WAITAOF 1 1 1; INFO everything; HELLO 3
CLIENT REPLY ON; CLIENT TRACKING ON; CLIENT NO-EVICT ON; CLIENT NO-TOUCH ON; CLIENT SETINFO LIB-NAME x
CONFIG GET maxmemory; CONFIG SET lazyfree-lazy-eviction yes; COMMAND DOCS get; COMMAND INFO get; COMMAND GETKEYS GET x
ACL DRYRUN default GET x; COMMANDLOG GET 1 slow; COMMANDLOG LEN slow; COMMANDLOG RESET slow; DEBUG DIGEST`

// disruptingExamples affect other clients or the cluster, and keep the keys.
const disruptingExamples = `
CLIENT KILL TYPE normal; CLIENT PAUSE 100; CLIENT UNPAUSE; BGREWRITEAOF; BGSAVE; SAVE; DEBUG RELOAD; SHUTDOWN
CONFIG SET appendonly no; CONFIG SET appendfsync everysec; FUNCTION FLUSH; FUNCTION DELETE pairs; SCRIPT KILL; MONITOR
CLUSTER FAILOVER; CLUSTER BUMPEPOCH; CLUSTER CANCELSLOTMIGRATIONS; CLUSTER SETSLOT 5 STABLE; CLUSTER SETSLOT 5 MIGRATING n3
CLUSTER SETSLOT 5 NODE n3; CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE n3; CLUSTER LOCKSLOTSRANGE 5 5; CLUSTER UNLOCKSLOTSRANGE 5 5
CLUSTER ADDSLOTS 7; CLUSTER FORGET n2; CLUSTER FORGET n3; CLUSTER REPLICATE n3; CLUSTER RESET; MIGRATE n3 @ 0 1000`

// destroyingExamples may also delete the keys, or leave them without an owner.
const destroyingExamples = `
FLUSHALL; FLUSHDB ASYNC; CLUSTER FLUSHSLOT 5; CLUSTER FLUSHSLOTS; CLUSTER DELSLOTS 5; CLUSTER DELSLOTSRANGE 5 6`

// library has the functions that the examples call.
var library = []string{"FUNCTION", "LOAD", `#!lua name=pairs
redis.register_function('append', function(keys) return redis.call('APPEND', keys[1], 2) end)
redis.register_function{function_name='get', callback=function(keys) return redis.call('GET', keys[1]) end, flags={'no-writes'}}`}

// allCases returns the cases of every command in the table, ordered by shape.
func allCases(r *testRunner) (cases []*pairCase) {
	examples := allExamples(r)
	for _, shape := range keyShapes {
		for _, e := range examples {
			if e.takes(shape) {
				cases = append(cases, e.newCase(shape, len(cases)))
			}
		}
	}
	return cases
}

// A pairExample is a command whose keys have no names yet.
type pairExample struct {
	commandtest.Example
	disrupts, destroys bool
}

func (e *pairExample) spec() *command.Spec {
	var name [][]byte
	for _, word := range e.Words[:min(len(e.Words), 2)] {
		name = append(name, []byte(word))
	}
	return command.Resolve(name)
}

func allExamples(r *testRunner) (examples []pairExample) {
	for _, e := range commandtest.Examples() {
		examples = append(examples, pairExample{Example: e})
	}
	for _, list := range []string{otherExamples, disruptingExamples, destroyingExamples} {
		for text := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ';' || r == '\n' }) {
			e := pairExample{disrupts: list != otherExamples, destroys: list == destroyingExamples}
			e.Words = r.commands(text)[0]
			if at := slices.Index(e.Words, "@"); at >= 0 {
				e.Keys = []commandtest.Key{{Position: at, Accepted: []string{"string"}}}
			}
			examples = append(examples, e)
		}
	}
	listed := map[*command.Spec]bool{}
	for _, e := range examples {
		listed[e.spec()] = true
	}
	for _, container := range command.Specs() {
		for _, spec := range append([]*command.Spec{container}, container.Subcommands...) {
			if spec.Run != nil && !listed[spec] {
				examples = append(examples, bareExample(spec))
			}
		}
	}
	return examples
}

// bareExample returns a command with its required arguments, each of which is its token or 1.
func bareExample(spec *command.Spec) (e pairExample) {
	e.Words = strings.Split(strings.ToUpper(spec.Name), "|")
	var add func(a command.Argument)
	add = func(a command.Argument) {
		if a.Optional {
			return
		}
		if a.Token != "" {
			e.Words = append(e.Words, a.Token)
		}
		switch a.Type {
		case command.TokenArgument:
		case command.OneOf:
			add(a.Arguments[0])
		case command.Block:
			for _, part := range a.Arguments {
				add(part)
			}
		default:
			e.Words = append(e.Words, "1")
		}
	}
	for _, a := range spec.Arguments {
		add(a)
	}
	return e
}

// takes reports whether a shape of the keys can make a difference to the command.
func (e *pairExample) takes(shape keyShape) bool {
	switch shape {
	case allPresent:
		return true
	case firstAbsent, onlyFirst:
		return len(e.Keys) > 1
	case expiredFields:
		return len(e.Keys) > 0 && slices.Contains([]string{"hash", "any"}, e.Keys[0].Accepted[0])
	}
	return len(e.Keys) > 0 || e.spec().UsesData() || strings.HasPrefix(e.Words[0], "EVAL")
}

func (e *pairExample) newCase(shape keyShape, number int) *pairCase {
	c := &pairCase{spec: e.spec(), words: slices.Clone(e.Words), shape: shape, named: len(e.Keys) > 0}
	c.disrupts, c.destroys = e.disrupts, e.destroys
	for i := range max(len(e.Keys), 1) {
		key := caseKey{name: fmt.Sprintf("%skey%d.%d.", slotKey(5), number, i), kind: "any"}
		if c.named {
			key.kind = e.Keys[i].Accepted[0]
			c.words[e.Keys[i].Position] = key.name
		}
		if key.kind == "any" && shape == expiredFields {
			key.kind = "hash"
		} else if key.kind == "any" {
			key.kind = "list" // so that RENAME and its like can serve a blocked client
		}
		absent := shape == allAbsent || (shape == firstAbsent && i == 0) || (shape == onlyFirst && i > 0)
		key.filled = !absent
		c.keys = append(c.keys, key)
	}
	return c
}

// manyFields is more expired fields than a command deletes. It hides the rest.
const manyFields = 260

// fill returns the commands that give a key its shape. What is to expire does so after expireAt.
func (c *pairCase) fill(k caseKey, expireAt string) (commands [][]string) {
	if !k.filled {
		return nil
	}
	at := slices.IndexFunc(commandtest.Fixtures, func(f commandtest.Fixture) bool { return f.Kind == k.kind })
	for _, line := range commandtest.Fixtures[at].Commands {
		commands = append(commands, strings.Fields(strings.Replace(line, "KEY", k.name, 1)))
	}
	switch {
	case c.shape == allExpired:
		commands = append(commands, []string{"PEXPIREAT", k.name, expireAt})
	case c.shape == expiredFields && k.kind == "hash":
		fields := 1
		if c.spec.Group == "hash" {
			fields = manyFields
		}
		words := []string{"HSETEX", k.name, "PXAT", expireAt, "FIELDS", fmt.Sprint(fields)}
		for i := range fields {
			words = append(words, fmt.Sprint("f", 100+i), "1")
		}
		commands = append(commands, words)
	}
	return commands
}
