package command

import (
	"iter"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// defaultInfoCount is the default COUNT of XINFO STREAM FULL.
const defaultInfoCount = 10

// readInfo returns the stream that an XINFO subcommand names, or writes an error reply.
func (c *Context) readInfo() (keyspace.StreamView, bool) {
	stream, found, ok := c.readStream(c.Args[2])
	if ok && !found {
		c.fail(errNoKey)
	}
	return stream, ok && found
}

// parseFull parses [FULL [COUNT count]], or writes an error reply.
func (c *Context) parseFull() (full bool, count int64, ok bool) {
	options := c.Args[3:]
	if len(options) == 0 {
		return false, 0, true
	}
	if len(options) != 1 && len(options) != 3 || !isWord(options[0], "full") || len(options) == 3 && !isWord(options[1], "count") {
		c.fail(wrongSubcommandSyntax(c.Args))
		return false, 0, false
	}
	if count = defaultInfoCount; len(options) == 3 {
		if count, ok = c.integer(options[2]); !ok {
			return false, 0, false
		}
		if count < 0 {
			count = defaultInfoCount
		}
	}
	return true, count, true
}

// streamInfo implements XINFO STREAM. The radix tree fields report what Redis's tree would have.
// The fields of Redis 8 appear only once their feature is used, because clients that were written
// for Redis 7 fail on fields that they do not know.
func streamInfo(c *Context) {
	stream, ok := c.readInfo()
	if !ok {
		return
	}
	full, count, ok := c.parseFull()
	if !ok {
		return
	}
	fields, once := 10, c.idempotenceOf(stream)
	if full {
		fields--
	}
	if once.stored {
		fields += idempotenceFields
	}
	c.Reply.Map(fields)
	nodes := int64(0)
	if entries := max(c.Settings.StreamNodeEntries, 1); stream.Len() > 0 {
		nodes = (int64(stream.Len())-1)/entries + 1
	}
	c.fieldInt("length", stream.Len())
	c.fieldInt("radix-tree-keys", int(nodes))
	c.fieldInt("radix-tree-nodes", int(nodes)+1)
	c.fieldID("last-generated-id", stream.LastID)
	c.fieldID("max-deleted-entry-id", stream.MaxDeletedID)
	c.Reply.BulkString("entries-added")
	c.Reply.Int(int64(stream.Added))
	c.fieldID("recorded-first-entry-id", stream.FirstID())
	if once.stored {
		c.writeIdempotence(stream, &once)
	}
	if full {
		c.Reply.BulkString("entries")
		c.writeEntries(stream, keyspace.StreamID{}, keyspace.MaxStreamID, count, false)
		c.writeGroups(stream, count)
		return
	}
	c.fieldInt("groups", groupCount(stream))
	for _, edge := range [...]struct {
		name string
		id   keyspace.StreamID
	}{{"first-entry", stream.FirstID()}, {"last-entry", stream.TopID()}} {
		c.Reply.BulkString(edge.name)
		if entry, found := stream.Entry(edge.id); found {
			c.writeEntry(entry)
		} else {
			c.Reply.Null()
		}
	}
}

func (c *Context) fieldID(name string, id keyspace.StreamID) {
	c.Reply.BulkString(name)
	c.writeID(id)
}

// writeGroups writes all groups and consumers, each with up to count pending entries, or all if
// count is 0.
func (c *Context) writeGroups(stream keyspace.StreamView, count int64) {
	c.Reply.BulkString("groups")
	c.Reply.Array(groupCount(stream))
	for group := range groupsOf(stream) {
		released, releases := group.Consumer(releasedConsumer)
		if releases {
			c.Reply.Map(8)
		} else {
			c.Reply.Map(7)
		}
		c.Reply.BulkString("name")
		c.Reply.Bulk(group.Name)
		c.fieldID("last-delivered-id", group.LastID)
		c.writeProgress(stream, group)
		c.fieldInt("pel-count", group.PendingCount())
		if releases {
			c.fieldInt("nacked-count", released.PendingCount())
		}
		c.writePendingField(group.PendingCount(), group.Pending(keyspace.StreamID{}), count, true)
		c.Reply.BulkString("consumers")
		c.Reply.Array(consumerCount(group))
		for consumer := range consumersOf(group) {
			c.writeConsumer(consumer, count)
		}
	}
}

func (c *Context) writeConsumer(consumer keyspace.StreamConsumer, count int64) {
	c.Reply.Map(5)
	c.Reply.BulkString("name")
	c.Reply.Bulk(consumer.Name)
	c.fieldInt64("seen-time", consumer.Seen)
	c.fieldInt64("active-time", consumer.Active)
	c.fieldInt("pel-count", consumer.PendingCount())
	c.writePendingField(consumer.PendingCount(), consumer.Pending(keyspace.StreamID{}), count, false)
}

// writePendingField writes up to limit of the count pending entries (all if it is 0). For a group,
// each entry includes its consumer.
func (c *Context) writePendingField(count int, pending iter.Seq[keyspace.PendingEntry], limit int64, ofGroup bool) {
	if limit > 0 {
		count = int(min(int64(count), limit))
	}
	c.Reply.BulkString("pending")
	c.Reply.Array(count)
	for e := range pending {
		if count == 0 {
			return
		}
		count--
		if isReleased(e.Consumer) {
			e.Consumer, e.Delivered = []byte{}, 0
		}
		if ofGroup {
			c.Reply.Array(4)
			c.writeID(e.ID)
			c.Reply.Bulk(e.Consumer)
		} else {
			c.Reply.Array(3)
			c.writeID(e.ID)
		}
		c.Reply.Int(e.Delivered)
		c.Reply.Int(int64(e.Deliveries))
	}
}

// writeProgress writes a group's entries-read and lag, or null where they are unknown.
func (c *Context) writeProgress(stream keyspace.StreamView, group keyspace.StreamGroup) {
	read, added := group.Read, int64(stream.Added)
	c.Reply.BulkString("entries-read")
	if read == keyspace.UnknownRead {
		c.Reply.Null()
	} else {
		c.Reply.Int(read)
	}
	c.Reply.BulkString("lag")
	if read == keyspace.UnknownRead || hasTombstones(stream, group.LastID) {
		read = estimatedRead(stream, group.LastID)
	}
	switch first := stream.FirstID(); {
	case added == 0, stream.Len() == 0:
		c.Reply.Int(0)
	case group.LastID.Compare(first) < 0 && stream.MaxDeletedID.Compare(first) < 0: // trimmed
		c.Reply.Int(int64(stream.Len()))
	case read == keyspace.UnknownRead:
		c.Reply.Null()
	default:
		c.Reply.Int(max(added-read, 0)) // XSETID can lower added
	}
}

// streamGroupsInfo implements XINFO GROUPS.
func streamGroupsInfo(c *Context) {
	stream, ok := c.readInfo()
	if !ok {
		return
	}
	c.Reply.Array(groupCount(stream))
	for group := range groupsOf(stream) {
		c.Reply.Map(6)
		c.Reply.BulkString("name")
		c.Reply.Bulk(group.Name)
		c.fieldInt("consumers", consumerCount(group))
		c.fieldInt("pending", group.PendingCount())
		c.fieldID("last-delivered-id", group.LastID)
		c.writeProgress(stream, group)
	}
}

// streamConsumersInfo implements XINFO CONSUMERS.
func streamConsumersInfo(c *Context) {
	stream, ok := c.readInfo()
	if !ok {
		return
	}
	group, found := groupNamed(stream, c.Args[3])
	if !found {
		c.fail(noGroup(c.Args[2], c.Args[3]))
		return
	}
	c.Reply.Array(consumerCount(group))
	for consumer := range consumersOf(group) {
		c.Reply.Map(4)
		c.Reply.BulkString("name")
		c.Reply.Bulk(consumer.Name)
		c.fieldInt("pending", consumer.PendingCount())
		c.fieldInt64("idle", max(0, c.Wall-consumer.Seen))
		inactive := consumer.Active
		if inactive >= 0 {
			inactive = c.Wall - inactive
		}
		c.fieldInt64("inactive", inactive)
	}
}
