package datalog

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// syncedLog writes the log of a replica that gets full syncs.
type syncedLog struct {
	log     Log
	space   *keyspace.Space
	rewrite *Rewrite
	records [][]byte
}

func newSyncedLog() *syncedLog {
	l := &syncedLog{space: keyspace.New(1)}
	l.log.Open(0, Numbers{})
	l.rewrite = NewRewrite(&l.log, l.space)
	return l
}

func (l *syncedLog) apply(m keyspace.Mutation) {
	l.log.Write(&m)
	l.log.Seal()
	l.space.Apply(m)
	l.collect()
}

func (l *syncedLog) collect() {
	for _, record, ok := l.log.Next(); ok; _, record, ok = l.log.Next() {
		l.records = append(l.records, bytes.Clone(record))
	}
}

func (l *syncedLog) set(prefix string, count int) {
	for i := range count {
		key := fmt.Append(nil, prefix, i)
		l.apply(keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of(key), Key: key})
	}
}

func (l *syncedLog) beginFullSync(prefix string, count int) {
	l.rewrite.BeginFullSync()
	l.apply(keyspace.Mutation{Kind: keyspace.FlushAll})
	l.set(prefix, count)
}

// replayWithLookahead returns the keys of a log, and the most that the replay has held at a time.
func replayWithLookahead(t *testing.T, records [][]byte) (space *keyspace.Space, numbers Numbers, most int) {
	t.Helper()
	var ahead Lookahead
	for i, record := range records {
		ahead.Read(uint64(i+1), record)
	}
	space = keyspace.New(2)
	replay := NewReplay(space)
	for i, record := range records {
		if BeginsFullSync(record) {
			record = ahead.Annotate(uint64(i+1), record)
		}
		if err := replay.Read(uint64(i+1), record); err != nil {
			t.Fatal(err)
		}
		held := space.Len()
		if replay.aside != nil {
			held += replay.aside.Len()
		}
		most = max(most, held)
	}
	numbers, err := replay.End(uint64(len(records)))
	if err != nil {
		t.Fatal(err)
	}
	return space, numbers, most
}

// Wherever the log ends, a replay finds one whole copy, and never holds two.
func TestReplayOfFullSyncsHoldsOneCopy(t *testing.T) {
	const old, synced = 10, 12
	l := newSyncedLog()
	l.set("old", old)
	before := len(l.records)
	l.beginFullSync("interrupted", 5)
	l.log.add(KindRewriteAbort, nil) // as after a restart
	l.log.next = old + 1
	l.beginFullSync("abandoned", 7)
	l.beginFullSync("new", synced)
	l.rewrite.EndFullSync()
	l.collect()
	abort := slices.IndexFunc(l.records, func(record []byte) bool { return Kind(record[0]) == KindRewriteAbort })
	for end := before + 1; end <= len(l.records); end++ {
		keys, unfinished := old, end != abort+1
		if end == len(l.records) {
			keys, unfinished = synced, false
		}
		space, numbers, most := replayWithLookahead(t, l.records[:end])
		if space.Len() != keys || numbers.OldCopy != unfinished || most > keys {
			t.Errorf("up to record %d: %d keys, %d at a time, old copy: %t", end, space.Len(), most, numbers.OldCopy)
		}
	}
}
