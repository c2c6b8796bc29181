package rdb

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// A payload omits fields that have expired but are still stored, and keeps the others' expiry
// times.
func TestExpiredFieldsAreOmitted(t *testing.T) {
	space, key := keyspace.New(7), []byte("k")
	e := keyspace.Mutation{Kind: keyspace.Add, Slot: slots.Of(key), Key: key, Value: keyspace.BeginAdd(nil, keyspace.Hash)}
	for _, text := range []string{"ended", "1", "ends", "2", "stays", "3"} {
		e.Value = keyspace.AppendElement(e.Value, []byte(text))
	}
	space.Apply(e)
	times := keyspace.Mutation{Kind: keyspace.ExpireFields, Slot: e.Slot, Key: key}
	times.AddFieldTime(testWall-1, []byte("ended"))
	times.AddFieldTime(testWall+5, []byte("ends"))
	space.Apply(times)
	value, _ := space.Peek(e.Slot, key)
	encoder := Encoder{Wall: testWall}
	got, err := ParsePayload(encoder.AppendPayload(nil, value))
	if err != nil {
		t.Fatal(err)
	}
	ends := map[string]int64{}
	for i, at := range got.FieldTimes {
		ends[string(got.Elements[2*i])] = at
	}
	if len(ends) != 2 || ends["ends"] != testWall+5 || ends["stays"] != 0 {
		t.Errorf("%v", ends)
	}
}
