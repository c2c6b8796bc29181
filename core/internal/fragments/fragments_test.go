package fragments

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Sets grow, are deleted, renamed and copied during a full sync, which stops at any point.
func TestKeysThatAreNoFragmentsAreWhole(t *testing.T) {
	kept := 0
	for seed := range uint64(300) {
		draw, primary, replica := random.New(seed), keyspace.New(1), keyspace.New(2)
		primary.SetScale(50)
		f := New("list", replica, replica.ApplyBorrowed)
		key := func() []byte { return fmt.Appendf(nil, "{a}%d", draw.IntN(8)) }
		slot := slots.Of([]byte("a"))
		mutate := func() *keyspace.Mutation {
			e := &keyspace.Mutation{Kind: keyspace.Add, Slot: slot, Key: key(), Value: keyspace.BeginAdd(nil, keyspace.PlainSet)}
			switch draw.IntN(12) {
			case 0:
				e.Kind, e.Value = keyspace.Delete, nil
			case 1:
				e.Kind, e.Value = keyspace.Rename, key()
			case 2, 3:
				e.Kind, e.Value = keyspace.Copy, key()
			default:
				e.Value = keyspace.AppendElement(e.Value, fmt.Append(nil, "member", draw.Uint64()))
			}
			primary.ApplyBorrowed(e)
			return e
		}
		for range 100 {
			mutate()
		}
		cursor := primary.CopyAll()
		for left := draw.IntN(40); left > 0 && !cursor.Done(); left-- {
			if draw.IntN(2) == 0 {
				e := mutate()
				f.BeforeMutation(e)
				replica.ApplyBorrowed(e)
				continue
			}
			var page []keyspace.Mutation
			for rest := cursor.Page(nil, 150); len(rest) > 0; {
				e, size, err := keyspace.DecodeMutation(rest)
				if err != nil {
					t.Fatal(err)
				}
				replica.ApplyBorrowed(&e)
				page, rest = append(page, e), rest[size:]
			}
			f.AfterPage(page)
		}
		f.DeleteAll()
		for name := range replica.Keys(slot, 8) {
			got, _ := replica.Peek(slot, name)
			if want, found := primary.Peek(slot, name); !found || got.Count() != want.Count() {
				t.Fatalf("seed %d: the replica keeps a part of %q", seed, name)
			}
			kept++
		}
	}
	if kept < 300 {
		t.Errorf("only %d keys were kept", kept)
	}
}
