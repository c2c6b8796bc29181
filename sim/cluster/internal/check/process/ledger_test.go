package process

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

// everyKind returns mutations of every kind. Each changes the data that those before it have left.
func everyKind() []keyspace.Mutation {
	of := func(kind keyspace.MutationKind, key, value string) keyspace.Mutation {
		return keyspace.Mutation{Kind: kind, Slot: slots.Of([]byte(key)), Key: []byte(key), Value: []byte(value)}
	}
	const later = factstest.Epoch + 1000
	expireAt, expireFields, cut := of(keyspace.ExpireAt, "s", ""), of(keyspace.ExpireFields, "h", ""), of(keyspace.Cut, "l", "")
	expireAt.ExpireAt = later
	expireFields.AddFieldTime(later, []byte("f"))
	cut.Count = 1
	member := string(keyspace.AppendEnd(nil, keyspace.ScoreOf(1), []byte("m")))
	var entry keyspace.StreamChange
	entry.State(keyspace.StreamState{LastID: keyspace.MaxStreamID, Added: 1})
	entry.Entry(keyspace.MaxStreamID, [][]byte{[]byte("f"), []byte("v")})
	var labels keyspace.LabelChange
	labels.Set(slots.Range{}, keyspace.Label{Epoch: slots.Epoch{Generation: 1, Number: 1}})
	standalone := keyspace.New(1)
	standalone.SetStandalone()
	return []keyspace.Mutation{
		of(keyspace.Set, "s", "1"), of(keyspace.Append, "s", "2"), of(keyspace.Overwrite, "s", "3"),
		expireAt, of(keyspace.Persist, "s", ""),
		of(keyspace.Add, "h", string(rune(keyspace.Hash))+"\x01f\x01v\x01g\x01v"), expireFields, of(keyspace.Remove, "h", "\x01g"),
		of(keyspace.Insert, "l", "\x01a\x01b"), of(keyspace.Replace, "l", "c"), cut,
		of(keyspace.Copy, "l", "{l}2"), of(keyspace.Rename, "l", "{l}3"), of(keyspace.Delete, "s", ""),
		of(keyspace.Add, "z", string(rune(keyspace.SortedSet))+member), of(keyspace.RemoveRange, "z", member+member),
		of(keyspace.ChangeStream, "x", string(entry)),
		keyspace.StageOf([]byte("name"), factstest.Set("s", "4")), of(keyspace.Publish, "s", "name"),
		{Kind: keyspace.PutLibrary, Value: []byte("#!lua name=a\n")}, {Kind: keyspace.PutLibrary, Value: []byte("#!lua name=b\n")},
		{Kind: keyspace.DeleteLibrary, Value: []byte("a")}, {Kind: keyspace.SetLibraries},
		{Kind: keyspace.SetFloor, ExpireAt: later}, labels.Mutation(),
		{Kind: keyspace.FlushSlot, Slot: slots.Of([]byte("h"))}, {Kind: keyspace.FlushAll}, standalone.Swap(1, 2),
	}
}

// exists reports whether the keyspace knows a kind of mutation. It then encodes more than the kind,
// unless the mutation has no fields.
func exists(kind keyspace.MutationKind) bool {
	return kind == keyspace.FlushAll || len((&keyspace.Mutation{Kind: kind}).Append(nil)) > 1
}

// A change that bypassed the ledger would blind every check that replays it.
func TestEveryKindOfMutationIsInTheLedger(t *testing.T) {
	mutations, tried := everyKind(), map[keyspace.MutationKind]bool{}
	for last := range mutations {
		tried[mutations[last].Kind] = true
		for reported, check := range map[bool]string{true: "", false: "ledger"} {
			run := factstest.New(t, 1).Start(Watch)
			n := run.Fakes[0]
			n.Tick()
			for i := range last {
				n.Apply(0, &mutations[i])
			}
			if reported {
				n.Apply(0, &mutations[last])
			} else {
				n.Data.Apply(mutations[last])
			}
			run.Finish()
			if run.Expect(check, ""); t.Failed() {
				t.Fatalf("at %v, reported: %t", mutations[last], reported)
			}
		}
	}
	for number := range 256 {
		if kind := keyspace.MutationKind(number); exists(kind) && !tried[kind] {
			t.Errorf("everyKind has no mutation of kind %d", number)
		}
	}
}
