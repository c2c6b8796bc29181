package command

import (
	"cmp"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

var renameSpecs = []*Spec{
	{
		Name: "rename", Arity: 3, Flags: Write, Categories: KeyspaceCategory,
		Keys:     KeySpec{First: 1, Last: 2, Step: 1},
		KeyParts: []KeySpec{oneKey("RW access delete"), {First: 2, Last: 2, Step: 1, Flags: "OW update"}},
		Group:    "generic", Since: "1.0.0", Summary: "Renames a key, overwriting the destination.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}, {Name: "newkey", Type: KeyArgument, KeySpec: 1}},
		Run: func(c *Context) {
			if renamed, ok := c.rename(true); ok && renamed {
				c.ok()
			}
		},
	},
	{
		Name: "renamenx", Arity: 3, Flags: Write | Fast, Categories: KeyspaceCategory,
		Keys:     KeySpec{First: 1, Last: 2, Step: 1},
		KeyParts: []KeySpec{oneKey("RW access delete"), {First: 2, Last: 2, Step: 1, Flags: "OW insert"}},
		Group:    "generic", Since: "1.0.0", Summary: "Renames a key if the new name does not exist.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}, {Name: "newkey", Type: KeyArgument, KeySpec: 1}},
		Run: func(c *Context) {
			if renamed, ok := c.rename(false); ok {
				c.writeBit(renamed)
			}
		},
	},
	{
		Name: "copy", Arity: -3, Flags: Write | DenyOOM, Event: "copy_to", Categories: KeyspaceCategory,
		Keys:     KeySpec{First: 1, Last: 2, Step: 1},
		KeyParts: []KeySpec{oneKey("RO access"), {First: 2, Last: 2, Step: 1, Flags: "OW update"}},
		Group:    "generic", Since: "6.2.0", Summary: "Copies a key with its value and expiry.",
		Complexity: "O(N) in the length of the value",
		Arguments: []Argument{
			{Name: "source", Type: KeyArgument},
			{Name: "destination", Type: KeyArgument, KeySpec: 1},
			{Name: "destination-db", Type: IntegerArgument, Token: "DB", Optional: true},
			{Name: "replace", Type: TokenArgument, Token: "REPLACE", Optional: true},
		},
		Run: copyKey,
	},
	{
		Name: "move", Arity: 3, Flags: Write | Fast, Categories: KeyspaceCategory, Keys: oneKey("RW access update"),
		Group: "generic", Since: "1.0.0", Summary: "Moves a key to another database, in standalone mode.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "db", Type: IntegerArgument}},
		Run:        moveKey,
	},
	{
		Name: "swapdb", Arity: 3, Flags: Write | Fast, Categories: KeyspaceCategory | DangerousCategory,
		Group: "server", Since: "4.0.0", Summary: "Swaps two databases, in standalone mode.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "index1", Type: IntegerArgument}, {Name: "index2", Type: IntegerArgument}},
		Run:       swapDatabases,
	},
}

const (
	errNoKey         Error = "ERR no such key"
	errSameObject    Error = "ERR source and destination objects are the same"
	errDatabaseIndex Error = "ERR DB index is out of range"
	errCopyDatabase  Error = "ERR Copying to another database is not allowed in cluster mode"
	errMove          Error = "ERR MOVE is not allowed in cluster mode"
	errSwapDatabases Error = "ERR SWAPDB is not allowed in cluster mode"
)

// databases is Redis's default number of databases. A cluster uses only the first, but COPY has
// different errors for an index that is out of range and one that is not allowed.
const databases = 16

// rename renames the first key to the second. renamed is false if the new name exists and replace
// is not set. ok is false after an error reply.
func (c *Context) rename(replace bool) (renamed, ok bool) {
	key, name := c.Args[1], c.Args[2]
	if _, found := c.find(key); !found {
		c.fail(errNoKey)
		return false, false
	}
	c.touch(key)
	value, _ := c.find(key) // includes that touch, which the new name inherits
	if string(key) == string(name) {
		return replace, true
	}
	if value.Type() != keyspace.String || value.Len() > maxCopiedString {
		return c.renameInPlace(key, name, value.Type(), replace), true
	}
	c.SetEvent(eventUnnamed)
	c.chargeValue(value) // a string is copied
	expireAt := value.ExpireAt()
	text := value.Append(c.encoded) // copy, because looking up name may invalidate value
	c.keepEncoded(text)
	old, taken := c.find(name)
	if taken && !replace {
		return false, true
	}
	oldType := old.Type()
	c.set(name, text, expireAt)
	c.Space.CopyAccess(c.Slot, name, value)
	c.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: c.Slot, Key: key})
	c.addRenameEvents(key, name)
	if taken {
		c.addOverwriteEvents(name, oldType, keyspace.String)
	}
	return true, true
}

