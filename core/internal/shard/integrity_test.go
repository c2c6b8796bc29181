package shard

import (
	"testing"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/settings"
)

// impossible stands for a pair of state and event that must panic.
const impossible = logStates

func next(state logState, event logEvent) (after logState) {
	i := integrity{state: state}
	defer func() {
		if after = i.state; recover() != nil {
			after = impossible
		}
	}()
	i.handle(event)
	return i.state
}

func TestEveryLogStateAndEvent(t *testing.T) {
	const no = impossible
	want := [logStates][logEvents]logState{
		// turnedOff, restarted, writeFailed, reopened, ackedUnsynced, gapSynced, tailSynced
		logOff:         {no, logGap, no, no, no, no, no},
		logLoading:     {no, no, no, no, no, no, no},
		logIntact:      {logOff, no, logStalled, no, logTailAtRisk, no, no},
		logTailAtRisk:  {logOff, no, logFailed, no, logTailAtRisk, no, logIntact},
		logGap:         {logOff, no, logFailedInGap, no, logGap, logTailAtRisk, no},
		logStalled:     {logOff, logGap, logStalled, logIntact, logFailed, no, no},
		logFailed:      {logOff, logGap, logFailed, logTailAtRisk, logFailed, no, no},
		logFailedInGap: {logOff, logGap, logFailedInGap, logGap, logFailedInGap, no, no},
	}
	for state := range logStates {
		for event := range logEvents {
			got := next(state, event)
			if got != want[state][event] {
				t.Errorf("%q in the state %q leads to state %d, want %d", event, state, got, want[state][event])
			}
			if got == impossible {
				continue
			}
			before := integrity{state: state, logged: datalog.BootRecord{Whole: true}}
			after := integrity{state: got, logged: before.logged}
			if before.flag() && !after.flag() && event != tailSynced {
				t.Errorf("%q in the state %q lowers the flag without a sync", event, state)
			}
			if event == ackedUnsynced && !after.flag() {
				t.Errorf("%q in the state %q leaves the flag down", event, state)
			}
			if before.hasGap() && after.open() && !after.hasGap() && event != gapSynced {
				t.Errorf("%q in the state %q forgets the gap", event, state)
			}
		}
	}
}

// foundIntact is what boot 5 finds of a log that has lost nothing since boot 2.
func foundIntact() findings {
	return findings{
		boot: 5, appendOnly: true, link: membership.DataLogID{ID: [16]byte{1}},
		record: datalog.BootRecord{Boot: 4, Since: 2, Whole: true, Synced: true},
	}
}

func TestFirstStateOfABoot(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*findings)
		state  logState
		since  uint64
		claims bool
	}{
		{"appendfsync always", func(*findings) {}, logIntact, 2, true},
		{"kill or power loss", func(f *findings) { f.record.Synced = false }, logIntact, 5, false},
		{"clean shutdown", func(f *findings) { f.record.Synced, f.record.Ended = false, true }, logIntact, 2, true},
		{"record of an earlier boot", func(f *findings) { f.record.Boot = 3 }, logIntact, 5, false},
		{"boots that ended while loading", func(f *findings) { f.record.Boot, f.link.IdleBoots = 2, 2 }, logIntact, 2, true},
		{"record of a boot that counts as idle", func(f *findings) { f.link.IdleBoots = 1 }, logIntact, 2, true},
		{"record from before an uncounted boot", func(f *findings) { f.record.Boot, f.link.IdleBoots = 2, 1 }, logIntact, 5, false},
		{"no record", func(f *findings) { f.record = datalog.BootRecord{} }, logIntact, 5, false},
		{"flag", func(f *findings) { f.link.Cut = true }, logIntact, 5, false},
		{"log was turned off", func(f *findings) { f.link.ID = noLogID }, logIntact, 5, false},
		{"gap", func(f *findings) { f.endsInGap = true }, logIntact, 5, false},
		{"appendonly no", func(f *findings) { f.appendOnly = false }, logOff, 5, false},
		{"half a full sync", func(f *findings) { f.record.Void, f.link.Cut = true, true }, logIntact, 5, true},
	} {
		found := foundIntact()
		c.change(&found)
		i := recoverIntegrity(found)
		if i.state != c.state || i.since != c.since || i.claims != c.claims || i.flag() {
			t.Errorf("%s: the first state is %+v", c.name, i)
		}
		if incomplete := i.contents == contentsIncomplete; incomplete != found.record.Void {
			t.Errorf("%s: incomplete is %t", c.name, incomplete)
		}
	}
}

func TestBootWithoutReplicationPassesOnWhatItFound(t *testing.T) {
	found := foundIntact()
	for range 3 {
		i := recoverIntegrity(found)
		found.record = i.bootRecord(true, false)
		found.boot++
		found.link.IdleBoots++
	}
	// Boot 4 was the last that replicated with this log.
	for listed, want := range map[uint64]uint64{2: 2, 4: 2, 5: found.boot, 7: found.boot} {
		i := recoverIntegrity(found)
		if i.activate(listed); i.since != want {
			t.Errorf("with boot %d in sync, the log is intact since boot %d, want %d", listed, i.since, want)
		}
	}
}

// syncingAlways returns an intact log whose boot record, at position 1, claims appendfsync always.
func syncingAlways() *integrity {
	i := recoverIntegrity(foundIntact())
	i.recordLogged(i.bootRecord(true, false), 1)
	return &i
}

func (i *integrity) expect(t *testing.T, state logState, flag bool) {
	t.Helper()
	if i.state != state || i.flag() != flag {
		t.Fatalf("the state is %q with the flag %t, want %q and %t", i.state, i.flag(), state, flag)
	}
}

