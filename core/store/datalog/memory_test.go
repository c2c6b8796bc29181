package datalog

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// The log does not keep the memory of a large value once that is persisted.
func TestLargeValuesLeaveNoMemoryBehind(t *testing.T) {
	key := []byte("a")
	large := keyspace.Mutation{Kind: keyspace.Insert, Slot: slots.Of(key), Key: key, Value: keyspace.AppendElement(nil, make([]byte, 8*maxChunk))}
	space := keyspace.New(1)
	space.Apply(large)
	log := &Log{}
	log.Open(0, Numbers{})
	log.Write(&large)
	log.Seal()
	if size := cap(log.chunk); size > 9*maxChunk {
		t.Errorf("%d bytes are taken for a value of %d", size, len(large.Value))
	}
	rewrite := NewRewrite(log, space)
	rewrite.Begin(false)
	for rewrite.cursor != nil {
		rewrite.Step(rewrite.Deadline(0), 0)
		for _, _, ok := log.Next(); ok; _, _, ok = log.Next() {
		}
		log.Persisted(log.Last())
	}
	held := cap(log.chunk) + cap(rewrite.page)
	for _, chunk := range log.free {
		held += cap(chunk)
	}
	if held > 2*maxChunk {
		t.Errorf("%d bytes are held when all is persisted", held)
	}
}
