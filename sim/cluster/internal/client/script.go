package client

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/command"
)

// A script that only calls one command is equivalent to that command, so the history records it as
// the command. If any client observes a partly executed script, the history is not linearizable.

const (
	callingScript = "return redis.pcall(unpack(ARGV))"
	// interimValue is what longScript keeps in its key while it is suspended.
	interimValue = "half of a script"
	// longScript runs the command, and then keeps a value in its first key for several slices. No
	// client may ever see that value, not even after a crash. The node may refuse that write, but
	// not because the key has left.
	longScript = "\nlocal reply, key = redis.pcall(unpack(ARGV)), KEYS[1]" + keepInterim
	// interimScript is longScript without a command, for a transaction.
	interimScript = "local reply, key = nil, KEYS[1]" + keepInterim
	keepInterim   = `
local value = redis.pcall('set', key, '` + interimValue + `', 'keepttl', 'get')
if type(value) == 'table' then
	if string.find(value.err, 'non local') then return redis.error_reply('ERR the script has lost its key') end
	return reply
end
for nth = 1, 1300 do end
if value then redis.call('set', key, value, 'keepttl') else redis.call('del', key) end
return reply`
	// siblingScript runs the command, and then uses an undeclared key that never exists. In an open
	// slot, the node refuses that key, and the script ignores the error.
	siblingScript = `
local reply = redis.pcall(unpack(ARGV))
redis.pcall('persist', string.find(KEYS[1], '{.+}') and KEYS[1] .. '-sibling' or '{' .. KEYS[1] .. '}')
return reply`
	// IdleScript only takes several slices. It suspends a transaction between two of its commands.
	IdleScript = "for nth = 1, 3000 do end"
	// ScriptSlice is how much of a script a node runs in one step: enough for callingScript, but
	// not for longScript.
	ScriptSlice = 1000
	// longScripts is the share of long scripts, in parts per million.
	longScripts = 100_000
)

// scriptable lists the commands whose replies pass through a script unchanged, in RESP2 and RESP3.
var scriptable = []string{
	"append", "decr", "decrby", "del", "exists", "expire", "get", "getdel", "getex", "getrange", "getset", "incr", "incrby",
	"mget", "mset", "msetnx", "persist",
	"pexpire", "pttl", "set", "setnx", "setrange", "strlen", "ttl", "unlink", "delex", "delifeq", "increx", "msetex",
}

// asScript returns the arguments to send for an operation, and whether it wrapped them in EVAL or
// FCALL.
func (c *client) asScript(op *Operation) (words []string, script bool) {
	config := &c.group.settings
	if config.Scripts+config.Functions+config.UndeclaredKeys+config.SiblingKeys == 0 || op.crossSlot {
		return op.Args, false
	}
	spec, keys := resolve(op.Args)
	source := c.random.At(c.env.Now())
	// A share of 0 draws nothing, so that plans without that setting keep their random numbers.
	drawn := func(share int) bool { return share > 0 && source.Chance(share) }
	switch {
	case spec == nil || !slices.Contains(scriptable, spec.Name) || !spec.ArityFits(len(op.Args)):
		return op.Args, false
	case drawn(config.Scripts):
		words = []string{"EVAL", callingScript}
		if source.Chance(longScripts) {
			words[1] = longScript
		}
	case drawn(config.Functions):
		words = functionCall(op, c.env.Now())
	// A node cannot redirect a script without keys, so a retry declares them. Such a script may
	// also use any slot, and so waits for the keys of one that is stuck.
	case len(op.Attempts) == 0 && drawn(config.UndeclaredKeys) && !c.env.Goals.AnyStuckOpen():
		words = []string{"EVAL", callingScript, "0"}
		if op.readOnly && source.Chance(random.Million/2) {
			words[0] = "EVAL_RO"
		}
		return append(words, op.Args...), true
	case !op.readOnly && drawn(config.SiblingKeys):
		words = []string{"EVAL", siblingScript}
	default:
		return op.Args, false
	}
	return slices.Concat(words, []string{strconv.Itoa(len(keys))}, keys, op.Args), true
}

// scriptBefore returns a long script that leaves a transaction's outcome as it is, to be queued
// before one of its commands. If that command writes, so does the script.
func scriptBefore(args []string) []string {
	if spec, keys := resolve(args); len(keys) > 0 && spec.Flags.Has(command.Write) && spec.ArityFits(len(args)) {
		return []string{"EVAL", interimScript, "1", keys[0]}
	}
	return []string{"EVAL_RO", IdleScript, "0"}
}

// drawScriptAt returns before which of a transaction's commands the client queues a script, or -1
// for none.
func (c *client) drawScriptAt(commands int) int {
	share := c.group.settings.Scripts / 2
	if source := c.random.At(c.env.Now()); share > 0 && commands > 0 && source.Chance(share) {
		return source.IntN(commands)
	}
	return -1
}

// IsKilled reports whether an error says that a client has killed the script. That script must not
// have written, but it may have deleted expired keys, and the rest of its transaction still runs.
func IsKilled(text string) bool { return strings.HasPrefix(text, "ERR Script killed by user") }

// removeScript removes the reply of scriptBefore from the reply to EXEC, because the history
// records the transaction without it. It returns the error if the node has aborted the script, and
// with it the transaction.
func (x *transaction) removeScript(reply *resp.Value) (aborted []byte) {
	if x.scriptAt < 0 || reply.Kind != resp.KindArray || x.scriptAt >= len(reply.Array) {
		return nil
	}
	if own := &reply.Array[x.scriptAt]; own.IsError() && !IsKilled(string(own.Str)) {
		return bytes.Clone(own.Str)
	}
	reply.Array = slices.Delete(reply.Array, x.scriptAt, x.scriptAt+1)
	return nil
}
