package command

import (
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
)

// Functions is the part of a Server that keeps function libraries.
type Functions interface {
	// LoadLibrary loads a library and returns its name.
	LoadLibrary(code []byte, replace bool) (name string, err error)
	// DeleteLibrary deletes a library and reports whether it existed.
	DeleteLibrary(name []byte) bool
	// FlushLibraries deletes all libraries.
	FlushLibraries()
	// RestoreLibraries loads all of the libraries or none. If flush is set, they replace all
	// existing libraries.
	RestoreLibraries(codes []string, flush, replace bool) error
	// Libraries returns all libraries, sorted by name.
	Libraries() []Library
	// RunningFunction returns the function that is running, if any.
	RunningFunction() (running RunningFunction, ok bool)
}

// Library is a library of functions.
type Library struct {
	Name, Code string
	Functions  []LibraryFunction
}

// LibraryFunction is a function and the names of its flags.
type LibraryFunction struct {
	Name, Description string
	Flags             []string
}

// RunningFunction is a long-running function or script, and the command that called it. A script's
// name is its SHA-1.
type RunningFunction struct {
	Name         string
	Command      [][]byte
	Milliseconds int64
}

// flushMode documents the ASYNC and SYNC options.
func flushMode(since, asyncSince, syncSince string) Argument {
	return Argument{Name: "flush-type", Type: OneOf, Since: since, Optional: true, Arguments: []Argument{
		token("ASYNC", asyncSince), token("SYNC", syncSince),
	}}
}

func isFlushMode(word []byte) bool { return isWord(word, "async") || isWord(word, "sync") }

var functionSpec = &Spec{
	Name: "function", Arity: -2,
	Group: "scripting", Since: "7.0.0", Summary: "Manages function libraries.",
	Complexity: "Depends on the subcommand.",
	Subcommands: []*Spec{
		{
			Name: "function|delete", Arity: 3, Flags: NoScript | Write, Categories: ScriptingCategory,
			Tips:  []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			Group: "scripting", Since: "7.0.0", Summary: "Deletes a library.", Complexity: "O(1)",
			Arguments: []Argument{{Name: "library-name", Type: StringArgument}},
			Run:       functionDelete,
		},
		{
			Name: "function|dump", Arity: 2, Flags: NoScript, Categories: ScriptingCategory, readsData: true,
			Group: "scripting", Since: "7.0.0", Summary: "Returns all libraries serialized for FUNCTION RESTORE.",
			Complexity: "O(N) in the number of functions",
			Run:        functionDump,
		},
		{
			Name: "function|flush", Arity: -2, Flags: NoScript | Write, Categories: ScriptingCategory,
			Tips:  []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			Group: "scripting", Since: "7.0.0", Summary: "Deletes all libraries.", Complexity: "O(N) in the number of functions",
			Arguments: []Argument{flushMode("", "", "")},
			Run:       functionFlush,
		},
		{
			Name: "function|kill", Arity: 2, Flags: NoScript | AllowBusy, Categories: ScriptingCategory,
			Tips:  []string{"request_policy:all_shards", "response_policy:one_succeeded"},
			Group: "scripting", Since: "7.0.0", Summary: "Stops the running function if it has not written.", Complexity: "O(1)",
			Run: func(c *Context) { c.kill(true) },
		},
		{
			Name: "function|list", Arity: -2, Flags: NoScript, Categories: ScriptingCategory, readsData: true,
			Tips:  []string{"nondeterministic_output_order"},
			Group: "scripting", Since: "7.0.0", Summary: "Lists the libraries.", Complexity: "O(N) in the number of functions",
			Arguments: []Argument{
				{Name: "library-name-pattern", Type: StringArgument, Token: "LIBRARYNAME", Optional: true},
				{Name: "withcode", Type: TokenArgument, Token: "WITHCODE", Optional: true},
			},
			Run: functionList,
		},
		{
			Name: "function|load", Arity: -3, Flags: NoScript | Write | DenyOOM, Categories: ScriptingCategory,
			Tips:  []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			Group: "scripting", Since: "7.0.0", Summary: "Loads a function library.", Complexity: "O(N) in the length of the code",
			Arguments: []Argument{
				{Name: "replace", Type: TokenArgument, Token: "REPLACE", Optional: true},
				{Name: "function-code", Type: StringArgument},
			},
			Run: functionLoad,
		},
		{
			Name: "function|restore", Arity: -3, Flags: NoScript | Write | DenyOOM, Categories: ScriptingCategory,
			Tips:  []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			Group: "scripting", Since: "7.0.0", Summary: "Loads libraries from the output of FUNCTION DUMP.",
			Complexity: "O(N) in the number of functions",
			Arguments: []Argument{
				{Name: "serialized-value", Type: StringArgument},
				{Name: "policy", Type: OneOf, Optional: true, Arguments: []Argument{
					token("FLUSH", ""), token("APPEND", ""), token("REPLACE", ""),
				}},
			},
			Run: functionRestore,
		},
		{
			Name: "function|stats", Arity: 2, Flags: NoScript | AllowBusy, Categories: ScriptingCategory,
			Tips:  []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
			Group: "scripting", Since: "7.0.0", Summary: "Returns the running function and the numbers of libraries and functions.", Complexity: "O(1)",
			Run: functionStatistics,
		},
		helpSpec("function", "scripting", "7.0.0", ScriptingCategory),
	},
}

const (
	errFunctionFlush   Error = "ERR FUNCTION FLUSH only supports SYNC|ASYNC option"
	errLibraryName     Error = "ERR library name argument was not given"
	errNoLibrary       Error = "ERR Library not found"
	errNoCode          Error = "ERR Function code is missing"
	errRestorePolicy   Error = "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE."
	errFunctionPayload Error = "ERR failed loading the given functions payload"
	// ErrNoFunction is the error for a call of an unknown function.
	ErrNoFunction Error = "ERR Function not found"
)

