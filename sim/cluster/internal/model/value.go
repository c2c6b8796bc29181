package model

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
)

// In the methods of this file, a nil value stands for a missing key.

// Type returns the type of a collection, and otherwise 0.
func (v *Value) Type() keyspace.Type {
	if v == nil {
		return 0
	}
	return v.kind
}

// Len returns the number of elements of a collection.
func (v *Value) Len() int { return len(v.elements) }

// Live returns a value without what has expired at a wall time.
func (v *Value) Live(wall int64) *Value {
	if v == nil || Expired(v.Deadline(), wall) {
		return nil
	}
	live := v.clone()
	live.digest = 0
	live.elements = slices.DeleteFunc(live.elements, func(e element) bool { return Expired(e.expireAt, wall) })
	return live
}

// Representable reports whether Text loses nothing that the linearizability checker's model needs.
// That model has only integer scores, and marks a collection by a zero byte.
func (v *Value) Representable() bool {
	fractional := func(e element) bool { return e.score.Float() != float64(int32(e.score.Float())) } //float: only compared
	if v.kind == keyspace.SortedSet && slices.ContainsFunc(v.elements, fractional) {
		return false
	}
	return !strings.HasPrefix(string(v.value), "\x00")
}

// ScoresDiffer reports whether the value is a sorted set with more than one score.
func (v *Value) ScoresDiffer() bool {
	return v != nil && slices.ContainsFunc(v.elements, func(e element) bool { return e.score != v.elements[0].score })
}

// String describes the value for a report.
func (v *Value) String() string {
	if v == nil {
		return "absent"
	}
	var parts []string
	for _, e := range v.elements {
		parts = append(parts, fmt.Sprintf("%.40q=%.40q/%x/%d", e.text, e.value, uint64(e.score), e.expireAt))
	}
	return fmt.Sprintf("%.60q%v expiring at %d", v.value, parts, v.ExpireAt)
}

// Mutations returns the mutations that create the value. They lack the key and its slot.
func (v *Value) Mutations() []keyspace.Mutation {
	if v == nil {
		return nil
	}
	if v.kind == 0 {
		return []keyspace.Mutation{{Kind: keyspace.Set, Value: v.value, ExpireAt: v.ExpireAt}}
	}
	var elements, deadlines []byte
	for _, e := range v.elements {
		if v.kind == keyspace.SortedSet {
			elements = wire.AppendUint64(elements, uint64(e.score))
		}
		elements = wire.AppendPrefixed(elements, []byte(e.text))
		if v.kind == keyspace.Hash {
			elements = wire.AppendPrefixed(elements, []byte(e.value))
		}
		if e.expireAt != 0 {
			deadlines = wire.AppendPrefixed(wire.AppendUint64(deadlines, uint64(e.expireAt)), []byte(e.text))
		}
	}
	mutations := []keyspace.Mutation{{Kind: keyspace.Add, Value: append([]byte{byte(v.kind)}, elements...)}}
	switch v.kind {
	case keyspace.List:
		mutations[0] = keyspace.Mutation{Kind: keyspace.Insert, Value: elements}
	case keyspace.Stream:
		mutations[0] = keyspace.Mutation{Kind: keyspace.ChangeStream, Value: v.streamRecords()}
	}
	if deadlines != nil {
		mutations = append(mutations, keyspace.Mutation{Kind: keyspace.ExpireFields, Value: deadlines})
	}
	if v.ExpireAt != 0 {
		mutations = append(mutations, keyspace.Mutation{Kind: keyspace.ExpireAt, ExpireAt: v.ExpireAt})
	}
	return mutations
}

// streamRecords is the inverse of changeStream. Each kind of fact comes after those it refers to.
func (v *Value) streamRecords() (records []byte) {
	numbers := func(from *wire.Reader, count int) {
		for range count {
			records = wire.AppendUvarint(records, binary.BigEndian.Uint64(from.Bytes(8)))
		}
	}
	name := func(from *wire.Reader) {
		records = wire.AppendPrefixed(records, from.Prefixed(keyspace.MaxStringLength))
	}
	for _, kind := range []byte("segcp") {
		for _, e := range v.elements {
			if e.text[0] != kind {
				continue
			}
			text, value := wire.NewReader([]byte(e.text[1:])), wire.NewReader([]byte(e.value))
			switch kind {
			case 's':
				records = append(records, recordState)
				numbers(&value, 5)
			case 'e':
				records = append(records, recordEntry)
				numbers(&text, 2)
				records = wire.AppendPrefixed(records, []byte(e.value))
			case 'g':
				records = append(records, recordGroup)
				name(&text)
				numbers(&value, 3)
			case 'c':
				records = append(records, recordConsumer)
				name(&text)
				name(&text)
				numbers(&value, 2)
			case 'p':
				records = append(records, recordPending)
				name(&text)
				name(&value)
				records = wire.AppendUvarint(records, 1)
				numbers(&text, 2)
				numbers(&value, 2)
			}
		}
	}
	return records
}

// Select returns a copy of some of the keys.
func (c Contents) Select(keys []string) Contents {
	some := Contents{}
	for _, key := range keys {
		if held := c[key]; held != nil {
			some[key] = held.clone()
		}
	}
	return some
}
