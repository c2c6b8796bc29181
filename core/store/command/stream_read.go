package command

import (
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

const (
	errGroupOption  Error = "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead."
	errNoAckOption  Error = "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead."
	errNewerOption  Error = "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."
	errMissingGroup Error = "ERR Missing GROUP option for XREADGROUP"
	errClaimOption  Error = "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead."
	errClaimIdle    Error = "ERR min-idle-time is not an integer or out of range"
	errNegativeIdle Error = "ERR min-idle-time must be a positive integer"
)

// meaninglessID returns the error of XREADGROUP for the IDs "$" and "+".
func meaninglessID(id string) error {
	return Error("ERR The " + id + " ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying " +
		"a proper ID, or use the > ID to get new messages. The " + id + " ID would just return an empty result set.")
}

// streamKeys finds the keys of XREAD and XREADGROUP: the first half of the arguments after STREAMS.
// It parses the options, because a group or stream may itself be named "streams".
func streamKeys(args [][]byte) KeyRange {
	for i := 1; i < len(args); i++ {
		switch word := args[i]; {
		case isWord(word, "block"), isWord(word, "count"), isWord(word, "claim"):
			i++
		case isWord(word, "group"):
			i += 2
		case isWord(word, "noack"):
		case isWord(word, "streams") && i+1 < len(args) && (len(args)-i)%2 == 1:
			return KeyRange{First: i + 1, Count: (len(args) - i) / 2, Step: 1}
		default:
			return KeyRange{}
		}
	}
	return KeyRange{}
}

// streamRead is a parsed XREAD or XREADGROUP request.
type streamRead struct {
	ofGroup         bool
	group, consumer []byte
	noAck           bool
	// limit is the number of entries to return from each stream, or 0 for all.
	limit int64
	// blocks is set if BLOCK was given. A timeout of 0 then means none.
	blocks  bool
	timeout int64
	// claims is set if CLAIM was given, with minIdle in milliseconds. idleIn is the time until the
	// next pending entry can be claimed, or 0.
	claims          bool
	minIdle, idleIn int64
	// keys and ids are the two halves of the arguments after STREAMS.
	keys, ids [][]byte
	// from holds, for each key, the ID after which to read.
	from []keyspace.StreamID
	// newer is set for each key whose ID is ">", which continues from the group's last ID.
	newer []bool
}

// streamStart backs the slices of a streamRead of one stream, which saves their allocation.
type streamStart struct {
	from  [1]keyspace.StreamID
	newer [1]bool
}

// parse parses the arguments, or writes an error reply.
func (r *streamRead) parse(c *Context) bool {
	for args := c.Args[1:]; len(args) > 0; {
		words, ok := r.parseOption(c, args)
		if !ok {
			return false
		}
		if words == 0 { // STREAMS ends the options
			break
		}
		args = args[words:]
	}
	switch {
	case r.keys == nil:
		c.fail(errSyntax)
		return false
	case r.ofGroup && r.group == nil:
		c.fail(errMissingGroup)
		return false
	}
	return c.allowName(r.consumer)
}

// parseClaim parses the argument of CLAIM, or writes an error reply.
func (r *streamRead) parseClaim(c *Context, arg []byte) bool {
	r.minIdle, r.claims = keyspace.ParseInteger(arg)
	switch {
	case !r.ofGroup:
		c.fail(errClaimOption)
	case !r.claims:
		c.fail(errClaimIdle)
	case r.minIdle < 0:
		c.fail(errNegativeIdle)
	default:
		return true
	}
	return false
}

// parseOption parses one option and returns the number of arguments consumed, or 0 for STREAMS.
func (r *streamRead) parseOption(c *Context, args [][]byte) (words int, ok bool) {
	switch word := args[0]; {
	case isWord(word, "claim") && len(args) > 1:
		return 2, r.parseClaim(c, args[1])
	case isWord(word, "block") && len(args) > 1:
		r.blocks = true
		r.timeout, ok = c.timeout(args[1])
		return 2, ok
	case isWord(word, "count") && len(args) > 1:
		r.limit, ok = c.integer(args[1])
		r.limit = max(r.limit, 0)
		return 2, ok
	case isWord(word, "streams") && len(args) > 1:
		streams := args[1:]
		if len(streams)%2 != 0 {
			choices := "an ID, '+', or '$'"
			if r.ofGroup {
				choices = "an ID or '>'"
			}
			c.fail(Error("ERR Unbalanced '" + c.Spec.Name + "' list of streams: for each stream key " + choices + " must be specified."))
			return 0, false
		}
		r.keys, r.ids = streams[:len(streams)/2], streams[len(streams)/2:]
		return 0, true
	case isWord(word, "group") && len(args) > 2:
		if !r.ofGroup {
			c.fail(errGroupOption)
			return 0, false
		}
		r.group, r.consumer = args[1], args[2]
		return 3, true
	case isWord(word, "noack"):
		if !r.ofGroup {
			c.fail(errNoAckOption)
			return 0, false
		}
		r.noAck = true
		return 1, true
	}
	c.fail(errSyntax)
	return 0, false
}

// resolve determines where to start reading each stream, or writes an error reply.
func (r *streamRead) resolve(c *Context) bool {
	c.oneStream = streamStart{}
	r.from, r.newer = c.oneStream.from[:], c.oneStream.newer[:]
	if len(r.keys) > 1 {
		r.from, r.newer = make([]keyspace.StreamID, len(r.keys)), make([]bool, len(r.keys))
	}
	for i, key := range r.keys {
		stream, found, ok := c.readStream(key)
		if !ok {
			return false
		}
		if r.ofGroup {
			if _, known := groupNamed(stream, r.group); !found || !known {
				c.fail(Error("NOGROUP No such key '" + string(key) + "' or consumer group '" + string(r.group) + "' in XREADGROUP with GROUP option"))
				return false
			}
		}
		switch id := string(r.ids[i]); {
		case (id == "$" || id == "+") && r.ofGroup:
			c.fail(meaninglessID(id))
			return false
		case id == "+" && stream.Len() > 0:
			r.from[i], _ = stream.TopID().Previous()
		case id == "$", id == "+":
			r.from[i] = stream.LastID
		case id == ">" && !r.ofGroup:
			c.fail(errNewerOption)
			return false
		case id == ">":
			r.newer[i] = true
		default:
			if r.from[i], ok = c.streamID(r.ids[i], 0); !ok {
				return false
			}
			r.newer[i] = r.ofGroup && r.from[i] == keyspace.MaxStreamID // Redis treats it as ">"
		}
	}
	return true
}

// readStreams implements XREAD and XREADGROUP. The reply omits streams with nothing to return.
func readStreams(c *Context) {
	r := streamRead{ofGroup: c.Spec.Name == "xreadgroup"}
	if !r.parse(c) || !r.resolve(c) {
		return
	}
	start, count := c.Reply.Len(), 0
	for i := range r.keys {
		if r.read(c, i) {
			count++
		}
	}
	if count == 0 {
		r.wait(c)
		return
	}
	// Reading one stream can consume the entries of the next, so the count is known only now.
	c.Reply.Insert(start, func() {
		if c.Reply.Protocol == 3 {
			c.Reply.Map(count)
		} else {
			c.Reply.Array(count)
		}
	})
}

// read writes the entries of one stream, and reports whether it wrote anything.
func (r *streamRead) read(c *Context, i int) bool {
	key := r.keys[i]
	value, _ := c.find(key)
	stream, from := value.Stream(), r.from[i]
	group, _ := groupNamed(stream, r.group)
	if r.newer[i] {
		from = group.LastID
	}
	var claimed []keyspace.PendingEntry
	if r.claims && r.newer[i] {
		claimed = r.claimable(c, key, stream, group)
	}
	if history := r.ofGroup && !r.newer[i]; !history && len(claimed) == 0 && !hasEntryAfter(&stream, from) {
		if r.ofGroup {
			c.addConsumerEvent(key, group, r.consumer)
			change := c.beginStream()
			change.Consumer(r.group, r.consumer, c.Wall, consumerOf(group, r.consumer).Active)
			c.applyStream(key, change)
		}
		return false
	}
	if c.Reply.Protocol != 3 {
		c.Reply.Array(2)
	}
	c.Reply.Bulk(key)
	switch {
	case !r.ofGroup:
		from, _ = from.Next()
		c.writeEntries(stream, from, keyspace.MaxStreamID, r.limit, false)
	case r.newer[i]:
		c.addConsumerEvent(key, group, r.consumer)
		c.deliver(r, key, stream, group, claimed)
	default:
		c.addConsumerEvent(key, group, r.consumer)
		c.writeHistory(r, key, stream, group, from)
	}
	return true
}

// hasEntryAfter reports whether a stream has an entry after an ID. LastID saves the search for a
// reader that has seen everything.
func hasEntryAfter(stream *keyspace.StreamView, id keyspace.StreamID) bool {
	return stream.LastID.Compare(id) > 0 && stream.TopID().Compare(id) > 0
}

// wait blocks the client if BLOCK was given. It replaces "$" and "+" with the current last ID, so
// that the retry does not skip new entries.
func (r *streamRead) wait(c *Context) {
	if !r.blocks {
		c.Reply.NullArray()
		return
	}
	args := c.Args
	for i, id := range r.ids {
		if string(id) == "$" || string(id) == "+" {
			if &args[0] == &c.Args[0] {
				args = slices.Clone(c.Args)
			}
			args[len(args)-len(r.ids)+i] = r.from[i].Append(nil)
		}
	}
	wait := Wait{Type: keyspace.Stream, Keys: r.keys, OrGone: r.ofGroup, Timeout: r.timeout, RetryAfter: r.idleIn, Args: args}
	if !r.claims { // CLAIM also waits for the entries that other consumers receive
		wait.Group = r.group
	}
	c.wait(wait)
}

// consumerOf returns a group's consumer, or a new one that has never been active.
func consumerOf(group keyspace.StreamGroup, name []byte) keyspace.StreamConsumer {
	if consumer, found := group.Consumer(name); found {
		return consumer
	}
	return keyspace.StreamConsumer{Name: name, Active: -1}
}

// addConsumerEvent records the event for creating a consumer, if it does not exist yet.
func (c *Context) addConsumerEvent(key []byte, group keyspace.StreamGroup, name []byte) {
	if c.Events == nil {
		return
	}
	if _, found := group.Consumer(name); !found {
		c.addEvent("xgroup-createconsumer", key)
	}
}

// fewEntries is the number of pending entries that a command collects on the stack.
const fewEntries = 16

// deliver writes the claimed entries and then those that a group has not read yet, and makes them
// pending for the consumer.
func (c *Context) deliver(r *streamRead, key []byte, stream keyspace.StreamView, group keyspace.StreamGroup, claimed []keyspace.PendingEntry) {
	active := consumerOf(group, r.consumer).Active
	from, unread := group.LastID.Next()
	count := 0
	if left := r.limit - int64(len(claimed)); unread && (r.limit == 0 || left > 0) {
		count = countEntries(stream, from, keyspace.MaxStreamID, max(left, 0))
	}
	c.Reply.Array(len(claimed) + count)
	pending := make([]keyspace.PendingEntry, 0, fewEntries)
	if !r.noAck {
		pending = slices.Grow(pending, len(claimed)+count)
	}
	for _, e := range claimed {
		entry, _ := stream.Entry(e.ID)
		if isReleased(e.Consumer) {
			e.Delivered = 0
		}
		c.writeDelivery(entry, max(c.Wall-e.Delivered, 0), e.Deliveries)
		pending = append(pending, keyspace.PendingEntry{ID: e.ID, Delivered: c.Wall, Deliveries: nextDelivery(e.Deliveries)})
	}
	lastID, read, first := group.LastID, group.Read, stream.FirstID()
	for entry := range stream.Entries(from, keyspace.MaxStreamID, false) {
		if count--; count < 0 {
			break
		}
		if r.claims {
			c.writeDelivery(entry, 0, 0)
		} else {
			c.writeEntry(entry)
		}
		if read != keyspace.UnknownRead && lastID.Compare(first) >= 0 && !hasTombstones(stream, lastID) {
			read++
		} else if stream.Added > 0 {
			read = estimatedRead(stream, entry.ID)
		}
		lastID = entry.ID
		if !r.noAck {
			pending = append(pending, keyspace.PendingEntry{ID: entry.ID, Delivered: c.Wall, Deliveries: 1})
		}
	}
	if len(pending) > 0 {
		active = c.Wall
	}
	change := c.beginStream()
	change.Group(r.group, lastID, read)
	change.Consumer(r.group, r.consumer, c.Wall, active)
	c.setPending(key, change, r.group, r.consumer, pending)
}

// setPending adds entries to a consumer's pending list and applies the change, in several mutations
// if there are many.
func (c *Context) setPending(key []byte, change keyspace.StreamChange, group, consumer []byte, entries []keyspace.PendingEntry) {
	for len(entries) > 0 {
		now := min(len(entries), c.mutationElements())
		change.Pending(group, consumer, entries[:now])
		if entries = entries[now:]; len(entries) > 0 {
			c.applyStream(key, change)
			change = c.beginStream()
		}
	}
	c.applyStream(key, change)
}

// writeHistory writes a consumer's pending entries after an ID, and counts another delivery for
// each. For an entry that is no longer in the stream it writes only the ID.
func (c *Context) writeHistory(r *streamRead, key []byte, stream keyspace.StreamView, group keyspace.StreamGroup, after keyspace.StreamID) {
	consumer := consumerOf(group, r.consumer)
	entries := make([]keyspace.PendingEntry, 0, fewEntries)
	if from, ok := after.Next(); ok && consumer.PendingCount() > 0 {
		for e := range consumer.Pending(from) {
			entries = append(entries, e)
			if int64(len(entries)) == r.limit {
				break
			}
		}
	}
	c.Reply.Array(len(entries))
	again := entries[:0]
	for _, e := range entries {
		entry, found := stream.Entry(e.ID)
		if !found {
			c.Reply.Array(2)
			c.writeID(e.ID)
			c.Reply.NullArray()
			continue
		}
		c.writeEntry(entry)
		again = append(again, keyspace.PendingEntry{ID: e.ID, Delivered: c.Wall, Deliveries: nextDelivery(e.Deliveries)})
	}
	change := c.beginStream()
	change.Consumer(r.group, r.consumer, c.Wall, consumer.Active)
	c.setPending(key, change, r.group, r.consumer, again)
}

// hasTombstones reports whether an entry at or after from may have been deleted by its ID.
func hasTombstones(stream keyspace.StreamView, from keyspace.StreamID) bool {
	deleted := stream.MaxDeletedID
	return stream.Len() > 0 && !deleted.IsZero() && from.Compare(deleted) <= 0
}

// estimatedRead returns the number of entries ever added up to an ID, or UnknownRead.
func estimatedRead(stream keyspace.StreamView, id keyspace.StreamID) int64 {
	added, order := int64(stream.Added), id.Compare(stream.LastID)
	switch {
	case added == 0:
		return 0
	case stream.Len() == 0 && order <= 0:
		return added
	case order > 0, !id.IsZero() && id.Compare(stream.MaxDeletedID) < 0:
		return keyspace.UnknownRead
	case order == 0:
		return added
	}
	first := stream.FirstID()
	if stream.MaxDeletedID.IsZero() || stream.MaxDeletedID.Compare(first) < 0 {
		switch id.Compare(first) {
		case -1:
			return added - int64(stream.Len())
		case 0:
			return added - int64(stream.Len()) + 1
		}
	}
	return keyspace.UnknownRead
}
