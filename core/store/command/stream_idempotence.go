package command

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/zeebo/xxh3"
)

// XADD IDMP adds an entry only once for each producer and idempotent ID (IID). A stream remembers
// the recent IIDs in reserved groups; see stream_reserved.go.
//
//	idempotenceGroup            a consumer for each setting and counter, stored as its seen time
//	producerPrefix + producer   a consumer for each IID, for which the entry that it added is
//	                            pending since the time of the XADD
//
// Each XADD IDMP removes a few expired IIDs and producers. Lookups ignore those that remain.
const (
	producerPrefix = keyspace.ProducerPrefix
	// prunedAtOnce is the number of IIDs and of producers that one command may remove.
	prunedAtOnce = 4

	maxIdempotenceSeconds = 86400
	maxIdempotenceSize    = 10000
)

var (
	idempotenceGroup = []byte(keyspace.IdempotenceGroup)

	durationName, sizeName   = []byte(keyspace.IdempotenceDuration), []byte(keyspace.IdempotenceSize)
	addedName, duplicateName = []byte(keyspace.IdempotenceAdded), []byte(keyspace.IdempotenceDuplicates)
)

var (
	idempotenceArgument = Argument{Name: "idmp", Type: OneOf, Since: "8.6.0", Optional: true, Arguments: []Argument{
		{Name: "pid", Type: StringArgument, Token: "IDMPAUTO"},
		{Name: "idmp", Type: Block, Token: "IDMP", Arguments: []Argument{{Name: "pid", Type: StringArgument}, {Name: "iid", Type: StringArgument}}},
	}}
	configureStreamSpec = &Spec{
		Name: "xcfgset", Arity: -2, Flags: Write | Fast, Categories: StreamCategory, Keys: oneKey("RW update"),
		Group: "stream", Since: "8.6.0", Summary: "Sets for how long, and how many, idempotent IDs a stream remembers.",
		Complexity: "O(N) in the number of producers",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "idmp-duration", Type: IntegerArgument, Token: "IDMP-DURATION", Optional: true},
			{Name: "idmp-maxsize", Type: IntegerArgument, Token: "IDMP-MAXSIZE", Optional: true},
		},
		Run: configureStream,
	}
	recordAddSpec = &Spec{
		Name: "xidmprecord", Arity: 5, Flags: Write | DenyOOM | Fast, Categories: StreamCategory, Keys: oneKey("RW update"),
		Group: "stream", Since: "8.6.2", Summary: "Makes a stream remember an idempotent ID for an entry that it has.",
		Complexity: "O(log(N)) in the number of entries",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "pid", Type: StringArgument},
			{Name: "iid", Type: StringArgument},
			{Name: "stream-id", Type: StringArgument},
		},
		Run: recordAdd,
	}
)

const (
	errIdempotenceTwice Error = "ERR syntax error, IDMP/IDMPAUTO specified multiple times"
	errIdempotenceID    Error = "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs"
	errNoAutoProducer   Error = "ERR syntax error, IDMPAUTO requires a non-empty producer ID"
	errNoProducer       Error = "ERR syntax error, IDMP requires a non-empty producer ID"
	errNoIdempotentID   Error = "ERR syntax error, IDMP requires a non-empty idempotent ID"
	errEmptyProducer    Error = "ERR producer ID must be non-empty"
	errEmptyIID         Error = "ERR idempotent ID must be non-empty"
	errNoSuchEntry      Error = "ERR No such message in stream"
	errIIDTaken         Error = "ERR IID already exists for this producer with a different stream ID"
	errEntryHasIID      Error = "ERR the entry already has another IID of this producer"
	errNoStreamSetting  Error = "ERR At least one parameter must be specified"
	errDurationTwice    Error = "ERR IDMP-DURATION specified multiple times"
	errDurationRange    Error = "ERR IDMP-DURATION must be between 1 and 86400 seconds"
	errSizeTwice        Error = "ERR IDMP-MAXSIZE specified multiple times"
	errSizeRange        Error = "ERR IDMP-MAXSIZE must be between 1 and 10000 entries"
)

// idempotentAdd is the IDMP or IDMPAUTO option of XADD.
type idempotentAdd struct {
	// producer is the name of the producer's group, or nil without the option. iid is nil for
	// IDMPAUTO.
	producer, iid []byte
	// earlierAdd sets the remaining fields, so that rememberAdd need not search again.
	group keyspace.StreamGroup
	// hasGroup is set if the producer has a group, and hasIID if that has the IID, even an expired
	// one.
	hasGroup, hasIID bool
}

// parse parses the option at the start of args. It returns the number of arguments consumed, or 0.
func (a *idempotentAdd) parse(args [][]byte) (words int, err error) {
	switch {
	case isWord(args[0], "idmpauto") && len(args) > 1:
		words, err = 2, errNoAutoProducer
	case isWord(args[0], "idmp") && len(args) > 2:
		words, err, a.iid = 3, errNoProducer, args[2]
	default:
		return 0, nil
	}
	switch {
	case a.producer != nil:
		return 0, errIdempotenceTwice
	case len(args[1]) == 0:
		return 0, err
	case words == 3 && len(a.iid) == 0:
		return 0, errNoIdempotentID
	}
	a.producer = slices.Concat([]byte(producerPrefix), args[1])
	return words, nil
}

