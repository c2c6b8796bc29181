package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/datalog"
)

// interruptedFullSync is a shard whose replica, node 1, has received a part of a full sync.
type interruptedFullSync struct {
	*testGroup
	// oldKeys and oldRecords are the number of keys and of data log records that the replica had
	// before.
	oldKeys    int
	oldRecords uint64
	// oldDigest is a digest of its data at that time.
	oldDigest string
}

func newInterruptedFullSync(t *testing.T) *interruptedFullSync {
	t.Helper()
	g := newReplicatedGroup(t, func() Options {
		options := smallBacklog()
		options.Replication.Frame = 1 << 10
		return options
	})
	g.write(0, 50, 1000)
	g.expectSameData()
	replica := g.nodes[1]
	s := &interruptedFullSync{
		testGroup: g, oldKeys: replica.node.Space().Len(), oldRecords: uint64(len(replica.data)), oldDigest: digestOf(replica),
	}
	g.cutOffReplica()
	g.write(0, 50, 100)
	g.do(0, "BGREWRITEAOF")
	g.stepUntil("the primary's log is released", func() bool { return g.nodes[0].dataReleased > 0 })
	g.unmute(1)
	g.stepUntil("some keys have arrived", func() bool { return replica.node.Replication().Incomplete() && replica.node.Space().Len() > 3 })
	return s
}

func digestOf(h *harness) string { return fmt.Sprint(h.node.Space().Digest()) }

// restartWhenAsked does what a driver does for Options.Restart.
func (s *interruptedFullSync) restartWhenAsked() {
	s.t.Helper()
	h := s.nodes[1]
	for range 100 {
		if !h.restartAsked {
			s.advance(100 * time.Millisecond)
		}
	}
	if !h.restartAsked {
		s.t.Fatalf("the replica does not restart: %v", h.node.Replication())
	}
	h.step(&Shutdown{})
	s.restart(1).loadFrom(h.data, h.dataReleased)
}

func (s *interruptedFullSync) expectOldCopy(node int) {
	s.t.Helper()
	if h := s.nodes[node]; digestOf(h) != s.oldDigest {
		s.t.Errorf("node %d has %d keys, which are not the %d from before the full sync", node, h.node.Space().Len(), s.oldKeys)
	}
}

func TestTakeoverDuringAFullSyncUsesTheOldCopy(t *testing.T) {
	for name, wait := range map[string]bool{"at once": false, "later": true} {
		t.Run(name, func(t *testing.T) {
			s := newInterruptedFullSync(t)
			s.mute[0] = true
			if !wait {
				if got := s.do(1, "CLUSTER FAILOVER TAKEOVER"); !strings.HasPrefix(got, "-LOADING") || !s.nodes[1].restartAsked {
					t.Fatalf("TAKEOVER: %q", got)
				}
			}
			s.restartWhenAsked()
			s.awaitReply(1, "CLUSTER FAILOVER TAKEOVER", "+OK")
			s.awaitReply(1, "STRLEN k49", ":1000")
			s.expectOldCopy(1)
		})
	}
}

// The primary returns without its data log. The replica's old copy is then the longest log.
func TestEmptyPrimaryDoesNotReplaceTheOldCopy(t *testing.T) {
	s := newInterruptedFullSync(t)
	s.restart(0).load([]string{string(datalog.BlankOwnership())})
	s.restartWhenAsked()
	s.awaitReply(1, "STRLEN k49", ":1000")
	s.awaitInSync(2)
	s.expectOldCopy(0)
}

func TestRestartDuringAFullSync(t *testing.T) {
	s := newInterruptedFullSync(t)
	s.mute[0] = true
	s.kill(1)
	s.expectOldCopy(1)
	s.unmute(0)
	s.awaitInSync(2)
	s.expectSameData()
}

func TestOldCopyIsReleasedOnceTheNewOneIsSynced(t *testing.T) {
	s := newInterruptedFullSync(t)
	replica := s.nodes[1]
	s.prompt, s.slow = false, true
	s.stepUntil("the last page has arrived", func() bool { return !replica.node.Replication().Incomplete() })
	s.advance(300 * time.Millisecond)
	if replica.dataReleased > 0 {
		t.Errorf("the records before %d are released before the new copy is synced", replica.dataReleased)
	}
	replica.persistData()
	if replica.dataReleased <= s.oldRecords {
		t.Errorf("the records before %d are released, but the old copy has %d", replica.dataReleased, s.oldRecords)
	}
	s.prompt, s.slow = true, false
	s.restart(1).loadFrom(replica.data, replica.dataReleased)
	s.expectReturn(1, 0, 0)
}

// Otherwise a busy primary would take so long that the replica's log could outgrow its disk.
func TestWritesDriveAFullSync(t *testing.T) {
	s := newInterruptedFullSync(t)
	value := strings.Repeat("x", 4000)
	for range 12 { // nearly the size of the keys
		s.must(0, "SET other "+value, replyOK)
	}
	if replica := s.nodes[1].node; replica.Replication().Incomplete() {
		t.Errorf("the replica has only %d keys", replica.Space().Len())
	}
}

