package shard

import (
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

func appended(value string) *keyspace.Mutation {
	return &keyspace.Mutation{Kind: keyspace.Append, Slot: slots.Of([]byte("a")), Key: []byte("a"), Value: []byte(value)}
}

// A replica recovers its entries up to the applied position and keeps the rest pending. A later
// primary's entry replaces an earlier one, and nothing is applied twice after a rewrite's page.
func TestReplayOfAReplica(t *testing.T) {
	log, shard := &Log{}, [20]byte{1}
	log.Open(0, Numbers{})
	entry := func(epoch, number, after uint64, value string) {
		e := Entry{Epoch: epoch, Number: number, After: after, Data: appended(value).Append(nil)}
		log.Add(KindEntry, 100, e.Append)
	}
	applied := func(epoch, number, next uint64) {
		p := AppliedPosition{Shard: shard, Epoch: epoch, Number: number, Next: next}
		log.Add(KindApplied, 0, p.Append)
	}
	applied(1, 10, 0)
	entry(1, 11, 10, "1")
	entry(1, 12, 11, "void")
	applied(1, 11, 0)
	entry(2, 12, 11, "2")
	entry(2, 13, 12, "3")
	applied(2, 12, 0)

	expect := func(value string, at AppliedPosition, recent, tail int) {
		t.Helper()
		space := keyspace.New(1)
		replay, last := NewReplay(space), uint64(0)
		for position := uint64(1); position <= log.Last(); position++ {
			if err := replay.Read(position, log.at(position)); err != nil {
				t.Fatal(err)
			}
			last = position
		}
		numbers, err := replay.End(last)
		recovered := numbers.Past
		if err != nil || recovered.Place != at || len(recovered.Recent) != recent || len(recovered.Tail) != tail {
			t.Errorf("%v: at %v with %d recent entries and %d to come", err, recovered.Place, len(recovered.Recent), len(recovered.Tail))
		}
		var room [20]byte
		if held, _ := space.Peek(slots.Of([]byte("a")), []byte("a")); string(held.Bytes(&room)) != value {
			t.Errorf("the data are %q, want %q", held.Bytes(&room), value)
		}
	}
	expect("12", AppliedPosition{shard, 2, 12, 0}, 2, 1)

	applied(2, 13, 3) // it is the primary now
	log.Write(appended("4"))
	log.Seal()
	expect("1234", AppliedPosition{shard, 3, 14, 3}, 4, 0)

	applied(0, 0, 0) // a full sync begins
	expect("1234", AppliedPosition{Shard: shard}, 0, 0)
}
