package command

// trimArguments document the options of XADD and XTRIM that trim a stream.
var trimArguments = []Argument{
	{Name: "strategy", Type: OneOf, Arguments: []Argument{token("MAXLEN", ""), token("MINID", "6.2.0")}},
	{Name: "operator", Type: OneOf, Optional: true, Arguments: []Argument{
		{Name: "equal", Type: TokenArgument, Token: "="}, {Name: "approximately", Type: TokenArgument, Token: "~"},
	}},
	{Name: "threshold", Type: StringArgument},
	{Name: "count", Type: IntegerArgument, Token: "LIMIT", Since: "6.2.0", Optional: true},
}

// streamsArguments document STREAMS of XREAD and XREADGROUP.
var streamsArguments = Argument{Name: "streams", Type: Block, Token: "STREAMS", Arguments: []Argument{
	{Name: "key", Type: KeyArgument, Multiple: true},
	{Name: "id", Type: StringArgument, Multiple: true},
}}

// streamsKeys returns the KeySpec of those commands, for a STREAMS keyword at or after from.
func streamsKeys(from int) KeySpec {
	return KeySpec{First: from, Last: -1, Step: 1, Limit: 2, Flags: "RO access", Keyword: "STREAMS"}
}

var (
	idArgument       = Argument{Name: "id", Type: StringArgument}
	groupArgument    = Argument{Name: "group", Type: StringArgument}
	consumerArgument = Argument{Name: "consumer", Type: StringArgument}
	countArgument    = Argument{Name: "count", Type: IntegerArgument, Token: "COUNT", Optional: true}
)

