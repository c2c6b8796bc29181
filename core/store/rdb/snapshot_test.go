package rdb

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"pgregory.net/rapid"
)

const testWall = 1_700_000_000_000

// load returns the keys of a file.
func load(t interface{ Fatalf(string, ...any) }, file []byte) (*keyspace.Space, Survey) {
	space := keyspace.New(7)
	r := NewFileReader(bytes.NewReader(file), int64(len(file)))
	r.Wall, r.Wanted = testWall, slots.All()
	err := r.Read(func(e *keyspace.Mutation) error {
		space.Apply(*e)
		return nil
	})
	if err != nil {
		t.Fatalf("%v", err)
	}
	if err := space.Check(); err != nil {
		t.Fatalf("%v", err)
	}
	return space, r.Survey
}

// drawKey draws from few keys in three slots, so that mutations often hit keys that are being
// written.
func drawKey(t *rapid.T) []byte {
	return fmt.Appendf(nil, "{%c}%d", rapid.IntRange('a', 'c').Draw(t, "tag"), rapid.IntRange(0, 12).Draw(t, "number"))
}

// drawMutation draws a mutation that a command could have made: one that matches the key's type or
// replaces the key.
func drawMutation(t *rapid.T, space *keyspace.Space) keyspace.Mutation {
	key := drawKey(t)
	e := keyspace.Mutation{Slot: slots.Of(key), Key: key}
	value, found := space.Peek(e.Slot, key)
	element := func(i int) []byte {
		if i%3 == 0 {
			return fmt.Append(nil, i*i*i*1000-500)
		}
		return fmt.Append(nil, i, strings.Repeat("xyz", i%70))
	}
	first, count := rapid.IntRange(0, 50).Draw(t, "first"), rapid.SampledFrom([]int{1, 2, 5, 40, 700}).Draw(t, "count")
	kind := rapid.SampledFrom([]keyspace.Type{keyspace.String, keyspace.List, keyspace.PlainSet, keyspace.Hash, keyspace.SortedSet, keyspace.Stream}).Draw(t, "type")
	if found && rapid.IntRange(0, 9).Draw(t, "keep the type") > 0 {
		kind = value.Type()
	}
	switch choice := rapid.IntRange(0, 40).Draw(t, "what"); {
	case choice == 0:
		e.Kind = keyspace.FlushSlot
		return e
	case choice <= 4 && found:
		e.Kind, e.Value = keyspace.Rename, fmt.Appendf(nil, "%s%d", key[:3], rapid.IntRange(0, 12).Draw(t, "to"))
		return e
	case choice <= 6 && found:
		e.Kind, e.ExpireAt = keyspace.ExpireAt, testWall+rapid.SampledFrom([]int64{-5000, 60_000}).Draw(t, "time")
		return e
	case choice <= 12 && found && value.Type() == keyspace.Hash:
		e.Kind = keyspace.ExpireFields
		for row := range value.Rows(first % value.Count()) {
			e.AddFieldTime(testWall+rapid.Int64Range(0, 1000).Draw(t, "end"), row.Element().Append(nil))
			if rapid.IntRange(0, 3).Draw(t, "enough") == 0 {
				break
			}
		}
		return e
	case found && kind != value.Type() || choice <= 10:
		e.Kind = keyspace.Delete
		return e
	}
	switch kind {
	case keyspace.String:
		e.Kind, e.Value = keyspace.Set, bytes.Repeat(element(first+1), count*rapid.SampledFrom([]int{1, 60}).Draw(t, "times"))
	case keyspace.List:
		e.Kind = keyspace.Insert
	case keyspace.Stream:
		var change keyspace.StreamChange
		change.State(keyspace.StreamState{LastID: keyspace.StreamID{Milliseconds: 9999}, Added: 9999})
		for i := range count {
			change.Entry(keyspace.StreamID{Milliseconds: uint64(first + i + 1)}, [][]byte{[]byte("f"), element(first + i), element(i), []byte("v")})
		}
		change.Group([]byte("g"), keyspace.StreamID{Milliseconds: 5}, 3)
		change.Consumer([]byte("g"), []byte("c"), testWall, testWall)
		change.Pending([]byte("g"), []byte("c"), []keyspace.PendingEntry{{ID: keyspace.StreamID{Milliseconds: uint64(first + 1)}, Delivered: testWall, Deliveries: 2}})
		e.Kind, e.Value = keyspace.ChangeStream, change
	default:
		e.Kind, e.Value = keyspace.Add, keyspace.BeginAdd(nil, kind)
	}
	if e.Kind == keyspace.Add || e.Kind == keyspace.Insert {
		for i := range count {
			if kind == keyspace.SortedSet {
				score, _ := parseScore(fmt.Append(nil, float64(i)/8))
				e.Value = keyspace.AppendScore(e.Value, score)
			}
			e.Value = keyspace.AppendElement(e.Value, element(first+i))
			if kind == keyspace.Hash {
				e.Value = keyspace.AppendElement(e.Value, element(i))
			}
		}
	}
	return e
}

