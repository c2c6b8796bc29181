package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/settings"
)

// A crash that loses the data log's tail brings back keys of a slot that has moved away. They are
// not served, even if the slot returns.
func TestLostTailRestoresNoSlot(t *testing.T) {
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
	key := slotKey(5)
	g.expect(0, "SET "+key+" old", replyOK)
	durable := len(g.nodes[0].data)
	g.slow = true // the slot moves before its last deletion is durable
	g.expect(0, "DEL "+key, ":1\r\n")
	g.expect(0, "CLUSTER DELSLOTS 5", replyOK)
	g.expect(2, "CLUSTER ADDSLOTS 5", replyOK)
	g.advance(0)
	data := g.nodes[0].data[:durable]
	again := g.restart(0)
	for range 40 {
		g.advance(100 * time.Millisecond)
	}
	again.expect(0, "CLUSTER COUNTKEYSINSLOT 5", "-"+command.ErrLoading.Error()+"\r\n")
	g.slow = false
	g.expect(2, "CLUSTER SETSLOT 5 NODE "+nodeName(0), replyOK)
	again.load(data)
	g.settle()
	again.expect(0, "GET "+key, "$-1\r\n")
}

// A restarted primary learns that it lost a slot before it can replicate. The replica must still
// delete the keys, without a full sync.
func TestRestartedPrimaryReplicatesItsPurge(t *testing.T) {
	g := newUnreplicatedGroupOf(t, 5, func() Options {
		options := dataOptions(settings.FsyncEverySecond)
		options.System = 7
		return options
	})
	g.expect(1, "CLUSTER REPLICATE "+nodeName(0), replyOK)
	g.awaitInSync(2)
	g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
	g.advance(300 * time.Millisecond)
	g.fail(1)
	g.mute[0] = true // so that another node leads raft and sees the change first
	g.pass(5)
	g.unmute(0)
	g.pass(5)
	g.nodes[0].do(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(2))
	g.until("the slot has gone, and its source does not know", func() bool { return g.owners(5)[0] == '0' && strings.Contains(g.owners(5), "2") })
	g.mute[0] = true
	g.reload(0)
	g.unmute(0)
	g.awaitReply(0, "GET "+slotKey(5), "-MOVED 5 127.0.0.1:7003")
	g.unmute(1)
	g.awaitInSync(2)
	g.pass(1)
	g.expectSameData()
	if got := g.nodes[1].node.Replication().String(); !strings.Contains(got, "full sync 0 page 0") {
		t.Errorf("the replica needed a full sync:\n%s", got)
	}
}

// The data log is opened while a script is suspended. The ownership record must follow the script,
// or a restart would purge a slot that arrived since the old log.
func TestLogOpenedDuringAScriptRecordsOwnership(t *testing.T) {
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
	h, key := g.nodes[1], slotKey(5)
	g.expect(1, "CONFIG SET appendonly no", replyOK)
	g.expect(0, "CLUSTER SETSLOT 5 NODE "+nodeName(1), replyOK)
	g.expect(1, "SET "+key+" 1", replyOK)
	g.expect(1, "CONFIG SET appendonly yes", replyOK)
	if h.send(0, eval(counting, "0")); !h.node.scripts.Suspended() {
		t.Fatal("the script is not suspended")
	}
	h.step(&LogReopened{Log: DataLog, Position: uint64(len(h.data))})
	h.endRewrite()
	g.crash(1, 0)
	g.awaitReply(1, "INCR "+key, ":2")
}