var streamSpecs = []*Spec{
	deleteEntriesSpec, acknowledgeAndDeleteSpec, releaseSpec, configureStreamSpec, recordAddSpec,
	{
		Name: "xadd", Arity: -5, Flags: Write | DenyOOM | Fast, Categories: StreamCategory,
		Keys:  KeySpec{First: 1, Last: 1, Step: 1, Flags: "RW update", Notes: "UPDATE instead of INSERT because of the optional trimming feature"},
		Tips:  []string{"nondeterministic_output"},
		Group: "stream", Since: "5.0.0", Summary: "Adds an entry to a stream and returns its ID.",
		Complexity: "O(1) to add an entry, O(N) for N entries that are trimmed",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "nomkstream", Type: TokenArgument, Token: "NOMKSTREAM", Since: "6.2.0", Optional: true},
			policyArgument, idempotenceArgument,
			{Name: "trim", Type: Block, Optional: true, Arguments: trimArguments},
			{Name: "id-selector", Type: OneOf, Arguments: []Argument{{Name: "auto-id", Type: TokenArgument, Token: "*"}, idArgument}},
			{Name: "data", Type: Block, Multiple: true, Arguments: []Argument{
				{Name: "field", Type: StringArgument}, {Name: "value", Type: StringArgument},
			}},
		},
		Run: streamAdd,
	},
	{
		Name: "xtrim", Arity: -4, Flags: Write, Categories: StreamCategory, Keys: oneKey("RW delete"),
		Tips:  []string{"nondeterministic_output"},
		Group: "stream", Since: "5.0.0", Summary: "Removes the oldest entries of a stream, and returns how many.",
		Complexity: "O(N) in the number of entries that are removed",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "trim", Type: Block, Arguments: trimArguments}, policyArgument},
		Run:        streamTrim,
	},
	{
		Name: "xdel", Arity: -3, Flags: Write | Fast, Categories: StreamCategory, Keys: oneKey("RW delete"),
		Group: "stream", Since: "5.0.0", Summary: "Removes entries from a stream, and returns how many existed.",
		Complexity: "O(log(N)) for each entry",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "id", Type: StringArgument, Multiple: true}},
		Run:        streamDelete,
	},
	{
		Name: "xlen", Arity: 2, Flags: ReadOnly | Fast, Categories: StreamCategory, Keys: oneKey("RO"),
		Group: "stream", Since: "5.0.0", Summary: "Returns the number of entries of a stream.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}},
		Run:       streamLength,
	},
	{
		Name: "xrange", Arity: -4, Flags: ReadOnly, Categories: StreamCategory, Keys: oneKey("RO access"),
		Group: "stream", Since: "5.0.0", Summary: "Returns the entries of a stream in a range of IDs.",
		Complexity: "O(log(N)+M) for M entries that are returned",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument}, {Name: "start", Type: StringArgument}, {Name: "end", Type: StringArgument}, countArgument,
		},
		Run: func(c *Context) { c.streamRange(false) },
	},
	{
		Name: "xrevrange", Arity: -4, Flags: ReadOnly, Categories: StreamCategory, Keys: oneKey("RO access"),
		Group: "stream", Since: "5.0.0", Summary: "Returns the entries of a stream in a range of IDs, in reverse order.",
		Complexity: "O(log(N)+M) for M entries that are returned",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument}, {Name: "end", Type: StringArgument}, {Name: "start", Type: StringArgument}, countArgument,
		},
		Run: func(c *Context) { c.streamRange(true) },
	},
	{
		Name: "xsetid", Arity: -3, Flags: Write | DenyOOM | Fast, Categories: StreamCategory, Keys: oneKey("RW update"),
		Group: "stream", Since: "5.0.0", Summary: "Sets the last generated ID of a stream.", Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument}, {Name: "last-id", Type: StringArgument},
			{Name: "entries-added", Type: IntegerArgument, Token: "ENTRIESADDED", Since: "7.0.0", Optional: true},
			{Name: "max-deleted-id", Type: StringArgument, Token: "MAXDELETEDID", Since: "7.0.0", Optional: true},
		},
		Run: streamSetID,
	},
	{
		Name: "xread", Arity: -4, Flags: ReadOnly | Blocking, Categories: StreamCategory, Keys: streamsKeys(1), FindKeys: streamKeys,
		Group: "stream", Since: "5.0.0", Summary: "Returns the entries of streams after given IDs, and optionally blocks until there are any.",
		Complexity: "O(log(N)+M) for M entries that are returned",
		Arguments: []Argument{
			countArgument,
			{Name: "milliseconds", Type: IntegerArgument, Token: "BLOCK", Optional: true},
			streamsArguments,
		},
		Run: readStreams,
	},
	{
		Name: "xreadgroup", Arity: -7, Flags: Write | Blocking, Categories: StreamCategory, Keys: streamsKeys(4), FindKeys: streamKeys,
		Group: "stream", Since: "5.0.0", Summary: "Reads stream entries for a consumer in a group, and optionally blocks until there are any.",
		Complexity: "O(log(N)+M) for M entries that are returned",
		Arguments: []Argument{
			{Name: "group-block", Type: Block, Token: "GROUP", Arguments: []Argument{groupArgument, consumerArgument}},
			countArgument,
			{Name: "milliseconds", Type: IntegerArgument, Token: "BLOCK", Optional: true},
			{Name: "min-idle-time", Type: IntegerArgument, Token: "CLAIM", Since: "8.4.0", Optional: true},
			{Name: "noack", Type: TokenArgument, Token: "NOACK", Optional: true},
			streamsArguments,
		},
		Run: readStreams,
	},
	{
		Name: "xack", Arity: -4, Flags: Write | Fast, Categories: StreamCategory, Keys: oneKey("RW update"),
		Group: "stream", Since: "5.0.0", Summary: "Acknowledges entries, and returns how many were pending.",
		Complexity: "O(log(N)) for each entry",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, groupArgument, {Name: "id", Type: StringArgument, Multiple: true}},
		Run:        streamAcknowledge,
	},
	{
		Name: "xpending", Arity: -3, Flags: ReadOnly, Categories: StreamCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output"},
		Group: "stream", Since: "5.0.0", Summary: "Returns a group's entries that were delivered but not acknowledged.",
		Complexity: "O(log(N)+M) for M entries that are returned, or looked at if IDLE is given; O(C) for C consumers without a range",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument}, groupArgument,
			{Name: "filters", Type: Block, Optional: true, Arguments: []Argument{
				{Name: "min-idle-time", Type: IntegerArgument, Token: "IDLE", Since: "6.2.0", Optional: true},
				{Name: "start", Type: StringArgument}, {Name: "end", Type: StringArgument}, {Name: "count", Type: IntegerArgument},
				{Name: "consumer", Type: StringArgument, Optional: true},
			}},
		},
		Run: streamPending,
	},
	{
		Name: "xclaim", Arity: -6, Flags: Write | Fast, Categories: StreamCategory, Keys: oneKey("RW update"),
		Tips:  []string{"nondeterministic_output"},
		Group: "stream", Since: "5.0.0", Summary: "Transfers pending entries to a consumer.", Complexity: "O(log(N)) for each entry",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument}, groupArgument, consumerArgument, {Name: "min-idle-time", Type: StringArgument},
			{Name: "id", Type: StringArgument, Multiple: true},
			{Name: "ms", Type: IntegerArgument, Token: "IDLE", Optional: true},
			{Name: "unix-time-milliseconds", Type: TimeArgument, Token: "TIME", Optional: true},
			{Name: "count", Type: IntegerArgument, Token: "RETRYCOUNT", Optional: true},
			{Name: "force", Type: TokenArgument, Token: "FORCE", Optional: true},
			{Name: "justid", Type: TokenArgument, Token: "JUSTID", Optional: true},
			{Name: "lastid", Type: StringArgument, Token: "LASTID", Optional: true},
		},
		Run: streamClaim,
	},
	{
		Name: "xautoclaim", Arity: -6, Flags: Write | Fast, Categories: StreamCategory, Keys: oneKey("RW delete"),
		Tips:  []string{"nondeterministic_output"},
		Group: "stream", Since: "6.2.0", Summary: "Transfers idle pending entries to a consumer.",
		Complexity: "O(log(N)+M) for M pending entries that are looked at",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument}, groupArgument, consumerArgument, {Name: "min-idle-time", Type: StringArgument},
			{Name: "start", Type: StringArgument}, countArgument,
			{Name: "justid", Type: TokenArgument, Token: "JUSTID", Optional: true},
		},
		Run: streamAutoClaim,
	},
	{
		Name: "xgroup", Arity: -2,
		Group: "stream", Since: "5.0.0", Summary: "Manages consumer groups.", Complexity: "Depends on the subcommand.",
		Subcommands: groupSpecs,
	},
	{
		Name: "xinfo", Arity: -2,
		Group: "stream", Since: "5.0.0", Summary: "Inspects streams and consumer groups.", Complexity: "Depends on the subcommand.",
		Subcommands: []*Spec{
			{
				Name: "xinfo|stream", Arity: -3, Flags: ReadOnly, Categories: StreamCategory, Keys: subcommandKey("RO access"),
				Group: "stream", Since: "5.0.0", Summary: "Describes a stream.", Complexity: "O(1)",
				Arguments: []Argument{
					{Name: "key", Type: KeyArgument},
					{Name: "full-block", Type: Block, Optional: true, Arguments: []Argument{{Name: "full", Type: TokenArgument, Token: "FULL"}, countArgument}},
				},
				Run: streamInfo,
			},
			{
				Name: "xinfo|groups", Arity: 3, Flags: ReadOnly, Categories: StreamCategory, Keys: subcommandKey("RO access"),
				Group: "stream", Since: "5.0.0", Summary: "Describes the groups of a stream.", Complexity: "O(N) in the number of groups",
				Arguments: []Argument{{Name: "key", Type: KeyArgument}},
				Run:       streamGroupsInfo,
			},
			{
				Name: "xinfo|consumers", Arity: 4, Flags: ReadOnly, Categories: StreamCategory, Keys: subcommandKey("RO access"),
				Tips:  []string{"nondeterministic_output"},
				Group: "stream", Since: "5.0.0", Summary: "Describes the consumers of a group.", Complexity: "O(N) in the number of consumers",
				Arguments: []Argument{{Name: "key", Type: KeyArgument}, groupArgument},
				Run:       streamConsumersInfo,
			},
			helpSpec("xinfo", "stream", "5.0.0", StreamCategory),
		},
	},
}

