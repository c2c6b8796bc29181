package facts

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// randomMutation draws a mutation on one of a few keys.
func randomMutation(source *random.Stream) keyspace.Mutation {
	key := fmt.Appendf(nil, "k%d", source.IntN(5))
	e := keyspace.Mutation{Kind: keyspace.MutationKind(1 + source.IntN(8)), Slot: slots.Of(key)}
	switch e.Kind {
	case keyspace.FlushSlot:
		return e
	case keyspace.FlushAll:
		e.Slot = 0
		return e
	}
	e.Key = key
	switch e.Kind {
	case keyspace.Set:
		e.Value, e.ExpireAt = fmt.Append(nil, source.IntN(1000)), int64(source.IntN(3))
	case keyspace.Append:
		e.Value = []byte("more")
	case keyspace.Overwrite:
		e.Value, e.Offset = []byte("over"), uint32(source.IntN(20))
	case keyspace.ExpireAt:
		e.ExpireAt = 1 + int64(source.IntN(9))
	}
	return e
}

// randomCollectionMutation draws a mutation on one of four collections of different types.
func randomCollectionMutation(source *random.Stream) keyspace.Mutation {
	kinds := []keyspace.Type{keyspace.Hash, keyspace.PlainSet, keyspace.SortedSet, keyspace.List}
	kind := kinds[source.IntN(len(kinds))]
	key := []byte(kind.String())
	e := keyspace.Mutation{Kind: keyspace.Add, Slot: slots.Of(key), Key: key}
	member := fmt.Append(nil, source.IntN(9))
	switch {
	case kind == keyspace.List && source.IntN(3) > 0:
		e.Kind, e.Value = keyspace.Insert, keyspace.AppendElement(nil, member) // at the front
	case kind == keyspace.List:
		e.Kind, e.Count = keyspace.Cut, 1
	case source.IntN(3) == 0:
		e.Kind, e.Value = keyspace.Remove, keyspace.AppendElement(nil, member)
	case kind == keyspace.SortedSet && source.IntN(3) == 0:
		from := int32(source.IntN(5))
		e.Kind, e.Value = keyspace.RemoveRange, keyspace.AppendEnd(nil, keyspace.IntegerScore(from), member)
		e.Value = keyspace.AppendEnd(e.Value, keyspace.IntegerScore(from+int32(source.IntN(2))), member)
	default:
		e.Value = keyspace.BeginAdd(nil, kind)
		if kind == keyspace.SortedSet {
			e.Value = keyspace.AppendScore(e.Value, keyspace.IntegerScore(int32(source.IntN(5))))
		}
		e.Value = keyspace.AppendElement(e.Value, member)
		if kind == keyspace.Hash {
			e.Value = keyspace.AppendElement(e.Value, []byte("value"))
		}
	}
	return e
}

// Replaying a ledger gives the same data as applying its mutations to a keyspace.
func TestLedgerAgreesWithTheData(t *testing.T) {
	source, data, l := random.New(1), keyspace.New(1), Ledger{}
	for range 5000 {
		e := randomMutation(source)
		if source.IntN(2) == 0 {
			e = randomCollectionMutation(source)
		}
		l.Add(&e)
		data.Apply(e)
		if err := l.Compare(data); err != nil {
			t.Fatal(err)
		}
		if l.Len() > 2000 {
			data, l = keyspace.New(1), Ledger{}
		}
	}
}

func TestLedgerDisagreesWithTheData(t *testing.T) {
	for want, hidden := range map[string]keyspace.Mutation{
		"1 keys, the node has 2": {Kind: keyspace.Set, Slot: slots.Of([]byte("k2")), Key: []byte("k2"), Value: []byte("v")},
		"1 keys, the node has 0": {Kind: keyspace.Delete, Slot: slots.Of([]byte("k")), Key: []byte("k")},
		`has "vw" and 5`:         {Kind: keyspace.Append, Slot: slots.Of([]byte("k")), Key: []byte("k"), Value: []byte("w")},
		`has "v" and 6`:          {Kind: keyspace.ExpireAt, Slot: slots.Of([]byte("k")), Key: []byte("k"), ExpireAt: 6},
	} {
		data, l := keyspace.New(1), Ledger{}
		known := keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte("k")), Key: []byte("k"), Value: []byte("v"), ExpireAt: 5}
		l.Add(&known)
		data.Apply(known)
		data.Apply(hidden)
		if err := l.Compare(data); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
