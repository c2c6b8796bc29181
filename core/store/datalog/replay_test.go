package datalog

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
)

// written returns the records and the data of a log with three steps and a rewrite before the
// third.
func written(t testing.TB) (records [][]byte, space *keyspace.Space) {
	t.Helper()
	log, space := &Log{}, keyspace.New(1)
	log.Open(0, Numbers{})
	rewrite := NewRewrite(log, space)
	step := func(value string) {
		e := keyspace.Mutation{Kind: keyspace.Append, Slot: slots.Of([]byte("a")), Key: []byte("a"), Value: []byte(value)}
		log.Write(&e)
		space.Apply(e)
		log.Seal()
	}
	step("1")
	step("2")
	rewrite.Begin(false)
	rewrite.Step(0, 0)
	step("3")
	for {
		_, record, ok := log.Next()
		if !ok {
			return records, space
		}
		records = append(records, record)
	}
}

// read replays records, the first of which has the given position.
func read(first uint64, records ...[]byte) (*keyspace.Space, error) {
	space := keyspace.New(2)
	replay := NewReplay(space)
	for i, record := range records {
		if err := replay.Read(first+uint64(i), record); err != nil {
			return nil, err
		}
	}
	_, err := replay.End(max(first+uint64(len(records)), 1) - 1)
	return space, err
}

func TestReplayRejectsIncompleteLogs(t *testing.T) {
	records, space := written(t)
	if len(records) != 6 { // two steps, the rewrite's three records, a step
		t.Fatalf("%d records", len(records))
	}
	for first := range 3 {
		loaded, err := read(uint64(first)+1, records[first:]...)
		if err != nil || loaded.Digest() != space.Digest() {
			t.Errorf("from record %d on: %v", first+1, err)
		}
	}
	unknown := (&Record{Kind: 99, First: 3}).Append(nil)
	fewer := (&Record{Kind: KindRewriteEnd, First: 3, Body: wire.AppendUvarint(nil, 7)}).Append(nil)
	for name, c := range map[string]struct {
		first   uint64
		records [][]byte
		want    string
	}{
		"a tail twice":               {1, append(records[:2:2], records[1]), "record 3: it begins with mutation 2, expected 3"},
		"a record lost":              {1, [][]byte{records[0], records[5]}, "record 2: it begins with mutation 3, expected 2"},
		"a rewrite's beginning lost": {4, records[3:], "contains no finished rewrite"},
		"a rewrite's end lost":       {3, records[2:4], "contains no finished rewrite"},
		"a page lost":                {3, [][]byte{records[2], records[4]}, "there were 1 keys at the end of a rewrite, but the replay has 0"},
		"keys lost":                  {1, [][]byte{records[0], records[1], records[2], fewer}, "there were 7 keys at the end of a rewrite, but the replay has 1"},
		"a later version's kind":     {1, [][]byte{records[0], records[1], unknown}, "kind 99"},
		"an abort without a rewrite": {1, [][]byte{(&Record{Kind: KindRewriteAbort}).Append(nil)}, "there is none"},
	} {
		if _, err := read(c.first, c.records...); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// If the log ends in a rewrite's preamble, the pending entries must find the libraries that they
// were made for. Otherwise two libraries could have the same function.
func TestLibrariesOfRewriteDoNotOvertakePendingEntries(t *testing.T) {
	put := keyspace.Mutation{Kind: keyspace.PutLibrary, Value: []byte("#!lua name=a\n")}
	entry := Entry{Epoch: 1, Number: 1, Data: put.Append(nil)}
	space, later := keyspace.New(1), keyspace.New(1)
	later.Apply(put)
	replay := NewReplay(space)
	for i, record := range []Record{
		{Kind: KindEntry, First: 1, Body: entry.Append(nil)},
		{Kind: KindRewriteBegin, First: 1, Body: []byte{0}},
		{Kind: KindLibraries, First: 1, Body: later.Libraries()},
	} {
		if err := replay.Read(uint64(i+1), record.Append(nil)); err != nil {
			t.Fatal(err)
		}
	}
	if space.LibraryBytes() != 0 {
		t.Errorf("the libraries are %q before their entry is applied", space.Libraries())
	}
}
