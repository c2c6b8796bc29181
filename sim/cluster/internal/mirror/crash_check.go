package mirror

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file checks how a log is loaded if it ends within a rewrite, or between any two records of
// one step. Real crashes seldom hit that, and a second restart is needed to notice.

// crashChecks is the state of those checks.
type crashChecks struct {
	// begun is where the current rewrite began, and finished where the last finished one did.
	begun, finished uint64
	// gap is the position of the record that began the current gap, until it has been checked.
	gap uint64
	// pending has the positions of the entries that the last view has not applied.
	pending []replication.Position
}

// checkRewriteBegan checks from which record on the replay considers the log needed.
func (l *Log) checkRewriteBegan(r *datalog.Record) error {
	switch {
	case r.Kind == datalog.KindRewriteBegin:
		l.begun = l.Written.Record
	case r.Kind == datalog.KindRewriteEnd && l.begun > 0:
		l.finished = l.begun
	}
	if began := l.replay.RewriteBegan(); began != l.finished {
		return fmt.Errorf("a restart would release the records before %d, but the last finished rewrite began at %d",
			began, l.finished)
	}
	return nil
}

// checkTail checks that each recovered entry follows the one before it.
func checkTail(past *datalog.RecoveredEntries) error {
	for i := 1; i < len(past.Tail); i++ {
		if before, e := &past.Tail[i-1], &past.Tail[i]; e.After != before.Number || e.Epoch < before.Epoch {
			return fmt.Errorf("entry %d/%d, which follows %d, is recovered after entry %d/%d",
				e.Epoch, e.Number, e.After, before.Epoch, before.Number)
		}
	}
	return nil
}

// checkEnd checks that the last record has not shortened the log, because a crash may follow any
// record. Only a new entry, a discarded position or a gap may remove entries. The new entry is of
// another epoch, or the first piece of one that a catch-up from the primary's data log has divided.
func (l *Log) checkEnd(kind datalog.Kind, before *View, tail []datalog.Entry) error {
	after := &l.Written
	closesGap := l.Whole == after.Record
	repeatsEnd := after.End == before.Applied || slices.Contains(l.pending, after.End)
	isPiece := kind == datalog.KindEntry && !repeatsEnd && after.End.Number > before.Applied.Number
	hadEnd := repeatsEnd || (after.End.Epoch == before.End.Epoch && !isPiece)
	sameHistory := after.Shard == before.Shard && hadEnd && !closesGap
	if sameHistory && after.End.Number < before.End.Number {
		return fmt.Errorf("a crash after record %d would lose the entries from %v to %v", after.Record, after.End, before.End)
	}
	l.pending = l.pending[:0]
	for _, e := range tail {
		l.pending = append(l.pending, replication.Position{Epoch: e.Epoch, Number: e.Number})
	}
	return nil
}

// checkEntry checks that an entry has one mutation for each number that it takes, unless it is the
// empty entry that begins an epoch.
func checkEntry(r *datalog.Record) error {
	if r.Kind != datalog.KindEntry || r.GoesOn || r.Continues {
		return nil
	}
	e, _ := datalog.DecodeEntry(r.Body) // the replay has read it
	count, err := datalog.EachMutation(e.Data, func(*keyspace.Mutation) {})
	if err != nil || max(count, 1) != e.Number-e.After {
		return fmt.Errorf("entry %d/%d follows %d, but has %d mutations", e.Epoch, e.Number, e.After, count)
	}
	return nil
}

// readUnfinishedRewrite makes a replay read a rewrite that a crash has interrupted, in the records
// just before a position. The disk may keep any released records, and none may affect the result.
// The position decides whether the rewrite was aborted, or is left out.
func readUnfinishedRewrite(replay *datalog.Replay, before uint64) error {
	key := []byte("left over")
	set := (&keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of(key), Key: key}).Append(nil)
	change := keyspace.LabelChange{}
	change.Set(slots.Range{}, keyspace.Label{Epoch: slots.Epoch{Generation: 1, Number: 1}})
	labels, floor := change.Mutation(), keyspace.Mutation{Kind: keyspace.SetFloor, ExpireAt: 1}
	records := []datalog.Record{
		{Kind: datalog.KindRewriteBegin, First: 1, Body: []byte{1}},
		{Kind: datalog.Page, First: 1, Body: floor.Append(labels.Append(set))},
		{Kind: datalog.KindLibraries, First: 1, Body: key},
		{Kind: datalog.KindEntry, First: 1, Body: (&datalog.Entry{Epoch: 1, Number: 1, Data: set}).Append(nil)},
		{Kind: datalog.KindRewriteAbort, First: 1},
	}
	records = records[:[...]int{0, len(records) - 1, len(records)}[before%3]]
	if before <= uint64(len(records))+1 {
		return nil
	}
	for i := range records {
		if err := replay.Read(before-uint64(len(records)-i), records[i].Append(nil)); err != nil {
			return fmt.Errorf("after an unfinished rewrite: %w", err)
		}
	}
	return nil
}

// checkCrashes is called with each record that has been read.
func (l *Log) checkCrashes(record []byte) error {
	r, _ := datalog.DecodeRecord(record)
	switch {
	case r.Kind == datalog.KindRewriteBegin && r.Body[0] != 0 && l.gap == 0:
		l.gap = l.Written.Record
	case !l.Written.Gap:
		l.gap = 0
	case l.gap > 0 && (r.Kind == datalog.KindApplied || r.Kind == datalog.KindMutations):
		return l.checkEndInGap()
	}
	return nil
}

// load replays records as if they were all that the log has from a position on.
func load(into *keyspace.Space, first uint64, records [][]byte) (View, error) {
	replay := datalog.NewReplay(emptied(into))
	for i, record := range records {
		if err := replay.Read(first+uint64(i), record); err != nil {
			return View{}, err
		}
	}
	numbers, err := replay.End(first + uint64(len(records)) - 1)
	return viewOf(0, &numbers), err
}

// checkEndInGap checks that a log that ends within a gap gives what it gave before the gap.
func (l *Log) checkEndInGap() error {
	first := max(l.first, l.finished) // a restart needs no earlier record
	records := l.records[first-l.first:]
	gap := l.gap
	l.gap = 0
	if gap <= first {
		return nil
	}
	before, after := keyspace.New(3), keyspace.New(4)
	want, err := load(before, first, records[:gap-first])
	if err != nil {
		return nil //nolint:nilerr // the log has no complete data yet, as while it is being loaded
	}
	want.Boot.Whole = false // but it must not claim to have lost nothing
	switch got, err := load(after, first, records); {
	case err != nil:
		return fmt.Errorf("if it ended within a gap: %w", err)
	case got != want || !Equal(before, after):
		return fmt.Errorf("if it ended within a gap, it would give %d keys and %+v instead of %d keys and %+v",
			after.Len(), got, before.Len(), want)
	}
	return nil
}
