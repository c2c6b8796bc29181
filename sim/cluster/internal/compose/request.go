package compose

import (
	"crypto/sha1"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/linearizability"
)

// body runs the commands in args, and returns the version of its code and their replies. args has
// the database and the length of an idle loop, and then each command after its number of words.
const body = `
local replies, at = {version}, 3
if args[1] ~= '0' then redis.pcall('select', args[1]) end
while args[at] do
	local last = at + args[at]
	replies[#replies + 1], at = redis.pcall(unpack(args, at + 1, last)), last + 1
	for _ = 1, args[2] + 0 do end
end
return replies`

const script = "local args, version = ARGV, 0" + body

var scriptDigest = fmt.Sprintf("%x", sha1.Sum([]byte(script)))

// slowLoop is a number of iterations that take more than a simulated node's slice of a script.
const slowLoop = 1300

// LoadScript is the command that must precede a request whose Script is Cached.
func LoadScript() []string { return []string{"SCRIPT", "LOAD", script} }

// LoadLibrary returns the command that loads a version of the library that requests call.
func LoadLibrary(version int) []string {
	code := fmt.Sprintf(`#!lua name=composed
local version = %d
local function run(keys, args) %s
end
redis.register_function('run', run)
redis.register_function{function_name='run_ro', callback=run, flags={'no-writes'}}`, version, body)
	if version%3 == 0 {
		return []string{"FUNCTION", "RESTORE", string(rdb.AppendFooter(rdb.AppendLibrary(nil, code))), "REPLACE"}
	}
	return []string{"FUNCTION", "LOAD", "REPLACE", code}
}

// StoredVersion returns the version of that library among the libraries of a keyspace, or 0.
func StoredVersion(libraries []byte) int {
	codes, _ := rdb.Libraries(libraries)
	for _, code := range codes {
		if rest, found := strings.CutPrefix(code, "#!lua name=composed\nlocal version = "); found {
			version, _, _ := strings.Cut(rest, "\n")
			return int(number(version))
		}
	}
	return 0
}

// DeleteLibrary returns the command that deletes that library.
func DeleteLibrary() []string { return []string{"FUNCTION", "DELETE", "composed"} }

// Calls reports whether the operation calls a function of the library.
func (o *Operation) Calls() bool {
	return o.Script == Function || o.Script == Revised || o.Script == Removed
}

// Request returns the commands to send, without MULTI and EXEC, and without the SELECT of a single
// command. A node cannot redirect a script without keys, so a retry declares them.
func (o *Operation) Request(retry bool) [][]string {
	switch {
	case o.Script != NoScript:
		return [][]string{o.scriptCall(retry)}
	case o.Database > 0 && o.Multi:
		return slices.Concat([][]string{{"SELECT", strconv.Itoa(o.Database)}}, o.Commands, [][]string{{"SELECT", "0"}})
	}
	return o.Commands
}

func (o *Operation) scriptCall(retry bool) []string {
	words := []string{"EVAL", script}
	switch {
	case o.Script == Cached:
		words = []string{"EVALSHA", scriptDigest}
	case o.Script == Flagged && o.ReadOnly():
		words[1] = "#!lua flags=no-writes\n" + script
	case o.Script == Flagged:
		words[1] = "#!lua\n" + script
	case o.Calls() && o.ReadOnly():
		words = []string{"FCALL", "run_ro"}
	case o.Calls():
		words = []string{"FCALL", "run"}
	}
	// The flag no-writes does as much as the suffix.
	if flagged := o.Script == Flagged || o.Script == Function; o.ReadOnly() && !flagged {
		words[0] += "_RO"
	}
	var keys []string
	if o.Script != Undeclared || retry {
		keys = o.Keys()
	}
	loop := 0
	if o.Slow {
		loop = slowLoop
	}
	words = slices.Concat(words, []string{strconv.Itoa(len(keys))}, keys, []string{strconv.Itoa(o.Database), strconv.Itoa(loop)})
	for _, args := range o.Commands {
		words = append(append(words, strconv.Itoa(len(args))), args...)
	}
	return words
}

// Kill begins an input that sends SCRIPT KILL or FUNCTION KILL to the node that serves a key:
//
//	1.5s input client-1 kill {t0}~hash0 SCRIPT
const Kill = "kill"

// kill returns the input that kills the operation's script, unless that has written.
func (o *Operation) kill() []string {
	if o.Calls() {
		return []string{Kill, o.Keys()[0], "FUNCTION"}
	}
	return []string{Kill, o.Keys()[0], "SCRIPT"}
}

// A Result is what became of one command.
type Result struct {
	Reply linearizability.Reply
	// Refused is set if the node did not execute the command. A script goes on after that.
	Refused bool
}

func (r *Result) failed() bool { return r.Reply.Kind == linearizability.Error }

// Results splits the reply to the request, or to its EXEC, into those of the commands. It also
// returns the version of the library that has run them, or 0. If the request as a whole has
// failed, each command has that error.
func (o *Operation) Results(reply linearizability.Reply, isRefusal func(text string) bool) (results []Result, version int, err error) {
	replies := []linearizability.Reply{reply}
	if o.Multi && reply.Kind != linearizability.Error {
		replies = reply.Items
	}
	switch {
	case len(replies) == 1 && replies[0].Kind == linearizability.Error:
		replies = slices.Repeat(replies, len(o.Commands))
	case o.Script != NoScript && len(replies) == 1 && len(replies[0].Items) > 0:
		version = int(replies[0].Items[0].Int)
		replies = replies[0].Items[1:]
	case o.Database > 0 && o.Multi && len(replies) > 2:
		replies = replies[1 : len(replies)-1]
	}
	if len(replies) != len(o.Commands) {
		return nil, 0, fmt.Errorf("the reply %v does not fit %d commands", reply, len(o.Commands))
	}
	for _, reply := range replies {
		if o.Script != NoScript {
			reply = undoOverflow(reply)
		}
		results = append(results, Result{Reply: reply, Refused: reply.Kind == linearizability.Error && isRefusal(reply.Text)})
	}
	return results, version, nil
}

// undoOverflow restores the delivery count of XNACK FATAL, the largest integer. As in Redis, it
// overflows when a script returns it, because Lua has only doubles.
func undoOverflow(reply linearizability.Reply) linearizability.Reply {
	if reply.Int == math.MinInt64 {
		reply.Int = math.MaxInt64
	}
	reply.Items = slices.Clone(reply.Items)
	for i, item := range reply.Items {
		reply.Items[i] = undoOverflow(item)
	}
	return reply
}

// roundLargest returns a reply as undoOverflow restores it. A count that XNACK SILENT has lowered from the
// largest integer is the same double, and so overflows too.
func roundLargest(reply linearizability.Reply) linearizability.Reply {
	const halfOfTheLastDigit = 512
	if reply.Int > math.MaxInt64-halfOfTheLastDigit {
		reply.Int = math.MaxInt64
	}
	reply.Items = slices.Clone(reply.Items)
	for i, item := range reply.Items {
		reply.Items[i] = roundLargest(item)
	}
	return reply
}
