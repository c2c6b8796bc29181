package command

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Keyspace notifications publish changes of keys if notify-keyspace-events enables them:
//
//	LPOP l ──► Apply removes the last element, and Events records a change "lpop" of l
//	       └─► after the command, Events publishes "lpop" and then "del", each on
//	           __keyspace@0__:l and on __keyevent@0__:<event>
//
// An event is named after its command, or by Spec.Event. A command that causes several different
// events names each with Context.SetEvent.

// Event is the name of a keyspace event.
type Event string

// Events that are not named after a command.
const (
	EventDeleted Event = "del"
	EventEvicted Event = "evicted"
	EventExpired Event = "expired"
	// eventFieldsExpired replaces EventExpired if only fields of a hash have expired.
	eventFieldsExpired Event = "hexpired"
	eventCreated       Event = "new"
	eventMissed        Event = "keymiss"
	eventOverwritten   Event = "overwritten"
	eventTypeChanged   Event = "type_changed"
	// eventReplaced is the deletion of a value that the same command replaces. It is not published.
	eventReplaced Event = "replaced"
	// eventUnnamed is a change for which the command adds its own events.
	eventUnnamed Event = "unnamed"
)

// The classes o and c, which use the bits that package settings leaves free.
const (
	overwrittenEvents = settings.MissedKeyEvents << (iota + 1)
	typeChangedEvents
)

// eventNames are the events of each class.
var eventNames = map[settings.EventClasses][]Event{
	settings.GenericEvents: {EventDeleted, "expire", "persist", "rename_from", "rename_to", "copy_to", "restore", "move_from", "move_to"},
	settings.StringEvents:  {"set", "incrby", "incrbyfloat", "append", "setrange", "setbit", "pfadd"},
	settings.ListEvents:    {"lpush", "rpush", "lpop", "rpop", "linsert", "lset", "lrem", "ltrim", "sortstore"},
	settings.SetEvents:     {"sadd", "srem", "spop", "sinterstore", "sunionstore", "sdiffstore"},
	settings.HashEvents:    {"hset", "hincrby", "hincrbyfloat", "hdel", "hexpire", "hpersist", eventFieldsExpired},
	settings.SortedSetEvents: {
		"zadd", "zincr", "zrem", "zremrangebyrank", "zremrangebyscore", "zremrangebylex", "zpopmin", "zpopmax", "zrangestore", "zinterstore", "zunionstore",
		"zdiffstore", "geosearchstore", "georadiusstore",
	},
	settings.StreamEvents: {
		"xadd", "xdel", "xtrim", "xsetid", "xgroup-create", "xgroup-setid", "xgroup-destroy", "xgroup-createconsumer", "xgroup-delconsumer",
	},
	settings.ExpiredEvents: {EventExpired}, settings.EvictedEvents: {EventEvicted}, settings.NewKeyEvents: {eventCreated}, settings.MissedKeyEvents: {eventMissed},
	overwrittenEvents: {eventOverwritten}, typeChangedEvents: {eventTypeChanged},
}

// eventTraits are the properties of an event.
type eventTraits struct {
	class settings.EventClasses
	// removes is set if the event removes elements. It is published even if the key becomes empty,
	// before the key's del event.
	removes bool
	// deletes is set if the event is itself the deletion of the key.
	deletes bool
	// creates is set if Redis treats the key as new even if the name existed.
	creates bool
	// stores is set if the event replaces the whole value of a key that exists.
	stores bool
}

var traitsOfEvents = func() map[Event]eventTraits {
	traits := map[Event]eventTraits{}
	for class, names := range eventNames { //unordered: it becomes a map
		for _, name := range names {
			traits[name] = eventTraits{class: class}
		}
	}
	for _, name := range []Event{
		"lpop", "rpop", "lrem", "ltrim", "srem", "spop", "hdel", eventFieldsExpired, "zrem", "zremrangebyrank", "zremrangebyscore", "zremrangebylex", "zpopmin",
		"zpopmax",
	} {
		traits[name] = eventTraits{class: traits[name].class, removes: true}
	}
	for _, name := range []Event{EventExpired, EventEvicted} {
		traits[name] = eventTraits{class: traits[name].class, removes: true, deletes: true}
	}
	for _, name := range []Event{"copy_to", "restore"} {
		traits[name] = eventTraits{class: traits[name].class, creates: true}
	}
	for _, name := range []Event{
		"set", "sortstore", "sinterstore", "sunionstore", "sdiffstore", "zrangestore", "zinterstore", "zunionstore", "zdiffstore",
		"geosearchstore", "georadiusstore",
	} {
		traits[name] = eventTraits{class: traits[name].class, stores: true}
	}
	return traits
}()

// Events records a command's changes until Publish sends them to subscribers.
type Events struct {
	context *Context
	classes settings.EventClasses
	// fieldChannels has the letters of the enabled channels for fields; see events_fields.go.
	fieldChannels string
	recorded      []recordedChange
}

// recordedChange is one command's change of one key.
type recordedChange struct {
	event Event
	slot  slots.Slot
	key   []byte
	// before is set if the key existed before the change.
	before bool
	// kind is the type that the key had before.
	kind keyspace.Type
	// fields are the changed fields of a hash, if a channel for them is enabled.
	fields [][]byte
	// explicit is set for an event that the command added itself. It is published whatever happens
	// to the key.
	explicit bool
}

