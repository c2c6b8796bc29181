package datalog

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// BenchmarkReplay recovers a million keys with 64-byte values from three logs: one SET per record,
// 16 SETs per record, and a finished rewrite.
func BenchmarkReplay(b *testing.B) {
	const keys = 1_000_000
	log, space := &Log{}, keyspace.New(1)
	log.Open(0, Numbers{})
	value := make([]byte, 64)
	collect := func(together int) (records [][]byte) {
		for i := range keys {
			key := fmt.Appendf(nil, "key:%012d", i*611953%keys)
			e := keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of(key), Key: key, Value: value}
			log.Write(&e)
			if space.Len() < keys {
				space.Apply(e)
			}
			if i%together == together-1 {
				log.Seal()
			}
		}
		for {
			_, record, ok := log.Next()
			if !ok {
				return records
			}
			records = append(records, record)
		}
	}
	logs := map[string][][]byte{"a SET a record": collect(1)}
	log = &Log{}
	log.Open(0, Numbers{})
	logs["16 SET a record"] = collect(16)
	var rewrite [][]byte
	if err := WriteSnapshot(space, func(_ uint64, record []byte) error {
		rewrite = append(rewrite, append([]byte(nil), record...))
		return nil
	}); err != nil {
		b.Fatal(err)
	}
	logs["a rewrite"] = rewrite
	for _, name := range []string{"a SET a record", "16 SET a record", "a rewrite"} {
		b.Run(name, func(b *testing.B) {
			for range b.N {
				loaded := keyspace.New(2)
				replay := NewReplay(loaded)
				for i, record := range logs[name] {
					if err := replay.Read(uint64(i)+1, record); err != nil {
						b.Fatal(err)
					}
				}
				if loaded.Len() != keys {
					b.Fatalf("%d keys", loaded.Len())
				}
			}
			b.ReportMetric(float64(b.Elapsed().Milliseconds())/float64(b.N), "ms")
		})
	}
}
