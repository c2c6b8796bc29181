package command

import (
	"math"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Hash fields can have their own expiry, as in Redis 7.4 and 8.0. An expired field is never
// visible, although it may remain stored for a while.

const errNegativeTime Error = "ERR invalid expire time, must be >= 0"

// The per-field replies of the HEXPIRE family.
const (
	fieldAbsent    = -2
	fieldNoExpiry  = -1 // the field has no expiry
	fieldUnchanged = 0  // the condition is not met
	fieldChanged   = 1
	fieldDeleted   = 2 // the time is in the past
)

// maxLazyFields limits the expired fields that one command deletes, to about 100 µs of work.
const maxLazyFields = 256

// handleExpiredFields deletes a hash's expired fields, and returns the resulting value. If they are
// too many, it hides them and leaves them to active expiry. Deleting only some would delay every
// command on the hash, and the reply would still have to wait for the expiry floor.
func (c *Context) handleExpiredFields(key []byte, hash keyspace.Value) keyspace.Value {
	if expired := hash.ExpiredFields(c.Wall).Count(); expired <= c.Space.Scale().Of(maxLazyFields) {
		hash = c.removeExpiredFields(key, hash, expired)
	}
	if hash.AnyExpired(c.Wall) {
		c.hideFields(hash)
	}
	return hash
}

// removeExpiredFields deletes up to limit expired fields, unless the node must not delete any. It
// returns the resulting value.
func (c *Context) removeExpiredFields(key []byte, hash keyspace.Value, limit int) keyspace.Value {
	if c.Server.MustHideExpired() {
		return hash
	}
	if mutation, any := c.Space.RemoveExpiredFields(c.Slot, key, c.Wall, limit); any {
		c.Counts.ExpiredFields += uint64(mutation.Elements())
		before := c.SetEvent(EventExpired)
		c.Apply(mutation)
		c.SetEvent(before)
		hash, _ = c.Space.Peek(c.Slot, key)
	}
	return hash
}

// countOf returns the number of unexpired elements in a collection.
func (c *Context) countOf(collection keyspace.Value) int {
	return collection.Count() - collection.ExpiredFields(c.Wall).Count()
}

// findField returns the row of an unexpired field. A write command's mutation reuses the search.
func (c *Context) findField(hash keyspace.Value, field []byte) (row keyspace.Row, found bool) {
	if c.Spec.Flags.Has(Write) {
		row, found = hash.Locate(field)
	} else {
		row, found = hash.Find(field)
	}
	if found && row.Expired(c.Wall) {
		return keyspace.Row{}, false
	}
	return row, found
}

// fieldTime parses the expiry time for fields, or writes an error reply.
func (c *Context) fieldTime(unit expiryUnit, text []byte) (at int64, ok bool) {
	number, ok := c.integer(text)
	if !ok {
		return 0, false
	}
	if number < 0 {
		c.fail(errNegativeTime)
		return 0, false
	}
	at, ok = unit.at(number, c.Wall)
	if at > keyspace.MaxFieldTime && c.Server.ReplaysAOF() { // Valkey has no such limit
		at = keyspace.MaxFieldTime
	}
	if !ok || at > keyspace.MaxFieldTime {
		c.fail(c.invalidExpiry())
		return 0, false
	}
	return max(at, 1), true // 0 would mean no expiry
}

// fieldChanges batches a command's changes to the fields of a hash.
type fieldChanges struct {
	key     []byte
	times   keyspace.Mutation
	removed [][]byte
	// single makes each change apply immediately. It is set if a field occurs twice.
	single bool
	// applied is set if changes have been applied since the last call of current.
	applied bool
}

// newFieldChanges returns an empty batch for some fields. It is valid until the next call.
func (c *Context) newFieldChanges(key []byte, fields [][]byte) (changes fieldChanges) {
	changes.key, changes.times.Value = key, c.fieldTimeRoom[:0]
	if len(fields) > 1 {
		seen := make(map[string]bool, len(fields))
		for _, field := range fields {
			changes.single = changes.single || seen[string(field)]
			seen[string(field)] = true
		}
	}
	return changes
}

// expire sets a field's expiry. A time in the past removes the field, and 0 removes its expiry.
func (f *fieldChanges) expire(c *Context, field []byte, at int64) (removed bool) {
	if at != 0 && at <= c.Wall {
		f.remove(c, field)
		return true
	}
	f.times.AddFieldTime(at, field)
	if f.single || len(f.times.Value) >= c.mutationBytes() {
		f.apply(c)
	}
	return false
}

func (f *fieldChanges) remove(c *Context, field []byte) {
	f.removed = append(f.removed, field)
	if f.single {
		f.apply(c)
	}
}

// apply applies the pending changes.
func (f *fieldChanges) apply(c *Context) {
	if len(f.times.Value) > 0 {
		f.times.Kind, f.times.Slot, f.times.Key = keyspace.ExpireFields, c.Slot, f.key
		c.Apply(f.times)
		f.times = keyspace.Mutation{Value: f.times.Value[:0]}
	}
	if len(f.removed) > 0 {
		before := c.SetEvent("hdel")
		c.removeAll(f.key, f.removed)
		c.SetEvent(before)
	}
	f.removed, f.applied = f.removed[:0], true
}

// current returns the hash, and looks it up again if applied changes have invalidated it.
func (f *fieldChanges) current(c *Context, hash keyspace.Value) keyspace.Value {
	if f.applied {
		hash, _ = c.Space.Peek(c.Slot, f.key)
		f.applied = false
	}
	return hash
}

// expireFields implements HEXPIRE, HPEXPIRE, HEXPIREAT and HPEXPIREAT.
func (c *Context) expireFields(unit expiryUnit) {
	key := c.Args[1]
	hash, _, ok := c.findCollection(key, keyspace.Hash)
	if !ok {
		return
	}
	at, ok := c.fieldTime(unit, c.Args[2])
	if !ok {
		return
	}
	fields, condition, ok := c.parseExpireFields()
	if !ok {
		return
	}
	c.Reply.Array(len(fields))
	changes := c.newFieldChanges(key, fields)
	for _, field := range fields {
		result := int64(fieldChanged)
		if row, found := c.findField(hash, field); !found {
			result = fieldAbsent
		} else if condition != (expiryOptions{}) && !condition.met(row.ExpireAt(), at) {
			result = fieldUnchanged
		} else if changes.expire(c, field, at) {
			result = fieldDeleted
		}
		hash = changes.current(c, hash)
		c.Reply.Int(result)
	}
	changes.apply(c)
}

// persistFields implements HPERSIST.
func persistFields(c *Context) {
	key := c.Args[1]
	hash, _, ok := c.findCollection(key, keyspace.Hash)
	if !ok {
		return
	}
	fields, ok := c.parseFields()
	if !ok {
		return
	}
	c.Reply.Array(len(fields))
	changes := c.newFieldChanges(key, fields)
	for _, field := range fields {
		result := int64(fieldChanged)
		if row, found := c.findField(hash, field); !found {
			result = fieldAbsent
		} else if row.ExpireAt() == 0 {
			result = fieldNoExpiry
		} else {
			changes.expire(c, field, 0)
		}
		hash = changes.current(c, hash)
		c.Reply.Int(result)
	}
	changes.apply(c)
}

// fieldTimes implements HTTL, HPTTL, HEXPIRETIME and HPEXPIRETIME.
func (c *Context) fieldTimes(unit expiryUnit) {
	hash, _, ok := c.readCollection(c.Args[1], keyspace.Hash)
	if !ok {
		return
	}
	fields, ok := c.parseFields()
	if !ok {
		return
	}
	c.Reply.Array(len(fields))
	for _, field := range fields {
		row, found := c.findField(hash, field)
		at := row.ExpireAt()
		if !found {
			c.Reply.Int(fieldAbsent)
			continue
		} else if at == 0 {
			c.Reply.Int(fieldNoExpiry)
			continue
		}
		if !unit.absolute {
			at -= c.Wall
		}
		if unit.seconds {
			at = (at + 999) / 1000
		}
		c.Reply.Int(at)
	}
}

// hashGetExpire implements HGETEX.
func hashGetExpire(c *Context) {
	key := c.Args[1]
	hash, _, ok := c.findCollection(key, keyspace.Hash)
	if !ok {
		return
	}
	fields, ttl, ok := c.parseGetExpire()
	if !ok {
		return
	}
	c.SetEvent("hexpire")
	if ttl.word {
		c.SetEvent("hpersist")
	}
	c.takeFields(key, hash, fields, ttl.at, ttl.word)
}

// hashGetDelete implements HGETDEL.
func hashGetDelete(c *Context) {
	hash, _, ok := c.findCollection(c.Args[1], keyspace.Hash)
	if !ok {
		return
	}
	fields, ok := c.parseFields()
	if !ok {
		return
	}
	c.takeFields(c.Args[1], hash, fields, longAgo, false)
}

// longAgo is an expiry time that removes a field at once.
const longAgo = math.MinInt64

// takeFields writes the values of fields. It then makes them expire at a time, if that is not 0, or
// removes their expiry if persist is set.
func (c *Context) takeFields(key []byte, hash keyspace.Value, fields [][]byte, at int64, persist bool) {
	c.Reply.Array(len(fields))
	changes := c.newFieldChanges(key, fields)
	for _, field := range fields {
		row, found := c.findField(hash, field)
		if !found {
			c.Reply.Null()
			continue
		}
		c.writeValue(row)
		if at != 0 || persist && row.ExpireAt() != 0 {
			changes.expire(c, field, at)
		}
		hash = changes.current(c, hash)
	}
	changes.apply(c)
}

// hashSetExpire implements HSETEX.
func hashSetExpire(c *Context) {
	key := c.Args[1]
	o, ok := c.parseSetExpire()
	if !ok {
		return
	}
	hash, exists, ok := c.findCollection(key, keyspace.Hash)
	if !ok {
		return
	}
	if o.needsKey && !exists || o.needsNoKey && exists {
		c.Reply.Int(0)
		return
	}
	changes := c.newFieldChanges(key, nil)
	fields := make([][]byte, 0, fewMembers) // on the stack in the common case
	for i := 0; i < len(o.pairs); i += 2 {
		field := o.pairs[i]
		fields = append(fields, field)
		if !o.mustExist && !o.mustNotExist && !o.ttl.word {
			continue
		}
		if row, found := c.findField(hash, field); o.mustExist && !found || o.mustNotExist && found {
			c.Reply.Int(0)
			return
		} else if at := row.ExpireAt(); o.ttl.word && found && at != 0 {
			changes.times.AddFieldTime(at, field)
		}
	}
	if o.ttl.at != 0 && o.ttl.at <= c.Wall {
		c.setExpiredFields(key, fields, exists)
		c.Reply.Int(1)
		return
	}
	c.SetEvent("hset")
	c.Space.KeepFieldTimes(o.ttl.at != 0)
	c.addElements(key, keyspace.Hash, o.pairs)
	c.Space.KeepFieldTimes(false)
	if o.ttl.at != 0 {
		c.SetEvent("hexpire")
		for _, field := range fields {
			changes.expire(c, field, o.ttl.at)
		}
	}
	changes.apply(c)
	c.Reply.Int(1)
}

// setExpiredFields implements HSETEX with a time in the past. It only removes the fields, but
// publishes the events of Redis, which sets them first.
func (c *Context) setExpiredFields(key []byte, fields [][]byte, exists bool) {
	if !exists {
		c.addEvent(eventCreated, key)
	}
	c.SetEvent(eventUnnamed)
	c.removeAll(key, fields)
	c.addFieldEvent("hset", key, fields)
	c.addFieldEvent("hdel", key, fields)
	if _, found := c.Space.Peek(c.Slot, key); !found {
		c.addEvent(EventDeleted, key)
	}
}

// setField sets the value of a field that keeps the expiry time at, which may be 0.
func (c *Context) setField(key, field, value []byte, at int64) {
	c.Space.KeepFieldTimes(at != 0)
	c.addElements(key, keyspace.Hash, [][]byte{field, value})
	c.Space.KeepFieldTimes(false)
	if at != 0 {
		changes := c.newFieldChanges(key, nil)
		changes.times.AddFieldTime(at, field)
		changes.apply(c)
	}
}
