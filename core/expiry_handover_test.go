package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// What a client was told has ended does not come back at a node whose wall clock is behind, though a pause has kept it from being removed.
func TestEndedKeysStayAwayFromTheNextOwner(t *testing.T) {
	const keys = 3 * maxExpiryBatch
	for name, hide := range map[string]func(*testGroup){
		"in a pause": func(g *testGroup) { g.expect(0, "CLIENT PAUSE 60000 WRITE", replyOK) },
		"without a log": func(g *testGroup) {
			g.nodes[0].step(&LogFailed{Log: DataLog, Reason: "No space left on device"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
			g.nodes[1].clock.Wall -= time.Minute.Milliseconds()
			tag := slotKey(t, 5)
			for i := range keys {
				g.expect(0, fmt.Sprintf("SET %s%d v PX 100", tag, i), replyOK)
			}
			g.expect(0, "HSET "+tag+" stays 1 ends 2", ":2\r\n")
			g.expect(0, "HPEXPIRE "+tag+" 100 FIELDS 1 ends", "*1\r\n:1\r\n")
			hide(g)
			g.advance(200 * time.Millisecond)
			g.expect(0, "GET "+tag+"0", "$-1\r\n")
			g.expect(0, "HLEN "+tag, ":1\r\n")
			g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1), replyOK)
			if got := g.migrate(0); got != "success" {
				t.Fatal(got)
			}
			g.expect(1, "GET "+tag+"0", "$-1\r\n")
			g.expect(1, "HLEN "+tag, ":1\r\n")
			g.expect(1, "DBSIZE", ":1\r\n")
		})
	}
}

func TestEndedKeysStayAwayFromTheNextPrimary(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.nodes[1].clock.Wall -= time.Minute.Milliseconds()
	g.expect(0, "SET b v PX 100", replyOK)
	g.expect(0, "CLIENT PAUSE 60000 WRITE", replyOK)
	g.advance(200 * time.Millisecond)
	g.expect(0, "GET b", "$-1\r\n")
	g.mute[0] = true
	g.awaitReply(1, "INCR {b}n", ":1")
	g.expect(1, "GET b", "$-1\r\n")
}
