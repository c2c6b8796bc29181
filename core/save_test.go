package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

// infoField returns a field of INFO persistence.
func (h *harness) infoField(name string) string {
	h.t.Helper()
	for _, line := range strings.Split(h.do(9, "INFO"), "\r\n") {
		if value, found := strings.CutPrefix(line, name+":"); found {
			return value
		}
	}
	return "none"
}

func (h *harness) expectInfo(want ...string) {
	h.t.Helper()
	for _, field := range want {
		name, value, _ := strings.Cut(field, ":")
		if got := h.infoField(name); got != value {
			h.t.Errorf("%s is %q, want %q", name, got, value)
		}
	}
}

func TestSavingWaitsForTheDisk(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.open(1)
	h.open(2)
	h.open(9)
	h.expect(0, "SAVE", "+OK\r\n") // nothing to wait for
	h.expect(0, "WAITAOF 1 0 0", "*2\r\n:1\r\n:0\r\n")
	h.expect(0, "SET a 1", "+OK\r\n")
	h.clock.Wall += 5000
	h.clock.Now += 5 * time.Second
	h.expect(0, "SAVE", "")
	h.expect(1, "BGSAVE SCHEDULE", "+Background saving started\r\n")
	h.expect(1, "BGSAVE", "-ERR Background save already in progress\r\n")
	h.expect(1, "WAITAOF 0 1 0", "*2\r\n:0\r\n:0\r\n")
	h.expect(1, "WAITAOF 1 0 0", "")
	h.expect(2, "WAITAOF 1 0 1000", "")
	h.expect(2, "GET a", "") // waits for the pending reply
	h.expectInfo("rdb_bgsave_in_progress:1", "rdb_changes_since_last_save:1", "rdb_saves:1")
	if due := h.node.NextDeadline(); due > h.clock.Now+time.Second {
		t.Errorf("the next deadline is in %v, but a client's timeout is one second", due-h.clock.Now)
	}
	h.clock.Now += time.Second
	h.step(&DeadlineReached{})
	if got := h.take(2); got != "*2\r\n:0\r\n:0\r\n$1\r\n1\r\n" {
		t.Errorf("WAITAOF after its timeout: %q", got)
	}
	h.persistData()
	if save, wait := h.take(0), h.take(1); save != "+OK\r\n" || wait != "*2\r\n:1\r\n:0\r\n" {
		t.Errorf("once durable, SAVE returned %q and WAITAOF %q", save, wait)
	}
	h.expect(0, "LASTSAVE", fmt.Sprintf(":%d\r\n", h.clock.Wall/1000))
	h.expectInfo("rdb_bgsave_in_progress:0", "rdb_changes_since_last_save:0", "rdb_saves:2", "rdb_last_bgsave_time_sec:1")
}

// Backup scripts send BGSAVE, and copy the file as soon as LASTSAVE changes.
func TestOnlyAFinishedDumpSetsLastSave(t *testing.T) {
	options := dataOptions(settings.FsyncEverySecond)
	options.SaveDump = func() {}
	h := openHarness(t, options)
	h.open(9)
	saved := h.clock.Wall / 1000
	expectLastSave := func() {
		t.Helper()
		h.expect(0, "LASTSAVE", fmt.Sprintf(":%d\r\n", saved))
		h.expectInfo(fmt.Sprint("rdb_last_save_time:", saved))
		h.clock.Wall += 5000
	}
	expectLastSave()
	h.expect(0, "SET a 1", replyOK)
	h.persistData()
	expectLastSave()
	h.expectInfo("rdb_changes_since_last_save:1")

	h.expect(0, "BGSAVE", "+Background saving started\r\n")
	h.step(&DumpSaved{Reason: "no room"})
	expectLastSave()

	h.expect(0, "BGSAVE", "+Background saving started\r\n")
	h.expect(0, "SET b 1", replyOK)
	h.persistData()
	expectLastSave()
	h.step(&DumpSaved{})
	saved = h.clock.Wall / 1000
	expectLastSave()
	h.expectInfo("rdb_changes_since_last_save:1")
}

