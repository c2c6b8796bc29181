package datalog

import (
	"testing"

	"github.com/ember-cluster/ember/core/wire"
)

// FuzzReplay reads arbitrary records, which have passed the storage's checksum. The replay must
// return an error or a consistent keyspace.
func FuzzReplay(f *testing.F) {
	add := func(records ...[]byte) {
		var log []byte
		for _, record := range records {
			log = wire.AppendPrefixed(log, record)
		}
		f.Add(uint8(1), log)
		f.Add(uint8(2), log)
	}
	records, _ := written(f)
	add(records...)
	for _, kind := range []Kind{KindLibraries, KindOwnership, KindBoot, KindEntry, KindApplied, KindRewriteAbort} {
		body := map[Kind][]byte{
			KindOwnership: (&Ownership{}).Append(nil), KindBoot: (&BootRecord{}).Append(nil),
			KindEntry: (&Entry{}).Append(nil), KindApplied: (&AppliedPosition{}).Append(nil),
		}[kind]
		add(records[0], (&Record{Kind: kind, First: 2, Body: body}).Append(nil), records[1])
	}
	f.Fuzz(func(t *testing.T, first uint8, log []byte) {
		var records [][]byte
		for r := wire.NewReader(log); r.Len() > 0 && r.Err() == nil; {
			records = append(records, r.Prefixed(len(log)))
		}
		space, err := read(uint64(first), records...)
		if err != nil {
			return
		}
		if err := space.Check(); err != nil {
			t.Fatal(err)
		}
	})
}
