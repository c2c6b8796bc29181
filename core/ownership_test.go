package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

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
