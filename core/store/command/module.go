package command

// Ember has no modules. MODULE exists because clients and tools ask for the list.
var moduleSpec = &Spec{
	Name: "module", Arity: -2,
	Group: "server", Since: "4.0.0", Summary: "Manages modules.", Complexity: "Depends on the subcommand.",
	Subcommands: []*Spec{
		{
			Name: "module|list", Arity: 2, Flags: Admin | NoScript, Tips: []string{"nondeterministic_output_order"},
			Group: "server", Since: "4.0.0", Summary: "Returns an empty list, because there are no modules.", Complexity: "O(1)",
			Run: func(c *Context) { c.Reply.Array(0) },
		},
		refusedModuleSpec("load", -3, "4.0.0"), refusedModuleSpec("loadex", -3, "7.0.0"), refusedModuleSpec("unload", 3, "4.0.0"),
		helpSpec("module", "server", "5.0.0", 0),
	},
}

const errNoModules Error = "ERR MODULE command not allowed. This server does not support modules."

func refusedModuleSpec(name string, arity int, since string) *Spec {
	return &Spec{
		Name: "module|" + name, Arity: arity, Flags: Admin | NoScript | NoAsyncLoading,
		Group: "server", Since: since, Summary: "Fails, because there are no modules.", Complexity: "O(1)",
		Run: func(c *Context) { c.fail(errNoModules) },
	}
}

var lolwutSpec = &Spec{
	Name: "lolwut", Arity: -1, Flags: ReadOnly | Fast,
	Group: "server", Since: "5.0.0", Summary: "Returns the version of Redis that the server reports.", Complexity: "O(1)",
	Arguments: []Argument{{Name: "version", Type: IntegerArgument, Token: "VERSION", Optional: true}},
	Run:       func(c *Context) { c.Reply.Verbatim("txt", "Redis ver. "+c.version()+"\n") },
}
