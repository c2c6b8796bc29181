package datalog

import (
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

func appended(value string) *keyspace.Mutation {
	return &keyspace.Mutation{Kind: keyspace.Append, Slot: slots.Of([]byte("a")), Key: []byte("a"), Value: []byte(value)}
}

// A replica recovers its entries up to the applied position and keeps the rest pending. A later
// primary's entry replaces an earlier one, and nothing is applied twice after a rewrite's page.
func TestReplayOfAReplica(t *testing.T) {
	log, shard := &Log{}, [20]byte{1}
	log.Open(0, Numbers{})
	entry := func(epoch, number, after uint64, value string) {
		e := Entry{Epoch: epoch, Number: number, After: after, Data: appended(value).Append(nil)}
		log.Add(KindEntry, 100, e.Append)
	}
	applied := func(epoch, number, next uint64) {
		p := AppliedPosition{Shard: shard, Epoch: epoch, Number: number, Next: next}
		log.Add(KindApplied, 0, p.Append)
	}
	applied(1, 10, 0)
	entry(1, 11, 10, "1")
	entry(1, 12, 11, "void")
	applied(1, 11, 0)
	entry(2, 12, 11, "2")
	entry(2, 13, 12, "3")
	applied(2, 12, 0)

	expect := func(value string, at AppliedPosition, recent, tail int) {
		t.Helper()
		space := keyspace.New(1)
		replay, last := NewReplay(space), uint64(0)
		for position := uint64(1); position <= log.Last(); position++ {
			if err := replay.Read(position, log.at(position)); err != nil {
				t.Fatal(err)
			}
			last = position
		}
		numbers, err := replay.End(last)
		recovered := numbers.Past
		if err != nil || recovered.Place != at || len(recovered.Recent) != recent || len(recovered.Tail) != tail {
			t.Errorf("%v: at %v with %d recent entries and %d to come", err, recovered.Place, len(recovered.Recent), len(recovered.Tail))
		}
		var room [20]byte
		if held, _ := space.Peek(slots.Of([]byte("a")), []byte("a")); string(held.Bytes(&room)) != value {
			t.Errorf("the data are %q, want %q", held.Bytes(&room), value)
		}
	}
	expect("12", AppliedPosition{shard, 2, 12, 0}, 2, 1)

	applied(2, 13, 3) // it is the primary now
	log.Write(appended("4"))
	log.Seal()
	expect("1234", AppliedPosition{shard, 3, 14, 3}, 4, 0)

	applied(0, 0, 0) // a full sync begins
	expect("1234", AppliedPosition{Shard: shard}, 0, 0)
}

// pendingLog is the log of a replica that has applied entry 10 and applies no more.
type pendingLog struct {
	t       *testing.T
	log     Log
	records [][]byte
}

// newPendingLog returns a log with the entries of epoch 1 that have these numbers, in this order.
func newPendingLog(t *testing.T, numbers ...uint64) *pendingLog {
	l := &pendingLog{t: t}
	l.log.SetPartSize(1) // splits the longest entry
	l.log.Open(0, Numbers{})
	l.log.Add(KindApplied, 0, (&AppliedPosition{Epoch: 1, Number: 10}).Append)
	for _, number := range numbers {
		l.add(1, number)
	}
	return l
}

func (l *pendingLog) add(epoch, number uint64) {
	value := string(make([]byte, (number-10)*25))
	l.log.AddEntry(&Entry{Epoch: epoch, Number: number, After: number - 1, Data: appended(value).Append(nil)}, nil)
}

func (l *pendingLog) flush() {
	for _, record, ok := l.log.Next(); ok; _, record, ok = l.log.Next() {
		l.records = append(l.records, slices.Clone(record))
	}
}

// expect replays the first records, and compares the numbers of the pending entries.
func (l *pendingLog) expect(records int, want ...uint64) Numbers {
	l.t.Helper()
	replay := NewReplay(keyspace.New(1))
	for i, record := range l.records[:records] {
		if err := replay.Read(uint64(i+1), record); err != nil {
			l.t.Fatal(err)
		}
	}
	numbers, err := replay.End(uint64(records))
	var got []uint64
	for _, e := range numbers.Past.Tail {
		got = append(got, e.Number)
	}
	if err != nil || !slices.Equal(got, want) {
		l.t.Fatalf("%d records leave the entries %v pending, want %v (error: %v)", records, got, want, err)
	}
	return numbers
}

func TestCrashWhileEntriesAreRepeatedLosesNone(t *testing.T) {
	l := newPendingLog(t, 11, 12, 13)
	l.flush()
	once := len(l.records)
	for number := uint64(11); number <= 13; number++ {
		l.add(1, number)
	}
	l.flush()
	for crash := once; crash <= len(l.records); crash++ {
		next := &pendingLog{t: t, records: slices.Clone(l.records[:crash])}
		next.log.Open(uint64(crash), l.expect(crash, 11, 12, 13))
		next.log.Add(KindBoot, 0, (&BootRecord{Boot: 2}).Append)
		next.flush()
		for secondCrash := crash; secondCrash <= len(next.records); secondCrash++ {
			next.expect(secondCrash, 11, 12, 13)
		}
	}
}

// An earlier release loses the rest of an interrupted repetition. It may then become the primary
// and use those numbers again.
func TestEntriesThatAnEarlierReleaseLostStayLost(t *testing.T) {
	l := newPendingLog(t, 11, 12, 13, 11)
	l.log.Add(KindBoot, 0, (&BootRecord{Boot: 2}).Append)
	l.flush()
	l.expect(len(l.records), 11)
}

func TestEntryOfAnotherEpochIsNoRepetition(t *testing.T) {
	l := newPendingLog(t, 11, 12, 13, 11)
	l.add(2, 12)
	l.log.Add(KindBoot, 0, (&BootRecord{Boot: 2}).Append)
	l.flush()
	if last := l.expect(len(l.records), 11, 12).Past.Tail[1]; last.Epoch != 2 {
		t.Errorf("the last entry has epoch %d", last.Epoch)
	}
}
