package command

import "github.com/ember-cluster/ember/core/store/keyspace"

// A replica receives mutations, not commands, so it names each keyspace event after what the
// mutation does. INCR, for example, is a "set" there.

// RecordReplicated is Record for a mutation that came from the primary.
func (e *Events) RecordReplicated(m *keyspace.Mutation) {
	if m.Kind.IsMetadata() || m.Kind == keyspace.FlushAll || m.Kind == keyspace.FlushSlot {
		return
	}
	c := e.context
	c.Slot = m.Slot
	value, found := c.Space.Peek(m.Slot, m.Key)
	event, further := replicatedEvents(m, value, c.Wall)
	if m.Kind == keyspace.Rename && found {
		if m.Destination() == m.Slot {
			c.addRenameEvents(m.Key, m.Value)
		} else {
			c.addMoveEvents(m.Key, m.Destination())
		}
	}
	if event != "" {
		c.SetEvent(event)
		e.Record(m)
	}
	if further != "" {
		c.addEvent(further, m.Key)
	}
}

// The events of adding and removing elements, by the type of the collection.
var (
	addEvents    = map[keyspace.Type]Event{keyspace.Hash: "hset", keyspace.PlainSet: "sadd", keyspace.SortedSet: "zadd"}
	removeEvents = map[keyspace.Type]Event{keyspace.Hash: "hdel", keyspace.PlainSet: "srem", keyspace.SortedSet: "zrem"}
)

// simpleEvents are the events that follow from the kind of a mutation alone.
var simpleEvents = map[keyspace.MutationKind]Event{
	keyspace.Append: "append", keyspace.Overwrite: "setrange", keyspace.ExpireAt: "expire", keyspace.Persist: "persist",
	keyspace.Replace: "lset", keyspace.Copy: "copy_to", keyspace.RemoveRange: "zrem", keyspace.Publish: "restore",
}

// replicatedEvents returns up to two events for a mutation of a key that has the given value.
func replicatedEvents(m *keyspace.Mutation, value keyspace.Value, wall int64) (event, further Event) {
	switch m.Kind {
	case keyspace.Set:
		if m.ExpireAt != 0 && m.ExpireAt != value.ExpireAt() {
			further = "expire"
		}
		return "set", further
	case keyspace.Delete, keyspace.Remove:
		// A primary removes what has expired before it changes anything else.
		if value.AnyExpired(wall) {
			return EventExpired, ""
		} else if m.Kind == keyspace.Remove {
			return removeEvents[value.Type()], ""
		}
		return EventDeleted, ""
	case keyspace.Add:
		return addEvents[keyspace.Type(m.Value[0])], ""
	case keyspace.Insert:
		return listEvent(int(m.Offset) == value.Count(), m.Offset == 0, "rpush", "lpush", "linsert"), ""
	case keyspace.Cut:
		return listEvent(m.Offset == 0, int(m.Offset+m.Count) == value.Count(), "lpop", "rpop", "lrem"), ""
	case keyspace.ExpireFields:
		if m.ExpireAt == 0 {
			return "hpersist", ""
		}
		return "hexpire", ""
	case keyspace.ChangeStream:
		return streamEvents(m.Value)
	}
	return simpleEvents[m.Kind], ""
}

// listEvent returns the event of the first end that a change touches, or that of the middle.
func listEvent(atFirst, atSecond bool, first, second, middle Event) Event {
	switch {
	case atFirst:
		return first
	case atSecond:
		return second
	}
	return middle
}

func streamEvents(change keyspace.StreamChange) (event, further Event) {
	switch adds, trims, removes := change.Entries(); {
	case adds && trims:
		return "xadd", "xtrim"
	case adds:
		return "xadd", ""
	case trims:
		return "xtrim", ""
	case removes:
		return "xdel", ""
	}
	return "", ""
}
