package command

var memorySpec = &Spec{
	Name: "memory", Arity: -2,
	Group: "server", Since: "4.0.0", Summary: "Inspects memory usage.", Complexity: "Depends on the subcommand.",
	Subcommands: []*Spec{
		{
			Name: "memory|usage", Arity: -3, Flags: ReadOnly, Keys: subcommandKey("RO"),
			Group: "server", Since: "4.0.0", Summary: "Returns the number of bytes that a key and its value use.", Complexity: "O(1)",
			Arguments: []Argument{
				{Name: "key", Type: KeyArgument}, {Name: "count", Type: IntegerArgument, Token: "SAMPLES", Optional: true},
			},
			Run: memoryUsage,
		},
		{
			Name: "memory|stats", Arity: 2,
			Tips:  []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
			Group: "server", Since: "4.0.0", Summary: "Returns a breakdown of memory usage.", Complexity: "O(1)",
			Run: memoryStatistics,
		},
		{
			Name: "memory|doctor", Arity: 2,
			Tips:  []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
			Group: "server", Since: "4.0.0", Summary: "Reports problems with memory.",
			Complexity: "O(1)",
			Run:        memoryDoctor,
		},
		{
			Name: "memory|malloc-stats", Arity: 2,
			Tips:  []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
			Group: "server", Since: "4.0.0", Summary: "Reports that allocator statistics are not supported.",
			Complexity: "O(1)",
			Run:        func(c *Context) { c.Reply.BulkString("Stats not supported for the current allocator") },
		},
		{
			Name: "memory|purge", Arity: 2,
			Tips:  []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			Group: "server", Since: "4.0.0", Summary: "Returns free memory to the operating system.",
			Complexity: "O(1)",
			Run:        purgeMemory,
		},
		helpSpec("memory", "server", "4.0.0", 0),
	},
}

func purgeMemory(c *Context) {
	c.Server.PurgeMemory()
	c.ok()
}

// memoryUsage implements MEMORY USAGE. It neither touches the key nor deletes an expired one.
func memoryUsage(c *Context) {
	for args := c.Args[3:]; len(args) > 0; args = args[2:] {
		if !isWord(args[0], "samples") || len(args) < 2 {
			c.fail(errSyntax)
			return
		}
		samples, ok := c.integer(args[1])
		switch {
		case !ok:
			return
		case samples < 0:
			c.fail(errSyntax)
			return
		}
	}
	key := c.Args[2]
	c.hide(c.Slot, key)
	if _, found := c.Space.Lookup(c.Slot, key, c.Wall); !found {
		c.Reply.Null()
		return
	}
	c.Reply.Int(c.Space.Usage(c.Slot, key))
}