// libraries returns the server's functions for a command whose reply depends on the libraries.
func (c *Context) libraries() Functions {
	c.allData()
	return c.Server
}

const errLibrariesTooLarge Error = "ERR The function libraries would exceed their maximum total size (512 MiB)"

// libraryOverhead is at least what precedes a library's code where it is stored.
const libraryOverhead = 16

// librariesFit reports whether more bytes of code fit into the one mutation that holds all
// libraries, which now has the given size.
func librariesFit(stored, more int) bool {
	return more <= keyspace.MaxStringLength-libraryOverhead-stored
}

func functionLoad(c *Context) {
	replace, args := false, c.Args[2:]
	for len(args) > 1 {
		if !isWord(args[0], "replace") {
			c.fail(Error("ERR Unknown option given: " + string(quotable(args[0], len(args[0])))))
			return
		}
		replace, args = true, args[1:]
	}
	functions := c.libraries()
	if !librariesFit(c.Space.LibraryBytes(), len(args[0])) {
		c.fail(errLibrariesTooLarge)
		return
	}
	name, err := functions.LoadLibrary(args[0], replace)
	if err != nil {
		c.fail(err)
		return
	}
	c.Reply.BulkString(name)
}

func functionDelete(c *Context) {
	functions := c.libraries()
	if !functions.DeleteLibrary(c.Args[2]) {
		c.fail(errNoLibrary)
		return
	}
	c.ok()
}

func functionDump(c *Context) {
	functions := c.libraries()
	var payload []byte
	for _, library := range functions.Libraries() {
		payload = rdb.AppendLibrary(payload, library.Code)
	}
	c.Reply.Bulk(rdb.AppendFooter(payload))
}

func functionFlush(c *Context) {
	switch {
	case len(c.Args) > 3:
		c.fail(wrongSubcommandSyntax(c.Args))
	case len(c.Args) == 3 && !isFlushMode(c.Args[2]):
		c.fail(errFunctionFlush)
	default:
		functions := c.libraries()
		functions.FlushLibraries()
		c.ok()
	}
}

func functionList(c *Context) {
	withCode, named, pattern := false, false, []byte("*")
	for args := c.Args[2:]; len(args) > 0; args = args[1:] {
		switch {
		case !withCode && isWord(args[0], "withcode"):
			withCode = true
		case !named && isWord(args[0], "libraryname"):
			if len(args) < 2 {
				c.fail(errLibraryName)
				return
			}
			named, pattern = true, args[1]
			args = args[1:]
		default:
			c.fail(Error("ERR Unknown argument " + string(quotable(args[0], len(args[0])))))
			return
		}
	}
	functions := c.libraries()
	var listed []Library
	for _, library := range functions.Libraries() {
		if globMatch(pattern, []byte(library.Name), true) {
			listed = append(listed, library)
		}
	}
	c.Reply.Array(len(listed))
	for i := range listed {
		c.writeLibrary(&listed[i], withCode)
	}
}

func (c *Context) writeLibrary(library *Library, withCode bool) {
	fields := 3
	if withCode {
		fields++
	}
	c.Reply.Map(fields)
	c.field("library_name", library.Name)
	c.field("engine", "LUA")
	c.Reply.BulkString("functions")
	c.Reply.Array(len(library.Functions))
	for _, function := range library.Functions {
		c.Reply.Map(3)
		c.field("name", function.Name)
		c.Reply.BulkString("description")
		if function.Description == "" {
			c.Reply.Null()
		} else {
			c.Reply.BulkString(function.Description)
		}
		c.Reply.BulkString("flags")
		c.statusSet(function.Flags)
	}
	if withCode {
		c.field("library_code", library.Code)
	}
}

func functionRestore(c *Context) {
	if len(c.Args) > 4 {
		c.fail(wrongSubcommandSyntax(c.Args))
		return
	}
	policy := []byte("append")
	if len(c.Args) == 4 {
		policy = c.Args[3]
		if !isWord(policy, "flush") && !isWord(policy, "append") && !isWord(policy, "replace") {
			c.fail(errRestorePolicy)
			return
		}
	}
	body, err := rdb.CheckFooter(c.Args[2])
	if err != nil {
		c.fail(errPayload)
		return
	}
	codes, ok := rdb.Libraries(body)
	if !ok {
		c.fail(errFunctionPayload)
		return
	}
	functions := c.libraries()
	size := 0
	for _, code := range codes {
		size += len(code) + libraryOverhead
	}
	if !librariesFit(c.Space.LibraryBytes(), size) {
		c.fail(errLibrariesTooLarge)
		return
	}
	if err := functions.RestoreLibraries(codes, isWord(policy, "flush"), isWord(policy, "replace")); err != nil {
		c.fail(err)
		return
	}
	c.ok()
}

func functionStatistics(c *Context) {
	libraries, count := c.Server.CountFunctions()
	w := c.Reply
	w.Map(2)
	w.BulkString("running_script")
	if running, ok := c.Server.RunningFunction(); ok {
		w.Map(3)
		c.field("name", running.Name)
		w.BulkString("command")
		w.Array(len(running.Command))
		for _, word := range running.Command {
			w.Bulk(word)
		}
		c.fieldInt("duration_ms", int(running.Milliseconds))
	} else {
		w.Null()
	}
	w.BulkString("engines")
	w.Map(1)
	w.BulkString("LUA")
	w.Map(2)
	c.fieldInt("libraries_count", libraries)
	c.fieldInt("functions_count", count)
}
