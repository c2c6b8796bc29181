package keyspace

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
)

// TestExpectRunPresizesTables loads the pages of a copy. A table must not grow for the keys of the
// page that creates it.
func TestExpectRunPresizesTables(t *testing.T) {
	s := New(1)
	for i := range 3000 {
		key := fmt.Appendf(nil, "{%d}%d", i%30, i)
		s.Apply(Mutation{Kind: Set, Slot: slots.Of(key), Key: key, Value: key})
	}
	copied := New(2)
	grown := new(marks.Set)
	copied.SetMarks(grown)
	var all slots.Set
	all.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
	cursor := s.Copy(all)
	defer cursor.Close()
	for !cursor.Done() {
		var mutations []Mutation
		for page := cursor.Page(nil, 1<<20); len(page) > 0; {
			e, size, err := DecodeMutation(page)
			if err != nil {
				t.Fatal(err)
			}
			mutations, page = append(mutations, e), page[size:]
		}
		for i := range mutations {
			copied.ExpectRun(mutations, i)
			copied.Apply(mutations[i])
		}
	}
	if copied.Digest() != s.Digest() || copied.Len() != s.Len() {
		t.Errorf("the copy of %d keys differs and has %d", s.Len(), copied.Len())
	}
	if err := copied.Check(); err != nil {
		t.Error(err)
	}
	if count := grown.Hits(marks.TableGrows); count > 0 {
		t.Errorf("tables have grown %d times", count)
	}
}

// With ExpectKeys, the table of a database moves its keys less often, and stays valid even if far
// fewer keys come.
func TestExpectKeysSavesResizing(t *testing.T) {
	const keys = 5000
	moves := func(expected int) uint64 {
		s := New(1)
		s.SetStandalone()
		s.ExpectKeys(expected)
		for i := range keys {
			s.Apply(Mutation{Kind: Set, Key: fmt.Append(nil, i), Standalone: true})
		}
		s.ExpectKeys(0)
		if err := s.Check(); err != nil {
			t.Errorf("with %d keys expected: %v", expected, err)
		}
		return s.store.touched
	}
	moves(1000 * keys)
	if with, without := moves(keys), moves(0); with > without*3/4 {
		t.Errorf("%d keys were moved with the hint, and %d without", with, without)
	}
}