// Listen enables keyspace notifications for the given classes, or disables them if there are none.
// It takes the classes of Redis 8 from the settings.
func (c *Context) Listen(classes settings.EventClasses) {
	c.event, c.Events = "", nil
	newer := cmp.Or(c.Settings, &defaultSettings).NewerEvents
	if strings.Contains(newer, "o") {
		classes |= overwrittenEvents
	}
	if strings.Contains(newer, "c") {
		classes |= typeChangedEvents
	}
	if fieldChannels := strings.Trim(newer, "aoc"); classes.Enabled() || fieldChannels != "" {
		c.Events = &Events{context: c, classes: classes, fieldChannels: fieldChannels}
	}
}

// SetEvent sets the event name for the following changes, and returns the previous name. An empty
// name restores the Spec's.
func (c *Context) SetEvent(event Event) (before Event) {
	before, c.event = c.event, event
	return before
}

// addEvent records an event that has no mutation of its own.
func (c *Context) addEvent(event Event, key []byte) {
	if c.Events != nil {
		c.Events.recorded = append(c.Events.recorded, recordedChange{event: event, slot: c.Slot, key: bytes.Clone(key), explicit: true})
	}
}

// addOverwriteEvents records that a value of type after has replaced one of type before.
func (c *Context) addOverwriteEvents(key []byte, before, after keyspace.Type) {
	c.addEvent(eventOverwritten, key)
	if before != after {
		c.addEvent(eventTypeChanged, key)
	}
}

// Record records a mutation that is about to be applied. Several mutations of one key by one
// command count as one change.
func (e *Events) Record(mutation *keyspace.Mutation) {
	change := recordedChange{event: e.context.event, slot: mutation.Slot, key: mutation.Key}
	if change.event == "" {
		change.event = e.context.Spec.Event
	}
	switch mutation.Kind {
	case keyspace.FlushAll, keyspace.FlushSlot:
		return
	case keyspace.Copy:
		change.slot, change.key = mutation.Destination(), mutation.Value
	}
	value, found := e.context.Space.Peek(change.slot, change.key)
	if change.before = found; change.event == EventExpired {
		if expireAt := value.ExpireAt(); expireAt == 0 || expireAt > e.context.Wall {
			change.event = eventFieldsExpired
		}
	}
	if found {
		change.kind = value.Type()
	}
	change.fields = e.changedFields(change.event, mutation, value)
	if last := len(e.recorded) - 1; last >= 0 && e.recorded[last].slot == change.slot && bytes.Equal(e.recorded[last].key, change.key) {
		switch was := &e.recorded[last]; {
		case was.event == eventReplaced:
			was.event = change.event
			return
		case was.event == change.event && mutation.Kind != keyspace.Set:
			was.fields = append(was.fields, change.fields...)
			return
		}
	}
	change.key = bytes.Clone(change.key)
	e.recorded = append(e.recorded, change)
}

// Publish publishes the recorded events in Redis's order, and resets the event name.
func (e *Events) Publish() { e.flush(e.publish) }

// Defer is Publish, except that it returns a function that sends the events.
func (e *Events) Defer() (publish func()) {
	var events []func()
	e.flush(func(class settings.EventClasses, event Event, change *recordedChange) {
		kept := *change
		events = append(events, func() { e.publish(class, event, &kept) })
	})
	return func() {
		for _, publish := range events {
			publish()
		}
	}
}

// flush passes the events of the recorded changes to publish, and forgets the changes.
func (e *Events) flush(publish func(settings.EventClasses, Event, *recordedChange)) {
	e.context.event = ""
	for i := range e.recorded {
		change := &e.recorded[i]
		if change.event == eventUnnamed {
			continue
		}
		traits := traitsOfEvents[change.event]
		if change.explicit {
			publish(traits.class, change.event, change)
			continue
		}
		value, after := e.context.Space.Peek(change.slot, change.key)
		gone := change.before && !after && !e.outlives(i)
		if after && (!change.before || traits.creates) {
			publish(settings.NewKeyEvents, eventCreated, change)
		}
		overwritten := func() {
			publish(overwrittenEvents, eventOverwritten, change)
			if value.Type() != change.kind {
				publish(typeChangedEvents, eventTypeChanged, change)
			}
		}
		kept := change.before && after
		if kept && traits.stores {
			overwritten()
		}
		if !gone || traits.removes {
			publish(traits.class, change.event, change)
		}
		if kept && traits.creates {
			overwritten()
		}
		if gone && !traits.deletes {
			publish(settings.GenericEvents, EventDeleted, change)
		}
	}
	clear(e.recorded)
	e.recorded = e.recorded[:0]
}

// outlives reports whether the key of a recorded change still existed at the next change, as when a
// command expires one field and then deletes the last.
func (e *Events) outlives(i int) bool {
	if i+1 == len(e.recorded) {
		return false
	}
	change, next := &e.recorded[i], &e.recorded[i+1]
	return next.before && next.slot == change.slot && bytes.Equal(next.key, change.key)
}

func (e *Events) publish(class settings.EventClasses, event Event, change *recordedChange) {
	if e.classes&class == 0 {
		return
	}
	key, database := change.key, strconv.Itoa(e.context.Space.Database(change.slot))
	if e.classes&settings.KeyspaceChannels != 0 {
		Deliver(e.context.Sessions, false, append([]byte("__keyspace@"+database+"__:"), key...), []byte(event))
	}
	if e.classes&settings.KeyEventChannels != 0 {
		Deliver(e.context.Sessions, false, []byte("__keyevent@"+database+"__:"+string(event)), key)
	}
	if class == settings.HashEvents && len(change.fields) > 0 {
		e.publishFields(database, string(event), change)
	}
}