// addRenameEvents records the events of a rename. Redis treats the new name as a new key, even if
// it existed.
func (c *Context) addRenameEvents(key, name []byte) {
	c.addEvent(eventCreated, name)
	c.addEvent("rename_from", key)
	c.addEvent("rename_to", name)
}

// maxCopiedString is the length of the longest string that RENAME and COPY log as a Set.
const maxCopiedString = 256

// renameInPlace renames a key in constant time. It reports false if the new name exists and replace
// is not set.
func (c *Context) renameInPlace(key, name []byte, kind keyspace.Type, replace bool) bool {
	c.SetEvent(eventUnnamed)
	old, taken := c.find(name)
	oldType := old.Type()
	if taken {
		if !replace {
			return false
		}
		c.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: c.Slot, Key: name})
	}
	c.Apply(keyspace.Mutation{Kind: keyspace.Rename, Slot: c.Slot, Key: key, Value: name})
	c.addRenameEvents(key, name)
	if taken {
		c.addOverwriteEvents(name, oldType, kind)
	}
	return true
}

// parseCopyOptions parses the options of COPY, or writes an error reply.
func (c *Context) parseCopyOptions(args [][]byte) (replace bool, target int, ok bool) {
	database := int32(c.Session.Database)
	for i := 0; i < len(args); i++ {
		switch {
		case isWord(args[i], "replace"):
			replace = true
		case isWord(args[i], "db") && i+1 < len(args):
			i++
			if database, ok = c.integer32(args[i]); !ok {
				return false, 0, false
			}
			if database < 0 || int(database) >= cmp.Or(c.Databases, databases) {
				c.fail(errDatabaseIndex)
				return false, 0, false
			}
		default:
			c.fail(errSyntax)
			return false, 0, false
		}
	}
	if database != 0 && !c.standalone() {
		c.fail(errCopyDatabase)
		return false, 0, false
	}
	return replace, int(database), true
}

func copyKey(c *Context) {
	key, name := c.Args[1], c.Args[2]
	replace, database, ok := c.parseCopyOptions(c.Args[3:])
	switch {
	case !ok:
		return
	case database != c.Session.Database:
		c.copyKeyTo(database, replace)
		return
	case string(key) == string(name):
		c.fail(errSameObject)
		return
	}
	if _, found := c.read(key); !found {
		c.Reply.Int(0)
		return
	}
	if _, taken := c.find(name); taken && !replace {
		c.Reply.Int(0)
		return
	}
	// looked up last, because looking up the destination may change the Space
	value, _ := c.find(key)
	c.chargeValue(value)
	switch {
	case value.Type() != keyspace.String:
		c.Apply(keyspace.Mutation{Kind: keyspace.Copy, Slot: c.Slot, Key: key, Value: name})
	case value.Len() > maxCopiedString:
		c.applyDirected(keyspace.Copy, key, c.Slot, name)
	default:
		text := value.Append(c.encoded)
		c.set(name, text, value.ExpireAt())
		c.keepEncoded(text)
	}
	c.Reply.Int(1)
}

// applyDirected applies a Rename or Copy of key to a name in the given slot.
func (c *Context) applyDirected(kind keyspace.MutationKind, key []byte, to slots.Slot, name []byte) {
	c.mutation = keyspace.Mutation{Kind: kind, Slot: c.Slot, Key: key, Value: name}
	c.mutation.SetDestination(to)
	c.applyMutation()
	c.mutation = keyspace.Mutation{}
}
