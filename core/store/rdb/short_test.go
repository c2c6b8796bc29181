package rdb

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// These tests compare the fast paths for short rows and entries with the general ones.

// drawNumber returns a number that is often close to a power of two or ten.
func drawNumber(draws *random.Stream) int64 {
	number := int64(1) << draws.IntN(1+draws.IntN(63))
	if draws.IntN(4) == 0 {
		number = []int64{10, 48, 100, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9}[draws.IntN(10)]
	}
	if draws.IntN(4) == 0 {
		number = -number
	}
	return number + int64(draws.IntN(3)) - 1
}

// drawElement returns a number or a string. One string in rarely may be long.
func drawElement(draws *random.Stream, rarely int) []byte {
	if draws.IntN(2) == 0 {
		return strconv.AppendInt(nil, drawNumber(draws), 10)
	}
	text := make([]byte, draws.IntN(12))
	if draws.IntN(rarely) == 0 {
		text = make([]byte, []int{20, 31, 32, 63, 126, 191, 1024}[draws.IntN(7)]+draws.IntN(3)-1)
	}
	letters := 1 + draws.IntN(8) // few make it compressible
	for i := range text {
		text[i] = "x0-7yz\x80\xff"[draws.IntN(letters)]
	}
	return text
}

func TestRowsAreWrittenAsOneByOne(t *testing.T) {
	for seed := range uint64(longtest.Pick(200, 2000)) {
		draws, space := random.New(seed), keyspace.New(1)
		kind := []keyspace.Type{keyspace.List, keyspace.PlainSet, keyspace.Hash, keyspace.SortedSet}[seed%4]
		m, onlyNumbers := keyspace.Mutation{Kind: keyspace.Add, Value: keyspace.BeginAdd(nil, kind)}, draws.IntN(4) == 0
		if kind == keyspace.List {
			m = keyspace.Mutation{Kind: keyspace.Insert}
		}
		for range 1 + draws.IntN(1<<draws.IntN(11)) {
			element := drawElement(draws, 8)
			if onlyNumbers {
				element = fmt.Append(nil, drawNumber(draws))
			}
			if kind == keyspace.SortedSet {
				m.Value = keyspace.AppendScore(m.Value, keyspace.ScoreOf(float64(drawNumber(draws))/2))
			}
			if m.Value = keyspace.AppendElement(m.Value, element); kind == keyspace.Hash {
				m.Value = keyspace.AppendElement(m.Value, drawElement(draws, 8))
			}
		}
		space.Apply(m)
		value, _ := space.Peek(0, nil)
		var e Encoder
		var got, want []byte
		for row := range value.Rows(0) {
			want = e.appendRow(want, kind, row)
		}
		for w, done := new(valueWriter), false; !done; {
			got, done = w.appendRows(&e, slices.Clip(got), value, 1<<draws.IntN(16))
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("seed %d: got %q, want %q", seed, got, want)
		}
	}
}

// drawStream returns a space with a stream under the empty key. Most entries have the same fields.
func drawStream(draws *random.Stream) (*keyspace.Space, keyspace.StreamView) {
	space, rarely := keyspace.New(1), 1<<draws.IntN(10)
	var names [3][][]byte
	for i := range names {
		for range 1 + draws.IntN(1<<draws.IntN(6)) {
			name := []byte("a-name-of-a-field-that-is-quite-long")[:draws.IntN(1+draws.IntN(36))]
			if draws.IntN(20) == 0 {
				name = drawElement(draws, 8)
			}
			names[i] = append(names[i], name)
		}
	}
	if last := len(names[0]) - 1; draws.IntN(2) == 0 { // they differ only at the end
		names[1] = append(slices.Clip(names[0]), []byte("x"))[:max(1, last+2*draws.IntN(2))]
		names[2] = append(slices.Clone(names[0][:last]), bytes.ToUpper(names[0][last]))
	}
	var change keyspace.StreamChange
	change.State(keyspace.StreamState{})
	space.Apply(keyspace.Mutation{Kind: keyspace.ChangeStream, Value: change})
	id := keyspace.StreamID{Milliseconds: []uint64{0, 1.7e12, 1<<47 - 50}[draws.IntN(3)]}
	for range 1 + draws.IntN(1<<draws.IntN(10)) {
		if step := max(1, uint64(uint32(drawNumber(draws)))>>draws.IntN(32)); draws.IntN(2) == 0 {
			id.Sequence += step
		} else {
			id = keyspace.StreamID{Milliseconds: id.Milliseconds + step, Sequence: []uint64{0, 0, 1, 247}[draws.IntN(4)]}
		}
		list := names[0]
		if draws.IntN(rarely) == 0 {
			list = names[draws.IntN(3)]
		}
		var fields [][]byte
		for _, name := range list {
			fields = append(fields, name, drawElement(draws, rarely))
		}
		change = change[:0]
		change.Entry(id, fields)
		space.Apply(keyspace.Mutation{Kind: keyspace.ChangeStream, Value: change})
	}
	value, _ := space.Peek(0, nil)
	return space, value.Stream()
}