// contentID returns the IID of IDMPAUTO: a hash of the fields and values that ignores their order.
func contentID(fields [][]byte) []byte {
	var high, low uint64
	for pair := range slices.Chunk(fields, 2) {
		hash := xxh3.Hash128Seed(pair[1], xxh3.Hash(pair[0]))
		high, low = high+hash.Hi, low+hash.Lo
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, high), low)
}

// idempotence holds a stream's settings and counters.
type idempotence struct {
	// stored is set if the stream has them. Until then it follows the node's settings.
	stored                          bool
	seconds, size, added, duplicate int64
}

func (c *Context) idempotenceOf(stream keyspace.StreamView) idempotence {
	group, found := stream.Group(idempotenceGroup)
	if !found {
		return idempotence{seconds: c.Settings.IdempotenceSeconds, size: c.Settings.IdempotenceSize}
	}
	s := idempotence{stored: true}
	for consumer := range group.Consumers(nil) {
		switch number := consumer.Seen & storedMask; string(consumer.Name) {
		case string(durationName):
			s.seconds = number
		case string(sizeName):
			s.size = number
		case string(addedName):
			s.added = number
		case string(duplicateName):
			s.duplicate = number
		}
	}
	return s
}

// store adds the settings to a change. Reserved groups claim to have read everything, so that they
// hold back no trimming in a server that shows them.
func (s *idempotence) store(change *keyspace.StreamChange) {
	change.Group(idempotenceGroup, keyspace.MaxStreamID, keyspace.UnknownRead)
	change.Consumer(idempotenceGroup, durationName, s.seconds, -1)
	change.Consumer(idempotenceGroup, sizeName, s.size, -1)
}

func (s *idempotence) expired(e keyspace.PendingEntry, wall int64) bool {
	return wall-e.Delivered >= 1000*s.seconds
}

// earlierAdd returns the ID of the entry that an IID has added, if the stream remembers it.
func (c *Context) earlierAdd(stream keyspace.StreamView, a *idempotentAdd) (id keyspace.StreamID, found bool) {
	if a.group, a.hasGroup = stream.Group(a.producer); !a.hasGroup {
		return id, false
	}
	consumer, found := a.group.Consumer(a.iid)
	if a.hasIID = found; !found {
		return id, false
	}
	s := c.idempotenceOf(stream)
	for e := range consumer.Pending(keyspace.StreamID{}) {
		if !s.expired(e, c.Wall) {
			return e.ID, true
		}
	}
	return id, false
}

// answerDuplicate replies with the ID of the entry that an IID has added before.
func (c *Context) answerDuplicate(key []byte, stream keyspace.StreamView, id keyspace.StreamID) {
	c.writeID(id)
	change := c.beginStream()
	change.Consumer(idempotenceGroup, duplicateName, c.idempotenceOf(stream).duplicate+1, -1)
	c.SetEvent(eventUnnamed)
	c.applyStream(key, change)
}

// recordAdd implements XIDMPRECORD, with which a rewritten AOF of Redis restores the IIDs.
func recordAdd(c *Context) {
	key, a := c.Args[1], idempotentAdd{producer: append([]byte(producerPrefix), c.Args[2]...), iid: c.Args[3]}
	id, ok := c.streamID(c.Args[4], 0)
	switch {
	case !ok:
		return
	case len(c.Args[2]) == 0:
		c.fail(errEmptyProducer)
		return
	case len(a.iid) == 0:
		c.fail(errEmptyIID)
		return
	}
	stream, found, ok := c.findStream(key)
	if !ok {
		return
	} else if !found {
		c.fail(errNoKey)
		return
	}
	earlier, known := c.earlierAdd(stream, &a)
	switch at := stream.CountBefore(id); {
	case at == stream.Len() || stream.At(at) != id:
		c.fail(errNoSuchEntry)
	case known && earlier != id:
		c.fail(errIIDTaken)
	case known:
		c.ok()
	case c.entryHasIID(stream, &a, id):
		c.fail(errEntryHasIID) // an entry can be pending for only one consumer
	default:
		change := c.beginStream()
		c.rememberAdd(&change, stream, &a, id)
		c.SetEvent(eventUnnamed)
		c.applyStream(key, change)
		c.ok()
	}
}

// entryHasIID reports whether a producer has an unexpired IID for an entry.
func (c *Context) entryHasIID(stream keyspace.StreamView, a *idempotentAdd, id keyspace.StreamID) bool {
	if !a.hasGroup {
		return false
	}
	s := c.idempotenceOf(stream)
	e, found := a.group.PendingEntry(id)
	return found && !s.expired(e, c.Wall)
}

