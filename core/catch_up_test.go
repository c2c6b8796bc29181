package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
)

// smallBacklog returns the options of a node whose backlog holds only a few writes.
func smallBacklog() Options {
	options := dataOptions(settings.FsyncEverySecond)
	options.Settings.BacklogSize = 1 << 10
	return options
}

// write appends to some keys, so that a write that is missed or repeated changes the data.
func (g *testGroup) write(node, count, bytes int) {
	g.t.Helper()
	for i := range count {
		if reply := g.do(node, fmt.Sprintf("APPEND k%d %s", i%50, strings.Repeat("x", bytes))); !strings.HasPrefix(reply, ":") {
			g.t.Fatalf("write %d: %q", i, reply)
		}
	}
}

// cutOffReplica mutes node 1 and waits until node 0 writes without it.
func (g *testGroup) cutOffReplica() {
	g.t.Helper()
	g.mute[1] = true
	g.awaitInSync(1)
}

// expectReturn reconnects a member, and checks how many full syncs the primary needs for it.
func (g *testGroup) expectReturn(member, primary int, fullSyncs uint64) {
	g.t.Helper()
	counts := &g.nodes[primary].node.Counters().Replication
	before := counts.FullSyncs
	g.unmute(member)
	g.stepUntil("the member is in sync", func() bool {
		own, _ := g.nodes[primary].node.State().ShardOf(g.nodes[primary].node.ID())
		return len(own.InSync) == 2
	})
	g.expectSameData()
	if got := counts.FullSyncs - before; got != fullSyncs {
		g.t.Errorf("%d full syncs, want %d: %q", got, fullSyncs, g.nodes[primary].logLines)
	}
}

func TestReplicaCatchesUpFromTheDataLog(t *testing.T) {
	for _, test := range []struct {
		name      string
		fullSyncs uint64
		meanwhile func(*testGroup)
	}{
		{"partition", 0, func(*testGroup) {}},
		{"replica restarts", 0, func(g *testGroup) { g.kill(1) }},
		{"primary restarts", 0, func(g *testGroup) {
			g.write(0, 3, 600_000) // more than a restart recovers into the backlog
			g.kill(0)
			g.awaitReply(0, "SET b 1", "+OK")
		}},
		{"large write", 0, func(g *testGroup) { g.write(0, 1, 3<<20) }},
		{"unfinished rewrite", 0, func(g *testGroup) {
			g.nodes[0].node.store.Rewriter.SkipStep()
			g.prompt, g.slow = false, true
			g.do(0, "BGREWRITEAOF")
			g.write(0, 20, 100)
			g.unmute(1)
			g.stepUntil("the replica has caught up", func() bool {
				return g.nodes[1].node.Replication().End() == g.nodes[0].node.Replication().End()
			})
			g.prompt, g.slow = true, false
		}},
		{"finished rewrite", 1, func(g *testGroup) {
			g.do(0, "BGREWRITEAOF")
			g.stepUntil("the log is released", func() bool { return g.nodes[0].dataReleased > 0 })
		}},
		{"log is turned off", 1, func(g *testGroup) { g.expect(0, "CONFIG SET appendonly no", "+OK\r\n") }},
		{"log has a gap", 1, func(g *testGroup) {
			g.expect(0, "CONFIG SET appendonly no", "+OK\r\n")
			g.write(0, 20, 100)
			g.expect(0, "CONFIG SET appendonly yes", "+OK\r\n")
			g.nodes[0].step(&LogReopened{Log: DataLog, Position: uint64(len(g.nodes[0].data))})
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			g := newReplicatedGroup(t, smallBacklog)
			g.write(0, 20, 100)
			g.cutOffReplica()
			g.write(0, 100, 100)
			test.meanwhile(g)
			g.write(0, 100, 100)
			g.expectReturn(1, 0, test.fullSyncs)
		})
	}
}

// The primary stops reading its data log while the replica's disk takes nothing.
func TestCatchUpWaitsForTheReplicasDisk(t *testing.T) {
	const lag = 64 << 10
	g := newReplicatedGroup(t, func() Options {
		options := smallBacklog()
		options.Replication.Lag, options.Replication.Window = lag, lag/8
		return options
	})
	g.cutOffReplica()
	g.write(0, 1000, 1000)
	g.prompt, g.slow = false, true
	g.unmute(1)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	if kept := g.nodes[1].node.DataLog().Kept(); kept < lag/2 || kept > 2*lag {
		t.Errorf("%d bytes wait for the replica's disk", kept)
	}
	g.prompt, g.slow = true, false
	g.expectReturn(1, 0, 0)
}

