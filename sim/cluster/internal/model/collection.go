package model

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/linearizability/redis"
)

// element is a hash field, a member of a set or sorted set, or a list item.
type element struct {
	text, value string
	score       keyspace.Score
	expireAt    int64 // of a hash field, in Unix milliseconds, or 0
}

func (e element) compare(text string) int { return strings.Compare(e.text, text) }

// compareScores orders the members of a sorted set.
func (e element) compareScores(other element) int {
	return cmp.Or(cmp.Compare(e.score, other.score), e.compare(other.text))
}

// changeElements applies a mutation to a collection. Elements are sorted by text, except in a list.
// A list ignores changes beyond its end, which a node gets while the list is copied to it in parts.
func (v *Value) changeElements(e *keyspace.Mutation) {
	if e.Kind == keyspace.ChangeStream {
		v.changeStream(e.Value)
		return
	}
	elements := wire.NewReader(e.Value)
	next := func() string { return string(elements.Prefixed(keyspace.MaxStringLength)) }
	switch e.Kind {
	case keyspace.Add:
		v.kind = keyspace.Type(elements.Uint8())
		for elements.Len() > 0 {
			v.put(v.nextElement(&elements))
		}
	case keyspace.ExpireFields:
		for elements.Len() > 0 {
			expireAt := int64(elements.Uint64())
			if at, found := slices.BinarySearchFunc(v.elements, next(), element.compare); found {
				v.elements[at].expireAt = expireAt
			}
		}
	case keyspace.Remove:
		for elements.Len() > 0 {
			v.drop(next())
		}
	case keyspace.RemoveRange:
		first, last := v.nextElement(&elements), v.nextElement(&elements)
		v.elements = slices.DeleteFunc(v.elements, func(e element) bool {
			return e.compareScores(first) >= 0 && e.compareScores(last) <= 0
		})
	case keyspace.Insert:
		v.kind = keyspace.List
		for at := int(e.Offset); elements.Len() > 0 && at <= len(v.elements); at++ {
			v.elements = slices.Insert(v.elements, at, element{text: next()})
		}
	case keyspace.Cut:
		v.elements = slices.Delete(v.elements, min(int(e.Offset), len(v.elements)), min(int(e.Offset+e.Count), len(v.elements)))
	case keyspace.Replace:
		if int(e.Offset) < len(v.elements) {
			v.elements[e.Offset].text = string(e.Value)
		}
	}
}

// nextElement decodes one element of an Add or RemoveRange.
func (v *Value) nextElement(r *wire.Reader) (e element) {
	if v.kind == keyspace.SortedSet {
		e.score = keyspace.Score(r.Uint64())
	}
	e.text = string(r.Prefixed(keyspace.MaxStringLength))
	if v.kind == keyspace.Hash {
		e.value = string(r.Prefixed(keyspace.MaxStringLength))
	}
	return e
}

// put inserts or replaces an element.
func (v *Value) put(e element) {
	at, found := slices.BinarySearchFunc(v.elements, e.text, element.compare)
	if !found {
		v.elements = slices.Insert(v.elements, at, e)
	}
	v.elements[at] = e
}

// drop removes an element if it exists.
func (v *Value) drop(text string) {
	if at, found := slices.BinarySearchFunc(v.elements, text, element.compare); found {
		v.elements = slices.Delete(v.elements, at, at+1)
	}
}

// compareElements returns an error if the node's collection differs from v.
func (v *Value) compareElements(value keyspace.Value) error {
	if v.kind == keyspace.Stream {
		return v.compareStream(value)
	}
	if value.Type() != v.kind || value.Count() != len(v.elements) {
		return fmt.Errorf("the model has a %v of %d elements, the node has a %v of %d",
			v.kind, len(v.elements), value.Type(), value.Count())
	}
	var first, second [keyspace.MaxIntegerLength]byte
	for number, want := range v.elements {
		var row keyspace.Row
		found := true
		if v.kind == keyspace.List {
			row = value.Row(number)
		} else {
			row, found = value.Find([]byte(want.text))
		}
		same := found && string(row.Text(&first)) == want.text
		switch {
		case same && v.kind == keyspace.Hash:
			same = string(row.ValueText(&second)) == want.value &&
				value.FieldExpireAt([]byte(want.text)) == want.expireAt
		case same && v.kind == keyspace.SortedSet:
			same = row.Score() == want.score
		}
		if !same {
			return fmt.Errorf("the model has a %v whose element %q at index %d is missing or different on the node",
				v.kind, want.text, number)
		}
	}
	return nil
}

// Deadline returns when the key expires, by its own TTL or with the last of its hash fields. It
// returns 0 if the key never does.
func (v *Value) Deadline() int64 {
	last := int64(0)
	for _, e := range v.elements {
		if e.expireAt == 0 {
			return v.ExpireAt
		}
		last = max(last, e.expireAt)
	}
	if last == 0 || (v.ExpireAt != 0 && v.ExpireAt < last) {
		return v.ExpireAt
	}
	return last
}

// Text returns the value in the linearizability checker's representation. The history begins at
// the wall time epoch, in Unix milliseconds.
func (v *Value) Text(epoch int64) string {
	switch {
	case v.elements == nil:
		return string(v.value)
	case v.kind == keyspace.Stream:
		return v.stream().Text()
	}
	elements := slices.Clone(v.elements)
	if v.kind == keyspace.SortedSet {
		slices.SortStableFunc(elements, func(a, b element) int { return cmp.Compare(a.score.Float(), b.score.Float()) }) //float: the workload's scores are integers
	}
	var texts []string
	for _, e := range elements {
		texts = append(texts, e.text)
		switch v.kind {
		case keyspace.Hash:
			if e.expireAt != 0 {
				e.value = redis.ExpiringField(e.value, time.Duration(e.expireAt-epoch)*time.Millisecond)
			}
			texts = append(texts, e.value)
		case keyspace.SortedSet:
			texts = append(texts, strconv.FormatInt(int64(e.score.Float()), 10)) //float: the workload's scores are integers
		}
	}
	return linearizability.Collection(v.kind.String(), texts)
}
