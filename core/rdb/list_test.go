package rdb

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/longtest"
)

// ParsePayloadFor converts a list to mutations with the elements that ParsePayload returns, and
// rejects the same damaged payloads.
func TestListInsertsMatchElements(t *testing.T) {
	space, converted, rejected := keyspace.New(1), 0, 0
	for seed := range uint64(1500) {
		draws, e := random.New(seed), Encoder{}
		nodes := 1 + draws.IntN(4)
		body := appendLength([]byte{typeListpacks}, nodes)
		for range nodes {
			var w listpackWriter
			for range draws.IntN(1 << draws.IntN(11)) {
				size := []int{0, 0, 1, 14, 29, 30, 31, 62, 126, 300}[draws.IntN(10)]
				w.text(fmt.Append(bytes.Repeat([]byte{'x'}, size), draws.IntN(1<<draws.IntN(20))))
			}
			pack := w.finish()
			if draws.Chance(4) {
				pack[draws.IntN(len(pack))] = byte(draws.IntN(256))
			}
			body = e.appendText(appendLength(body, packedNode), pack)
		}
		if seed%3 == 0 {
			body = drawPlainList(draws)
		}
		payload := AppendFooter(body)
		plain, wantErr := ParsePayload(payload)
		value, err := ParsePayloadFor(space, payload)
		if err != wantErr {
			t.Fatalf("seed %d: %v instead of %v", seed, err, wantErr)
		}
		if err != nil {
			rejected++
		}
		var got, want []byte
		count := value.EachInsert(keyspace.Mutation{}, func(m *keyspace.Mutation) {
			if before := (keyspace.Mutation{Value: got}); before.Elements() != int(m.Offset) || m.Elements() > partElements {
				t.Fatalf("seed %d: %d elements are inserted at %d of %d", seed, m.Elements(), m.Offset, before.Elements())
			}
			got = append(got, m.Value...)
		})
		if count == 0 {
			continue
		}
		for _, element := range plain.Elements {
			want = keyspace.AppendElement(want, element)
		}
		if converted++; !bytes.Equal(got, want) || count != len(plain.Elements) {
			t.Fatalf("seed %d: the elements differ", seed)
		}
	}
	if converted < 500 || rejected < 50 {
		t.Errorf("%d lists were converted and %d rejected", converted, rejected)
	}
}

// drawPlainList returns the body of a list of single elements, which is sometimes damaged.
func drawPlainList(draws *random.Stream) []byte {
	count, e := draws.IntN(1<<draws.IntN(13)), Encoder{}
	body := appendLength([]byte{typeList}, count)
	for range count {
		prefix := bytes.Repeat([]byte{'-'}, []int{0, 0, 1, 5, 200}[draws.IntN(5)])
		body = e.appendText(body, fmt.Append(prefix, draws.IntN(1<<draws.IntN(31))))
	}
	switch at := 1 + draws.IntN(len(body)-1); draws.IntN(8) {
	case 0:
		return body[:at]
	case 1:
		body[at] = byte(draws.IntN(256))
	}
	return body
}

func TestLongStringIsCompressedOnlyIfRepetitive(t *testing.T) {
	draws, space, e := random.New(1), keyspace.New(1), Encoder{}
	text := make([]byte, 4*maxCompressed)
	for _, noise := range []int{100, len(text) / 4, len(text)} {
		for i := range noise {
			text[i] = byte(draws.IntN(256))
		}
		space.Apply(keyspace.Mutation{Kind: keyspace.Set, Value: text})
		stored, _ := space.Peek(0, nil)
		payload := e.AppendPayload(nil, stored)
		value, err := ParsePayload(payload)
		if compressed := len(payload) < len(text); err != nil || !bytes.Equal(value.Text, text) || compressed != (noise == 100) {
			t.Errorf("%d random bytes: a payload of %d bytes gives %d, %v", noise, len(payload), len(value.Text), err)
		}
	}
}

// A file's keys are intact although the reader reuses its buffers, wherever a buffer ends.
func TestFileBuffersAreRecycledBetweenKeys(t *testing.T) {
	draws, e := random.New(1), Encoder{}
	file, want := []byte("REDIS0010"), []byte(nil)
	for i := range longtest.Pick(3000, 6000) {
		key, value := fmt.Append(nil, i), make([]byte, draws.IntN(1<<draws.IntN(12+i%50/49*9)))
		for j := range value[:len(value)*(i%3)/2] { // the rest is compressible
			value[j] = byte(draws.IntN(256))
		}
		file, want = e.appendText(e.appendText(append(file, typeString), key), value), append(append(want, key...), value...)
	}
	file = withChecksum(string(append(file, opEnd)))
	f, got := NewFileReader(bytes.NewReader(file), int64(len(file))), []byte(nil)
	f.Wanted = slots.All()
	err := f.Read(func(m *keyspace.Mutation) error {
		got = append(append(got, m.Key...), m.Value...)
		return nil
	})
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("the keys differ, or %v", err)
	}
}
