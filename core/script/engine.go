package script

import (
	"crypto/sha1"
	"encoding/hex"
	"strings"

	"github.com/ember-cluster/ember/core/lua"
	"github.com/ember-cluster/ember/core/resp"
)

// Host is the server that scripts run in.
type Host interface {
	// Call executes a command for the script and writes its reply in the version of the protocol that the writer has. The arguments are the host's.
	Call(args [][]byte, reply *resp.Writer)
	// Log takes a line for the server's log. The levels are those of Redis, from 0 for debugging to 3 for warnings.
	Log(level int, line string)
	// Allowed reports whether the user may execute a command, and false as known if there is no such command.
	Allowed(args [][]byte) (allowed, known bool)
}

// Engine keeps scripts and runs one at a time.
type Engine struct {
	host    Host
	version string
	machine *lua.Machine
	cache
	// chunks are the compiled scripts, by their SHA-1.
	chunks map[string]*lua.Chunk
	// running is the SHA-1 of the script that runs, or ran last, or the name of a function.
	running string
	// protocol is that of the replies which the script gets: see redis.setresp.
	protocol int
	// reply takes the replies of the commands that the script calls.
	reply resp.Writer
}

// New returns an engine. The version is that of Redis which scripts are told, the seed is where the sequence of math.random begins.
func New(host Host, version string, seed uint32) *Engine {
	e := &Engine{host: host, version: version, chunks: map[string]*lua.Chunk{}}
	e.cache.sources = map[string]*Script{}
	e.machine = lua.New()
	e.machine.Seed(seed)
	e.openSandbox()
	return e
}

// Digest returns the name of a script: the SHA-1 of its text.
func Digest(source string) string {
	sum := sha1.Sum([]byte(source))
	return hex.EncodeToString(sum[:])
}

const userScript = "user_script"

// compile returns the chunk of a script, and why there is none.
func (e *Engine) compile(s *Script) (*lua.Chunk, error) {
	if chunk := e.chunks[s.Digest]; chunk != nil {
		return chunk, nil
	}
	body := s.Source
	if strings.HasPrefix(body, "#!") {
		body = body[len(firstLine(body)):] // the line end stays, so that errors name the right lines
	}
	chunk, err := lua.Compile(userScript, body)
	if err != nil {
		return nil, Error("ERR Error compiling script (new function): " + err.Error())
	}
	e.chunks[s.Digest] = chunk
	return chunk, nil
}

// Error is the text of an error reply, without the leading '-'.
type Error string

func (e Error) Error() string { return string(e) }

// Start prepares the run of a script of the cache.
func (e *Engine) Start(s *Script, keys, args [][]byte) error {
	chunk, err := e.compile(s)
	if err != nil {
		return err
	}
	e.running, e.protocol = s.Digest, 2
	e.machine.Globals.SetField("KEYS", e.list(keys))
	e.machine.Globals.SetField("ARGV", e.list(args))
	e.machine.Start(e.machine.Load(chunk))
	return nil
}

func (e *Engine) list(texts [][]byte) lua.Value {
	t := e.machine.NewTable(len(texts), 0)
	for i, text := range texts {
		t.SetElement(i+1, e.machine.NewString(string(text)))
	}
	return t.Value()
}

// Run goes on with the script for so many units of work, and reports whether it has come to its end.
func (e *Engine) Run(work int) (done bool) { return e.machine.Run(work) }

// Charge deducts work from the current slice. Host.Call uses it for what a command does beyond
// reading its arguments and writing its reply, which the engine charges for itself.
func (e *Engine) Charge(work int) { e.machine.Charge(work) }

// Stop gives up the script. It cannot hold that up.
func (e *Engine) Stop() { e.machine.Stop() }

// Position returns where the script is, as errors say it.
func (e *Engine) Position() string {
	chunk, line := e.machine.Position()
	return position(e.running, &lua.Failure{Chunk: chunk, Line: line})
}

// Reply writes what the script has returned, or the error that has ended it.
func (e *Engine) Reply(w *resp.Writer) {
	results, failure := e.machine.Results()
	if failure != nil {
		w.Error(errorText(&failure.Value) + position(e.running, failure))
	} else {
		value := lua.Nil
		if len(results) > 0 {
			value = results[0]
		}
		start := len(w.Buf)
		if !e.write(w, value, 0) {
			w.Buf = w.Buf[:start]
			w.Error(errStackLimit)
		}
	}
	e.machine.Stop()
}

// errorText returns the text of what a script has raised. Redis puts "ERR" before what has no code of its own.
func errorText(v *lua.Value) string {
	if t := v.AsTable(); t != nil {
		if text, ok := t.Field("err").AsText(); ok {
			return text
		}
		return "ERR unknown error"
	}
	return "ERR " + shown(*v)
}

// Running returns the SHA-1 of the script that runs, or the name of the function.
func (e *Engine) Running() string { return e.running }

// Memory returns how much the values of scripts take, in bytes.
func (e *Engine) Memory() int { return e.machine.Memory() }