// groupSpecs are the subcommands of XGROUP.
var groupSpecs = []*Spec{
	{
		Name: "xgroup|create", Arity: -5, Flags: Write | DenyOOM, Categories: StreamCategory, Keys: subcommandKey("RW insert"),
		Group: "stream", Since: "5.0.0", Summary: "Creates a consumer group that starts reading after an ID.", Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument}, groupArgument, groupStart,
			{Name: "mkstream", Type: TokenArgument, Token: "MKSTREAM", Optional: true},
			{Name: "entries-read", Type: IntegerArgument, Token: "ENTRIESREAD", Since: "7.0.0", Optional: true},
		},
		Run: groupCreate,
	},
	{
		Name: "xgroup|setid", Arity: -5, Flags: Write, Categories: StreamCategory, Keys: subcommandKey("RW update"),
		Group: "stream", Since: "5.0.0", Summary: "Sets the last delivered ID of a group.", Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument}, groupArgument, groupStart,
			{Name: "entries-read", Type: IntegerArgument, Token: "ENTRIESREAD", Since: "7.0.0", Optional: true},
		},
		Run: groupSetID,
	},
	{
		Name: "xgroup|destroy", Arity: 4, Flags: Write, Categories: StreamCategory, Keys: subcommandKey("RW delete"),
		Group: "stream", Since: "5.0.0", Summary: "Deletes a group with its consumers and pending entries.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}, groupArgument},
		Run:       groupDestroy,
	},
	{
		Name: "xgroup|createconsumer", Arity: 5, Flags: Write | DenyOOM, Categories: StreamCategory, Keys: subcommandKey("RW insert"),
		Group: "stream", Since: "6.2.0", Summary: "Adds a consumer to a group.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}, groupArgument, consumerArgument},
		Run:       groupCreateConsumer,
	},
	{
		Name: "xgroup|delconsumer", Arity: 5, Flags: Write, Categories: StreamCategory, Keys: subcommandKey("RW delete"),
		Group: "stream", Since: "5.0.0", Summary: "Removes a consumer from a group, and returns how many entries were pending for it.",
		Complexity: "O(N) in the number of entries that were pending",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, groupArgument, consumerArgument},
		Run:        groupDeleteConsumer,
	},
	helpSpec("xgroup", "stream", "5.0.0", StreamCategory),
}

var groupStart = Argument{Name: "id-selector", Type: OneOf, Arguments: []Argument{idArgument, {Name: "new-id", Type: TokenArgument, Token: "$"}}}