// rememberAdd adds to a change that an IID has added an entry. It must follow earlierAdd.
func (c *Context) rememberAdd(change *keyspace.StreamChange, stream keyspace.StreamView, a *idempotentAdd, id keyspace.StreamID) {
	s := c.idempotenceOf(stream)
	if !s.stored {
		s.store(change)
	}
	change.Consumer(idempotenceGroup, addedName, s.added+1, -1)
	if alone := a.hasGroup && s.stored && stream.GroupCount() == 2; !alone {
		c.pruneProducers(change, stream, &s, a.producer)
	}
	if a.hasGroup {
		count, removed := int64(a.group.PendingCount()), 0
		for e := range a.group.Pending(keyspace.StreamID{}) {
			if removed == prunedAtOnce || count < s.size && !s.expired(e, c.Wall) {
				break
			}
			change.RemoveConsumer(a.producer, e.Consumer)
			count, removed = count-1, removed+1
		}
		if a.hasIID { // it has expired, or an AOF repeats it
			change.RemoveConsumer(a.producer, a.iid)
		}
	} else {
		change.Group(a.producer, keyspace.MaxStreamID, keyspace.UnknownRead)
	}
	at := c.Wall
	if c.Server.ReplaysAOF() { // the ID has the time of the original XADD
		at = int64(min(id.Milliseconds, uint64(c.Wall)))
	}
	change.Consumer(a.producer, a.iid, at, -1)
	change.Pending(a.producer, a.iid, []keyspace.PendingEntry{{ID: id, Delivered: at, Deliveries: 1}})
}

// pruneProducers removes the expired ones among the producers that follow own, and among the first.
// Whatever their names, new producers then remove old ones at least as fast as they come.
func (c *Context) pruneProducers(change *keyspace.StreamChange, stream keyspace.StreamView, s *idempotence, own []byte) {
	for _, from := range [...][]byte{own, []byte(producerPrefix)} {
		left := prunedAtOnce
		for producer := range stream.Groups(from) {
			if left--; left < 0 || !isProducer(producer) {
				break
			}
			if bytes.Equal(producer.Name, own) {
				continue
			}
			if last, _ := producer.PendingEntry(producer.LastPending()); s.expired(last, c.Wall) {
				change.RemoveGroup(producer.Name)
			}
		}
	}
}

func isProducer(group keyspace.StreamGroup) bool {
	return bytes.HasPrefix(group.Name, []byte(producerPrefix))
}

// configureStream implements XCFGSET. As in Redis, a new value makes the stream forget all IIDs.
func configureStream(c *Context) {
	key := c.Args[1]
	stream, found, ok := c.findStream(key)
	if !ok {
		return
	}
	before := c.idempotenceOf(stream)
	s, err := before.with(c.Args[2:])
	if !found {
		err = errNoKey
	}
	if err != nil {
		c.fail(err)
		return
	}
	var forgotten [][]byte
	for producer := range stream.Groups([]byte(producerPrefix)) {
		if s == before || !isProducer(producer) {
			break
		}
		forgotten = append(forgotten, slices.Clone(producer.Name))
	}
	c.chargeElements(len(forgotten))
	for _, name := range forgotten {
		change := c.beginStream()
		change.RemoveGroup(name)
		c.applyStream(key, change)
	}
	change := c.beginStream()
	s.store(&change)
	c.applyStream(key, change)
	c.ok()
}

// with returns the settings as the options of XCFGSET change them.
func (s *idempotence) with(options [][]byte) (changed idempotence, err error) {
	if changed = *s; len(options) == 0 {
		return changed, errNoStreamSetting
	}
	var last *int64
	for option := range slices.Chunk(options, 2) {
		setting, most, twice, outside := &changed.seconds, int64(maxIdempotenceSeconds), errDurationTwice, errDurationRange
		if isWord(option[0], "idmp-maxsize") {
			setting, most, twice, outside = &changed.size, maxIdempotenceSize, errSizeTwice, errSizeRange
		}
		number, ok := keyspace.ParseInteger(option[len(option)-1])
		switch {
		case len(option) == 1 || setting == &changed.seconds && !isWord(option[0], "idmp-duration"):
			return changed, errSyntax
		case setting == last || len(options) > 4:
			return changed, twice
		case !ok:
			return changed, errNotInteger
		case number < 1 || number > most:
			return changed, outside
		}
		*setting, last = number, setting
	}
	return changed, nil
}

// idempotenceFields is the number of fields that writeIdempotence writes.
const idempotenceFields = 6

// writeIdempotence writes the fields of XINFO STREAM about IIDs.
func (c *Context) writeIdempotence(stream keyspace.StreamView, s *idempotence) {
	producers, iids := 0, 0
	for producer := range stream.Groups([]byte(producerPrefix)) {
		if !isProducer(producer) {
			break
		}
		live := producer.PendingCount()
		for e := range producer.Pending(keyspace.StreamID{}) {
			if c.Work += scanWork; !s.expired(e, c.Wall) {
				break
			}
			live--
		}
		producers, iids = producers+min(live, 1), iids+live
	}
	c.fieldInt("idmp-duration", int(s.seconds))
	c.fieldInt("idmp-maxsize", int(s.size))
	c.fieldInt("pids-tracked", producers)
	c.fieldInt("iids-tracked", iids)
	c.fieldInt64("iids-added", s.added)
	c.fieldInt64("iids-duplicates", s.duplicate)
}
