package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/dumplog"
)

// withoutLog returns the options of a node with appendonly no that can load a dump.
func withoutLog() Options {
	options := dataOptions(settings.FsyncEverySecond)
	options.Settings.AppendOnly = false
	return options
}

// dump returns a node's RDB file. before is sent in the same step as the SYNC.
func (g *testGroup) dump(node int, before string) string {
	g.t.Helper()
	const client = 7
	h := g.nodes[node]
	h.open(client)
	h.send(client, before+"REPLCONF capa eof\r\nREPLCONF rdb-only 1\r\nSYNC\r\n")
	for g.settle(); !h.closed[client]; g.settle() {
		if g.mute[1] { // the file waits until its writes are committed without the replica
			g.advance(100 * time.Millisecond)
		}
		h.step(&ClientDrained{Client: client})
	}
	delete(h.closed, client)
	_, reply, _ := strings.Cut(h.take(client), "$EOF:")
	mark, file, _ := strings.Cut(reply, "\r\n")
	return strings.TrimSuffix(file, mark)
}

// restartFrom kills a node and restarts it from a dump.
func (g *testGroup) restartFrom(node int, file string) {
	g.t.Helper()
	h := g.restart(node)
	var records []string
	c := dumplog.Converter{
		Reader: rdb.NewFileReader(strings.NewReader(file), int64(len(file))), State: h.node.State(), Node: h.node.ID(),
		Write: func(_ uint64, record []byte) error {
			records = append(records, string(record))
			return nil
		},
	}
	if err := c.Convert(h.clock.Wall); err != nil {
		g.t.Fatal(err)
	}
	if _, err := c.End(); err != nil {
		g.t.Fatal(err)
	}
	h.load(records)
	if !h.node.settings.AppendOnly {
		h.data = nil
	}
}

// The operator has set appendonly to yes, so the second start reads the log and not the dump.
func TestLogThatWasMadeFromADumpKeepsItsPosition(t *testing.T) {
	g := newReplicatedGroup(t, withoutLog)
	g.dropReplica()
	g.writeKeys("v")
	file := g.dump(0, "")
	g.nodes[0].node.options.Settings = dataOptions(settings.FsyncAlways).Settings
	g.restartFrom(0, file)
	g.pass(2)
	g.reload(0)
	g.pass(2)
	g.unmute(1)
	g.expectKeys(101)
}

func TestRestartedPrimaryKeepsADumpThatIsNewerThanItsReplica(t *testing.T) {
	for _, restarts := range []int{1, 2} {
		g := newReplicatedGroup(t, withoutLog)
		g.dropReplica()
		g.writeKeys("v")
		for range restarts { // a dump of the loaded keys has their position too
			g.restartFrom(0, g.dump(0, ""))
			g.pass(2)
		}
		g.unmute(1)
		g.expectKeys(101)
		if offset := g.nodes[0].node.Replication().End().Number; offset <= 100 {
			t.Errorf("the offset has gone back to %d", offset)
		}
	}
}

func TestNewestDumpOfAShardWins(t *testing.T) {
	for _, c := range []struct {
		name                   string
		older, newer, loadedBy int
	}{
		{"the replica's", 0, 1, 1},
		{"the primary's", 1, 0, 0},
		{"the primary's, copied to the replica", 1, 0, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := newReplicatedGroup(t, withoutLog)
			older := g.dump(c.older, "")
			g.writeKeys("v")
			newer := g.dump(c.newer, "")
			g.restartFrom(c.loadedBy, newer)
			g.restartFrom(1-c.loadedBy, older)
			g.expectKeys(101)
		})
	}
}

func TestDumpHasThePositionOfTheWritesInItsStep(t *testing.T) {
	g := newReplicatedGroup(t, withoutLog)
	older := g.dump(0, "")
	newer := g.dump(0, "SET late 1\r\n")
	g.restartFrom(0, older)
	g.restartFrom(1, newer)
	g.expectKeys(2)
}

func TestPrimaryWithAnOldDumpWaitsForAFailedReplica(t *testing.T) {
	g := newReplicatedGroup(t, withoutLog)
	old := g.dump(0, "")
	g.writeKeys("v")
	g.dropReplica()
	g.restartFrom(0, old)
	g.pass(60)
	g.expect(0, "GET before", clusterDown)
	g.unmute(1)
	g.expectKeys(101)
}

// The dump lacks a key that had expired by the replica's clock, and that its primary still changes.
func TestReplicaAppliesNoEntriesToADump(t *testing.T) {
	g := newReplicatedGroup(t, withoutLog)
	g.must(0, "SET a 1 EX 100", replyOK)
	g.pass(1)
	g.nodes[1].clock.Wall += 200_000
	file := g.dump(1, "")
	g.must(0, "PERSIST a", ":1\r\n")
	g.restartFrom(1, file)
	g.expectKeys(2)
}

