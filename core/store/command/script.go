package command

import "github.com/ember-cluster/ember/core/store/keyspace"

// Scripts is the part of a Server that runs scripts.
type Scripts interface {
	// RunScript runs a script and replies to the client.
	RunScript(ctx *Context, call *ScriptCall)
	// LoadScript caches a script and returns its SHA-1, or a compilation error.
	LoadScript(source []byte) (digest string, err error)
	// HasScript reports whether a script is cached.
	HasScript(digest []byte) bool
	// FlushScripts empties the script cache.
	FlushScripts()
	// KillScript stops the running script or function, or returns why it cannot.
	KillScript(function bool) error
}

// ScriptCall is a parsed EVAL, EVALSHA or FCALL request.
type ScriptCall struct {
	// Script is the source, or a SHA-1 if Kept is set, or a function name if Function is set.
	Script         []byte
	Kept, Function bool
	// ReadOnly scripts may not write.
	ReadOnly bool
	// Show asks for the source of a cached script instead of running it.
	Show       bool
	Keys, Args [][]byte
}

var scriptArguments = []Argument{
	{Name: "numkeys", Type: IntegerArgument},
	{Name: "key", Type: KeyArgument, Optional: true, Multiple: true},
	{Name: "arg", Type: StringArgument, Optional: true, Multiple: true},
}

const evalFlags = NoScript | Stale | SkipMonitor | NoMandatoryKeys

// evalSpec returns a command that runs a script or function.
func evalSpec(name, since, summary, script string, call ScriptCall) *Spec {
	spec := &Spec{
		Name: name, Arity: -3, Flags: evalFlags, Categories: ScriptingCategory,
		Keys: KeySpec{
			First: 2, Step: 1, Counted: true, Flags: "RW access update",
			Notes: "We cannot tell how the keys will be used so we assume the worst, RW and UPDATE",
		},
		FindKeys: func(args [][]byte) KeyRange {
			if len(args) > 3 {
				if count := countOfKeys(args[2]); count > 0 && count <= len(args)-3 {
					return KeyRange{First: 3, Count: count, Step: 1}
				}
			}
			return KeyRange{}
		},
		Group: "scripting", Since: since, Summary: summary, Complexity: "Depends on the script.",
		Arguments:    append([]Argument{{Name: script, Type: StringArgument}}, scriptArguments...),
		MayReplicate: !call.ReadOnly,
		readsData:    call.Function,
		Run:          func(c *Context) { c.evaluate(call) },
	}
	if call.ReadOnly {
		spec.Flags |= ReadOnly
		spec.Keys.Flags = "RO access"
		spec.Keys.Notes = "We cannot tell how the keys will be used so we assume the worst, RO and ACCESS"
	}
	if call.Kept { // Redis has no note for EVALSHA
		spec.Keys.Notes = ""
	}
	return spec
}

var scriptSpecs = []*Spec{
	evalSpec("eval", "2.6.0", "Runs a script.", "script", ScriptCall{}),
	evalSpec("eval_ro", "7.0.0", "Runs a read-only script.", "script", ScriptCall{ReadOnly: true}),
	evalSpec("evalsha", "2.6.0", "Runs a cached script.", "sha1", ScriptCall{Kept: true}),
	evalSpec("evalsha_ro", "7.0.0", "Runs a cached read-only script.", "sha1", ScriptCall{Kept: true, ReadOnly: true}),
	evalSpec("fcall", "7.0.0", "Runs a function.", "function", ScriptCall{Function: true}),
	evalSpec("fcall_ro", "7.0.0", "Runs a read-only function.", "function", ScriptCall{Function: true, ReadOnly: true}),
	{
		Name: "script", Arity: -2,
		Group: "scripting", Since: "2.6.0", Summary: "Manages scripts.",
		Complexity: "Depends on the subcommand.",
		Subcommands: []*Spec{
			{
				Name: "script|debug", Arity: 3, Flags: NoScript, Categories: ScriptingCategory,
				Group: "scripting", Since: "3.2.0", Summary: "Accepts only NO, because there is no script debugger.", Complexity: "O(1)",
				Arguments: []Argument{{Name: "mode", Type: OneOf, Arguments: []Argument{token("YES", ""), token("SYNC", ""), token("NO", "")}}},
				Run:       scriptDebug,
			},
			{
				Name: "script|exists", Arity: -3, Flags: NoScript, Categories: ScriptingCategory,
				Tips:  []string{"request_policy:all_shards", "response_policy:agg_logical_and"},
				Group: "scripting", Since: "2.6.0", Summary: "Checks which scripts are cached.",
				Complexity: "O(N) in the number of scripts",
				Arguments:  []Argument{{Name: "sha1", Type: StringArgument, Multiple: true}},
				Run:        scriptExists,
			},
			{
				Name: "script|flush", Arity: -2, Flags: NoScript, Categories: ScriptingCategory,
				Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
				Group: "scripting", Since: "2.6.0", Summary: "Empties the script cache.", Complexity: "O(N) in the number of scripts",
				Arguments: []Argument{flushMode("6.2.0", "", "")},
				Run:       scriptFlush,
			},
			{
				Name: "script|kill", Arity: 2, Flags: NoScript | AllowBusy, Categories: ScriptingCategory,
				Tips:  []string{"request_policy:all_shards", "response_policy:one_succeeded"},
				Group: "scripting", Since: "2.6.0", Summary: "Stops the running script if it has not written.", Complexity: "O(1)",
				Run: func(c *Context) { c.kill(false) },
			},
			{
				Name: "script|load", Arity: 3, Flags: NoScript | Stale, Categories: ScriptingCategory,
				Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
				Group: "scripting", Since: "2.6.0", Summary: "Caches a script and returns its SHA-1.", Complexity: "O(N) in the length of the script",
				Arguments: []Argument{{Name: "script", Type: StringArgument}},
				Run:       scriptLoad,
			},
			{
				Name: "script|show", Arity: 3, Flags: NoScript | Stale, Categories: ScriptingCategory,
				Group: "scripting", Since: "8.0.0", Summary: "Returns the source of a cached script.", Complexity: "O(N) in the length of the script",
				Arguments: []Argument{{Name: "sha1", Type: StringArgument}},
				Run:       scriptShow,
			},
			helpSpec("script", "scripting", "5.0.0", ScriptingCategory),
		},
	},
}

