package model

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/linearizability"
)

// A stored stream is a collection of facts, whose texts tell what each is about:
//
//	s                      last ID, greatest ID deleted, entries added
//	e ID                   fields and values
//	g group                last ID, entries read
//	c group consumer       when seen, when active
//	p group ID             consumer, when delivered, how often
//
// It reads the records of a keyspace.StreamChange by itself.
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

// fact puts together a text or a value: names and numbers.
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

// changeStream applies records on a stream.
func (v *Value) changeStream(change []byte) {
	v.kind = keyspace.Stream
	for r := wire.NewReader(change); r.Len() > 0; {
		kind := r.Uint8()
		if kind == recordState {
			state := fact(readID(&r), readID(&r), r.Uvarint())
			v.put(storedElement{text: "s", value: state})
			continue
		}
		exists := len(v.elements) > 0
		switch kind {
		case recordEntry:
			if id, fields := readID(&r), r.Prefixed(keyspace.MaxStringLength); exists {
				v.put(storedElement{text: fact("e", id), value: string(fields)})
				if state := v.fact("s"); state[:len(fact(id))] < fact(id) {
					v.put(storedElement{text: "s", value: fact(id) + state[len(fact(id)):]})
				}
			}
		case recordRemoval:
			v.drop(fact("e", readID(&r)))
		case recordTrim:
			before := fact("e", readID(&r))
			v.elements = slices.DeleteFunc(v.elements, func(e storedElement) bool { return e.text[0] == 'e' && e.text < before })
		default:
			v.changeGroup(kind, r.Prefixed(keyspace.MaxStringLength), &r, exists)
		}
	}
}

// changeGroup applies a record on a group.
func (v *Value) changeGroup(kind uint8, group []byte, r *wire.Reader, exists bool) {
	known := v.fact(fact("g", group)) != ""
	switch kind {
	case recordGroup:
		if value := fact(readID(r), r.Uvarint()); exists {
			v.put(storedElement{text: fact("g", group), value: value})
		}
	case recordNoGroup:
		v.elements = slices.DeleteFunc(v.elements, func(e storedElement) bool {
			return e.text == fact("g", group) || strings.HasPrefix(e.text, fact("c", group)) || strings.HasPrefix(e.text, fact("p", group))
		})
	case recordConsumer:
		if text, value := fact("c", group, r.Prefixed(keyspace.MaxStringLength)), fact(r.Uvarint(), r.Uvarint()); known {
			v.put(storedElement{text: text, value: value})
		}
	case recordNoConsumer:
		name := r.Prefixed(keyspace.MaxStringLength)
		v.elements = slices.DeleteFunc(v.elements, func(e storedElement) bool {
			return e.text == fact("c", group, name) || strings.HasPrefix(e.text, fact("p", group)) && strings.HasPrefix(e.value, fact(name))
		})
	case recordPending:
		name := r.Prefixed(keyspace.MaxStringLength)
		for range r.Uvarint() {
			if text, value := fact("p", group, readID(r)), fact(name, r.Uvarint(), r.Uvarint()); v.fact(fact("c", group, name)) != "" {
				v.put(storedElement{text: text, value: value})
			}
		}
	case recordAcknowledged:
		for range r.Uvarint() {
			v.drop(fact("p", group, readID(r)))
		}
	}
}

// fact returns what is known by a text, or nothing.
func (v *Value) fact(text string) string {
	if at, found := slices.BinarySearchFunc(v.elements, text, storedElement.compare); found {
		return v.elements[at].value
	}
	return ""
}

// drop takes an element out, if it is there.
func (v *Value) drop(text string) {
	if at, found := slices.BinarySearchFunc(v.elements, text, storedElement.compare); found {
		v.elements = slices.Delete(v.elements, at, at+1)
	}
}

// storedStream returns the stream that a node has.
func storedStream(s keyspace.StreamView) *Value {
	v := &Value{kind: keyspace.Stream}
	add := func(text, value string) { v.elements = append(v.elements, storedElement{text: text, value: value}) }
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
	slices.SortFunc(v.elements, func(a, b storedElement) int { return a.compare(b.text) })
	return v
}

// compareStream returns what a node has otherwise.
func (v *Value) compareStream(value keyspace.Value) error {
	if value.Type() != keyspace.Stream {
		return fmt.Errorf("a stream, and not a %v", value.Type())
	}
	if has := storedStream(value.Stream()); !slices.Equal(has.elements, v.elements) {
		return fmt.Errorf("a stream of %v, and not of %v", v.elements, has.elements)
	}
	return nil
}

// stream returns the stream in the terms of the checker.
func (v *Value) stream() *linearizability.Stream {
	s := &linearizability.Stream{}
	for _, e := range v.elements { // groups come before what is pending, and both in their order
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
			value.Bytes(8) // when
			delivery.Times = int64(binary.BigEndian.Uint64(value.Bytes(8)))
			s.Groups[at].Pending = append(s.Groups[at].Pending, delivery)
		}
	}
	slices.SortFunc(s.Groups, func(a, b linearizability.StreamGroup) int { return strings.Compare(a.Name, b.Name) })
	return s
}

// modelID reads an ID of a fact.
func modelID(r *wire.Reader) linearizability.StreamID {
	return linearizability.StreamID{Milliseconds: binary.BigEndian.Uint64(r.Bytes(8)), Sequence: binary.BigEndian.Uint64(r.Bytes(8))}
}

// AddedID returns the ID of the entry that a change of a stream adds, if it adds one.
func AddedID(effect *keyspace.Effect) (id keyspace.StreamID, added bool) {
	if effect.Kind != keyspace.ChangeStream {
		return id, false
	}
	r := wire.NewReader(effect.Value)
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

// IsConsumerActivity reports whether an effect says no more than when a consumer of a stream was there. That is no matter of the data for those who ask for them.
func IsConsumerActivity(effect *keyspace.Effect) bool {
	if effect.Kind != keyspace.ChangeStream {
		return false
	}
	r := wire.NewReader(effect.Value)
	if r.Uint8() != recordConsumer {
		return false
	}
	r.Prefixed(keyspace.MaxStringLength)
	r.Prefixed(keyspace.MaxStringLength)
	r.Uvarint()
	r.Uvarint()
	return r.Len() == 0
}
