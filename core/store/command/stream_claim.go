package command

import (
	"math"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// claim is an XCLAIM or XAUTOCLAIM in progress, which transfers pending entries to a consumer.
type claim struct {
	key, group, consumer []byte
	// idle is the minimum idle time of an entry, in milliseconds.
	idle int64
	// delivered is the new delivery time. deliveries is the new delivery count, or -1 to increment
	// it.
	delivered, deliveries int64
	// force also claims entries that are not pending (FORCE). onlyIDs returns only IDs (JUSTID).
	force, onlyIDs bool
	lastID         keyspace.StreamID

	// claimed are the transferred entries. An ID that was given twice occurs twice.
	claimed []keyspace.PendingEntry
	// deleted are pending entries that are no longer in the stream, and so cannot be claimed.
	deleted []keyspace.StreamID
}

const errClaimCount Error = "ERR COUNT must be > 0"

// find returns the group whose entries are claimed, or writes an error reply.
func (m *claim) find(c *Context) (stream keyspace.StreamView, group keyspace.StreamGroup, ok bool) {
	if stream, _, ok = c.findStream(m.key); !ok {
		return stream, group, false
	}
	if group, ok = groupNamed(stream, m.group); !ok {
		c.fail(noKeyOrGroup(m.key, m.group))
	}
	return stream, group, ok && c.allowName(m.consumer)
}

// parseIdle parses the minimum idle time, or writes an error reply.
func (c *Context) parseIdle(arg []byte, command string) (int64, bool) {
	idle, ok := keyspace.ParseInteger(arg)
	if !ok {
		c.fail(Error("ERR Invalid min-idle-time argument for " + command))
	}
	return max(idle, 0), ok
}

// parseOptions parses the options of XCLAIM, or writes an error reply.
func (m *claim) parseOptions(c *Context, args [][]byte) (ok bool) {
	m.delivered, m.deliveries = -1, -1
	for ; len(args) > 0; args = args[1:] {
		word := args[0]
		switch {
		case isWord(word, "force"):
			m.force = true
			continue
		case isWord(word, "justid"):
			m.onlyIDs = true
			continue
		case len(args) == 1:
			ok = false
		case isWord(word, "idle"):
			if m.delivered, ok = c.claimOption(args, "IDLE"); !ok {
				return false
			}
			m.delivered = c.Wall - m.delivered
		case isWord(word, "time"):
			if m.delivered, ok = c.claimOption(args, "TIME"); !ok {
				return false
			}
		case isWord(word, "retrycount"):
			if m.deliveries, ok = c.claimOption(args, "RETRYCOUNT"); !ok {
				return false
			}
		case isWord(word, "lastid"):
			if m.lastID, ok = c.streamID(args[1], 0); !ok {
				return false
			}
		default:
			ok = false
		}
		if !ok {
			c.fail(Error("ERR Unrecognized XCLAIM option '" + string(word) + "'"))
			return false
		}
		args = args[1:]
	}
	return true
}

func (c *Context) claimOption(args [][]byte, name string) (int64, bool) {
	number, ok := keyspace.ParseInteger(args[1])
	if !ok {
		c.fail(Error("ERR Invalid " + name + " option argument for XCLAIM"))
	}
	return number, ok
}

// take claims an entry if it is eligible, and reports whether it did.
func (m *claim) take(c *Context, stream keyspace.StreamView, e keyspace.PendingEntry, pending bool) bool {
	switch _, there := stream.Entry(e.ID); {
	case !there && pending:
		m.deleted = append(m.deleted, e.ID)
		return false
	case !there, !pending && !m.force, pending && !c.isIdle(e, m.idle):
		return false
	case !pending:
		e.Deliveries = 1
	}
	e.Consumer, e.Delivered = m.consumer, m.delivered
	if m.deliveries >= 0 {
		e.Deliveries = uint64(m.deliveries)
	} else if !m.onlyIDs {
		e.Deliveries = nextDelivery(e.Deliveries)
	}
	m.claimed = append(m.claimed, e)
	return true
}

// finish writes the claimed entries and assigns them to the consumer.
func (m *claim) finish(c *Context, stream keyspace.StreamView, group keyspace.StreamGroup) {
	c.Reply.Array(len(m.claimed))
	for _, e := range m.claimed {
		if m.onlyIDs {
			c.writeID(e.ID)
			continue
		}
		entry, _ := stream.Entry(e.ID)
		c.writeEntry(entry)
	}
	c.addConsumerEvent(m.key, group, m.consumer)
	active := consumerOf(group, m.consumer).Active
	if len(m.claimed) > 0 {
		active = c.Wall
	}
	change := c.beginStream()
	if m.lastID.Compare(group.LastID) > 0 {
		change.Group(m.group, m.lastID, group.Read)
	}
	change.Consumer(m.group, m.consumer, c.Wall, active)
	c.setPending(m.key, change, m.group, m.consumer, m.claimed)
	c.acknowledge(m.key, m.group, m.deleted)
}

// streamClaim implements XCLAIM.
func streamClaim(c *Context) {
	m := claim{key: c.Args[1], group: c.Args[2], consumer: c.Args[3]}
	stream, group, ok := m.find(c)
	if !ok {
		return
	}
	if m.idle, ok = c.parseIdle(c.Args[4], "XCLAIM"); !ok {
		return
	}
	ids := c.fewIDs[:0]
	args := c.Args[5:]
	for ; len(args) > 0; args = args[1:] {
		id, chosen, ok := parseStreamID(args[0], 0)
		if !ok || chosen {
			break
		}
		ids = append(ids, id)
	}
	if !m.parseOptions(c, args) {
		return
	}
	if m.delivered < 0 || m.delivered > c.Wall {
		m.delivered = c.Wall
	}
	indexes := newRepeatedIDs[int](ids) // indexes in m.claimed
	for _, id := range ids {
		e, pending := group.PendingEntry(id)
		if at, again := indexes[id]; again { // a repeated ID sees the effect of its first claim
			e, pending = m.claimed[at], true
		}
		e.ID = id
		if m.take(c, stream, e, pending) {
			indexes.set(id, len(m.claimed)-1)
		}
	}
	m.finish(c, stream, group)
}

// streamAutoClaim implements XAUTOCLAIM. It examines at most ten times COUNT pending entries.
func streamAutoClaim(c *Context) {
	const defaultCount, attempts = 100, 10
	m := claim{key: c.Args[1], group: c.Args[2], consumer: c.Args[3], delivered: c.Wall, deliveries: -1}
	var ok bool
	if m.idle, ok = c.parseIdle(c.Args[4], "XAUTOCLAIM"); !ok {
		return
	}
	from, ok := c.startID(c.Args[5])
	if !ok {
		return
	}
	count := int64(defaultCount)
	for args := c.Args[6:]; len(args) > 0; args = args[1:] {
		switch {
		case isWord(args[0], "count") && len(args) > 1:
			if count, ok = keyspace.ParseInteger(args[1]); !ok || count < 1 || count > math.MaxInt64/16 {
				c.fail(errClaimCount)
				return
			}
			args = args[1:]
		case isWord(args[0], "justid"):
			m.onlyIDs = true
		default:
			c.fail(errSyntax)
			return
		}
	}
	stream, group, ok := m.find(c)
	if !ok {
		return
	}
	var next keyspace.StreamID
	left := count * attempts
	for e := range group.Pending(from) {
		if left == 0 || int64(len(m.claimed)+len(m.deleted)) == count {
			next = e.ID
			break
		}
		left--
		c.chargeElements(1)
		m.take(c, stream, e, true)
	}
	c.Reply.Array(3)
	c.writeID(next)
	deleted := m.deleted
	m.finish(c, stream, group)
	c.Reply.Array(len(deleted))
	for _, id := range deleted {
		c.writeID(id)
	}
}
