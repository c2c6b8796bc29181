package recovery

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// fakeBoot is one boot of a node whose ledger and data the test builds.
type fakeBoot struct {
	ledger
	data *keyspace.Space
	last uint64
}

// begin starts a boot with the data that an earlier one had at record.
func begin(t *testing.T, before *ledger, record uint64) *fakeBoot {
	t.Helper()
	boot := before.of(record)
	base, err := boot.replay(boot.ends(record)[0].offset)
	if err != nil {
		t.Fatal(err)
	}
	trail := logTrail{checkpoints: []checkpoint{{record, 0}}, before: before}
	h := &fakeBoot{ledger: ledger{Ledger: &facts.Ledger{Base: base}, logTrail: trail}, last: record}
	h.data = h.dataAt(t, record)
	return h
}

func firstBoot() *fakeBoot {
	return &fakeBoot{ledger: ledger{Ledger: &facts.Ledger{}, logTrail: logTrail{checkpoints: []checkpoint{{}}}}, data: keyspace.New(1)}
}

// set simulates a step that sets a key and writes the given number of records.
func (h *fakeBoot) set(key, value string, records uint64) {
	h.step([]keyspace.Mutation{setMutation(key, value)}, records)
}

func (h *fakeBoot) step(mutations []keyspace.Mutation, records uint64) {
	for _, e := range mutations {
		h.Add(&e)
		h.data.Apply(e)
	}
	h.last += records
	h.addCheckpoint(h.last, h.Len())
}

func setMutation(key, value string) keyspace.Mutation {
	return keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte(key)), Key: []byte(key), Value: []byte(value)}
}

// dataAt returns the data as of a record.
func (h *fakeBoot) dataAt(t *testing.T, record uint64) *keyspace.Space {
	t.Helper()
	data := keyspace.New(1)
	held, err := h.replay(h.ends(record)[0].offset)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range held.Differences(nil) {
		e := setMutation(key, held[key].Text(0))
		e.ExpireAt = held[key].ExpireAt
		data.Apply(e)
	}
	return data
}

// Wherever the log ends, only the data of that record match, not those of an adjacent one.
func TestOnlyTheDataOfTheLastRecordAreRight(t *testing.T) {
	source, boot := random.New(7), firstBoot()
	for range 400 {
		var mutations []keyspace.Mutation
		for range source.IntN(3) {
			mutations = append(mutations, randomMutation(source))
		}
		boot.step(mutations, uint64(min(len(mutations), 1)))
	}
	for record := uint64(0); record <= boot.last; record++ {
		found, kept, _, err := boot.match(record, nil, boot.dataAt(t, record))
		if err != nil || found != &boot.ledger || kept != boot.ends(record)[0].offset {
			t.Fatalf("record %d: %v", record, err)
		}
		for _, other := range []uint64{max(record, 1) - 1, min(record+1, boot.last)} {
			// this usually tells them apart
			sameSize := boot.dataAt(t, record).Len() == boot.dataAt(t, other).Len()
			if _, _, _, err := boot.match(record, nil, boot.dataAt(t, other)); err == nil && !sameSize {
				t.Fatalf("record %d matched the data of record %d", record, other)
			}
		}
	}
	if _, _, _, err := boot.match(boot.last+1, nil, boot.data); err == nil {
		t.Error("an unwritten record matched")
	}
}

// If a step writes several records, any of them may hold its mutations.
func TestALogCanEndWithinAStep(t *testing.T) {
	boot := firstBoot()
	boot.set("a", "1", 1)
	boot.set("a", "2", 3)
	boot.set("a", "3", 1)
	for record, want := range map[uint64]string{1: "1", 2: "12", 3: "12", 4: "2", 5: "3"} {
		for _, value := range []string{"1", "2", "3"} {
			data := keyspace.New(1)
			data.Apply(setMutation("a", value))
			_, _, _, err := boot.match(record, nil, data)
			if may := strings.Contains(want, value); may != (err == nil) {
				t.Errorf("record %d with %q: %v", record, value, err)
			}
		}
	}
}

// A script may span several records. Until the last one, neither a restart nor a client sees any of
// it.
func TestALogCanEndWithinAScript(t *testing.T) {
	boot := firstBoot()
	boot.set("a", "1", 1)
	boot.set("a", "2", 1)
	boot.wrote(2, false)
	boot.set("a", "3", 1)
	boot.wrote(3, false)
	check := func(wants map[uint64]string) {
		t.Helper()
		for record, want := range wants {
			for _, value := range []string{"1", "2", "3", "4"} {
				data := keyspace.New(1)
				data.Apply(setMutation("a", value))
				if _, _, _, err := boot.match(record, nil, data); (value == want) != (err == nil) {
					t.Errorf("record %d with %q: %v", record, value, err)
				}
			}
		}
	}
	check(map[uint64]string{1: "1", 2: "1", 3: "1", 4: ""})
	if boot.commit(3); boot.committed != boot.ends(1)[0].offset {
		t.Errorf("clients may see %d bytes of mutations during a script", boot.committed)
	}
	boot.set("a", "4", 1)
	boot.wrote(4, true)
	check(map[uint64]string{1: "1", 2: "1", 3: "1", 4: "4"})
	if boot.commit(4); boot.committed != boot.Len() {
		t.Errorf("clients may see %d bytes of mutations after a script, want %d", boot.committed, boot.Len())
	}
}