// TestSnapshotsArePointInTime changes keys of all types while a file is written, and expects the
// file to hold the initial data.
func TestSnapshotsArePointInTime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		space := keyspace.New(7)
		for range rapid.IntRange(0, 40).Draw(t, "effects before") {
			space.Apply(drawMutation(t, space))
		}
		want := keyspace.New(7)
		for cursor := space.Copy(slots.All()); !cursor.Done(); {
			page := cursor.Page(nil, 1<<20)
			for len(page) > 0 {
				e, size, err := keyspace.DecodeMutation(page)
				if err != nil {
					t.Fatal(err)
				}
				want.Apply(e)
				page = page[size:]
			}
		}
		for _, key := range []byte("abc") { // expired keys are not written
			for i := range 13 {
				name := fmt.Appendf(nil, "{%c}%d", key, i)
				if want.Expired(slots.Of(name), name, testWall) {
					want.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: slots.Of(name), Key: name})
				}
			}
		}
		s := NewSnapshot(space, slots.All(), testWall, "7.0.0")
		var file []byte
		limit := rapid.SampledFrom([]int{100, 3000, 50_000}).Draw(t, "limit")
		for !s.Done() {
			if rapid.Bool().Draw(t, "write") {
				file = s.Next(file, limit)
				continue
			}
			e := drawMutation(t, space)
			if rapid.IntRange(0, 4).Draw(t, "reorder") == 0 {
				var first slots.Set
				first.Add(slots.Of(drawKey(t)))
				s.WriteFirst(first)
			}
			if e.Kind != keyspace.FlushSlot && s.ShouldWait(e.Slot, e.Key) && rapid.Bool().Draw(t, "wait") {
				for s.ShouldWait(e.Slot, e.Key) {
					s.Work(limit)
				}
			}
			s.Before(&e)
			space.Apply(e)
		}
		got, survey := load(t, file)
		if got.Digest() != want.Digest() || survey.Keys != want.Len() {
			t.Fatalf("the file has %d keys, and there were %d", survey.Keys, want.Len())
		}
	})
}

// FLUSHALL aborts the save, as in Redis.
func TestFlushAllAbortsSnapshot(t *testing.T) {
	space := keyspace.New(7)
	space.Apply(keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte("k")), Key: []byte("k"), Value: []byte("v")})
	s := NewSnapshot(space, slots.All(), testWall, "7.0.0")
	flush := keyspace.Mutation{Kind: keyspace.FlushAll}
	s.Before(&flush)
	space.Apply(flush)
	if !s.Aborted() || !s.Done() || len(s.Next(nil, 100)) > 0 || s.ShouldWait(0, nil) {
		t.Error("the snapshot was not aborted")
	}
}

// The cursor never passes a deleted key, so its name would stay until the end of a database.
func TestSnapshotKeepsNoNameOfADeletedKey(t *testing.T) {
	space := keyspace.New(1)
	space.Apply(keyspace.Mutation{Kind: keyspace.Set, Key: []byte("old")})
	s := NewSnapshot(space, slots.All(), testWall, "7.0.0")
	before := s.Memory()
	for _, kind := range []keyspace.MutationKind{keyspace.Set, keyspace.Delete} {
		mutation := keyspace.Mutation{Kind: kind, Key: []byte("new")}
		s.Before(&mutation)
		space.Apply(mutation)
	}
	if s.Memory() != before {
		t.Errorf("the snapshot holds %d bytes, and held %d", s.Memory(), before)
	}
}
