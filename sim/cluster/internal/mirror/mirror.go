// Package mirror keeps a copy of a node's data log and replays it as it grows, so that the checks
// know at every step what a restart would recover.
package mirror

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// View is what a restart would recover if the log ended with a certain record.
type View struct {
	// Record is the position of that record.
	Record uint64
	// Shard is the shard to whose log Applied and End refer.
	Shard [20]byte
	// Applied is the position of the data, and End that of the last entry. They are zero if the
	// log does not say.
	Applied, End replication.Position
	// Boot is the last boot record.
	Boot datalog.BootRecord
	// Gap is set inside a rewrite with a gap. The other fields then describe the log before it.
	Gap bool
}

// Log is the copy of one boot's data log.
type Log struct {
	// Written is the view after the last record, and Synced that after the last synced one.
	Written, Synced View
	// Gaps counts the gaps so far. Each gap renumbers the records.
	Gaps int
	// Whole is the record that closed the last gap, or math.MaxUint64 while a gap is open.
	Whole uint64
	// inFullSync is set while the open gap is that of a full sync.
	inFullSync bool
	// records has all records from position first on, including released ones, because the disk
	// may keep those.
	records [][]byte
	first   uint64
	// effective has the result of Effective for each of those.
	effective []uint64
	// unsynced has the views after Synced.
	unsynced []View
	replay   *datalog.Replay
	crashChecks
	// data is the result of replay, and scratch that of the last CheckRelease.
	data, scratch *keyspace.Space
}

// New returns an empty log whose next record has the position first.
func New(first uint64) *Log {
	l := &Log{first: first, data: keyspace.New(1)}
	l.restart()
	return l
}

func (l *Log) restart() {
	l.replay = datalog.NewReplay(emptied(l.data))
	l.Whole = 0
	l.Written = View{Record: l.first - 1}
	l.begun = 0
	l.finished = 0
	l.pending = nil
	l.Synced = l.Written
	l.unsynced = nil
	l.effective = nil
}

func emptied(space *keyspace.Space) *keyspace.Space {
	space.Apply(keyspace.Mutation{Kind: keyspace.FlushAll})
	space.Apply(keyspace.Mutation{Kind: keyspace.SetLibraries})
	space.Apply(keyspace.Labels{}.Restore())
	for space.Working() {
		space.Work()
	}
	return space
}

// InFullSync reports whether the written records end in a full sync that keeps the old copy.
func (l *Log) InFullSync() bool { return l.Written.Gap && l.inFullSync }

// Data returns the keys that a restart would recover from the written records. During a full sync
// it returns those that have arrived, and in any other gap it is meaningless.
func (l *Log) Data() *keyspace.Space { return l.data }

// Ends reports whether a record is not followed by further parts of its step.
func (l *Log) Ends(position uint64) bool {
	return position < l.first || position > l.Written.Record || datalog.Ends(l.records[position-l.first])
}

// Effective returns the last record that a restart applies if the log ends at a position. A restart
// ignores an unfinished step, and an unfinished rewrite with a gap.
func (l *Log) Effective(position uint64) uint64 {
	if position < l.first || position-l.first >= uint64(len(l.effective)) {
		return position
	}
	return l.effective[position-l.first]
}

// Append adds a copy of the next record. It returns an error if a restart would refuse it.
func (l *Log) Append(record []byte) error {
	l.records = append(l.records, bytes.Clone(record))
	if err := l.read(record); err != nil {
		return err
	}
	return l.checkCrashes(record)
}

func (l *Log) read(record []byte) error {
	v := &l.Written
	v.Record++
	if err := l.replay.Read(v.Record, record); err != nil {
		return err
	}
	if l.data.Working() {
		l.data.Work()
	}
	r, _ := datalog.DecodeRecord(record)
	if err := cmp.Or(l.checkRewriteBegan(&r), checkEntry(&r)); err != nil {
		return err
	}
	switch {
	case r.Kind == datalog.KindRewriteBegin && r.Body[0] != 0:
		v.Gap = true
		l.inFullSync = datalog.BeginsFullSync(record)
		l.Gaps++
		l.Whole = math.MaxUint64
	case v.Gap && (r.Kind == datalog.KindRewriteEnd || r.Kind == datalog.KindRewriteAbort):
		v.Gap = false
		l.Whole = v.Record
	}
	if !v.Gap { // End would abort the rewrite
		if numbers, err := l.replay.End(v.Record); err == nil {
			before := *v
			*v = viewOf(v.Record, &numbers)
			if err := cmp.Or(checkTail(&numbers.Past), l.checkEnd(r.Kind, &before, numbers.Past.Tail)); err != nil {
				return err
			}
		}
	}
	l.unsynced = append(l.unsynced, *v)
	effective := v.Record
	if v.Gap || !datalog.Ends(record) {
		effective = l.Effective(v.Record - 1)
	}
	l.effective = append(l.effective, effective)
	return nil
}

