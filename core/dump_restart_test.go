package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/dumplog"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/store/settings"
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
	g.kill(0)
	g.pass(2)
	g.unmute(1)
	g.expectKeys(101)
}

func TestDumpHasThePositionOfTheWritesInItsStep(t *testing.T) {
	g := newReplicatedGroup(t, withoutLog)
	older := g.dump(0, "")
	newer := g.dump(0, "SET late 1\r\n")
	g.restartFrom(0, older)
	g.restartFrom(1, newer)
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

// Only the origin marks keys as staged, and a user who may not run CLUSTER MEET does not get that.
func TestDumpOfARestrictedUserHasNoStagedKeys(t *testing.T) {
	g := newReplicatedGroup(t, withoutLog)
	g.must(0, migrateA+nodeName(2), replyOK)
	g.pass(3)
	g.must(2, "SET a staged", replyOK)
	g.must(0, "ACL SETUSER backup on >pw +sync +replconf", replyOK)
	g.nodes[2].send(0, migrateA+nodeName(0)+"\r\n")
	g.stepUntil("the replica has staged the key", func() bool { return g.nodes[1].node.space.Count(slotOfA) > 0 })
	g.mute[1] = true
	if file := g.dump(0, "AUTH backup pw\r\n"); !strings.HasPrefix(file, "REDIS") || strings.Contains(file, "staged") {
		t.Errorf("the dump is %q", file)
	}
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