// A rewrite that begins while a replica is away ends only when the bound on the log demands it, or
// when the replica is not expected any more.
func TestRewriteWaitsForAnAbsentReplica(t *testing.T) {
	for _, test := range []struct {
		name      string
		fullSyncs uint64
		meanwhile func(*testGroup)
	}{
		{"few writes", 0, func(g *testGroup) { g.write(0, 20, 100) }},
		{"many writes", 1, func(g *testGroup) { g.overwrite(200) }},
		{"BGREWRITEAOF", 1, func(g *testGroup) { g.do(0, "BGREWRITEAOF") }},
		{"ten minutes", 1, func(g *testGroup) {
			for range 3000 {
				g.advance(200 * time.Millisecond)
			}
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			g := newReplicatedGroup(t, smallBacklog)
			g.overwrite(500)
			g.cutOffReplica()
			g.write(0, 20, 100)
			g.expect(0, "CONFIG SET auto-aof-rewrite-min-size 1kb", "+OK\r\n")
			if !g.nodes[0].node.store.Rewriter.Progress().Running {
				t.Fatal("no rewrite has begun")
			}
			test.meanwhile(g)
			for range 30 {
				g.advance(100 * time.Millisecond)
			}
			g.expectReturn(1, 0, test.fullSyncs)
			g.stepUntil("the rewrite has ended", func() bool { return g.nodes[0].dataReleased > 0 })
		})
	}
}

// overwrite sets 200 keys of 1 kB in turn.
func (g *testGroup) overwrite(count int) {
	g.t.Helper()
	for i := range count {
		g.expect(0, fmt.Sprintf("SET v%d %s", i%200, strings.Repeat("x", 1000)), "+OK\r\n")
	}
}

func TestReplicaServesStaleReadsWhileItCatchesUp(t *testing.T) {
	if stale, refused := readDuringCatchUp(t, "yes"); stale == 0 || refused > 0 {
		t.Errorf("%d reads were stale and %d refused", stale, refused)
	}
}

func TestReplicaCanRefuseReadsWhileItCatchesUp(t *testing.T) {
	if stale, refused := readDuringCatchUp(t, "no"); stale > 0 || refused == 0 {
		t.Errorf("%d reads were stale and %d refused", stale, refused)
	}
}

func TestCutOffReplicaAnswersOnlyIfItMayServeStaleData(t *testing.T) {
	for serveStaleData, want := range map[string]string{"yes": ":1\r\n", "no": "-MOVED"} {
		g := newReplicatedGroup(t, smallBacklog)
		g.must(1, "READONLY", replyOK)
		g.must(1, "CONFIG SET replica-serve-stale-data "+serveStaleData, replyOK)
		g.await(0, "APPEND n x")
		replica := g.nodes[1]
		g.stepUntil("the replica serves the write", func() bool { return replica.do(0, "STRLEN n") == ":1\r\n" })
		g.cutOffReplica()
		g.stepUntil("the link is down", func() bool { return !replica.node.Replication().Hears() })
		if reply := replica.do(0, "STRLEN n"); !strings.HasPrefix(reply, want) {
			t.Errorf("with replica-serve-stale-data %s, the replica replies %q", serveStaleData, reply)
		}
	}
}

// readDuringCatchUp reads from a replica until it has caught up. Its link must be down until then.
func readDuringCatchUp(t *testing.T, serveStaleData string) (stale, refused int) {
	const writes = 300
	g := newReplicatedGroup(t, func() Options {
		options := smallBacklog()
		options.Replication.Window, options.Replication.Frame = 4<<10, 1<<10
		return options
	})
	replica := g.nodes[1]
	replica.open(9)
	g.must(1, "READONLY", replyOK)
	g.must(1, "CONFIG SET replica-serve-stale-data "+serveStaleData, replyOK)
	g.cutOffReplica()
	for range writes {
		g.do(0, "APPEND n "+strings.Repeat("x", 1000))
	}
	before := replica.node.Replication().Applied()
	g.unmute(1)
	g.stepUntil("the replica serves the last write", func() bool {
		if replica.node.Replication().Applied() == before {
			return false
		}
		switch reply := replica.do(0, "STRLEN n"); {
		case reply == fmt.Sprintf(":%d\r\n", writes*1000):
			return true
		case strings.HasPrefix(reply, "-MOVED"):
			refused++
		case strings.HasPrefix(reply, ":"):
			stale++
		default:
			t.Fatalf("the replica replies %q", reply)
		}
		replica.expectInfo("master_link_status:down")
		return false
	})
	replica.expectInfo("master_link_status:up")
	return stale, refused
}
