package recovery

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/cluster/internal/mirror"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// fakeBoot is one boot of a node whose ledger and data log the test builds.
type fakeBoot struct {
	trail
	t *testing.T
}

// newBoot starts a boot whose log ends at a record, and in which the key "a" has a value or is "".
func newBoot(t *testing.T, before *trail, last uint64, value string) *fakeBoot {
	base := model.Contents{}
	if value != "" {
		base.Apply(factstest.Set("a", value))
	}
	disk := &monitor.DiskAccount{Log: mirror.New(last + 1)}
	return &fakeBoot{trail{Ledger: &facts.Ledger{Base: base}, disk: disk, before: before, checkpoints: []checkpoint{{record: last}}}, t}
}

// The trail reads only the framing of records, so these hold no mutations.
var (
	whole     = shard.Record{Kind: shard.KindMutations, First: 1}
	firstPart = shard.Record{Kind: shard.KindMutations, First: 1, GoesOn: true}
	lastPart  = shard.Record{Kind: shard.KindMutations, First: 1, Continues: true}
	gapBegins = shard.Record{Kind: shard.KindRewriteBegin, First: 1, Body: []byte{1}}
	gapEnds   = shard.Record{Kind: shard.KindRewriteEnd, First: 1, Body: []byte{0}}
)

// step sets the key "a" to each character of values, and appends records.
func (b *fakeBoot) step(values string, exact bool, records ...shard.Record) {
	for _, value := range values {
		b.Add(factstest.Set("a", string(value)))
	}
	for _, record := range records {
		if err := b.disk.Log.Append(record.Append(nil)); err != nil {
			b.t.Fatal(err)
		}
	}
	b.add(b.disk.Log.Written.Record, exact)
}

// expect checks which values a restart may recover if the log ends at record 1, 2 and so on.
func (b *fakeBoot) expect(wants ...string) {
	b.t.Helper()
	for i, want := range wants {
		got := ""
		for _, value := range "12345" {
			data := keyspace.New(1)
			data.Apply(*factstest.Set("a", string(value)))
			if _, err := b.match(uint64(i+1), nil, data); err == nil {
				got += string(value)
			}
		}
		if got != want {
			b.t.Errorf("record %d may give the values %q, want %q", i+1, got, want)
		}
	}
}

// If a step writes several records, any of them may hold its mutations.
func TestALogCanEndWithinAStep(t *testing.T) {
	b := newBoot(t, nil, 0, "")
	b.step("1", true, whole)
	b.step("2", true, whole, whole, whole)
	b.step("3", true, whole)
	b.expect("1", "12", "12", "2", "3", "")
}

func TestALogCannotEndWithinACommand(t *testing.T) {
	b := newBoot(t, nil, 0, "")
	b.step("1", true, whole)
	from := b.Len()
	b.step("23", true, whole, whole)
	for offset := range b.Mutations(from, b.Len()) {
		b.commands = append(b.commands, commandPart{time.Second, offset})
	}
	b.expect("1", "13", "3")
}

// A script may span several records. Until the last one, neither a restart nor a client sees any of
// it.
func TestALogCanEndWithinAScript(t *testing.T) {
	b := newBoot(t, nil, 0, "")
	b.step("1", true, whole)
	before := b.Len()
	b.step("2", false, firstPart)
	if b.commit(2); b.committed != before {
		t.Errorf("clients may see %d bytes of mutations during a script, want %d", b.committed, before)
	}
	b.step("3", true, lastPart)
	if b.commit(3); b.committed != b.Len() {
		t.Errorf("clients may see %d bytes of mutations after a script, want %d", b.committed, b.Len())
	}
	b.expect("1", "1", "3")
}

// While a log has failed, data change without records. On reopening all records are written at
// once, and the log may end with any of them.
func TestALogThatWasReopenedCanEndAnywhere(t *testing.T) {
	b := newBoot(t, nil, 0, "")
	b.step("1", true, whole)
	b.step("2", false)
	b.step("3", true, whole, whole)
	b.expect("1", "123", "3")
}

// A failure loses record 2. A rewrite then reuses that position, and counts only once it has ended.
func TestALogCanEndWithinAGap(t *testing.T) {
	b := newBoot(t, nil, 0, "")
	b.step("1", true, whole)
	b.step("2", true, whole)
	if err := b.disk.Log.Reopen(1); err != nil {
		t.Fatal(err)
	}
	b.truncate(1)
	b.step("3", false, gapBegins)
	b.step("4", false, whole)
	b.step("5", true, gapEnds)
	b.expect("1", "1", "1", "5")
}

// A disk may lose records of an earlier boot.
func TestALogCanEndInAnEarlierBoot(t *testing.T) {
	first := newBoot(t, nil, 0, "")
	first.step("1", true, whole)
	first.step("2", true, whole)
	first.step("3", true, whole)
	second := newBoot(t, &first.trail, 2, "2")
	second.step("4", true, whole)
	newBoot(t, &second.trail, 3, "4").expect("1", "2", "4", "")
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