func TestEntriesArePackedAsOneByOne(t *testing.T) {
	var e Encoder
	fast := 0
	for seed := range uint64(longtest.Pick(300, 3000)) {
		_, stream := drawStream(random.New(seed))
		for w := (streamWriter{from: stream.FirstID()}); !w.from.IsZero(); {
			first, _ := stream.Entry(w.from)
			plain, alike := newStreamPack(first, nil), newStreamPack(first, nil)
			alike.addAlike(stream)
			fast += alike.count
			next := plain.addFrom(stream, w.from)
			want := e.appendText(appendRawID([]byte{rawIDBytes}, first.ID), plain.finish())
			if got := w.appendPack(&e, nil, stream); !bytes.Equal(got, want) || w.from != next {
				t.Fatalf("seed %d: the listpack at %v differs", seed, first.ID)
			}
		}
	}
	if fast < 1000 {
		t.Errorf("the fast path took only %d entries", fast)
	}
}

// The changes of a listpack, which may be damaged, are those that the general path produces.
func TestEntriesAreReadAsOneByOne(t *testing.T) {
	for seed := range uint64(longtest.Pick(300, 3000)) {
		draws := random.New(seed)
		_, stream := drawStream(draws)
		first, _ := stream.Entry(stream.FirstID())
		pack := newStreamPack(first, nil)
		pack.addFrom(stream, first.ID)
		intact := pack.finish()
		var want keyspace.StreamChange
		for damage := range 20 {
			text := slices.Grow(bytes.Clone(intact), len(entrySpan{}))
			if damage > 0 {
				text[draws.IntN(len(text))] ^= 1 << draws.IntN(8)
			}
			want = want[:0]
			fast, plain := streamReader{reader: &reader{}}, streamReader{entry: want.Entry}
			var valid [2]bool
			for i, s := range []*streamReader{&fast, &plain} {
				var p listpackCursor
				p.open(text)
				valid[i] = s.entries(first.ID, &p, maxExpansion*len(text))
			}
			got := append(slices.Concat(fast.value.Changes...), fast.change...)
			if valid[0] != valid[1] || damage == 0 && !valid[0] {
				t.Fatalf("seed %d, damage %d: valid is %v", seed, damage, valid)
			}
			if valid[0] && (!bytes.Equal(got, want) || fast.length != plain.length || fast.lastID != plain.lastID) {
				t.Fatalf("seed %d, damage %d: got %q, want %q", seed, damage, got, want)
			}
		}
	}
}

func TestRestoredStreamEqualsOriginal(t *testing.T) {
	var d Decoder
	var e Encoder
	for seed := range uint64(longtest.Pick(300, 3000)) {
		original, stream := drawStream(random.New(seed))
		var change keyspace.StreamChange
		change.State(keyspace.StreamState{LastID: stream.LastID, Added: uint64(stream.Len())})
		original.Apply(keyspace.Mutation{Kind: keyspace.ChangeStream, Value: change})
		value, _ := original.Peek(0, nil)
		space, payload := keyspace.New(1), e.AppendPayload(nil, value)
		restored, err := d.Decode(space, payload)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for _, change := range restored.Changes {
			space.Apply(keyspace.Mutation{Kind: keyspace.ChangeStream, Value: change})
		}
		if err := space.Check(); err != nil || space.Digest() != original.Digest() {
			t.Fatalf("seed %d: the streams differ, or %v", seed, err)
		}
		if value, _ = space.Peek(0, nil); !bytes.Equal(e.AppendPayload(nil, value), payload) {
			t.Fatalf("seed %d: the payloads differ", seed)
		}
	}
}
