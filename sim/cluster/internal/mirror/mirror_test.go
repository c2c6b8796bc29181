package mirror

import (
	"errors"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// writer is a data log whose records go to a mirror.
type writer struct {
	t      *testing.T
	log    datalog.Log
	space  *keyspace.Space
	mirror *Log
}

func newWriter(t *testing.T) *writer {
	w := &writer{t: t, space: keyspace.New(1), mirror: New(1)}
	w.log.Open(0, datalog.Numbers{})
	return w
}

func (w *writer) flush() {
	if err := w.tryFlush(); err != nil {
		w.t.Fatal(err)
	}
}

// tryFlush passes the log's records to the mirror, until the mirror refuses one.
func (w *writer) tryFlush() error {
	w.log.Seal()
	for _, record, ok := w.log.Next(); ok; _, record, ok = w.log.Next() {
		if err := w.mirror.Append(record); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) set(key string) {
	mutation := keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte(key)), Key: []byte(key), Value: []byte("v")}
	w.log.Write(&mutation)
	w.space.Apply(mutation)
	w.flush()
}

func TestViewsFollowWritesSyncsAndLosses(t *testing.T) {
	w := newWriter(t)
	w.log.Add(datalog.KindApplied, 0, (&datalog.AppliedPosition{Epoch: 3, Number: 10, Next: 3}).Append)
	w.set("a")
	w.set("b")
	w.mirror.Sync(2)
	if m := w.mirror; m.Synced.End.Number != 11 || m.Written.End.Number != 12 || !Equal(m.Data(), w.space) {
		t.Fatalf("synced %+v, written %+v", m.Synced, m.Written)
	}
	if err := w.mirror.Reopen(2); err != nil || w.mirror.Written.End.Number != 11 || w.mirror.Data().Len() != 1 {
		t.Errorf("after losing a record: %v, %+v", err, w.mirror.Written)
	}
}

func TestAReleaseNeedsAPersistedRewrite(t *testing.T) {
	w := newWriter(t)
	w.set("a")
	rewrite := datalog.NewRewrite(&w.log, w.space)
	rewrite.Begin(false)
	for rewrite.Deadline(0) != datalog.Never {
		rewrite.Step(rewrite.Deadline(0), 0)
	}
	w.flush()
	last := w.mirror.Written.Record
	if _, err := w.mirror.CheckRelease(2, last); err != nil {
		t.Errorf("after the rewrite: %v", err)
	}
	if _, err := w.mirror.CheckRelease(2, last-1); err == nil {
		t.Error("the end of the rewrite need not be persisted")
	}
	if _, err := w.mirror.CheckRelease(3, last); err == nil {
		t.Error("the start of the rewrite may be released")
	}
}

// An entry may replace later ones, but a repeated entry must not, whatever their epochs.
func TestOnlyANewEntryShortensTheLog(t *testing.T) {
	for _, c := range []struct {
		epochs   [3]uint64 // of the entries 11, 12 and 11
		applied  bool      // whether the first entry is applied before the second is logged
		shortens bool
	}{
		{[3]uint64{1, 1, 1}, false, true},
		{[3]uint64{1, 2, 1}, false, true},
		{[3]uint64{1, 2, 1}, true, true},
		{[3]uint64{3, 3, 2}, false, false},
	} {
		w := newWriter(t)
		w.log.Add(datalog.KindApplied, 0, (&datalog.AppliedPosition{Epoch: 1, Number: 10}).Append)
		for i, number := range []uint64{11, 12, 11} {
			w.log.AddEntry(&datalog.Entry{Epoch: c.epochs[i], Number: number, After: number - 1}, nil)
			if i == 0 && c.applied {
				w.log.Add(datalog.KindApplied, 0, (&datalog.AppliedPosition{Epoch: c.epochs[0], Number: 11}).Append)
			}
		}
		w.log.Add(datalog.KindBoot, 0, new(datalog.BootRecord).Append)
		if err := w.tryFlush(); (err != nil) != c.shortens {
			t.Errorf("for %+v, the result is %v", c, err)
		}
	}
}

// A primary that reads from its data log may divide an entry that the replica already has.
func TestAPieceMayReplaceItsEntryButNoneMayBeRepeated(t *testing.T) {
	w := newWriter(t)
	w.log.Add(datalog.KindApplied, 0, (&datalog.AppliedPosition{Epoch: 1, Number: 10}).Append)
	addEntry := func(after, number uint64) error {
		entry := datalog.Entry{Epoch: 1, Number: number, After: after}
		for range number - after {
			mutation := keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte("a")), Key: []byte("a")}
			entry.Data = mutation.Append(entry.Data)
		}
		w.log.AddEntry(&entry, nil)
		w.log.Add(datalog.KindBoot, 0, new(datalog.BootRecord).Append)
		return w.tryFlush()
	}
	if err := errors.Join(addEntry(10, 12), addEntry(10, 11), addEntry(11, 12)); err != nil {
		t.Errorf("the divided entry is refused: %v", err)
	}
	if addEntry(10, 11) == nil {
		t.Error("the first piece may be repeated")
	}
}