// A cache may lose its keys, unless the user has asked for its dump. A store may not.
func TestFailedSaveStopsWhatReliesOnTheDump(t *testing.T) {
	refused := "-" + command.SaveFailed().Error() + "\r\n"
	for _, test := range []struct {
		setting         []string
		shutdown, write string
		stops           bool
	}{
		{[]string{"maxmemory", "0"}, "SHUTDOWN", replyOK, true},
		{[]string{"maxmemory-policy", "noeviction"}, "SHUTDOWN", refused, false},
		{[]string{"maxmemory-policy", "volatile-lru"}, "SHUTDOWN", refused, false},
		{[]string{"maxmemory", "0"}, "SHUTDOWN SAVE", replyOK, false},
		{[]string{"stop-writes-on-bgsave-error", "no"}, "SHUTDOWN", replyOK, true},
		{[]string{"stop-writes-on-bgsave-error", "yes"}, "SHUTDOWN", refused, false},
		{[]string{"save", settings.UsualSavePoints}, "SHUTDOWN", refused, false},
	} {
		options, defaults, saves := testOptions(), settings.Default(), 0
		defaults.Save, defaults.DefaultSave, defaults.AppendOnly = settings.UsualSavePoints, true, false
		defaults.Eviction.Policy = keyspace.AllKeysLRU
		options.Settings, options.SaveDump = &defaults, func() { saves++ }
		h, stopped := openHarness(t, options), false
		h.stopped = func(command.StopOptions) { stopped = true }
		h.open(9)
		h.send(9, request("CONFIG", "SET", test.setting[0], test.setting[1]))
		h.expect(9, "SET a 1", replyOK+replyOK)
		h.clock.Now += time.Hour
		h.step(&DeadlineReached{})
		h.step(&DumpSaved{Reason: "no room"})
		h.expect(0, "SET a 2", test.write)
		h.expectInfo("rdb_last_bgsave_status:err")
		h.do(0, test.shutdown)
		h.step(&DumpSaved{Reason: "no room"})
		if stopped != test.stops || saves != 2 {
			t.Errorf("%s after setting %q: stopped is %t after %d saves", test.shutdown, test.setting, stopped, saves)
		}
	}
}

// A node without a data log saves when a save point is due, soon again after a failure, and before
// it stops.
func TestSavePoints(t *testing.T) {
	options := testOptions()
	saves := 0
	options.SaveDump = func() { saves++ }
	h, stopped := openHarness(t, options), false
	h.stopped = func(command.StopOptions) { stopped = true }
	at := func(seconds int, want int) {
		t.Helper()
		h.clock.Now, h.clock.Wall = h.clock.Now+time.Duration(seconds)*time.Second, h.clock.Wall+int64(seconds)*1000
		if h.step(&DeadlineReached{}); saves != want {
			t.Fatalf("%d saves have begun, want %d", saves, want)
		}
	}
	h.expect(0, "SET early 1", "+OK\r\n")
	h.send(0, request("CONFIG", "SET", "save", "60 2 10 3"))
	h.send(0, request("CONFIG", "SET", "save", "60"))
	h.send(0, request("CONFIG", "GET", "save"))
	if got, want := h.take(0), "+OK\r\n-ERR CONFIG SET failed (possibly related to argument 'save') - Invalid save parameters\r\n"+
		"*2\r\n$4\r\nsave\r\n$9\r\n60 2 10 3\r\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	at(100, 0)
	h.expect(0, "SET b 1", "+OK\r\n")
	at(1, 1)
	h.step(&DumpSaved{Reason: "no room"})
	refused := "-" + command.SaveFailed().Error() + "\r\n"
	h.expect(0, "SET refused 1", refused)
	h.send(0, request("EVAL", "return redis.call('SET', KEYS[1], 1)", "1", "refused"))
	if got := h.take(0); !strings.HasPrefix(got, refused[:100]) {
		t.Errorf("a script that writes got %q", got)
	}
	h.expect(0, "CONFIG SET stop-writes-on-bgsave-error no", "+OK\r\n")
	h.expect(0, "SET b 2", "+OK\r\n")
	h.expect(0, "CONFIG SET stop-writes-on-bgsave-error yes", "+OK\r\n")
	h.expect(0, "SET refused 1", refused)
	at(1, 1)
	at(4, 2)
	h.step(&DumpSaved{})
	h.expect(0, "GET refused", "$-1\r\n")
	if at(100, 2); h.node.NextDeadline() < h.clock.Now+time.Hour && h.node.saves.PointsDeadline() != Never {
		t.Error("a node with nothing to save has a save point deadline")
	}
	h.expect(0, "MSET {a}1 1 {a}2 1 {a}3 1", "+OK\r\n")
	at(1, 3)
	h.expect(0, "SET d 1", "+OK\r\n")
	h.open(1)
	h.expect(0, "SHUTDOWN", "")
	h.expect(1, "SET late 1", "")
	h.step(&DumpSaved{}) // this file lacks d
	if saves != 4 || stopped {
		t.Fatalf("%d saves, ended: %v", saves, stopped)
	}
	h.step(&DumpSaved{Reason: "no room"})
	if got := h.take(0) + h.take(1); !strings.HasPrefix(got, "-ERR Errors trying to SHUTDOWN") || !strings.HasSuffix(got, refused) {
		t.Errorf("after the final save failed: %q", got)
	}
	h.step(&End{})
	if h.step(&DumpSaved{}); !stopped {
		t.Error("everything is saved, but the node does not stop")
	}
}

