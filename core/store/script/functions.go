package script

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/internal/library"
	"github.com/ember-cluster/ember/core/store/lua"
)

// Functions holds function libraries and runs their functions in a separate engine. A library's
// code runs once, when it is loaded, and can only log and call redis.register_function. FCALL then
// runs the registered functions.
type Functions struct {
	*Engine
	// libraries are sorted by name.
	libraries []*Library
	// byName holds the libraries' functions under their names in lower case.
	byName map[string]ownedFunction
	// codeBytes is the size of the libraries' code.
	codeBytes int
	// full holds the globals that functions see, and bare those that a library sees while it loads.
	full, bare *lua.Table
	// loading is the library being loaded, and registered has its functions' names in lower case.
	loading    *Library
	registered map[string]bool
}

// Library is a function library. It is immutable.
type Library struct {
	Name, Code string
	// Functions are in registration order.
	Functions []*Function
}

// Function is a function of a library.
type Function struct {
	Name, Description string
	Flags             Flags
	callback          lua.Value
}

// ownedFunction is a function and its library.
type ownedFunction struct {
	owner    *Library
	function *Function
}

const userFunction = "user_function"

// loadWork limits the work that loading a library may do. It amounts to about half a second.
const loadWork = 30_000_000

// NewFunctions returns an engine without libraries.
func NewFunctions(host Host, version string, seed uint32) *Functions {
	f := &Functions{Engine: New(host, version, seed), byName: map[string]ownedFunction{}, registered: map[string]bool{}}
	m := f.machine
	f.full = m.Globals
	for _, name := range []string{"KEYS", "ARGV"} {
		f.full.SetField(name, lua.Nil)
	}
	library := m.NewTable(0, 16)
	m.Library(library, []lua.Entry{{Name: "register_function", Run: f.register}, {Name: "log", Run: f.log}})
	f.setConstants(library)
	library.SetMetatable(f.full.Metatable())
	library.Freeze()
	f.bare = m.NewTable(0, 2)
	f.bare.SetField("redis", library.Value())
	f.bare.SetField("server", library.Value())
	f.bare.SetMetatable(f.full.Metatable())
	f.bare.Freeze()
	return f
}

const errNameFormat = "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long"

// parseLibrary returns the library name from the shebang line.
func parseLibrary(code string) (name string, err error) {
	if !strings.HasPrefix(code, "#!") {
		return "", Error("ERR Missing library metadata")
	}
	if name := library.PlainName(code); name != "" {
		return name, nil
	}
	words := library.HeaderWords(code)
	if words == nil {
		return "", Error("ERR Invalid library metadata")
	}
	engine, named := words[0][len("#!"):], false
	for _, word := range words[1:] {
		value, ok := library.CutName(word)
		switch {
		case !ok:
			return "", Error("ERR Invalid metadata value given: " + word)
		case named:
			return "", Error("ERR Invalid metadata value, name argument was given multiple times")
		}
		name, named = value, true
	}
	switch {
	case !named:
		return "", Error("ERR Library name was not given")
	case !library.ValidName(name):
		return "", Error(errNameFormat)
	case !strings.EqualFold(engine, "lua"):
		return "", Error("ERR Engine '" + engine + "' not found")
	}
	return name, nil
}

// Load loads a library. If replace is set, it may replace one with the same name.
func (f *Functions) Load(code string, replace bool) (name string, err error) {
	name, err = parseLibrary(code)
	if err != nil {
		return "", err
	}
	old := f.Library(name)
	if old != nil && !replace {
		return "", Error("ERR Library '" + name + "' already exists")
	}
	library, err := f.build(name, code)
	if err != nil {
		return "", err
	}
	for _, function := range library.Functions {
		if owner := f.byName[strings.ToLower(function.Name)].owner; owner != nil && owner != old {
			return "", Error("ERR Function " + function.Name + " already exists")
		}
	}
	f.Delete(name)
	at, _ := slices.BinarySearchFunc(f.libraries, name, compareLibrary)
	f.libraries = slices.Insert(f.libraries, at, library)
	f.index(library)
	return name, nil
}

// index adds the functions of a library to byName, and counts its code.
func (f *Functions) index(library *Library) {
	f.codeBytes += len(library.Code)
	for _, function := range library.Functions {
		f.byName[strings.ToLower(function.Name)] = ownedFunction{library, function}
	}
}

// setLibraries replaces all libraries.
func (f *Functions) setLibraries(libraries []*Library) {
	f.libraries = libraries
	clear(f.byName)
	f.codeBytes = 0
	for _, library := range libraries {
		f.index(library)
	}
}

func compareLibrary(l *Library, name string) int { return strings.Compare(l.Name, name) }

// build runs the code of a library, which registers its functions.
func (f *Functions) build(name, code string) (*Library, error) {
	chunk, err := f.machine.Compile(userFunction, code[len(firstLine(code)):])
	if err != nil {
		return nil, Error("ERR Error compiling function: " + err.Error())
	}
	library := &Library{Name: name, Code: code}
	f.SetMemoryLimit(0) // every node must accept a stored library, whatever its settings
	f.loading, f.machine.Globals = library, f.bare
	f.machine.Start(f.machine.Load(chunk))
	done := f.machine.Run(loadWork)
	f.loading, f.machine.Globals = nil, f.full
	clear(f.registered)
	_, failure := f.machine.Results()
	f.machine.Stop()
	switch {
	case !done:
		return nil, Error("ERR Error registering functions: ERR FUNCTION LOAD timeout")
	case failure != nil:
		return nil, Error("ERR Error registering functions: " + errorText(&failure.Value))
	case len(library.Functions) == 0:
		return nil, Error("ERR No functions registered")
	}
	return library, nil
}

