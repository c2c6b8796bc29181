package model

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/linearizability"
)

// The model stores a stream as a collection of facts. An element's text says what the fact is
// about, and its value holds the rest:
//
//	s                      last ID, greatest deleted ID, entries added
//	e ID                   fields and values
//	g group                last ID, entries read
//	c group consumer       seen time, active time
//	p group ID             consumer, delivery time, delivery count
//
// These are the record types of a keyspace.StreamChange, which the model decodes independently.
const (
	recordState = iota + 1
	recordEntry
	recordRemoval
	recordTrim
	recordGroup
	recordNoGroup
	recordConsumer
	recordNoConsumer
	recordPending
	recordAcknowledged
)

// fact encodes names and numbers as an element's text or value.
func fact(parts ...any) string {
	var text []byte
	for _, part := range parts {
		switch part := part.(type) {
		case string:
			text = append(text, part...)
		case []byte:
			text = wire.AppendPrefixed(text, part)
		case keyspace.StreamID:
			text = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(text, part.Milliseconds), part.Sequence)
		case uint64:
			text = binary.BigEndian.AppendUint64(text, part)
		}
	}
	return string(text)
}

func readID(r *wire.Reader) keyspace.StreamID {
	return keyspace.StreamID{Milliseconds: r.Uvarint(), Sequence: r.Uvarint()}
}

// changeStream applies the records of a stream change.
func (v *Value) changeStream(change []byte) {
	v.kind = keyspace.Stream
	for r := wire.NewReader(change); r.Len() > 0; {
		kind := r.Uint8()
		if kind == recordState {
			state := fact(readID(&r), readID(&r), r.Uvarint())
			v.put(element{text: "s", value: state})
			continue
		}
		exists := len(v.elements) > 0
		switch kind {
		case recordEntry:
			if id, fields := readID(&r), r.Prefixed(keyspace.MaxStringLength); exists {
				v.put(element{text: fact("e", id), value: string(fields)})
				if state := v.fact("s"); state[:len(fact(id))] < fact(id) {
					v.put(element{text: "s", value: fact(id) + state[len(fact(id)):]})
				}
			}
		case recordRemoval:
			v.drop(fact("e", readID(&r)))
		case recordTrim:
			before := fact("e", readID(&r))
			v.elements = slices.DeleteFunc(v.elements, func(e element) bool {
				return e.text[0] == 'e' && e.text < before
			})
		default:
			v.changeGroup(kind, r.Prefixed(keyspace.MaxStringLength), &r, exists)
		}
	}
}

// changeGroup applies one record about a consumer group.
func (v *Value) changeGroup(kind uint8, group []byte, r *wire.Reader, exists bool) {
	known := v.fact(fact("g", group)) != ""
	switch kind {
	case recordGroup:
		if value := fact(readID(r), r.Uvarint()); exists {
			v.put(element{text: fact("g", group), value: value})
		}
	case recordNoGroup:
		v.elements = slices.DeleteFunc(v.elements, func(e element) bool {
			return e.text == fact("g", group) || strings.HasPrefix(e.text, fact("c", group)) ||
				strings.HasPrefix(e.text, fact("p", group))
		})
	case recordConsumer:
		if text, value := fact("c", group, r.Prefixed(keyspace.MaxStringLength)), fact(r.Uvarint(), r.Uvarint()); known {
			v.put(element{text: text, value: value})
		}
	case recordNoConsumer:
		name := r.Prefixed(keyspace.MaxStringLength)
		v.elements = slices.DeleteFunc(v.elements, func(e element) bool {
			return e.text == fact("c", group, name) ||
				(strings.HasPrefix(e.text, fact("p", group)) && strings.HasPrefix(e.value, fact(name)))
		})
	case recordPending:
		name := r.Prefixed(keyspace.MaxStringLength)
		for range r.Uvarint() {
			if text, value := fact("p", group, readID(r)), fact(name, r.Uvarint(), r.Uvarint()); v.fact(fact("c", group, name)) != "" {
				v.put(element{text: text, value: value})
			}
		}
	case recordAcknowledged:
		for range r.Uvarint() {
			v.drop(fact("p", group, readID(r)))
		}
	}
}

// fact returns the value of the element with the given text, or "".
func (v *Value) fact(text string) string {
	if at, found := slices.BinarySearchFunc(v.elements, text, element.compare); found {
		return v.elements[at].value
	}
	return ""
}