// Another program has taken so much of a replica's disk that no rewrite fits beside its log.
func TestReplicaWithoutRoomForARewriteGetsANewLog(t *testing.T) {
	for free, wantsNewLog := range map[int64]bool{40 << 10: true, 1 << 20: false} {
		g := newGroupWithLargeLogs(t, everySecondSync, 1)
		replica := g.nodes[1]
		records := uint64(len(replica.data))
		replica.step(&DiskMeasured{Free: free, Total: 1 << 20, WasReached: true})
		for range 150 {
			g.advance(100 * time.Millisecond)
		}
		if released := replica.dataReleased >= records; released != wantsNewLog {
			t.Fatalf("with %d bytes free, the records before %d of %d are released", free, replica.dataReleased, records)
		}
		replica.step(&DiskMeasured{Free: free + 450<<10, Total: 1 << 20})
		g.awaitInSync(2)
		g.expectSameData()
		if replica.node.DiskReserveReached() {
			t.Errorf("with %d bytes free, the replica stays at its reserve", free)
		}
	}
}

// newGroupWithLargeLogs returns a replicated shard whose logs are ten times the size of its keys.
func newGroupWithLargeLogs(t *testing.T, optionsOfEach func() Options, replicas int) *testGroup {
	g := newReplicatedGroup(t, optionsOfEach)
	if replicas == 2 {
		g.must(2, "CLUSTER REPLICATE "+nodeName(0), replyOK)
		g.awaitInSync(3)
	}
	for range 10 {
		g.must(0, "FLUSHALL", replyOK)
		g.write(0, 50, 1000)
	}
	return g
}

func TestReplicasThatWaitedForTheSameEventAskInTurn(t *testing.T) {
	g := newGroupWithLargeLogs(t, everySecondSync, 2)
	setMinimum := func(members string) {
		for node := range g.nodes {
			g.must(node, "CONFIG SET min-in-sync "+members, replyOK)
		}
	}
	setMinimum("3")
	for _, replica := range g.nodes[1:] {
		replica.step(&DiskMeasured{Free: 40 << 10, Total: 1 << 20, WasReached: true})
	}
	g.pass(25)
	setMinimum("2")
	g.within(15*time.Second, "a replica leaves the in-sync set", func() bool { return len(g.ownShard(0).InSync) < 3 })
	if inSync := len(g.ownShard(0).InSync); inSync != 2 {
		t.Errorf("%d members are in sync, under min-in-sync 2", inSync)
	}
}

// The replica has no room for such a file.
func TestRequestedFullSyncSavesNothing(t *testing.T) {
	saves := 0
	g := newGroupWithLargeLogs(t, func() Options {
		options := everySecondSync()
		options.SaveDiscarded = func() { saves++ }
		return options
	}, 1)
	for _, node := range []int{2, 0} { // the shard's new epoch has no entry
		if got := g.do(node, "CLUSTER BUMPEPOCH"); !strings.HasPrefix(got, "+BUMPED") {
			t.Fatalf("node %d: CLUSTER BUMPEPOCH: %q", node, got)
		}
	}
	replica := g.nodes[1]
	replica.step(&DiskMeasured{Free: 40 << 10, Total: 1 << 20, WasReached: true})
	g.pass(15)
	if saves > 0 || replica.dataReleased == 0 {
		t.Errorf("the replica has tried %d saves, and released the records before %d", saves, replica.dataReleased)
	}
}

func TestReplicaWithoutKeysAsksForOneFullSync(t *testing.T) {
	g := newGroupWithLargeLogs(t, everySecondSync, 1)
	g.must(0, "FLUSHALL", replyOK)
	counts, replica := &g.nodes[0].node.Counters().Replication, g.nodes[1]
	before := counts.FullSyncs
	replica.step(&DiskMeasured{Free: 10 << 10, Total: 1 << 20, WasReached: true})
	g.pass(30)
	if got := counts.FullSyncs - before; got != 1 || replica.dataReleased == 0 {
		t.Errorf("after %d full syncs, the records before %d are released", got, replica.dataReleased)
	}
}

func TestOldCopyGivesWayOnAFullDisk(t *testing.T) {
	s := newInterruptedFullSync(t)
	replica := s.nodes[1]
	replica.step(&DiskMeasured{Free: 500 << 10, Total: 1 << 20})
	replica.persistData()
	if replica.dataReleased > 0 {
		t.Fatal("the old copy is released although the disk has room")
	}
	if replica.node.store.Congested() {
		t.Fatal("the full sync waits although the disk has room")
	}
	replica.step(&DiskMeasured{Free: 100 << 10, Total: 1 << 20})
	replica.persistData()
	if replica.dataReleased <= s.oldRecords {
		t.Errorf("the records before %d are released, but the old copy has %d", replica.dataReleased, s.oldRecords)
	}
	s.restart(1).loadFrom(replica.data, replica.dataReleased)
	if s.nodes[1].node.store.Dumps.Possible() {
		t.Error("after a restart, a part of a full sync counts as complete")
	}
	s.awaitInSync(2)
	s.expectSameData()
}

func TestResetDoesNotDeleteTheOldCopyOfASilentPrimary(t *testing.T) {
	s := newInterruptedFullSync(t)
	s.mute[0] = true
	for range 30 {
		s.advance(100 * time.Millisecond)
	}
	if got := s.do(1, "CLUSTER RESET"); !strings.Contains(got, "may have the last copy") {
		t.Fatalf("CLUSTER RESET: %q", got)
	}
	s.restartWhenAsked()
	s.expectOldCopy(1)
}