func viewOf(record uint64, numbers *datalog.Numbers) View {
	past := &numbers.Past
	v := View{Record: record, Shard: past.Place.Shard, Boot: numbers.Life}
	if past.Place.Epoch > 0 {
		v.Applied = replication.Position{Epoch: past.Place.Epoch, Number: past.Place.Number}
		v.End = v.Applied
		if last := len(past.Tail) - 1; last >= 0 {
			v.End = replication.Position{Epoch: past.Tail[last].Epoch, Number: past.Tail[last].Number}
		}
	}
	return v
}

// Sync records that the disk has synced the records up to a position.
func (l *Log) Sync(position uint64) {
	position = min(position, l.Written.Record)
	if position > l.Synced.Record {
		count := position - l.Synced.Record
		l.Synced = l.unsynced[count-1]
		l.unsynced = l.unsynced[count:]
	}
}

// Reopen records that the disk has kept and synced the records up to a position, after a failure.
func (l *Log) Reopen(last uint64) error {
	if last+1 < l.first {
		return errors.New("the log has lost records that were there at the start")
	}
	if gaps := l.Gaps; last < l.Written.Record {
		l.records = l.records[:last+1-l.first]
		l.restart()
		for _, record := range l.records {
			if err := l.read(record); err != nil {
				return err
			}
		}
		l.Gaps = gaps
	}
	l.Sync(last)
	return nil
}

// CheckRelease returns an error unless the records from before on suffice for a restart, both now
// and if the log ends at persisted. It returns the view that they give without the earlier ones.
func (l *Log) CheckRelease(before, persisted uint64) (View, error) {
	if before <= l.first || l.Written.Gap {
		return l.Written, nil
	}
	if before > persisted {
		return View{}, fmt.Errorf("only the records up to %d are persisted", persisted)
	}
	if l.scratch == nil {
		l.scratch = keyspace.New(2)
	}
	replay, rewritten := datalog.NewReplay(emptied(l.scratch)), false
	if err := readUnfinishedRewrite(replay, before); err != nil {
		return View{}, err
	}
	for i, record := range l.records[before-l.first:] {
		position := before + uint64(i)
		if err := replay.Read(position, record); err != nil {
			return View{}, err
		}
		rewritten = rewritten || (position <= persisted && datalog.Kind(record[0]) == datalog.KindRewriteEnd)
	}
	if !rewritten {
		return View{}, fmt.Errorf("no rewrite ends in the persisted records up to %d", persisted)
	}
	short, err := replay.End(l.Written.Record)
	if err != nil {
		return View{}, err
	}
	if long, _ := l.replay.End(l.Written.Record); !bytes.Equal(long.Tie.Append(nil), short.Tie.Append(nil)) {
		return View{}, errors.New("the remaining records lack the ownership record")
	}
	if !Equal(l.scratch, l.data) {
		return View{}, fmt.Errorf("the remaining records give other data: %d keys instead of %d",
			l.scratch.Len(), l.data.Len())
	}
	return viewOf(l.Written.Record, &short), nil
}

// Equal reports whether two keyspaces have the same keys, values, function libraries, labels and
// expiry floor.
func Equal(a, b *keyspace.Space) bool {
	sameMetadata := a.Floor() == b.Floor() && bytes.Equal(a.Libraries(), b.Libraries()) &&
		bytes.Equal(a.Labels().Restore().Value, b.Labels().Restore().Value)
	return sameMetadata && a.Len() == b.Len() && a.Digest() == b.Digest()
}
