package command

import "strings"

var introspectionSpecs = []*Spec{
	{
		Name: "command", Arity: -1, Flags: Loading | Stale, Categories: ConnectionCategory,
		Tips:  []string{"nondeterministic_output_order"},
		Group: "server", Since: "2.8.13", Summary: "Describes all commands.",
		Complexity: "O(N) in the number of commands",
		Run:        func(c *Context) { c.describeAll() },
		Subcommands: []*Spec{
			{
				Name: "command|count", Arity: 2, Flags: Loading | Stale, Categories: ConnectionCategory,
				Group: "server", Since: "2.8.13", Summary: "Returns the number of commands.", Complexity: "O(1)",
				Run: func(c *Context) { c.Reply.Int(int64(len(commands.specs))) },
			},
			{
				Name: "command|info", Arity: -2, Flags: Loading | Stale, Categories: ConnectionCategory,
				Tips:  []string{"nondeterministic_output_order"},
				Group: "server", Since: "2.8.13", Summary: "Describes some commands, or all.",
				Complexity: "O(N) in the number of commands",
				Arguments:  []Argument{{Name: "command-name", Type: StringArgument, Optional: true, Multiple: true}},
				Run:        commandInfo,
			},
			{
				Name: "command|docs", Arity: -2, Flags: Loading | Stale, Categories: ConnectionCategory,
				Tips:  []string{"nondeterministic_output_order"},
				Group: "server", Since: "7.0.0", Summary: "Returns the documentation of some commands, or of all.",
				Complexity: "O(N) in the number of commands",
				Arguments:  []Argument{{Name: "command-name", Type: StringArgument, Optional: true, Multiple: true}},
				Run:        commandDocs,
			},
			{
				Name: "command|list", Arity: -2, Flags: Loading | Stale, Categories: ConnectionCategory,
				Tips:  []string{"nondeterministic_output_order"},
				Group: "server", Since: "7.0.0", Summary: "Returns the names of the commands.",
				Complexity: "O(N) in the number of commands",
				Arguments: []Argument{{Name: "filterby", Type: OneOf, Token: "FILTERBY", Optional: true, Arguments: []Argument{
					{Name: "module-name", Type: StringArgument, Token: "MODULE"},
					{Name: "category", Type: StringArgument, Token: "ACLCAT"},
					{Name: "pattern", Type: PatternArgument, Token: "PATTERN"},
				}}},
				Run: commandList,
			},
			{
				Name: "command|getkeys", Arity: -3, Flags: Loading | Stale, Categories: ConnectionCategory,
				Group: "server", Since: "2.8.13", Summary: "Returns the keys of a command.",
				Complexity: "O(N) in the number of arguments",
				Arguments:  fullCommand,
				Run:        func(c *Context) { c.writeFoundKeys(false) },
			},
			{
				Name: "command|getkeysandflags", Arity: -3, Flags: Loading | Stale, Categories: ConnectionCategory,
				Group: "server", Since: "7.0.0", Summary: "Returns the keys of a command and their access flags.",
				Complexity: "O(N) in the number of arguments",
				Arguments:  fullCommand,
				Run:        func(c *Context) { c.writeFoundKeys(true) },
			},
			helpSpec("command", "server", "5.0.0", ConnectionCategory),
		},
	},
}

// fullCommand documents the arguments of COMMAND GETKEYS and GETKEYSANDFLAGS.
var fullCommand = []Argument{
	{Name: "command", Type: StringArgument},
	{Name: "arg", Type: StringArgument, Optional: true, Multiple: true},
}

const (
	errNoCommand   Error = "ERR Invalid command specified"
	errNoArity     Error = "ERR Invalid number of arguments specified for command"
	errNoKeys      Error = "ERR The command has no key arguments"
	errNoArguments Error = "ERR Invalid arguments specified for command"
)

// describeAll writes every command as COMMAND does.
func (c *Context) describeAll() {
	c.Reply.Array(len(commands.specs))
	for _, spec := range commands.specs {
		c.describe(spec)
	}
}

func commandInfo(c *Context) {
	names := c.Args[2:]
	if len(names) == 0 {
		c.describeAll()
		return
	}
	c.Reply.Array(len(names))
	for _, name := range names {
		if spec := byFullName(name); spec != nil {
			c.describe(spec)
		} else {
			c.Reply.Null()
		}
	}
}