// Library returns the named library, or nil.
func (f *Functions) Library(name string) *Library {
	if at, found := slices.BinarySearchFunc(f.libraries, name, compareLibrary); found {
		return f.libraries[at]
	}
	return nil
}

// Libraries returns all libraries, sorted by name. The result is valid until they change.
func (f *Functions) Libraries() []*Library { return f.libraries }

// Sizes returns the number of functions and the bytes of the libraries' code, in constant time.
func (f *Functions) Sizes() (functions, codeBytes int) { return len(f.byName), f.codeBytes }

// Function returns the named function, ignoring case, or nil.
func (f *Functions) Function(name string) *Function { return f.byName[strings.ToLower(name)].function }

// Delete removes a library and reports whether it existed.
func (f *Functions) Delete(name string) bool {
	at, found := slices.BinarySearchFunc(f.libraries, name, compareLibrary)
	if found {
		for _, function := range f.libraries[at].Functions {
			delete(f.byName, strings.ToLower(function.Name))
		}
		f.codeBytes -= len(f.libraries[at].Code)
		f.libraries = slices.Delete(f.libraries, at, at+1)
	}
	return found
}

// Restore loads all of the libraries or none. If flush is set, they replace all existing libraries.
func (f *Functions) Restore(codes []string, flush, replace bool) error {
	before := slices.Clone(f.libraries) // Load changes them in place
	if flush {
		f.setLibraries(nil)
	}
	for _, code := range codes {
		name, err := parseLibrary(code)
		if err == nil && !replace && f.Library(name) != nil {
			// without quotes here, as in Redis
			err = Error("ERR Library " + name + " already exists")
		}
		if err == nil {
			_, err = f.Load(code, replace)
		}
		if err != nil {
			f.setLibraries(before)
			return err
		}
	}
	return nil
}

// StartFunction prepares a run of a function.
func (f *Functions) StartFunction(function *Function, keys, args [][]byte) {
	f.running, f.protocol = function.Name, 2
	f.arguments.recycle()
	f.machine.Start(function.callback, f.list(keys), f.list(args))
}

// register implements redis.register_function. It takes a name and a callback, or one table of
// named arguments.
func (f *Functions) register(c *lua.Call) error {
	if f.loading == nil {
		return f.raised("ERR redis.register_function can only be called on FUNCTION LOAD command")
	}
	function := &Function{}
	problem := ""
	switch {
	case len(c.Args) == 1 && c.Args[0].AsTable() == nil:
		problem = "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments)."
	case len(c.Args) == 1:
		problem = function.readNamed(c.Args[0].AsTable())
	case len(c.Args) != 2:
		problem = "wrong number of arguments to redis.register_function"
	case !c.Args[0].IsText():
		problem = "first argument to redis.register_function must be a string"
	case c.Args[1].AsFunction() == nil:
		problem = "second argument to redis.register_function must be a function"
	default:
		function.Name, _ = c.Args[0].AsText()
		function.callback = c.Args[1]
	}
	switch {
	case problem != "":
		return f.raised("ERR " + problem)
	case !library.ValidName(function.Name):
		return f.raised(errNameFormat)
	case f.registered[strings.ToLower(function.Name)]:
		return f.raised("ERR Function already exists in the library")
	}
	f.registered[strings.ToLower(function.Name)] = true
	f.loading.Functions = append(f.loading.Functions, function)
	return nil
}

// readNamed reads named arguments. It returns an error message, or "".
func (f *Function) readNamed(t *lua.Table) (problem string) {
	for key, value, _ := t.Next(lua.Nil); !key.IsNil(); key, value, _ = t.Next(key) {
		name, _ := key.AsText()
		text, isText := value.AsText()
		switch name {
		case "function_name":
			if f.Name = text; !isText {
				return "function_name argument given to redis.register_function must be a string"
			}
		case "description":
			if f.Description = text; !isText {
				return "description argument given to redis.register_function must be a string"
			}
		case "callback":
			if f.callback = value; value.AsFunction() == nil {
				return "callback argument given to redis.register_function must be a function"
			}
		case "flags":
			flags := value.AsTable()
			if flags == nil {
				return "flags argument to redis.register_function must be a table representing function flags"
			}
			for i := 1; !flags.Element(i).IsNil(); i++ {
				word, _ := flags.Element(i).AsText()
				flag, known := flagNames[word]
				if !known {
					return "unknown flag given"
				}
				f.Flags |= flag
			}
		default:
			return "unknown argument given to redis.register_function"
		}
	}
	switch {
	case f.Name == "":
		return "redis.register_function must get a function name argument"
	case f.callback.IsNil():
		return "redis.register_function must get a callback argument"
	}
	return ""
}

// Names returns the names of the flags, sorted.
func (f Flags) Names() (names []string) {
	for _, name := range []string{"allow-cross-slot-keys", "allow-oom", "allow-stale", "no-cluster", "no-writes"} {
		if f.Has(flagNames[name]) {
			names = append(names, name)
		}
	}
	return names
}
