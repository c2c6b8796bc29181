package rdb

import (
	"bytes"
	"testing"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// streamOf applies the changes that create a stream, and returns its value.
func streamOf(changes ...keyspace.StreamChange) keyspace.Value {
	space := keyspace.New(7)
	for _, change := range changes {
		space.Apply(keyspace.Mutation{Kind: keyspace.ChangeStream, Key: []byte("s"), Value: change})
	}
	value, _ := space.Peek(0, []byte("s"))
	return value
}

func TestPayloadsKeepActiveTimes(t *testing.T) {
	var change keyspace.StreamChange
	change.State(keyspace.StreamState{})
	change.Group([]byte("g"), keyspace.StreamID{}, 0)
	change.Consumer([]byte("g"), []byte("idle"), 500, -1)
	change.Consumer([]byte("g"), []byte("reader"), 500, 300)
	for _, format := range []Format{Redis70, Redis74, Valkey9} {
		value, err := ParsePayload((&Encoder{Format: format}).AppendPayload(nil, streamOf(change)))
		if err != nil {
			t.Fatal(err)
		}
		group, _ := streamOf(value.Changes...).Stream().Group([]byte("g"))
		for name, want := range map[string]int64{"idle": -1, "reader": 300} {
			if consumer, _ := group.Consumer([]byte(name)); consumer.Active != want {
				t.Errorf("%s: %s was active at %d, want %d", format, name, consumer.Active, want)
			}
		}
	}
}

// The entries of a stream count, not its stored length.
func TestWrongStreamLengthIsCorrected(t *testing.T) {
	var change keyspace.StreamChange
	id := keyspace.StreamID{Milliseconds: 42, Sequence: 43}
	change.State(keyspace.StreamState{LastID: id, Added: 1})
	change.Entry(id, [][]byte{[]byte("field"), []byte("value")})
	body, _ := CheckFooter((&Encoder{}).AppendPayload(nil, streamOf(change)))
	for _, length := range []byte{0, 9} {
		wrong := bytes.Replace(body, []byte{1, 42, 43}, []byte{length, 42, 43}, 1)
		value, err := ParsePayload(AppendFooter(wrong))
		if err != nil || bytes.Equal(wrong[:len(body)], body) || streamOf(value.Changes...).Stream().Len() != 1 {
			t.Errorf("stored length %d: %v", length, err)
		}
	}
}