const (
	errDebugMode    Error = "ERR Use SCRIPT DEBUG YES/SYNC/NO"
	errNoDebugger   Error = "ERR Script debugging is not supported"
	errScriptFlush  Error = "ERR SCRIPT FLUSH only support SYNC|ASYNC option"
	errTooManyKeys  Error = "ERR Number of keys can't be greater than number of args"
	errBadKeyNumber Error = "ERR Bad number of keys provided"
	errNegativeKeys Error = "ERR Number of keys can't be negative"

	// ErrNotBusy is the reply to SCRIPT KILL if no script is running.
	ErrNotBusy Error = "NOTBUSY No scripts in execution right now."
	// ErrNoScript is the reply to EVALSHA for a script that is not cached. Clients then send its
	// source.
	ErrNoScript Error = "NOSCRIPT No matching script. Please use EVAL."
)

// evaluate splits the arguments at numkeys and runs the script.
func (c *Context) evaluate(call ScriptCall) {
	count, ok := keyspace.ParseInteger(c.Args[2])
	rest := c.Args[3:]
	switch {
	case !ok && call.Function:
		c.fail(errBadKeyNumber)
	case !ok:
		c.fail(errNotInteger)
	case count > int64(len(rest)):
		c.fail(errTooManyKeys)
	case count < 0:
		c.fail(errNegativeKeys)
	default:
		// A change of the libraries counts as a write to every key.
		if call.Function && count == 0 {
			c.allData()
		}
		call.Script, call.Keys, call.Args = c.Args[1], rest[:count], rest[count:]
		c.scriptCall = call
		c.Server.RunScript(c, &c.scriptCall)
		c.scriptCall = ScriptCall{}
	}
}

func scriptExists(c *Context) {
	c.Reply.Array(len(c.Args) - 2)
	for _, digest := range c.Args[2:] {
		known := int64(0)
		if c.Server.HasScript(digest) {
			known = 1
		}
		c.Reply.Int(known)
	}
}

func scriptShow(c *Context) {
	c.Server.RunScript(c, &ScriptCall{Script: c.Args[2], Kept: true, Show: true})
}

func scriptDebug(c *Context) {
	switch mode := c.Args[2]; {
	case isWord(mode, "no"):
		c.ok()
	case isWord(mode, "yes"), isWord(mode, "sync"):
		c.fail(errNoDebugger)
	default:
		c.fail(errDebugMode)
	}
}

func scriptFlush(c *Context) {
	if len(c.Args) > 3 || len(c.Args) == 3 && !isFlushMode(c.Args[2]) {
		c.fail(errScriptFlush)
		return
	}
	c.Server.FlushScripts()
	c.ok()
}

// kill stops the running script or function.
func (c *Context) kill(function bool) {
	if err := c.Server.KillScript(function); err != nil {
		c.fail(err)
		return
	}
	c.ok()
}

func scriptLoad(c *Context) {
	digest, err := c.Server.LoadScript(c.Args[2])
	if err != nil {
		c.fail(err)
		return
	}
	c.Reply.BulkString(digest)
}