// While a log has failed, data change without records. On reopening all records are written at
// once, and the log may end with any of them.
func TestALogThatWasReopenedCanEndAnywhere(t *testing.T) {
	boot := firstBoot()
	boot.set("a", "1", 1)
	boot.set("a", "2", 0)
	boot.set("a", "3", 0)
	boot.step(nil, 2)
	for record, want := range map[uint64]string{1: "1", 2: "123", 3: "3"} {
		for _, value := range []string{"1", "2", "3"} {
			data := keyspace.New(1)
			data.Apply(setMutation("a", value))
			_, _, _, err := boot.match(record, nil, data)
			if may := strings.Contains(want, value); may != (err == nil) {
				t.Errorf("record %d with %q: %v", record, value, err)
			}
		}
	}
}

// A disk may lose records of an earlier boot.
func TestALogCanEndInAnEarlierBoot(t *testing.T) {
	first := firstBoot()
	first.set("a", "1", 1)
	first.set("a", "2", 1)
	first.set("a", "3", 1)
	second := begin(t, &first.ledger, 2)
	second.set("a", "4", 1)
	third := begin(t, &second.ledger, 3)
	for record, want := range []string{"", "1", "2", "4"} {
		data := keyspace.New(1)
		if want != "" {
			data.Apply(setMutation("a", want))
		}
		if _, _, _, err := third.match(uint64(record), nil, data); err != nil {
			t.Errorf("record %d with %q: %v", record, want, err)
		}
	}
}

// randomMutation draws a mutation on one of a few keys.
func randomMutation(source *random.Stream) keyspace.Mutation {
	key := fmt.Appendf(nil, "k%d", source.IntN(5))
	e := keyspace.Mutation{Kind: keyspace.MutationKind(1 + source.IntN(8)), Slot: slots.Of(key)}
	switch e.Kind {
	case keyspace.FlushSlot:
		return e
	case keyspace.FlushAll:
		e.Slot = 0
		return e
	}
	e.Key = key
	switch e.Kind {
	case keyspace.Set:
		e.Value, e.ExpireAt = fmt.Append(nil, source.IntN(1000)), int64(source.IntN(3))
	case keyspace.Append:
		e.Value = []byte("more")
	case keyspace.Overwrite:
		e.Value, e.Offset = []byte("over"), uint32(source.IntN(20))
	case keyspace.ExpireAt:
		e.ExpireAt = 1 + int64(source.IntN(9))
	}
	return e
}

// randomCollectionMutation draws a mutation on one of four collections of different types.
func randomCollectionMutation(source *random.Stream) keyspace.Mutation {
	kinds := []keyspace.Type{keyspace.Hash, keyspace.PlainSet, keyspace.SortedSet, keyspace.List}
	kind := kinds[source.IntN(len(kinds))]
	key := []byte(kind.String())
	e := keyspace.Mutation{Kind: keyspace.Add, Slot: slots.Of(key), Key: key}
	member := fmt.Append(nil, source.IntN(9))
	switch {
	case kind == keyspace.List && source.IntN(3) > 0:
		e.Kind, e.Value = keyspace.Insert, keyspace.AppendElement(nil, member) // at the front
	case kind == keyspace.List:
		e.Kind, e.Count = keyspace.Cut, 1
	case source.IntN(3) == 0:
		e.Kind, e.Value = keyspace.Remove, keyspace.AppendElement(nil, member)
	case kind == keyspace.SortedSet && source.IntN(3) == 0:
		from := int32(source.IntN(5))
		e.Kind, e.Value = keyspace.RemoveRange, keyspace.AppendEnd(nil, keyspace.IntegerScore(from), member)
		e.Value = keyspace.AppendEnd(e.Value, keyspace.IntegerScore(from+int32(source.IntN(2))), member)
	default:
		e.Value = keyspace.BeginAdd(nil, kind)
		if kind == keyspace.SortedSet {
			e.Value = keyspace.AppendScore(e.Value, keyspace.IntegerScore(int32(source.IntN(5))))
		}
		e.Value = keyspace.AppendElement(e.Value, member)
		if kind == keyspace.Hash {
			e.Value = keyspace.AppendElement(e.Value, []byte("value"))
		}
	}
	return e
}

// Replaying a ledger gives the same data as applying its mutations to a keyspace.
func TestLedgerAgreesWithTheData(t *testing.T) {
	source, data, l := random.New(1), keyspace.New(1), facts.Ledger{}
	for range 5000 {
		e := randomMutation(source)
		if source.IntN(2) == 0 {
			e = randomCollectionMutation(source)
		}
		l.Add(&e)
		data.Apply(e)
		if err := l.Compare(data); err != nil {
			t.Fatal(err)
		}
		if l.Len() > 2000 {
			data, l = keyspace.New(1), facts.Ledger{}
		}
	}
}

func TestLedgerDisagreesWithTheData(t *testing.T) {
	for want, hidden := range map[string]keyspace.Mutation{
		"1 keys, the node has 2": {Kind: keyspace.Set, Slot: slots.Of([]byte("k2")), Key: []byte("k2"), Value: []byte("v")},
		"1 keys, the node has 0": {Kind: keyspace.Delete, Slot: slots.Of([]byte("k")), Key: []byte("k")},
		`has "vw" and 5`:         {Kind: keyspace.Append, Slot: slots.Of([]byte("k")), Key: []byte("k"), Value: []byte("w")},
		`has "v" and 6`:          {Kind: keyspace.ExpireAt, Slot: slots.Of([]byte("k")), Key: []byte("k"), ExpireAt: 6},
	} {
		data, l := keyspace.New(1), facts.Ledger{}
		known := keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte("k")), Key: []byte("k"), Value: []byte("v"), ExpireAt: 5}
		l.Add(&known)
		data.Apply(known)
		data.Apply(hidden)
		if err := l.Compare(data); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