func TestSavePointsBesideTheDataLog(t *testing.T) {
	options := dataOptions(settings.FsyncEverySecond)
	saves, stopped := 0, false
	options.SaveDump, options.Settings.Save = func() { saves++ }, "10 1"
	h := openHarness(t, options)
	h.stopped = func(command.StopOptions) { stopped = true }
	h.open(9)
	writeAndWait := func(wantSaves int) {
		t.Helper()
		h.expect(0, "SET a "+strings.Repeat("v", 10_000), replyOK)
		h.persistData()
		h.clock.Now += 10 * time.Second
		if h.step(&DeadlineReached{}); saves != wantSaves {
			t.Fatalf("%d saves have begun, want %d", saves, wantSaves)
		}
	}
	writeAndWait(1)
	h.step(&DumpSaved{Reason: "permission denied"})
	writeAndWait(2)
	h.step(&DumpSaved{})

	// After the write, the disk has room for the reserve, but not also for a dump.
	h.step(&DiskMeasured{Free: 1<<20 + 27_000, Total: 8 << 20})
	writeAndWait(2)
	h.expectInfo("rdb_last_bgsave_status:err")
	h.expect(0, "SET b 1", replyOK)

	h.step(&DiskMeasured{Free: 7 << 20, Total: 8 << 20})
	if h.expect(0, "SHUTDOWN", ""); saves != 3 || stopped {
		t.Fatalf("%d saves have begun, stopped: %t", saves, stopped)
	}
	if h.step(&DumpSaved{Reason: "permission denied"}); !stopped {
		t.Error("the data log has all keys, but a failed dump prevents the shutdown")
	}
}

// Under appendfsync no, SAVE and WAITAOF must request the sync themselves.
func TestSavingSyncsTheLog(t *testing.T) {
	h := dataHarness(t, settings.FsyncNever)
	h.open(1)
	h.open(9)
	h.expect(0, "SET a 1", "+OK\r\n")
	synced := h.syncs
	h.expect(0, "SAVE", "")
	h.expect(1, "BGSAVE", "+Background saving started\r\n")
	h.expect(1, "WAITAOF 1 0 0", "")
	h.step(&Persisted{Log: DataLog, Position: uint64(len(h.data)), Written: true})
	if save, wait := h.take(0), h.take(1); save+wait != "" || h.syncs != synced+3 || h.infoField("rdb_bgsave_in_progress") != "1" {
		t.Errorf("with everything written and nothing synced, SAVE returned %q and WAITAOF %q; %d syncs", save, wait, h.syncs-synced)
	}
	h.persistData()
	if save, wait := h.take(0), h.take(1); save != "+OK\r\n" || wait != "*2\r\n:1\r\n:0\r\n" {
		t.Errorf("with everything synced, SAVE returned %q and WAITAOF %q", save, wait)
	}
	h.expectInfo("rdb_bgsave_in_progress:0")
}

func TestDumpThatNoSaveAwaitsChangesNothing(t *testing.T) {
	g := newTestGroupOf(t, 1, everySecondSync)
	before := g.do(0, "LASTSAVE")
	g.pass(2)
	g.nodes[0].step(&DumpSaved{})
	g.expect(0, "LASTSAVE", before)
}
