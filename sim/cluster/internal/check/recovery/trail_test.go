package recovery

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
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
	whole     = datalog.Record{Kind: datalog.KindMutations, First: 1}
	firstPart = datalog.Record{Kind: datalog.KindMutations, First: 1, GoesOn: true}
	lastPart  = datalog.Record{Kind: datalog.KindMutations, First: 1, Continues: true}
	gapBegins = datalog.Record{Kind: datalog.KindRewriteBegin, First: 1, Body: []byte{1}}
	gapEnds   = datalog.Record{Kind: datalog.KindRewriteEnd, First: 1, Body: []byte{0}}
)

// step sets the key "a" to each character of values, and appends records.
func (b *fakeBoot) step(values string, exact bool, records ...datalog.Record) {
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
		b.commands = append(b.commands, commandPart{command{at: time.Second}, offset})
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

// An intact replica takes over without a comparison of logs, which the check of losses demands only of
// members that are all damaged.
func TestALogThatHasResumedHasLostNothing(t *testing.T) {
	trail := &trail{Ledger: &facts.Ledger{}}
	trail.resume(3)
	trail.turnOff()
	if !trail.wasOff(8, 0) {
		t.Error("a log that is off has lost nothing")
	}
	trail.resume(15)
	trail.resume(16)
	if !trail.wasOff(14, 0) || trail.wasOff(15, 0) {
		t.Error("the log does not have all data from record 15 on")
	}
}