// describe writes the ten-element description of COMMAND INFO.
func (c *Context) describe(spec *Spec) {
	w := c.Reply
	w.Array(10)
	w.BulkString(spec.Name)
	w.Int(int64(spec.Arity))
	flags, first, last, step := spec.Flags.Names(), spec.Keys.First, spec.Keys.Last, spec.Keys.Step
	if spec.FindKeys != nil && spec.Keys.Flags != "not_key" {
		flags = append(flags, "movablekeys")
		if spec.Keys.Counted || spec.Keys.Keyword != "" {
			first, last, step = 0, 0, 0
		}
	} else if spec.Keys.Counted { // the legacy key positions, for clients without key specs
		target := min(first-1, 1)
		flags, first, last, step = append(flags, "movablekeys"), target, target, target
	} else if spec.OptionKeys != nil || len(spec.KeyParts) > 1 && spec.KeyParts[1].Unknown {
		flags = append(flags, "movablekeys")
	}
	c.statusSet(flags)
	w.Int(int64(first))
	w.Int(int64(last))
	w.Int(int64(step))
	c.statusSet(spec.AllCategories().Names())
	w.Set(len(spec.Tips))
	for _, tip := range spec.Tips {
		w.BulkString(tip)
	}
	c.describeKeys(spec)
	if len(spec.Subcommands) == 0 {
		w.Set(0) // as in Redis: an empty set, but a non-empty array
		return
	}
	w.Array(len(spec.Subcommands))
	for _, subcommand := range spec.Subcommands {
		c.describe(subcommand)
	}
}

// statusSet writes a set of simple strings.
func (c *Context) statusSet(words []string) {
	c.Reply.Set(len(words))
	for _, word := range words {
		c.Reply.Simple(word)
	}
}

// commandList writes the names of all commands and subcommands that pass the filter.
func commandList(c *Context) {
	passes, ok := parseListFilter(c.Args[2:])
	if !ok {
		c.fail(errSyntax)
		return
	}
	var names []string
	for _, spec := range commands.specs {
		if passes(spec) {
			names = append(names, spec.Name)
		}
		for _, subcommand := range spec.Subcommands {
			if passes(subcommand) {
				names = append(names, subcommand.Name)
			}
		}
	}
	c.Reply.Array(len(names))
	for _, name := range names {
		c.Reply.BulkString(name)
	}
}

func parseListFilter(args [][]byte) (passes func(*Spec) bool, ok bool) {
	switch {
	case len(args) == 0:
		return func(*Spec) bool { return true }, true
	case len(args) != 3 || !isWord(args[0], "filterby"):
		return nil, false
	case isWord(args[1], "module"): // there are no modules
		return func(*Spec) bool { return false }, true
	case isWord(args[1], "aclcat"):
		category := categoryOf(args[2])
		return func(spec *Spec) bool { return spec.AllCategories()&category != 0 }, true
	case isWord(args[1], "pattern"):
		pattern := args[2]
		return func(spec *Spec) bool { return globMatch(pattern, []byte(spec.Name), true) }, true
	}
	return nil, false
}

// categoryOf returns the category for a name without the leading '@', or 0.
func categoryOf(name []byte) Categories {
	for i, known := range categoryNames {
		if isWord(name, known[1:]) {
			return 1 << i
		}
	}
	return 0
}

// writeFoundKeys implements COMMAND GETKEYS and GETKEYSANDFLAGS.
func (c *Context) writeFoundKeys(withFlags bool) {
	args := c.Args[2:]
	spec := Resolve(args)
	switch {
	case spec == nil:
		c.fail(errNoCommand)
		return
	case spec.Keys.Step == 0:
		c.fail(errNoKeys)
		return
	case !spec.ArityFits(len(args)):
		c.fail(errNoArity)
		return
	}
	keys, ok := spec.KeyPositions(args)
	if !ok || keys.Count == 0 && (spec.Keys.Counted || spec.FindKeys != nil) && !spec.Flags.Has(NoMandatoryKeys) {
		c.fail(errNoArguments)
		return
	}
	c.Reply.Array(keys.Count)
	for i := range keys.Count {
		at := keys.At(i)
		if withFlags {
			c.Reply.Array(2)
		}
		c.Reply.Bulk(args[at])
		if withFlags {
			c.statusSet(strings.Fields(spec.keyFlags(args, at)))
		}
	}
}

// keyFlags returns the flags of the key at position at.
func (s *Spec) keyFlags(args [][]byte, at int) string {
	if s.VariableKeyFlags != nil {
		return s.VariableKeyFlags(args)
	}
	if s.OptionKeys != nil && at > s.Keys.Last {
		return s.KeyParts[len(s.KeyParts)-1].Flags
	}
	for i := range s.KeyParts {
		if part := &s.KeyParts[i]; at >= part.First && (part.Last < 0 || at <= part.Last || part.Counted) {
			return part.Flags
		}
	}
	return s.Keys.Flags
}
