package command

import (
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
)

// restoreArguments document RESTORE and RESTORE-ASKING.
var restoreArguments = []Argument{
	{Name: "key", Type: KeyArgument},
	{Name: "ttl", Type: IntegerArgument},
	{Name: "serialized-value", Type: StringArgument},
	{Name: "replace", Type: TokenArgument, Token: "REPLACE", Since: "3.0.0", Optional: true},
	{Name: "absttl", Type: TokenArgument, Token: "ABSTTL", Since: "5.0.0", Optional: true},
	{Name: "seconds", Type: IntegerArgument, Token: "IDLETIME", Since: "5.0.0", Optional: true},
	{Name: "frequency", Type: IntegerArgument, Token: "FREQ", Since: "5.0.0", Optional: true},
}

var dumpSpecs = []*Spec{
	{
		Name: "dump", Arity: 2, Flags: ReadOnly, Categories: KeyspaceCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output"},
		Group: "generic", Since: "2.6.0", Summary: "Returns a key's value serialized for RESTORE.",
		Complexity: "O(N) in the length of the value",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}},
		Run:        dump,
	},
	{
		Name: "restore", Arity: -4, Flags: Write | DenyOOM, Categories: KeyspaceCategory | DangerousCategory,
		Keys:  oneKey("OW update"),
		Group: "generic", Since: "2.6.0", Summary: "Creates a key from the output of DUMP.",
		Complexity: "O(N) in the length of the value",
		Arguments:  restoreArguments,
		Run:        restore,
	},
	{
		Name: "restore-asking", Arity: -4, Flags: Write | DenyOOM | Asking, Categories: KeyspaceCategory | DangerousCategory,
		Keys:  oneKey("OW update"),
		Group: "server", Since: "3.0.0", Summary: "Like RESTORE, but for a slot that is being imported.",
		Complexity: "O(N) in the length of the value",
		Internal:   true,
		Event:      "restore",
		Arguments:  restoreArguments,
		Run:        restore,
	},
}

const (
	errPayload          Error = "ERR DUMP payload version or checksum are wrong"
	errDataFormat       Error = "ERR Bad data format"
	errBusyKey          Error = "BUSYKEY Target key name already exists."
	errNegativeIdleTime Error = "ERR Invalid IDLETIME value, must be >= 0"
	errFrequencyRange   Error = "ERR Invalid FREQ value, must be >= 0 and <= 255"
	errNegativeTTL      Error = "ERR Invalid TTL value, must be >= 0"
)

func dump(c *Context) {
	value, found := c.read(c.Args[1])
	if !found {
		c.Reply.Null()
		return
	}
	c.chargeValue(value) // compression can make the reply much shorter
	payload := c.appendPayload(c.encoded, value)
	c.keepEncoded(payload)
	isKept := cap(c.encoded) == cap(payload)
	if !isKept && c.Reply == c.Unmuted {
		c.Server.AttachBulk(payload)
	} else {
		c.Reply.Bulk(payload)
	}
}

// appendPayload appends the payload of a value to an empty dst, in the format that the settings
// select.
func (c *Context) appendPayload(dst []byte, value keyspace.Value) []byte {
	c.encoder.Wall, c.encoder.Format = c.Wall, rdb.Format(c.Settings.DumpFormat)
	return c.encoder.AppendPayload(dst, value)
}

// restoreOptions are the options of RESTORE.
type restoreOptions struct {
	replace, absolute bool
	// idle and frequency are set if IDLETIME or FREQ is given.
	idle, frequency bool
	// seconds and counter are the values of IDLETIME and FREQ.
	seconds, counter int64
}

// restoreOptions parses the options, or writes an error reply.
func (c *Context) restoreOptions(args [][]byte) (o restoreOptions, ok bool) {
	for i := 0; i < len(args); i++ {
		switch word := args[i]; {
		case isWord(word, "replace"):
			o.replace = true
		case isWord(word, "absttl"):
			o.absolute = true
		case isWord(word, "idletime") && i+1 < len(args) && !o.frequency:
			i++
			seconds, ok := c.integer(args[i])
			if !ok {
				return o, false
			}
			if seconds < 0 {
				c.fail(errNegativeIdleTime)
				return o, false
			}
			o.idle, o.seconds = true, seconds
		case isWord(word, "freq") && i+1 < len(args) && !o.idle:
			i++
			frequency, ok := c.integer(args[i])
			if !ok {
				return o, false
			}
			if frequency < 0 || frequency > 255 {
				c.fail(errFrequencyRange)
				return o, false
			}
			o.frequency, o.counter = true, frequency
		default:
			c.fail(errSyntax)
			return o, false
		}
	}
	return o, true
}

