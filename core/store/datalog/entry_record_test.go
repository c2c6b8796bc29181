package datalog

import (
	"bytes"
	"testing"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// An entry is recovered however it was written, and not at all if a part is missing.
func TestEntryRecords(t *testing.T) {
	data := bytes.Repeat([]byte("0123456789abc"), 1000)
	buffer := append(make([]byte, EntryRoom), data...)
	for _, c := range []struct {
		name              string
		partSize, records int
		buffer            []byte
	}{{"copied", 0, 1, nil}, {"in place", 0, 1, buffer}, {"in parts", 100, 130, nil}} {
		t.Run(c.name, func(t *testing.T) {
			var log Log
			log.SetPartSize(c.partSize)
			log.Open(0, Numbers{})
			log.AddEntry(&Entry{Epoch: 7, Number: 9, After: 8, Data: buffer[EntryRoom:]}, c.buffer)
			replay := NewReplay(keyspace.New(1))
			for i := range c.records {
				if tail := replay.found.entries.Tail; len(tail) > 0 {
					t.Fatalf("the entry counts after %d of %d records", i, c.records)
				}
				position, record, _ := log.Next()
				if inPlace := &record[len(record)-1] == &buffer[len(buffer)-1]; inPlace != (c.buffer != nil) {
					t.Errorf("in place: %v", inPlace)
				}
				if err := replay.Read(position, record); err != nil {
					t.Fatal(err)
				}
			}
			if tail := replay.found.entries.Tail; len(tail) != 1 || tail[0].Number != 9 || !bytes.Equal(tail[0].Data, data) {
				t.Errorf("%d entries recovered, or wrong data", len(tail))
			}
			if err := log.Check(); err != nil {
				t.Error(err)
			}
		})
	}
}

// A crash tears off the last part of an entry, and the next boot logs the entry again.
func TestPartsOfATornEntryAreIgnored(t *testing.T) {
	data := bytes.Repeat([]byte("0123456789abc"), 100)
	var log Log
	log.SetPartSize(100)
	log.Open(0, Numbers{})
	log.AddEntry(&Entry{Epoch: 7, Number: 9, After: 8, Data: data}, nil)
	replay, position := NewReplay(keyspace.New(1)), uint64(0)
	for _, parts := range []uint64{log.Last() - 1, log.Last()} {
		for part := range parts {
			position++
			if err := replay.Read(position, log.at(part+1)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if tail := replay.found.entries.Tail; len(tail) != 1 || !bytes.Equal(tail[0].Data, data) {
		t.Errorf("%d entries recovered, or wrong data", len(tail))
	}
}