// appendonly may be turned off while the keys load, and on again before replication starts.
func TestNewLogRecordsAnUnfinishedFullSync(t *testing.T) {
	i := recoverIntegrity(findings{boot: 2, record: datalog.BootRecord{Boot: 1, Since: 1, Whole: true, Void: true}})
	i.restart()
	if record := i.bootRecord(false, false); !loggedIncomplete(record) {
		t.Errorf("the boot record is %+v", record)
	}
}

func TestFlagStaysUntilAWeakerPolicyIsSynced(t *testing.T) {
	i := syncingAlways()
	i.setPolicy(false, 10)
	i.fail(false)
	i.reopen(12)
	i.sync(20) // a script still delays the boot record
	i.expect(t, logTailAtRisk, true)
	if !i.recordLogged(i.bootRecord(false, false), 21) {
		t.Error("the record asks for no sync")
	}
	i.sync(20)
	i.expect(t, logTailAtRisk, true)
	i.sync(21)
	i.expect(t, logIntact, false)
}

func TestFailureUnderAlwaysRaisesTheFlagOnlyWithAWeakerPolicy(t *testing.T) {
	i := syncingAlways()
	i.fail(true)
	i.expect(t, logStalled, false)
	i.setPolicy(false, 10)
	i.expect(t, logFailed, true)
	i.setPolicy(true, 11)
	i.reopen(12)
	i.sync(11)
	i.expect(t, logTailAtRisk, true)
	i.sync(12)
	i.expect(t, logIntact, false)
}

func TestGapEndsWhenItsRewriteIsSynced(t *testing.T) {
	i := syncingAlways()
	if i.rewritten(5) {
		t.Error("a rewrite closes a gap that is not there")
	}
	i.handle(turnedOff)
	i.restart()
	i.sync(100)
	i.expect(t, logGap, true)
	if !i.rewritten(120) || i.rewritesGap() {
		t.Error("the rewrite does not close the gap")
	}
	i.sync(119)
	i.expect(t, logGap, true)
	i.sync(120)
	i.expect(t, logIntact, false)
}

func TestFullSyncIsCompleteOnceItsBootRecordIsSynced(t *testing.T) {
	i := syncingAlways()
	i.replicate(true)
	i.recordLogged(i.bootRecord(true, false), 2)
	i.replicate(false)
	if i.syncContents(8, 8) || !i.logged.Void {
		t.Fatal("a sync is requested while the log says that the keys are incomplete")
	}
	i.recordLogged(i.bootRecord(true, false), 9)
	if !i.syncContents(9, 8) || i.syncContents(10, 8) || i.contents != contentsUnsynced {
		t.Fatalf("want one request for a sync, and the state is %+v", i)
	}
	if i.syncContents(10, 9); i.contents != contentsComplete {
		t.Errorf("the state is %+v after the sync", i)
	}
}

// fakeNodeLog is a node log that is synced when the test says so.
type fakeNodeLog struct {
	written, durable membership.DataLogID
	err              error
}

func (n *fakeNodeLog) SaveDataLog(log membership.DataLogID, _ uint64, now bool) {
	if now {
		n.written = log
	}
}
func (n *fakeNodeLog) LogFailure() error   { return n.err }
func (n *fakeNodeLog) RecordDurable() bool { return n.written == n.durable }

func TestNodeAcknowledgesOnlyOnceTheFlagIsDurable(t *testing.T) {
	node := &fakeNodeLog{}
	d := dataLog{integrity: *syncingAlways(), link: logLink{node: node}}
	d.integrity.fail(false)
	if d.saveFlag(); d.canAck() || !node.written.Cut {
		t.Fatalf("canAck is %t with the node record %+v", d.canAck(), node.written)
	}
	node.durable, node.err = node.written, ErrDataLost
	if d.canAck() {
		t.Fatal("the node counts on a node log that has failed")
	}
	if node.err = nil; !d.canAck() {
		t.Fatal("the node does not acknowledge although the flag is durable")
	}
}

func TestRewritesDoNotProlongTheWaitForTheBootRecord(t *testing.T) {
	node := &fakeNodeLog{}
	d := dataLog{integrity: *syncingAlways(), link: logLink{node: node}, settings: &settings.Settings{}, synced: 1}
	d.settings.AppendFsync = settings.FsyncAlways
	d.log.Open(1, datalog.Numbers{})
	d.link.setID([16]byte{1})
	if !d.awaitsBootRecord() {
		t.Fatal("the node does not wait until the node log names the data log")
	}
	node.durable = node.written
	d.link.checkDurable()

	d.integrity.recordLogged(d.integrity.logged, 5)
	if d.awaitsBootRecord() {
		t.Fatal("the node waits for a rewrite's copy of a synced boot record")
	}
	d.link.setPosition(1)
	if d.awaitsBootRecord() {
		t.Fatal("the node waits for a node record that has only a new position")
	}
}

func TestNodeAcknowledgesOnlyOnceItsBootNoLongerCountsAsIdle(t *testing.T) {
	found := membership.DataLogID{ID: [16]byte{1}, IdleBoots: 2}
	node := &fakeNodeLog{written: found, durable: found}
	d := dataLog{link: logLink{node: node, found: found}}
	if d.link.onBoot(true); d.link.saved.IdleBoots != 3 {
		t.Errorf("the node record is %+v while loading", d.link.saved)
	}
	if d.link.onLoaded(false, false); d.canAck() || node.written.IdleBoots != 0 {
		t.Fatalf("canAck is %t with the node record %+v", d.canAck(), node.written)
	}
	if node.durable = node.written; !d.canAck() {
		t.Fatal("the node does not acknowledge although its record is durable")
	}
}
