package command

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

const (
	errZeroID       Error = "ERR The ID specified in XADD must be greater than 0-0"
	errSmallID      Error = "ERR The ID specified in XADD is equal or smaller than the target stream top item"
	errLastID       Error = "ERR The stream has exhausted the last possible ID, unable to add more items"
	errLargeEntry   Error = "ERR Elements are too large to be stored"
	errSetIDDeleted Error = "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id"
	errSetIDCurrent Error = "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id"
	errSetIDTop     Error = "ERR The ID specified in XSETID is smaller than the target stream top item"
	errSetIDLength  Error = "ERR The entries_added specified in XSETID is smaller than the target stream length"
	errEntriesAdded Error = "ERR entries_added must be positive"
)

// applyStream applies a change that was built in c.elements.
func (c *Context) applyStream(key []byte, change keyspace.StreamChange) {
	c.applyElements(keyspace.ChangeStream, key, c.applyExcess(key, change), 0)
}

// beginStream returns an empty change, to be applied by applyStream.
func (c *Context) beginStream() keyspace.StreamChange { return keyspace.StreamChange(c.elements[:0]) }

// findStream is findCollection for a stream.
func (c *Context) findStream(key []byte) (stream keyspace.StreamView, found, ok bool) {
	value, found, ok := c.findCollection(key, keyspace.Stream)
	if !ok {
		return stream, found, false
	}
	return value.Stream(), found, true
}

// readStream is readCollection for a stream.
func (c *Context) readStream(key []byte) (stream keyspace.StreamView, found, ok bool) {
	value, found, ok := c.readCollection(key, keyspace.Stream)
	if !ok {
		return stream, found, false
	}
	return value.Stream(), found, true
}

// addOptions are the arguments of XADD before the fields.
type addOptions struct {
	trimming
	once     idempotentAdd
	noCreate bool
	// id is the given ID.
	id keyspace.StreamID
	// anyID is set for "*", and anySequence for "<milliseconds>-*".
	anyID, anySequence bool
}

// parseAdd parses the options and the ID into a zero o and returns the remaining arguments, or
// writes an error reply.
func (c *Context) parseAdd(o *addOptions) (fields [][]byte, ok bool) {
	args := c.Args[2:]
	for ; len(args) > 0; args = args[1:] {
		if o.anyID = string(args[0]) == "*"; o.anyID {
			break
		}
		words, err := o.parse(args)
		if words == 0 && err == nil {
			words, err = o.once.parse(args)
		}
		if err != nil {
			c.fail(err)
			return nil, false
		}
		if words > 0 {
			args = args[words-1:]
			continue
		}
		if isWord(args[0], "nomkstream") {
			o.noCreate = true
			continue
		}
		if o.id, o.anySequence, ok = parseStreamID(args[0], 0); !ok {
			c.fail(errStreamID)
			return nil, false
		}
		break
	}
	if err := o.check(c); err != nil {
		c.fail(err)
		return nil, false
	}
	if o.once.producer != nil && !o.anyID && !c.Server.ReplaysAOF() {
		c.fail(errIdempotenceID)
		return nil, false
	}
	if len(args) < 3 || len(args)%2 == 0 {
		c.fail(WrongArity(c.Spec))
		return nil, false
	}
	return args[1:], true
}

// streamAdd implements XADD.
func streamAdd(c *Context) {
	var o addOptions
	fields, ok := c.parseAdd(&o)
	if !ok {
		return
	}
	if !o.anyID && !o.anySequence && o.id.IsZero() {
		c.fail(errZeroID)
		return
	}
	key := c.Args[1]
	stream, found, ok := c.findStream(key)
	if !ok {
		return
	}
	if !found && o.noCreate {
		c.Reply.Null()
		return
	}
	if o.once.producer != nil {
		if o.anyID && c.Server.ReplaysAOF() { // a duplicate, or Redis would have logged the new ID
			c.Reply.Null()
			return
		}
		if o.once.iid == nil {
			o.once.iid = contentID(fields)
		}
		if earlier, known := c.earlierAdd(stream, &o.once); known && o.anyID {
			c.answerDuplicate(key, stream, earlier)
			return
		}
	}
	id, err := c.nextID(&o, stream.LastID)
	size := 0
	for _, field := range fields {
		size += len(field) + 5
	}
	if err == nil && size > keyspace.MaxStreamEntry {
		err = errLargeEntry
	}
	if err != nil {
		c.fail(err)
		return
	}
	change := keyspace.StreamChange(c.reserve(key, c.beginStream(), size))
	state := stream.StreamState
	state.LastID, state.Added = id, state.Added+1
	change.State(state)
	change.Entry(id, fields)
	trimmed := 0
	if o.once.producer != nil {
		c.rememberAdd(&change, stream, &o.once, id)
	}
	if (o.byLength || o.byID) && !o.regardsGroups() {
		length, before := stream.Len()+1, 0
		if o.byID {
			if before = stream.CountBefore(o.minID); id.Compare(o.minID) < 0 {
				before++
			}
		}
		trimmed = o.count(length, before, state.Added, c.Settings.StreamNodeEntries)
		trimTo(&change, stream, trimmed, id)
		c.chargeElements(trimmed)
	}
	c.applyStream(key, change)
	if o.regardsGroups() {
		trimmed = c.trimByPolicy(key, &o.trimming)
	}
	if trimmed > 0 {
		c.addEvent("xtrim", key)
	}
	c.writeID(id)
}

