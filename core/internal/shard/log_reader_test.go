package shard

import (
	"errors"
	"testing"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

func recordOf(kind datalog.Kind, body []byte) []byte {
	return (&datalog.Record{Kind: kind, Body: body}).Append(nil)
}

func entryRecord(after, number uint64, data string) []byte {
	return recordOf(datalog.KindEntry, (&datalog.Entry{Epoch: 1, Number: number, After: after, Data: []byte(data)}).Append(nil))
}

func appliedRecord(number uint64) []byte {
	return recordOf(datalog.KindApplied, (&datalog.AppliedPosition{Epoch: 1, Number: number}).Append(nil))
}

// replicaScanner reads a replica's log from position 1/5.
func replicaScanner() entryScanner {
	return newEntryScanner(datalog.AppliedPosition{Epoch: 1, Number: 5}, replication.Position{Epoch: 1, Number: 5})
}

// A replica that catches up must get every entry, or else a full sync.
func TestScannerStopsWhereTheHistoryIsIncomplete(t *testing.T) {
	garbage, set := []byte{0xff}, keyspace.Mutation{Kind: keyspace.Set, Key: []byte("k"), Value: []byte("v")}
	for name, test := range map[string]struct {
		records [][]byte
		damaged bool
	}{
		"part without a start":   {records: [][]byte{(&datalog.Record{Kind: datalog.KindEntry, Continues: true}).Append(nil)}},
		"unreplicated mutations": {records: [][]byte{recordOf(datalog.KindMutations, set.Append(nil))}},
		"position jumps":         {records: [][]byte{appliedRecord(9)}},
		"entry is missing":       {records: [][]byte{entryRecord(6, 7, "x"), appliedRecord(7)}},
		"damaged record":         {[][]byte{garbage}, true},
		"damaged mutations":      {[][]byte{recordOf(datalog.KindMutations, garbage)}, true},
		"damaged entry":          {[][]byte{recordOf(datalog.KindEntry, garbage)}, true},
		"damaged position":       {[][]byte{recordOf(datalog.KindApplied, garbage)}, true},
	} {
		s := replicaScanner()
		var err error
		for _, record := range test.records {
			err = s.read(record)
		}
		if _, has := s.take(); has || err == nil || errors.Is(err, errNotLogged) == test.damaged {
			t.Errorf("%s: %v; an entry is ready: %t", name, err, has)
		}
	}
}

func TestScannerSkipsTruncatedEntries(t *testing.T) {
	s := replicaScanner()
	for _, record := range [][]byte{entryRecord(5, 6, "truncated"), entryRecord(5, 7, "kept"), appliedRecord(7)} {
		if err := s.read(record); err != nil {
			t.Fatal(err)
		}
	}
	if e, _ := s.take(); string(e.Data) != "kept" || len(s.ready) > 0 {
		t.Errorf("the first entry is %q, and %d follow", e.Data, len(s.ready))
	}
}

func TestFailedReadEndsTheCursor(t *testing.T) {
	for _, failure := range []string{"", "input/output error"} {
		cursor := &logCursor{request: 1}
		reader := LogReader{waiting: []*logCursor{cursor}}
		reader.Deliver(1, nil, failure)
		if released := failure == ""; cursor.err == nil || errors.Is(cursor.err, errNotLogged) != released {
			t.Errorf("%q gives %v", failure, cursor.err)
		}
	}
}
