package command

import (
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
)

// elementCopies holds copies of elements, which stay valid after a mutation. Many share one
// allocation.
type elementCopies struct {
	list [][]byte
	room []byte
}

// copyChunk is the largest shared allocation.
const copyChunk = 4 << 10

// newElementCopies returns an empty list with room for count elements.
func newElementCopies(count int) *elementCopies {
	return &elementCopies{list: make([][]byte, 0, count)}
}

func (t *elementCopies) add(e keyspace.Element) {
	var scratch [keyspace.MaxIntegerLength]byte
	t.addText(e.Bytes(&scratch))
}

func (t *elementCopies) addText(text []byte) {
	if n := len(t.list); n == cap(t.list) {
		t.list = slices.Grow(t.list, 2*n) // append would copy a long list many times
	}
	if len(text) > len(t.room) {
		t.room = make([]byte, max(len(text), min(copyChunk, 64*cap(t.list)+64)))
	}
	copied := t.room[:len(text):len(text)]
	t.room = t.room[copy(copied, text):]
	t.list = append(t.list, copied)
}
