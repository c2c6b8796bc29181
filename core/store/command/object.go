package command

import "github.com/ember-cluster/ember/core/store/keyspace"

var objectSpec = &Spec{
	Name: "object", Arity: -2,
	Group: "generic", Since: "2.2.3", Summary: "Inspects how values are stored.", Complexity: "Depends on the subcommand.",
	Subcommands: []*Spec{
		{
			Name: "object|encoding", Arity: 3, Flags: ReadOnly, Categories: KeyspaceCategory, Keys: subcommandKey("RO"),
			Tips:  []string{"nondeterministic_output"},
			Group: "generic", Since: "2.2.3", Summary: "Returns the encoding of a key's value.", Complexity: "O(1)",
			Arguments: []Argument{{Name: "key", Type: KeyArgument}},
			NoTouch:   true,
			Run:       objectEncoding,
		},
		{
			Name: "object|freq", Arity: 3, Flags: ReadOnly, Categories: KeyspaceCategory, Keys: subcommandKey("RO"),
			Tips:  []string{"nondeterministic_output"},
			Group: "generic", Since: "4.0.0", Summary: "Returns a key's logarithmic access counter; requires an LFU policy.", Complexity: "O(1)",
			Arguments: []Argument{{Name: "key", Type: KeyArgument}},
			NoTouch:   true,
			Run:       objectFrequency,
		},
		{
			Name: "object|idletime", Arity: 3, Flags: ReadOnly, Categories: KeyspaceCategory, Keys: subcommandKey("RO"),
			Tips:  []string{"nondeterministic_output"},
			Group: "generic", Since: "2.2.3", Summary: "Returns the seconds since a key was last accessed; requires a non-LFU policy.",
			Complexity: "O(1)",
			Arguments:  []Argument{{Name: "key", Type: KeyArgument}},
			NoTouch:    true,
			Run:        objectIdleTime,
		},
		{
			Name: "object|refcount", Arity: 3, Flags: ReadOnly, Categories: KeyspaceCategory, Keys: subcommandKey("RO"),
			Tips:  []string{"nondeterministic_output"},
			Group: "generic", Since: "2.2.3", Summary: "Returns the reference count of a key's value.",
			Complexity: "O(1)",
			Arguments:  []Argument{{Name: "key", Type: KeyArgument}},
			NoTouch:    true,
			Run:        objectReferences,
		},
		helpSpec("object", "generic", "6.2.0", KeyspaceCategory),
	},
}

const (
	errNoFrequency Error = "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that " +
		"when switching between policies at runtime LRU and LFU data will take some time to adjust."
	errNoIdleTime Error = "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that " +
		"when switching between policies at runtime LRU and LFU data will take some time to adjust."
)

const (
	// maxEmbedded is the longest string for which Redis uses the embstr encoding.
	maxEmbedded = 44
	// Redis shares the integers below sharedIntegers, and reports sharedReferences for them.
	sharedIntegers   = 10000
	sharedReferences = 1<<31 - 1
)

// readObject returns the value of a subcommand's key, or writes null.
func (c *Context) readObject() (keyspace.Value, bool) {
	c.SetEvent(eventUnnamed) // OBJECT does not publish keymiss
	value, found := c.read(c.Args[2])
	if !found {
		c.Reply.Null()
	}
	return value, found
}

func objectEncoding(c *Context) {
	if value, found := c.readObject(); found {
		c.Reply.BulkString(c.encodingOf(value))
	}
}

// encodingOf returns the encoding that Redis would use. A string that was modified in place stays
// raw.
func (c *Context) encodingOf(value keyspace.Value) string {
	if value.Type() != keyspace.String {
		return c.encodingNameOf(value)
	}
	_, isInteger := value.Integer()
	switch {
	case value.Grown():
		return "raw"
	case isInteger:
		return "int"
	case value.Len() <= maxEmbedded:
		return "embstr"
	}
	return "raw"
}

func objectFrequency(c *Context) {
	value, found := c.readObject()
	switch {
	case !found:
	case c.Settings.Eviction.Policy.ByFrequency():
		c.Reply.Int(c.Space.Frequency(value))
	default:
		c.fail(errNoFrequency)
	}
}

func objectIdleTime(c *Context) {
	value, found := c.readObject()
	switch {
	case !found:
	case c.Settings.Eviction.Policy.ByFrequency():
		c.fail(errNoIdleTime)
	default:
		c.Reply.Int(c.Space.Idle(value))
	}
}

// objectReferences replies as Redis would. Redis does not share integers under an LRU or LFU
// policy, because each key then needs its own access data.
func objectReferences(c *Context) {
	value, found := c.readObject()
	if !found {
		return
	}
	if value.Type() != keyspace.String {
		c.Reply.Int(1)
		return
	}
	shared := c.Settings.MaxMemory == 0 || !c.Settings.Eviction.Policy.ByUse()
	if number, ok := value.Integer(); shared && ok && !value.Grown() && number >= 0 && number < sharedIntegers {
		c.Reply.Int(sharedReferences)
		return
	}
	c.Reply.Int(1)
}