// storedStream converts a node's stream to the model's form.
func storedStream(s keyspace.StreamView) *Value {
	v := &Value{kind: keyspace.Stream}
	add := func(text, value string) { v.elements = append(v.elements, element{text: text, value: value}) }
	add("s", fact(s.LastID, s.MaxDeletedID, s.Added))
	for entry := range s.Entries(keyspace.StreamID{}, keyspace.MaxStreamID, false) {
		var fields []byte
		for element := range entry.Elements() {
			fields = wire.AppendPrefixed(fields, element)
		}
		add(fact("e", entry.ID), string(fields))
	}
	for g := range s.Groups(nil) {
		add(fact("g", g.Name), fact(g.LastID, uint64(g.Read+1)))
		for c := range g.Consumers(nil) {
			add(fact("c", g.Name, c.Name), fact(uint64(c.Seen), uint64(c.Active+1)))
		}
		for p := range g.Pending(keyspace.StreamID{}) {
			add(fact("p", g.Name, p.ID), fact(p.Consumer, uint64(p.Delivered), p.Deliveries))
		}
	}
	slices.SortFunc(v.elements, func(a, b element) int { return a.compare(b.text) })
	return v
}

// compareStream returns an error if the node's stream differs from v.
func (v *Value) compareStream(value keyspace.Value) error {
	if value.Type() != keyspace.Stream {
		return fmt.Errorf("the model has a stream, the node has a %v", value.Type())
	}
	if has := storedStream(value.Stream()); !slices.Equal(has.elements, v.elements) {
		return fmt.Errorf("the model has the stream %v, the node has %v", v.elements, has.elements)
	}
	return nil
}

// stream converts the stream to the linearizability checker's type.
func (v *Value) stream() *linearizability.Stream {
	s := &linearizability.Stream{}
	for _, e := range v.elements { // sorted, so groups come before their pending entries
		text, value := wire.NewReader([]byte(e.text[1:])), wire.NewReader([]byte(e.value))
		switch e.text[0] {
		case 's':
			s.LastID = modelID(&value)
		case 'e':
			entry := linearizability.StreamEntry{ID: modelID(&text)}
			for value.Len() > 0 {
				entry.Elements = append(entry.Elements, string(value.Prefixed(keyspace.MaxStringLength)))
			}
			s.Entries = append(s.Entries, entry)
		case 'g':
			s.Groups = append(s.Groups, linearizability.StreamGroup{Name: string(text.Prefixed(keyspace.MaxStringLength)), LastID: modelID(&value)})
		case 'p':
			name := string(text.Prefixed(keyspace.MaxStringLength))
			at := slices.IndexFunc(s.Groups, func(g linearizability.StreamGroup) bool { return g.Name == name })
			delivery := linearizability.StreamDelivery{ID: modelID(&text), Consumer: string(value.Prefixed(keyspace.MaxStringLength))}
			value.Bytes(8) // skip the delivery time
			delivery.Times = int64(binary.BigEndian.Uint64(value.Bytes(8)))
			s.Groups[at].Pending = append(s.Groups[at].Pending, delivery)
		}
	}
	slices.SortFunc(s.Groups, func(a, b linearizability.StreamGroup) int { return strings.Compare(a.Name, b.Name) })
	return s
}

// HasDeliveryBy reports whether the value is a stream with a pending entry that was delivered at a
// wall time or earlier.
func (v *Value) HasDeliveryBy(wall int64) bool {
	return v.kind == keyspace.Stream && slices.ContainsFunc(v.elements, func(e element) bool {
		if e.text[0] != 'p' {
			return false
		}
		value := wire.NewReader([]byte(e.value))
		value.Prefixed(keyspace.MaxStringLength) // skip the consumer
		return int64(binary.BigEndian.Uint64(value.Bytes(8))) <= wall
	})
}

// modelID decodes an ID in a fact.
func modelID(r *wire.Reader) linearizability.StreamID {
	return linearizability.StreamID{Milliseconds: binary.BigEndian.Uint64(r.Bytes(8)), Sequence: binary.BigEndian.Uint64(r.Bytes(8))}
}

// AddedID returns the ID of the stream entry that a mutation adds, if it adds one.
func AddedID(mutation *keyspace.Mutation) (id keyspace.StreamID, added bool) {
	if mutation.Kind != keyspace.ChangeStream {
		return id, false
	}
	r := wire.NewReader(mutation.Value)
	if r.Uint8() == recordState {
		readID(&r)
		readID(&r)
		r.Uvarint()
	}
	if r.Uint8() != recordEntry {
		return id, false
	}
	return readID(&r), true
}

// IsConsumerActivity reports whether a mutation only updates a stream consumer's timestamps. The
// history does not count that as a write.
func IsConsumerActivity(mutation *keyspace.Mutation) bool {
	if mutation.Kind != keyspace.ChangeStream {
		return false
	}
	r := wire.NewReader(mutation.Value)
	if r.Uint8() != recordConsumer {
		return false
	}
	r.Prefixed(keyspace.MaxStringLength)
	r.Prefixed(keyspace.MaxStringLength)
	r.Uvarint()
	r.Uvarint()
	return r.Len() == 0
}