func TestDumpOfAnotherShardHasNoPosition(t *testing.T) {
	g := newReplicatedGroup(t, withoutLog)
	own := g.dump(1, "")
	g.writeKeys("v")
	newer := g.dump(0, "")
	other := g.nodes[2].node
	c := dumplog.Converter{
		Reader: rdb.NewFileReader(strings.NewReader(newer), int64(len(newer))), State: other.State(), Node: other.ID(),
		Write: func(uint64, []byte) error { return nil },
	}
	if err := c.Convert(0); err != nil || c.Own || c.Position.Epoch != 0 || c.Reader.Survey.Elsewhere != 101 {
		t.Errorf("a node of another shard loads %+v at %+v, own %t: %v", c.Reader.Survey, c.Position, c.Own, err)
	}
	g.restartFrom(0, g.dump(2, ""))
	g.restartFrom(1, own)
	g.expectKeys(1)
}

func TestOldDumpDoesNotReviveKeysOfASlotThatWasAway(t *testing.T) {
	g := newUnreplicatedGroup(t, withoutLog)
	g.must(0, "SET a 1", replyOK)
	old, slot := g.dump(0, ""), slots.Of([]byte("a"))
	move := func(from, to int) {
		g.must(from, fmt.Sprintf("CLUSTER MIGRATESLOTS SLOTSRANGE %d %d NODE %s", slot, slot, nodeName(to)), replyOK)
		g.pass(3)
	}
	move(0, 2)
	g.must(2, "DEL a", ":1\r\n")
	move(2, 0)
	g.restartFrom(0, old)
	g.awaitReply(0, "GET before", "$1\r\n1\r\n")
	g.expect(0, "GET a", "$-1\r\n")
	tells(t, g.nodes[0].logLines, fmt.Sprintf("deletes keys=1 slots=%d", slot))
}

func TestDumpKeepsTheKeysOfAnImportingSlot(t *testing.T) {
	g := newUnreplicatedGroup(t, withoutLog)
	slot := slots.Of([]byte("before"))
	g.must(2, fmt.Sprintf("CLUSTER SETSLOT %d IMPORTING %s", slot, nodeName(0)), replyOK)
	g.must(0, fmt.Sprintf("CLUSTER SETSLOT %d MIGRATING %s", slot, nodeName(2)), replyOK)
	g.must(0, "MIGRATE 127.0.0.1 7003 before 0 5000", replyOK)
	g.restartFrom(2, g.dump(2, ""))
	g.pass(3)
	g.expect(2, fmt.Sprintf("CLUSTER COUNTKEYSINSLOT %d", slot), ":1\r\n")
}

// The dump wins over the replica's shorter log, so it must have all that this log has.
func TestDumpKeepsTheKeysOfAnAtomicMigration(t *testing.T) {
	g := newReplicatedGroup(t, withoutLog)
	g.must(0, migrateA+nodeName(2), replyOK)
	g.pass(3)
	g.must(2, "SET a 1", replyOK)
	g.nodes[2].send(0, migrateA+nodeName(0)+"\r\n")
	g.stepUntil("the replica has staged the key", func() bool { return g.nodes[1].node.space.Count(slotOfA) > 0 })
	g.mute[1] = true
	file := g.dump(0, "SET late 1\r\n")
	g.awaitReply(0, "GET a", "$1\r\n1\r\n")
	g.restartFrom(0, file)
	g.unmute(1)
	g.pass(10)
	g.expect(0, "GET late", "$1\r\n1\r\n")
	g.expect(0, "GET a", "$1\r\n1\r\n")
}

func TestUnfinishedFullSyncDoesNotReplaceADump(t *testing.T) {
	g := newUnreplicatedGroup(t, func() Options {
		options := withoutLog()
		options.SaveDump = func() { t.Error("a save has begun") }
		return options
	})
	g.writeKeys(strings.Repeat("v", 100_000))
	g.must(1, "CLUSTER REPLICATE "+nodeName(0), replyOK)
	g.mute[0] = true
	if !g.nodes[1].node.Replication().Incomplete() {
		t.Fatal("the full sync has ended")
	}
	loading := "-" + command.ErrLoading.Error() + "\r\n"
	g.expect(1, "BGSAVE", loading)
	g.must(1, "REPLCONF capa eof rdb-only 1", replyOK)
	g.expect(1, "SYNC", loading)
}

func TestReplicaShutsDownWhileItsPrimaryKeepsWriting(t *testing.T) {
	g := newReplicatedGroup(t, func() Options {
		options := withoutLog()
		options.SaveDump, options.Settings.Save = func() {}, "3600 1"
		return options
	})
	replica, stopped := g.nodes[1], false
	replica.stopped = func(command.StopOptions) { stopped = true }
	g.do(1, "SHUTDOWN NOW")
	g.must(0, "SET a 1", replyOK)
	g.pass(1)
	if replica.step(&DumpSaved{}); !stopped {
		t.Error("the replica has saved its keys, but does not stop")
	}
}
