package rdb

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strconv"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// A Decoder returns the rows that ParsePayload does, and rejects the same damaged payloads.
func TestConvertedPayloadsMatchElements(t *testing.T) {
	kinds := []byte{typeList, typeListpacks, typeSet, typeSetListpack, typeIntset, typeHash, typeHashListpack, typeTimedHash,
		typeValkeyHash, typeSortedSet, typeSortedPack}
	converted, rejected := map[byte]int{}, map[byte]int{}
	var decoder Decoder
	var encoder Encoder
	for seed := range uint64(longtest.Pick(1500, 15000)) {
		space, draws, kind := keyspace.New(1), random.New(seed), kinds[seed%uint64(len(kinds))]
		if draws.IntN(4) == 0 {
			space.SetScale(marks.Scale(1 + draws.IntN(100)))
		}
		payload := AppendFooter(drawCollection(draws, &encoder, kind))
		plain, wantErr := ParsePayload(payload)
		value, err := decoder.Decode(space, payload)
		if err != wantErr {
			t.Fatalf("seed %d: %v instead of %v", seed, err, wantErr)
		}
		if err != nil {
			rejected[kind]++
			continue
		}
		if len(value.Elements) == 0 {
			converted[kind]++
		}
		if kept, _ := ParsePayloadFor(space, payload); kept.Kind != keyspace.List && len(kept.Elements) != len(plain.Elements) {
			t.Fatalf("seed %d: ParsePayloadFor returns %d elements instead of %d", seed, len(kept.Elements), len(plain.Elements))
		}
		want := keyspace.New(1)
		store(t, space, &value)
		store(t, want, &plain)
		if space.Digest() != want.Digest() {
			t.Fatalf("seed %d: the rows differ", seed)
		}
	}
	for _, kind := range kinds {
		if rejected[kind] < 5 || (converted[kind] < 40 && kind != typeValkeyHash) {
			t.Errorf("type %d: %d payloads were converted and %d rejected", kind, converted[kind], rejected[kind])
		}
	}
}

// store stores a collection under the empty key.
func store(t *testing.T, space *keyspace.Space, v *Value) {
	apply := func(m *keyspace.Mutation) {
		decoded, _, err := keyspace.DecodeMutation(m.Append(nil))
		if err != nil || decoded.ExpireAt != m.ExpireAt {
			t.Fatalf("the mutation %v is invalid: %v", m, err)
		}
		space.Apply(*m)
	}
	count := v.EachInsert(keyspace.Mutation{}, apply)
	for i := 0; i < len(v.Elements); i += v.width() {
		m := keyspace.Mutation{Kind: keyspace.Add, Value: keyspace.BeginAdd(nil, v.Kind)}
		switch v.Kind {
		case keyspace.List:
			m = keyspace.Mutation{Kind: keyspace.Insert, Offset: uint32(i)}
		case keyspace.SortedSet:
			m.Value = keyspace.AppendScore(m.Value, v.Scores[i])
		}
		for _, element := range v.Elements[i : i+v.width()] {
			m.Value = keyspace.AppendElement(m.Value, element)
		}
		space.Apply(m)
		count++
	}
	v.EachFieldTimes(keyspace.Mutation{}, apply)
	stored, _ := space.Peek(0, nil)
	if stored.Count() != count {
		t.Fatalf("%d of %d rows were stored", stored.Count(), count)
	}
}

// drawCollection returns the body of a payload, which is sometimes damaged or has a duplicate.
func drawCollection(draws *random.Stream, e *Encoder, kind byte) []byte {
	count := draws.IntN(1 << draws.IntN(12))
	var pack listpackWriter
	var plain, nodes, text []byte
	padding := bytes.Repeat([]byte{'x'}, 300)
	nodeCount := 0
	add := func(text []byte) {
		pack.text(text)
		plain = e.appendText(plain, text)
	}
	intset := binary.LittleEndian.AppendUint64(nil, uint64(count)<<32|4)
	for i := range count {
		number := (i - 3) * (i%7*9973 + 1)
		if draws.IntN(8*count) == 0 {
			number = -3 // the first
		}
		intset = binary.LittleEndian.AppendUint32(intset, uint32(number))
		if kind == typeTimedHash {
			plain = appendNumber(plain, uint64(draws.IntN(3)*i))
		}
		size := []int{0, 0, 0, 1, 14, 29, 30, 31, 62, 126, 300}[draws.IntN(11)] * min(i, 1) * min(number+3, 1)
		text = append(text[:0], padding[:max(size, 0)]...)
		text = strconv.AppendInt(text, int64(number), 10)
		add(text)
		switch collectionType(kind) {
		case keyspace.Hash:
			if add(fmt.Append(nil, number<<draws.IntN(12))); kind == typeValkeyHash {
				plain = binary.LittleEndian.AppendUint64(plain, uint64(i))
			}
		case keyspace.SortedSet:
			score := keyspace.ScoreOf(float64(draws.IntN(1000)) / 4)
			pack.text(fmt.Append(nil, score.Float()))
			plain = binary.LittleEndian.AppendUint64(plain, bitsOfScore(score))
		}
		if kind == typeListpacks && (draws.IntN(100) == 0 || i == count-1) {
			nodes, pack = e.appendText(appendLength(nodes, packedNode), pack.finish()), listpackWriter{}
			nodeCount++
		}
	}
	body := []byte{kind}
	switch kind {
	case typeListpacks:
		body = append(appendLength(body, nodeCount), nodes...)
	case typeIntset:
		body = e.appendText(body, intset)
	case typeSetListpack, typeHashListpack, typeSortedPack:
		body = e.appendText(body, pack.finish())
	case typeTimedHash:
		body = binary.LittleEndian.AppendUint64(body, 1000)
		fallthrough
	default:
		body = append(appendLength(body, count), plain...)
	}
	switch at := 1 + draws.IntN(len(body)-1); draws.IntN(10) {
	case 0:
		return body[:at]
	case 1, 2:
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