// nextID returns the ID of the entry that XADD adds.
func (c *Context) nextID(o *addOptions, last keyspace.StreamID) (id keyspace.StreamID, err error) {
	switch {
	case last == keyspace.MaxStreamID:
		return id, errLastID
	case o.anyID && uint64(c.Wall) > last.Milliseconds:
		return keyspace.StreamID{Milliseconds: uint64(c.Wall)}, nil
	case o.anyID:
		id, _ = last.Next()
		return id, nil
	}
	id = o.id
	if o.anySequence && id.Milliseconds == last.Milliseconds {
		if last.Sequence == math.MaxUint64 {
			return id, errSmallID
		}
		id.Sequence = last.Sequence + 1
	}
	if id.Compare(last) <= 0 {
		return id, errSmallID
	}
	return id, nil
}

// parseIDs parses IDs, or writes an error reply. The result is valid until the next call.
func (c *Context) parseIDs(args [][]byte) ([]keyspace.StreamID, bool) {
	ids := slices.Grow(c.fewIDs[:0], len(args))
	for _, arg := range args {
		id, ok := c.streamID(arg, 0)
		if !ok {
			return nil, false
		}
		ids = append(ids, id)
	}
	return ids, true
}

// repeatedIDs holds what a command has done with each of its IDs, because an ID may be repeated.
// It is nil, and holds nothing, if the command has only one.
type repeatedIDs[T any] map[keyspace.StreamID]T

func newRepeatedIDs[T any](ids []keyspace.StreamID) repeatedIDs[T] {
	if len(ids) <= 1 {
		return nil
	}
	return make(repeatedIDs[T], len(ids))
}

func (r repeatedIDs[T]) set(id keyspace.StreamID, value T) {
	if r != nil {
		r[id] = value
	}
}

// streamDelete implements XDEL.
func streamDelete(c *Context) {
	_, found, ok := c.findStream(c.Args[1])
	if !ok {
		return
	}
	if !found {
		c.Reply.Int(0)
		return
	}
	ids, ok := c.parseIDs(c.Args[2:])
	if !ok {
		return
	}
	c.Reply.Int(int64(c.removeEntries(c.Args[1], ids)))
}

// removeEntries removes those of the entries that exist, and returns how many.
func (c *Context) removeEntries(key []byte, ids []keyspace.StreamID) (removed int) {
	if len(ids) == 0 {
		return 0
	}
	stream := c.currentStream(key)
	ids = distinct(ids, func(id keyspace.StreamID) bool { return hasEntry(&stream, id) })
	removed = len(ids)
	for state := stream.StreamState; len(ids) > 0; {
		change, now := c.beginStream(), min(len(ids), c.mutationElements())
		for _, id := range ids[:now] {
			change.Remove(id)
			if id.Compare(state.MaxDeletedID) > 0 {
				state.MaxDeletedID = id
			}
		}
		change.State(state)
		c.applyStream(key, change)
		ids = ids[now:]
	}
	return removed
}

func hasEntry(stream *keyspace.StreamView, id keyspace.StreamID) bool {
	_, found := stream.Entry(id)
	return found
}

// streamLength implements XLEN.
func streamLength(c *Context) {
	if stream, _, ok := c.readStream(c.Args[1]); ok {
		c.Reply.Int(int64(stream.Len()))
	}
}

// writeEntry writes an entry: its ID, and its fields and values.
func (c *Context) writeEntry(entry keyspace.StreamEntry) {
	c.Reply.Array(2)
	c.writeEntryParts(entry)
}

