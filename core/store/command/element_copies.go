package command

import (
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// elementCopies holds copies of elements, which stay valid after a mutation. Many share one
// allocation.
type elementCopies struct {
	list [][]byte
	room []byte
	// borrowed is set while list is part of a copyMemory.
	borrowed bool
}

// copyMemory is where the copies of a command begin, so that a few short ones need no allocation.
type copyMemory struct {
	list [64][]byte
	room [1 << 10]byte
}

// copyChunk is the size of a shared allocation.
const copyChunk = 4 << 10

// newElementCopies returns an empty list with room for count elements. It is valid until the next
// call.
func (c *Context) newElementCopies(count int) elementCopies { return c.copies.begin(count) }

// begin implements newElementCopies. The room is never nil, so neither is the copy of an empty string.
func (m *copyMemory) begin(count int) elementCopies {
	if count > len(m.list) {
		return elementCopies{list: make([][]byte, 0, count), room: []byte{}}
	}
	return elementCopies{list: m.list[:0], room: m.room[:], borrowed: true}
}

// add adds the field, member or list element of a row.
func (t *elementCopies) add(row keyspace.Row) {
	var scratch [keyspace.MaxIntegerLength]byte
	t.addText(row.Text(&scratch))
}

func (t *elementCopies) addText(text []byte) {
	if len(text) > len(t.room) {
		t.room = make([]byte, max(len(text), copyChunk))
		if t.borrowed { // the Context must not keep that allocation alive
			t.list, t.borrowed = slices.Clone(t.list), false
		}
	}
	if n := len(t.list); n == cap(t.list) {
		t.list = slices.Grow(t.list, 2*n) // append would copy a long list many times
	}
	copied := t.room[:len(text):len(text)]
	t.room = t.room[copy(copied, text):]
	t.list = append(t.list, copied)
}
