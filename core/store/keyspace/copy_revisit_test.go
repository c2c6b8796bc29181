package keyspace

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"pgregory.net/rapid"
)

func directed(kind MutationKind, from slots.Slot, key []byte, to slots.Slot, name []byte) Mutation {
	e := Mutation{Kind: kind, Standalone: true, Slot: from, Key: key, Value: bytes.Clone(name)}
	e.SetDestination(to)
	return e
}

// databaseCopy changes the databases of a Space while a cursor copies them to a reader.
type databaseCopy struct {
	source, reader *Space
	cursor         *CopyCursor
}

func (d *databaseCopy) apply(t rapid.TB, e Mutation) {
	e.Standalone = true
	if d.cursor != nil {
		d.deliver(t, e.Append(nil))
	}
	d.source.Apply(e)
}

func (d *databaseCopy) deliver(t rapid.TB, mutations []byte) {
	for len(mutations) > 0 {
		e, size, err := DecodeMutation(mutations)
		if err != nil {
			t.Fatal(err)
		}
		d.reader.Apply(e)
		mutations = mutations[size:]
	}
}

// key draws a key. Half of the time it is the one being copied in parts.
func (d *databaseCopy) key(t *rapid.T) (slots.Slot, []byte) {
	if d.cursor != nil && d.cursor.partial.active && rapid.Bool().Draw(t, "in parts") {
		return d.cursor.slot, bytes.Clone(d.cursor.partial.key)
	}
	return slots.Slot(rapid.IntRange(0, 2).Draw(t, "slot")), []byte{rapid.ByteRange('a', 'c').Draw(t, "key")}
}

func (d *databaseCopy) change(t *rapid.T) {
	var e Mutation
	e.Slot, e.Key = d.key(t)
	value, found := d.source.Peek(e.Slot, e.Key)
	e.Kind = rapid.SampledFrom([]MutationKind{Rename, Copy, Add, Rename, Copy, Add, ExpireAt, Delete, FlushSlot}).Draw(t, "kind")
	switch {
	case !found:
		kind := rapid.SampledFrom([]Type{List, String, PlainSet, Hash, SortedSet, Stream}).Draw(t, "type")
		new(copyMachine).changeValue(t, &e, kind, value)
	case e.Kind == Add:
		new(copyMachine).changeValue(t, &e, value.Type(), value)
	case e.Kind == ExpireAt:
		e.ExpireAt = rapid.Int64Range(1, 100).Draw(t, "expiry")
	case e.Kind.hasDestination():
		to, name := d.key(t)
		want := digestOf(name, value)
		d.apply(t, directed(e.Kind, e.Slot, e.Key, to, name))
		if got, found := d.source.Peek(to, name); !found || digestOf(name, got) != want {
			t.Fatalf("%s in slot %d did not get the value", name, to)
		}
		return
	}
	d.apply(t, e)
}

func (d *databaseCopy) check(t rapid.TB) {
	for slot := range slots.Slot(3) {
		if d.reader.DigestSlot(slot) != d.source.DigestSlot(slot) {
			t.Fatalf("slot %d has\n%swant\n%s", slot, describeSlot(d.reader, slot), describeSlot(d.source, slot))
		}
	}
	for _, s := range []*Space{d.source, d.reader} {
		if err := s.Check(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCopyAgreesWhileValuesChangeDatabases(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := &databaseCopy{source: New(rapid.Uint64().Draw(t, "seed")), reader: New(1)}
		d.source.store.maxRun = rapid.SampledFrom([]int{100, maxInlineValue}).Draw(t, "run")
		d.source.store.arena.limit = rapid.SampledFrom([]uint32{300, chunkUnits}).Draw(t, "chunk units")
		for range 20 {
			d.change(t)
		}
		d.cursor = d.source.CopyAll()
		d.cursor.maxWhole = rapid.SampledFrom([]int64{0, 100, maxWhole}).Draw(t, "whole")
		for pages := 0; !d.cursor.Done(); pages++ {
			d.deliver(t, d.cursor.Page(nil, rapid.SampledFrom([]int{1, 50, 200, 1000}).Draw(t, "limit")))
			for pages < 100 && rapid.Bool().Draw(t, "change") {
				d.change(t)
			}
		}
		d.check(t)
	})
}

func TestMovingValueDoesNotHoldUpCopy(t *testing.T) {
	const size, limit = 100_000, 1000
	for movesPerPage := 1; movesPerPage <= 3; movesPerPage++ {
		d := &databaseCopy{source: New(1), reader: New(2)}
		key, slot := []byte("k"), slots.Slot(0)
		d.apply(t, Mutation{Kind: Set, Key: key, Value: bytes.Repeat(key, size)})
		d.cursor = d.source.CopyAll()
		for pages := 0; !d.cursor.Done(); pages++ {
			if pages > 2*size/limit {
				t.Fatalf("with %d moves per page, the copy is unfinished after %d pages", movesPerPage, pages)
			}
			d.deliver(t, d.cursor.Page(nil, limit))
			for range movesPerPage {
				next := (slot + 1) % 3
				d.apply(t, directed(Rename, slot, key, next, key))
				slot = next
			}
		}
		d.check(t)
	}
}

func TestDuplicatedValueDoesNotHoldUpCopy(t *testing.T) {
	const elements, limit, maxPages = 2000, 1000, 500
	key, spare := []byte("k"), []byte("spare")
	push := func(key []byte, n int) Mutation {
		return Mutation{Kind: Insert, Key: key, Value: AppendElement(nil, fmt.Append(nil, "element ", n))}
	}
	cycles := map[string][]Mutation{
		"back and forth": {directed(Copy, 0, key, 1, key), directed(Copy, 1, key, 0, key)},
		"moved back":     {directed(Copy, 0, key, 1, key), {Kind: Delete, Key: key}, directed(Rename, 1, key, 0, key)},
		"edited aside":   {{Kind: Copy, Key: key, Value: spare}, push(spare, -1), {Kind: Rename, Key: spare, Value: key}},
	}
	for name, cycle := range cycles {
		for changesPerPage := 1; changesPerPage <= 4; changesPerPage++ {
			t.Run(fmt.Sprint(name, "/", changesPerPage), func(t *testing.T) {
				d := &databaseCopy{source: New(1), reader: New(2)}
				for n := range elements {
					d.apply(t, push(key, n))
				}
				d.cursor = d.source.CopyAll()
				for pages := 0; !d.cursor.Done(); pages++ {
					if pages > maxPages {
						t.Fatalf("the copy is unfinished after %d pages", pages)
					}
					d.deliver(t, d.cursor.Page(nil, limit))
					for i := range changesPerPage {
						d.apply(t, cycle[(pages*changesPerPage+i)%len(cycle)])
					}
				}
				d.check(t)
			})
		}
	}
}
