package command

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// The events of hashes can name the fields that changed, as in Redis 8.8. Each letter of
// notify-keyspace-events enables one kind of channel:
//
//	S   __subkeyspace@0__:KEY              EVENT|FIELDS
//	T   __subkeyevent@0__:EVENT            LENGTH:KEY|FIELDS
//	I   __subkeyspaceitem@0__:KEY\nFIELD   EVENT
//	V   __subkeyspaceevent@0__:EVENT|KEY   FIELDS
//
// FIELDS is a list such as 2:f1,3:f10, in which each field follows its length.

// changedFields returns copies of the fields that a mutation of a hash is about to change, if they
// are to be published.
func (e *Events) changedFields(event Event, m *keyspace.Mutation, hash keyspace.Value) (fields [][]byte) {
	if e.fieldChannels == "" || traitsOfEvents[event].class != settings.HashEvents {
		return nil
	}
	elements := wire.NewReader(m.Value)
	next := func() []byte { return elements.Prefixed(len(m.Value)) }
	switch {
	case m.Kind == keyspace.Add:
		for elements.Uint8(); elements.Len() > 0; next() { // the type, and then fields and values
			fields = append(fields, bytes.Clone(next()))
		}
	case m.Kind == keyspace.Remove:
		for seen := map[string]bool{}; elements.Len() > 0; {
			field := next()
			if _, found := hash.Find(field); found && !seen[string(field)] {
				seen[string(field)] = true
				fields = append(fields, bytes.Clone(field))
			}
		}
	case m.Kind == keyspace.Delete:
		for row := range hash.Rows(0) {
			fields = append(fields, row.Element().Append(nil))
		}
	// Other commands with this mutation only keep a TTL.
	case m.Kind == keyspace.ExpireFields && (event == "hexpire" || event == "hpersist"):
		for elements.Len() > 0 {
			elements.Uint64()
			fields = append(fields, bytes.Clone(next()))
		}
	}
	return fields
}

// addFieldEvent is addEvent for fields of a hash.
func (c *Context) addFieldEvent(event Event, key []byte, fields [][]byte) {
	if c.addEvent(event, key); c.Events == nil || c.Events.fieldChannels == "" {
		return
	}
	change := &c.Events.recorded[len(c.Events.recorded)-1]
	for _, field := range fields {
		change.fields = append(change.fields, bytes.Clone(field))
	}
}

func (e *Events) publishFields(database, event string, change *recordedChange) {
	var list []byte
	for _, field := range change.fields {
		list = append(appendWithLength(list, field), ',')
	}
	list = list[:len(list)-1]
	deliver := func(kind, name string, message []byte) {
		Deliver(e.context.Sessions, false, []byte("__"+kind+"@"+database+"__:"+name), message)
	}
	key := string(change.key)
	if strings.Contains(e.fieldChannels, "S") {
		deliver("subkeyspace", key, slices.Concat([]byte(event+"|"), list))
	}
	if strings.Contains(e.fieldChannels, "T") {
		deliver("subkeyevent", event, slices.Concat(appendWithLength(nil, change.key), []byte("|"), list))
	}
	// With a newline in the key, the name would be ambiguous.
	if strings.Contains(e.fieldChannels, "I") && !strings.Contains(key, "\n") {
		for _, field := range change.fields {
			deliver("subkeyspaceitem", key+"\n"+string(field), []byte(event))
		}
	}
	if strings.Contains(e.fieldChannels, "V") {
		deliver("subkeyspaceevent", event+"|"+key, list)
	}
}

func appendWithLength(dst, text []byte) []byte {
	dst = strconv.AppendInt(dst, int64(len(text)), 10)
	return append(append(dst, ':'), text...)
}