func (c *Context) writeEntryParts(entry keyspace.StreamEntry) {
	c.writeID(entry.ID)
	c.Reply.Array(entry.Count())
	for element := range entry.Elements() {
		c.Reply.Bulk(element)
	}
}

// writeEntries writes the entries in an inclusive range, at most limit unless that is 0.
func (c *Context) writeEntries(stream keyspace.StreamView, from, to keyspace.StreamID, limit int64, backward bool) {
	count := countEntries(stream, from, to, limit)
	if c.Reply.Array(count); count == 0 {
		return
	}
	for entry := range stream.Entries(from, to, backward) {
		c.writeEntry(entry)
		if count--; count == 0 {
			return
		}
	}
}

// countEntries returns the number of entries in an inclusive range, at most limit unless that is 0.
func countEntries(stream keyspace.StreamView, from, to keyspace.StreamID, limit int64) (count int) {
	if from.Compare(to) <= 0 {
		count = stream.Len()
		if next, ok := to.Next(); ok {
			count = stream.CountBefore(next)
		}
		count -= stream.CountBefore(from)
	}
	if limit > 0 {
		count = int(min(int64(count), limit))
	}
	return count
}

// streamRange implements XRANGE and XREVRANGE.
func (c *Context) streamRange(backward bool) {
	first, last := c.Args[2], c.Args[3]
	if backward {
		first, last = last, first
	}
	from, ok := c.startID(first)
	if !ok {
		return
	}
	to, ok := c.endID(last)
	if !ok {
		return
	}
	limit := int64(-1)
	for args := c.Args[4:]; len(args) > 0; args = args[2:] {
		if len(args) < 2 || !isWord(args[0], "count") {
			c.fail(errSyntax)
			return
		}
		if limit, ok = c.integer(args[1]); !ok {
			return
		}
		limit = max(limit, 0)
	}
	stream, found, ok := c.readStream(c.Args[1])
	switch {
	case !ok:
	case !found:
		c.Reply.Array(0)
	case limit == 0:
		c.Reply.NullArray()
	default:
		c.writeEntries(stream, from, to, max(limit, 0), backward)
	}
}

// setIDOptions are the options of XSETID.
type setIDOptions struct {
	added     int64
	hasAdded  bool
	deletedID keyspace.StreamID
}

func (c *Context) parseSetID(id keyspace.StreamID) (o setIDOptions, ok bool) {
	isClient := !c.Server.ReplaysAOF()
	for args := c.Args[3:]; len(args) > 0; args = args[2:] {
		switch {
		case len(args) > 1 && isWord(args[0], "entriesadded"):
			if o.added, ok = c.integer(args[1]); !ok {
				return o, false
			}
			o.hasAdded = true
			if o.added < 0 && isClient { // an AOF has a count above 2^63 as a negative number
				c.fail(errEntriesAdded)
				return o, false
			}
		case len(args) > 1 && isWord(args[0], "maxdeletedid"):
			if o.deletedID, ok = c.streamID(args[1], 0); !ok {
				return o, false
			}
			if id.Compare(o.deletedID) < 0 && isClient {
				c.fail(errSetIDDeleted)
				return o, false
			}
		default:
			c.fail(errSyntax)
			return o, false
		}
	}
	return o, true
}

// streamSetID implements XSETID.
func streamSetID(c *Context) {
	id, ok := c.streamID(c.Args[2], 0)
	if !ok {
		return
	}
	o, ok := c.parseSetID(id)
	if !ok {
		return
	}
	stream, found, ok := c.findStream(c.Args[1])
	switch {
	case !ok:
		return
	case !found:
		c.fail(errNoKey)
		return
	case id.Compare(stream.MaxDeletedID) < 0 && !c.Server.ReplaysAOF(): // Redis 7.0 allows it
		c.fail(errSetIDCurrent)
		return
	case id.Compare(stream.TopID()) < 0:
		c.fail(errSetIDTop)
		return
	case o.hasAdded && uint64(stream.Len()) > uint64(o.added):
		c.fail(errSetIDLength)
		return
	}
	state := stream.StreamState
	state.LastID = id
	if o.hasAdded {
		state.Added = uint64(o.added)
	}
	if !o.deletedID.IsZero() {
		state.MaxDeletedID = o.deletedID
	}
	change := c.beginStream()
	change.State(state)
	c.applyStream(c.Args[1], change)
	c.ok()
}
