package command

import (
	"strconv"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

const (
	errGroupNeedsKey Error = "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option " +
		"to create an empty stream automatically."
	errGroupExists Error = "BUSYGROUP Consumer Group name already exists"
	errEntriesRead Error = "ERR value for ENTRIESREAD must be positive or -1"
)

// noGroup returns the error of XGROUP and XINFO for an unknown group.
func noGroup(key, group []byte) error {
	return Error("NOGROUP No such consumer group '" + string(group) + "' for key name '" + string(key) + "'")
}

// noKeyOrGroup returns the error of XPENDING, XCLAIM and XAUTOCLAIM for an unknown key or group.
func noKeyOrGroup(key, group []byte) error {
	return Error("NOGROUP No such key '" + string(key) + "' or consumer group '" + string(group) + "'")
}

// groupOptions are the options of XGROUP CREATE and SETID.
type groupOptions struct {
	makeStream bool
	read       int64
}

func (c *Context) parseGroupOptions(args [][]byte, create bool) (o groupOptions, ok bool) {
	o.read = keyspace.UnknownRead
	for len(args) > 0 {
		switch {
		case create && isWord(args[0], "mkstream"):
			o.makeStream = true
			args = args[1:]
		case isWord(args[0], "entriesread") && len(args) > 1:
			if o.read, ok = c.integer(args[1]); !ok {
				return o, false
			}
			if o.read < 0 && o.read != keyspace.UnknownRead {
				c.fail(errEntriesRead)
				return o, false
			}
			args = args[2:]
		default:
			c.fail(wrongSubcommandSyntax(c.Args))
			return o, false
		}
	}
	return o, true
}

// findGroup returns the group that an XGROUP subcommand names, or writes an error reply.
func (c *Context) findGroup() (stream keyspace.StreamView, group keyspace.StreamGroup, ok bool) {
	stream, found, ok := c.findStream(c.Args[2])
	if !ok {
		return stream, group, false
	}
	if !found {
		c.fail(errGroupNeedsKey)
		return stream, group, false
	}
	if group, ok = groupNamed(stream, c.Args[3]); !ok {
		c.fail(noGroup(c.Args[2], c.Args[3]))
	}
	return stream, group, ok
}

func groupCreate(c *Context) {
	key, name := c.Args[2], c.Args[3]
	o, ok := c.parseGroupOptions(c.Args[5:], true)
	if !ok || !c.allowName(name) {
		return
	}
	stream, found, ok := c.findStream(key)
	if !ok {
		return
	}
	if !found && !o.makeStream {
		c.fail(errGroupNeedsKey)
		return
	}
	if len(c.Args) > 8 {
		c.fail(wrongSubcommandSyntax(c.Args))
		return
	}
	id := stream.LastID
	if string(c.Args[4]) != "$" {
		if id, ok = c.streamID(c.Args[4], 0); !ok {
			return
		}
	}
	if _, exists := groupNamed(stream, name); exists {
		c.fail(errGroupExists)
		return
	}
	change := c.beginStream()
	if !found {
		change.State(keyspace.StreamState{})
	}
	change.Group(name, id, min(o.read, int64(stream.Added)))
	c.applyStream(key, change)
	c.ok()
}

func groupSetID(c *Context) {
	o, ok := c.parseGroupOptions(c.Args[5:], false)
	if !ok {
		return
	}
	stream, _, ok := c.findGroup()
	if !ok {
		return
	}
	if len(c.Args) > 7 {
		c.fail(wrongSubcommandSyntax(c.Args))
		return
	}
	id := stream.LastID
	if string(c.Args[4]) != "$" {
		if id, ok = c.edgeID(c.Args[4], 0); !ok {
			return
		}
	}
	change := c.beginStream()
	change.Group(c.Args[3], id, min(o.read, int64(stream.Added)))
	c.applyStream(c.Args[2], change)
	c.ok()
}

func groupDestroy(c *Context) {
	key, name := c.Args[2], c.Args[3]
	stream, found, ok := c.findStream(key)
	if !ok {
		return
	}
	if !found {
		c.fail(errGroupNeedsKey)
		return
	}
	_, exists := groupNamed(stream, name)
	if exists {
		change := c.beginStream()
		change.RemoveGroup(name)
		c.applyStream(key, change)
	}
	c.writeBit(exists)
}

func groupCreateConsumer(c *Context) {
	_, group, ok := c.findGroup()
	if !ok || !c.allowName(c.Args[4]) {
		return
	}
	_, exists := group.Consumer(c.Args[4])
	if !exists {
		change := c.beginStream()
		change.Consumer(c.Args[3], c.Args[4], c.Wall, -1)
		c.applyStream(c.Args[2], change)
	}
	c.writeBit(!exists)
}

// groupDeleteConsumer first removes the consumer's pending entries, in several mutations if there
// are many.
func groupDeleteConsumer(c *Context) {
	key, name := c.Args[2], c.Args[3]
	_, group, ok := c.findGroup()
	if !ok {
		return
	}
	consumer, exists := group.Consumer(c.Args[4])
	if !exists || isReleased(consumer.Name) {
		c.Reply.Int(0)
		return
	}
	ids := make([]keyspace.StreamID, 0, consumer.PendingCount())
	for e := range consumer.Pending(keyspace.StreamID{}) {
		ids = append(ids, e.ID)
	}
	pending := len(ids)
	c.chargeElements(pending)
	c.acknowledge(key, name, ids)
	change := c.beginStream()
	change.RemoveConsumer(name, c.Args[4])
	c.applyStream(key, change)
	c.Reply.Int(int64(pending))
}

// acknowledge removes entries from a group's pending entries list.
func (c *Context) acknowledge(key, group []byte, ids []keyspace.StreamID) {
	for len(ids) > 0 {
		now := min(len(ids), c.mutationElements())
		change := c.beginStream()
		change.Acknowledge(group, ids[:now])
		c.applyStream(key, change)
		ids = ids[now:]
	}
}

// streamAcknowledge implements XACK.
func streamAcknowledge(c *Context) {
	stream, _, ok := c.findStream(c.Args[1])
	if !ok {
		return
	}
	group, found := groupNamed(stream, c.Args[2])
	if !found {
		c.Reply.Int(0)
		return
	}
	ids, ok := c.parseIDs(c.Args[3:])
	if !ok {
		return
	}
	ids = distinct(ids, func(id keyspace.StreamID) bool { _, pending := group.PendingEntry(id); return pending })
	c.acknowledge(c.Args[1], c.Args[2], ids)
	c.Reply.Int(int64(len(ids)))
}

// distinct filters ids in place. It keeps the first occurrence of each ID for which take is true.
func distinct(ids []keyspace.StreamID, take func(keyspace.StreamID) bool) []keyspace.StreamID {
	seen := newRepeatedIDs[bool](ids)
	taken := ids[:0]
	for _, id := range ids {
		if seen[id] || !take(id) {
			continue
		}
		taken = append(taken, id)
		seen.set(id, true)
	}
	return taken
}

// pendingRange holds the arguments of the extended form of XPENDING.
type pendingRange struct {
	idle, count int64
	from, to    keyspace.StreamID
	consumer    []byte // nil: all
}

func (c *Context) parsePendingRange() (r pendingRange, ok bool) {
	args := c.Args[3:]
	if len(args) < 3 || len(args) > 6 {
		c.fail(errSyntax)
		return r, false
	}
	if isWord(args[0], "idle") {
		if r.idle, ok = c.integer(args[1]); !ok {
			return r, false
		}
		if args = args[2:]; len(args) < 3 {
			c.fail(errSyntax)
			return r, false
		}
	}
	if r.count, ok = c.integer(args[2]); !ok {
		return r, false
	}
	if r.from, ok = c.startID(args[0]); !ok {
		return r, false
	}
	if r.to, ok = c.endID(args[1]); !ok {
		return r, false
	}
	if len(args) > 3 {
		r.consumer = args[3]
	}
	return r, true
}

// streamPending implements XPENDING.
func streamPending(c *Context) {
	var r pendingRange
	summary := len(c.Args) == 3
	if !summary {
		var ok bool
		if r, ok = c.parsePendingRange(); !ok {
			return
		}
	}
	stream, _, ok := c.readStream(c.Args[1])
	if !ok {
		return
	}
	group, found := groupNamed(stream, c.Args[2])
	switch {
	case !found:
		c.fail(noKeyOrGroup(c.Args[1], c.Args[2]))
	case summary:
		c.summarizePending(group)
	default:
		c.writePending(group, &r)
	}
}

func (c *Context) summarizePending(group keyspace.StreamGroup) {
	count := group.PendingCount()
	c.Reply.Array(4)
	c.Reply.Int(int64(count))
	if count == 0 {
		c.Reply.Null()
		c.Reply.Null()
		c.Reply.NullArray()
		return
	}
	for first := range group.Pending(keyspace.StreamID{}) {
		c.writeID(first.ID)
		break
	}
	c.writeID(group.LastPending())
	start, busy := c.Reply.Len(), 0
	for consumer := range consumersOf(group) {
		c.Work += scanWork
		if pending := consumer.PendingCount(); pending > 0 {
			c.Reply.Array(2)
			c.Reply.Bulk(consumer.Name)
			c.Reply.Bulk(strconv.AppendInt(c.scratch[:0], int64(pending), 10))
			busy++
		}
	}
	c.Reply.Insert(start, func() { c.Reply.Array(busy) })
}

func (c *Context) writePending(group keyspace.StreamGroup, r *pendingRange) {
	start, count := c.Reply.Len(), 0
	write := func(e keyspace.PendingEntry) (more bool) {
		c.Work += scanWork
		if e.ID.Compare(r.to) > 0 {
			return false
		}
		idle := max(0, c.Wall-e.Delivered)
		if isReleased(e.Consumer) {
			e.Consumer, idle = []byte{}, -1
		} else if r.idle != 0 && c.Wall-e.Delivered < r.idle {
			return true
		}
		c.Reply.Array(4)
		c.writeID(e.ID)
		c.Reply.Bulk(e.Consumer)
		c.Reply.Int(idle)
		c.Reply.Int(int64(e.Deliveries))
		count++
		return int64(count) < r.count
	}
	switch {
	case r.count <= 0:
	case r.consumer == nil:
		group.Pending(r.from)(write)
	case !isReleased(r.consumer):
		if consumer, found := group.Consumer(r.consumer); found {
			consumer.Pending(r.from)(write)
		}
	}
	c.Reply.Insert(start, func() { c.Reply.Array(count) })
}