// restore implements RESTORE. If the expiry time has passed, it succeeds and leaves the key absent.
func restore(c *Context) {
	key := c.Args[1]
	options, ok := c.restoreOptions(c.Args[4:])
	if !ok {
		return
	}
	_, found := c.find(key)
	if found && !options.replace {
		c.fail(errBusyKey)
		return
	}
	expireAt, ok := c.restoreExpiry(options.absolute)
	if !ok {
		return
	}
	value, err := c.decoder.Decode(c.Space, c.Args[3])
	switch err {
	case nil:
	case rdb.ErrFooter:
		c.fail(errPayload)
		return
	default:
		c.fail(errDataFormat)
		return
	}
	switch {
	case expireAt == 0 || expireAt > c.Wall:
		c.restoreValue(key, &value, expireAt, found)
		c.restoreAccess(key, options)
	case found:
		c.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: c.Slot, Key: key})
	}
	c.ok()
}

// restoreAccess applies IDLETIME or FREQ, if the eviction policy tracks that.
func (c *Context) restoreAccess(key []byte, o restoreOptions) {
	switch byFrequency := c.Settings.Eviction.Policy.ByFrequency(); {
	case o.idle && !byFrequency:
		c.Space.SetIdle(c.Slot, key, o.seconds)
	case o.frequency && byFrequency:
		c.Space.SetFrequency(c.Slot, key, o.counter)
	}
}

// restoreExpiry returns the expiry time, or 0 for none, or writes an error reply.
func (c *Context) restoreExpiry(absolute bool) (expireAt int64, ok bool) {
	ttl, ok := c.integer(c.Args[2])
	switch {
	case !ok:
		return 0, false
	case ttl < 0:
		c.fail(errNegativeTTL)
		return 0, false
	case ttl == 0 || absolute:
		return ttl, true
	}
	return ttl + c.Wall, true // an overflow wraps to a time in the past, as in Redis
}

// restoreValue stores value under key, replacing any existing value.
func (c *Context) restoreValue(key []byte, value *rdb.Value, expireAt int64, found bool) {
	c.chargeBytes(len(value.Text))
	for _, element := range value.Elements {
		c.chargeLookups(element, 1)
	}
	for _, change := range value.Changes {
		c.chargeBytes(len(change))
	}
	if value.Kind == keyspace.String {
		c.mutation = keyspace.Mutation{Kind: keyspace.Set, Slot: c.Slot, Key: key, Value: value.Text, ExpireAt: expireAt}
		if len(value.Text) > len(c.Args[3]) { // decompressed, so not part of the payload
			c.applyDropping()
		} else {
			c.applyMutation()
		}
		return
	}
	if found {
		before := c.SetEvent(eventReplaced)
		c.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: c.Slot, Key: key})
		c.SetEvent(before)
	}
	switch {
	case value.Kind == keyspace.Stream:
		for _, change := range value.Changes {
			if len(change) > 0 {
				c.Apply(keyspace.Mutation{Kind: keyspace.ChangeStream, Slot: c.Slot, Key: key, Value: c.applyExcess(key, change)})
			}
		}
	case len(value.Elements) == 0:
		c.chargeElements(value.EachInsert(keyspace.Mutation{Slot: c.Slot, Key: key}, func(e *keyspace.Mutation) {
			c.chargeBytes(len(e.Value))
			c.Apply(*e)
		}))
		if value.Kind != keyspace.List {
			c.recordEncoding(key, nil)
		}
	case value.Kind == keyspace.List:
		c.insertElements(key, 0, value.Elements)
	case value.Kind == keyspace.SortedSet:
		c.addMembers(key, value.Elements, value.Scores)
	default:
		c.addElements(key, value.Kind, value.Elements)
		value.EachFieldTimes(keyspace.Mutation{Slot: c.Slot, Key: key}, func(e *keyspace.Mutation) { c.Apply(*e) })
	}
	if expireAt != 0 {
		c.Apply(keyspace.Mutation{Kind: keyspace.ExpireAt, Slot: c.Slot, Key: key, ExpireAt: expireAt})
	}
}
