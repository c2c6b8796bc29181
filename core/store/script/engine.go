package script

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"math"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/lua"
)

// Host is the server that scripts run in.
type Host interface {
	// Call executes a command for the script and writes the reply in the writer's protocol version.
	// The host may keep args, unless it has called LendArguments.
	Call(args [][]byte, reply *resp.Writer)
	// Log writes a line to the server log. The levels are Redis's, from 0 (debug) to 3 (warning).
	Log(level int, line string)
	// Allowed reports whether the user may run a command. known is false if there is no such
	// command.
	Allowed(args [][]byte) (allowed, known bool)
}

// Engine caches scripts and runs one at a time.
type Engine struct {
	host    Host
	version string
	machine *lua.Machine
	cache
	// keys and args are the tables KEYS and ARGV.
	keys, args *lua.Table
	arguments  argumentRoom
	// running is the SHA-1 of the current or last script, or the name of the function.
	running string
	// protocol is the RESP version of the replies that the script receives: see redis.setresp.
	protocol int
	// reply receives the replies of the script's commands.
	reply resp.Writer
	// limit is the memory limit in bytes. It also bounds the script's own reply, which may repeat
	// a value any number of times. replyEnd is the offset at which that reply reaches the limit.
	limit, replyEnd int
}

// New returns an engine. version is the Redis version that scripts see, and seed seeds math.random.
func New(host Host, version string, seed uint32) *Engine {
	e := &Engine{host: host, version: version}
	e.cache.sources, e.cache.bySource = map[string]*Script{}, map[string]*Script{}
	e.machine = lua.New()
	e.SetMemoryLimit(0)
	e.machine.Seed(seed)
	e.openSandbox()
	return e
}

// SetMemoryLimit sets the number of bytes that the values of scripts may use. 0 means 64 MiB.
func (e *Engine) SetMemoryLimit(bytes int) {
	e.limit = cmp.Or(bytes, lua.DefaultMemoryLimit)
	e.machine.SetMemoryLimit(e.limit)
	e.reply.Limit = e.limit
}

// AllowExcess lets the values, but no reply, pass that limit; see [lua.Machine.AllowExcess].
func (e *Engine) AllowExcess(spare func(allocated, wanted int) int) { e.machine.AllowExcess(spare) }

// Digest returns the SHA-1 of a script in hexadecimal.
func Digest(source string) string {
	sum := sha1.Sum([]byte(source))
	return hex.EncodeToString(sum[:])
}

const userScript = "user_script"

// compile returns the compiled chunk of a script.
func (e *Engine) compile(s *Script) (*lua.Chunk, error) {
	if s.chunk != nil {
		return s.chunk, nil
	}
	body := s.Source
	if strings.HasPrefix(body, "#!") {
		body = body[len(firstLine(body)):] // keep the newline, so that line numbers stay right
	}
	chunk, err := e.machine.Compile(userScript, body)
	if err != nil {
		return nil, Error("ERR Error compiling script (new function): " + err.Error())
	}
	s.chunk = chunk
	return chunk, nil
}

// Error is the text of an error reply, without the leading '-'.
type Error string

func (e Error) Error() string { return string(e) }

// Start prepares a run of a cached script.
func (e *Engine) Start(s *Script, keys, args [][]byte) error {
	chunk, err := e.compile(s)
	if err != nil {
		return err
	}
	e.running, e.protocol = s.Digest, 2
	e.arguments.recycle()
	e.keys = e.setList("KEYS", e.keys, keys)
	e.args = e.setList("ARGV", e.args, args)
	e.machine.StartChunk(chunk)
	return nil
}

// setList sets KEYS or ARGV, and returns its table. It reuses the previous script's table, because
// the sandbox has no place in which that script could have kept it.
func (e *Engine) setList(name string, previous *lua.Table, texts [][]byte) *lua.Table {
	t := e.machine.RenewTable(previous, len(texts))
	e.fill(t, texts)
	if t != previous {
		e.machine.Globals.SetField(name, t.Value())
	}
	return t
}

func (e *Engine) list(texts [][]byte) lua.Value {
	return e.fill(e.machine.NewTable(len(texts), 0), texts)
}

func (e *Engine) fill(t *lua.Table, texts [][]byte) lua.Value {
	for i, text := range texts {
		t.SetElement(i+1, e.machine.NewBytes(text))
	}
	return t.Value()
}

// Run continues the script for the given units of work, and reports whether it has finished.
func (e *Engine) Run(work int) (done bool) { return e.machine.Run(work) }

// Charge deducts work from the current slice. Host.Call uses it for what a command does beyond
// reading its arguments and writing its reply, which the engine charges for itself.
func (e *Engine) Charge(work int) { e.machine.Charge(work) }

// Stop abandons the script, which cannot intercept that.
func (e *Engine) Stop() { e.machine.Stop() }

// Position returns the script's current position as a suffix for error messages.
func (e *Engine) Position() string {
	chunk, line := e.machine.Position()
	return position(e.running, &lua.Failure{Chunk: chunk, Line: line})
}

// Reply writes the script's result, or the error that ended it.
func (e *Engine) Reply(w *resp.Writer) {
	results, failure := e.machine.Results()
	if failure != nil {
		text := errorText(&failure.Value)
		if text == errMemory {
			text += limitHint
		}
		w.Error(text + position(e.running, failure))
	} else {
		value := lua.Nil
		if len(results) > 0 {
			value = results[0]
		}
		start := w.Len()
		e.replyEnd = start + min(e.limit, math.MaxInt-start)
		if !e.write(w, value, 0) {
			problem := errStackLimit
			if w.Len() > e.replyEnd {
				problem = errLargeReply
			}
			w.Truncate(start)
			w.Error(problem)
		}
	}
	e.machine.Stop()
}

// errorText returns the message of a raised value. As in Redis, a value that is not an error table
// gets the prefix "ERR".
func errorText(v *lua.Value) string {
	if t := v.AsTable(); t != nil {
		if text, ok := t.Field("err").AsText(); ok {
			return text
		}
		return "ERR unknown error"
	}
	return "ERR " + toString(*v)
}

// Running returns the SHA-1 of the running script, or the name of the running function.
func (e *Engine) Running() string { return e.running }

// Memory returns the number of bytes that Lua values use.
func (e *Engine) Memory() int { return e.machine.Memory() }
