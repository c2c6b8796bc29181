package model

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/linearizability"
)

// storedElement is an element of a collection: a field with its value, a member with its score if it has one, or an element of a list.
type storedElement struct {
	text, value string
	score       keyspace.Score
	end         int64 // of a field, in Unix milliseconds, 0 if it does not end
}

func (e storedElement) compare(text string) int { return strings.Compare(e.text, text) }

// compareScores compares members of a sorted set.
func (e storedElement) compareScores(other storedElement) int {
	return cmp.Or(cmp.Compare(e.score, other.score), e.compare(other.text))
}

// changeElements applies an effect on a collection, of which the elements are sorted by their texts, unless it is a list.
func (v *Value) changeElements(e *keyspace.Effect) {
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
			end := int64(elements.Uint64())
			if at, found := slices.BinarySearchFunc(v.elements, next(), storedElement.compare); found {
				v.elements[at].end = end
			}
		}
	case keyspace.Remove:
		for elements.Len() > 0 {
			if at, found := slices.BinarySearchFunc(v.elements, next(), storedElement.compare); found {
				v.elements = slices.Delete(v.elements, at, at+1)
			}
		}
	case keyspace.RemoveRange:
		first, last := v.nextElement(&elements), v.nextElement(&elements)
		v.elements = slices.DeleteFunc(v.elements, func(e storedElement) bool { return e.compareScores(first) >= 0 && e.compareScores(last) <= 0 })
	case keyspace.Insert:
		v.kind = keyspace.List
		for at := int(e.Offset); elements.Len() > 0; at++ {
			v.elements = slices.Insert(v.elements, at, storedElement{text: next()})
		}
	case keyspace.Cut:
		v.elements = slices.Delete(v.elements, int(e.Offset), int(e.Offset+e.Count))
	case keyspace.Replace:
		v.elements[e.Offset].text = string(e.Value)
	}
}

// nextElement reads an element of an Add.
func (v *Value) nextElement(r *wire.Reader) (e storedElement) {
	if v.kind == keyspace.SortedSet {
		e.score = keyspace.Score(r.Uint64())
	}
	e.text = string(r.Prefixed(keyspace.MaxStringLength))
	if v.kind == keyspace.Hash {
		e.value = string(r.Prefixed(keyspace.MaxStringLength))
	}
	return e
}

// put puts an element into its place.
func (v *Value) put(e storedElement) {
	at, found := slices.BinarySearchFunc(v.elements, e.text, storedElement.compare)
	if !found {
		v.elements = slices.Insert(v.elements, at, e)
	}
	v.elements[at] = e
}

// compareElements returns what a node has otherwise.
func (v *Value) compareElements(value keyspace.Value) error {
	if v.kind == keyspace.Stream {
		return v.compareStream(value)
	}
	if value.Type() != v.kind || value.Count() != len(v.elements) {
		return fmt.Errorf("a %v of %d elements, and not a %v of %d", v.kind, len(v.elements), value.Type(), value.Count())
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
			same = string(row.ValueText(&second)) == want.value && value.FieldExpireAt([]byte(want.text)) == want.end
		case same && v.kind == keyspace.SortedSet:
			same = row.Score() == want.score
		}
		if !same {
			return fmt.Errorf("a %v with the element %q at %d", v.kind, want.text, number)
		}
	}
	return nil
}

// Text returns the value in the terms of the checker.
func (v *Value) Text() string {
	switch {
	case v.elements == nil:
		return string(v.value)
	case v.kind == keyspace.Stream:
		return v.stream().Text()
	}
	elements := slices.Clone(v.elements)
	if v.kind == keyspace.SortedSet {
		slices.SortStableFunc(elements, func(a, b storedElement) int { return cmp.Compare(a.score.Float(), b.score.Float()) }) //float: scores are whole numbers here
	}
	var texts []string
	for _, e := range elements {
		texts = append(texts, e.text)
		switch v.kind {
		case keyspace.Hash:
			if e.end != 0 {
				e.value = linearizability.EndingField(e.value)
			}
			texts = append(texts, e.value)
		case keyspace.SortedSet:
			texts = append(texts, strconv.FormatInt(int64(e.score.Float()), 10)) //float: scores are whole numbers here
		}
	}
	return linearizability.Collection(v.kind.String(), texts)
}
