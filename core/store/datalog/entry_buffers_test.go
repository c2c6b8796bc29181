package datalog

import (
	"bytes"
	"runtime"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

func TestReplayReusesTheMemoryOfEntries(t *testing.T) {
	const entries, valueSize = 5000, 4000
	mutation := func(number uint64) *keyspace.Mutation {
		key := []byte("key")
		return &keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of(key), Key: key, Value: bytes.Repeat([]byte{byte(number)}, valueSize)}
	}
	roles := map[string]func(log *Log, number uint64){
		"primary": func(log *Log, number uint64) {
			if number == 1 {
				log.Add(KindApplied, 0, (&AppliedPosition{Epoch: 1, Next: 1}).Append)
			}
			log.Write(mutation(number))
			log.Seal()
		},
		"replica": func(log *Log, number uint64) {
			log.AddEntry(&Entry{Epoch: 1, Number: number, After: number - 1, Data: mutation(number).Append(nil)}, nil)
			log.Add(KindApplied, 0, (&AppliedPosition{Epoch: 1, Number: number}).Append)
		},
	}
	for role, write := range roles {
		log := &Log{}
		log.Open(0, Numbers{})
		for number := range uint64(entries) {
			write(log, number+1)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		replay := NewReplay(keyspace.New(1))
		for position, record, ok := log.Next(); ok; position, record, ok = log.Next() {
			if err := replay.Read(position, record); err != nil {
				t.Fatal(err)
			}
		}
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > entries*valueSize/4 {
			t.Errorf("%s: the replay has allocated %d bytes", role, allocated)
		}
		recent := replay.found.entries.Recent
		if len(recent) < 100 {
			t.Errorf("%s: %d recent entries", role, len(recent))
		}
		for _, e := range recent {
			if !bytes.Equal(e.Data, mutation(e.Number).Append(nil)) {
				t.Fatalf("%s: entry %d has been overwritten", role, e.Number)
			}
		}
	}
}
