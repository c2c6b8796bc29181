package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

const diskFull = "No space left on device"

// listen subscribes client 2 of a node to the expiry of keys and fields.
func (g *testGroup) listen(node int) {
	g.t.Helper()
	g.must(node, "CONFIG SET notify-keyspace-events EA", replyOK)
	g.ask(node, 2, "SUBSCRIBE __keyevent@0__:expired __keyevent@0__:hexpired")
}

// newGroupInHandover returns a group in which node 0 has sent all of key a, which expires within a
// second, to node 2, whose clock is behind. Node 2 is cut off before it can confirm that.
func newGroupInHandover(t *testing.T, how string) *testGroup {
	g := newUnreplicatedGroupOf(t, 5, func() Options { return dataOptions(settings.FsyncEverySecond) })
	g.nodes[2].clock.Wall -= time.Minute.Milliseconds()
	g.listen(0)
	g.must(0, "DEL before", ":1\r\n")
	g.must(0, "HSET a stays 1 ends 2", ":2\r\n")
	g.must(0, "HPEXPIRE a 900 FIELDS 1 ends", "*1\r\n:1\r\n")
	g.must(0, "PEXPIRE a 1000", ":1\r\n")
	handsOver := func() bool {
		return g.nodes[0].node.migration.Frozen.Contains(slotOfA) || how != "atomic" && g.digestOfA(2) != 0
	}
	g.heard = func(int, int, []byte) { g.mute[2] = handsOver() }
	migrationKinds[how](g)
	g.stepUntil("the handover begins", handsOver)
	g.heard, g.mute[2] = nil, true
	return g
}

func TestKeyExpiresAtTheSourceOnceItsHandoverHasFailed(t *testing.T) {
	g := newGroupInHandover(t, "atomic")
	g.pass(2)
	g.awaitReply(0, "CLUSTER CANCELSLOTMIGRATIONS", "OK")
	if n := g.nodes[0].node; g.digestOfA(0) != 0 && !n.space.MayHaveExpired(n.Wall()) {
		t.Error("the expiry floor would not cover the key")
	}
	if g.pass(2); g.digestOfA(0) != 0 || g.nodes[0].take(2) == "" {
		t.Error("the key has not expired")
	}
}

func TestTargetPublishesEveryExpiryOfAnOpenSlot(t *testing.T) {
	const keys = 200
	for name, release := range map[string]func(g *testGroup){
		"the source answers": func(g *testGroup) { g.unmute(0) },
		"the source is empty": func(g *testGroup) {
			g.must(0, "DEL a", ":1\r\n")
			g.unmute(0)
			g.awaitReply(0, "CLUSTER SETSLOT 15495 NODE "+nodeName(2), "OK")
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newUnreplicatedGroupOf(t, 5, func() Options { return dataOptions(settings.FsyncEverySecond) })
			g.must(0, "SET a stays", replyOK)
			migrate := []string{"MIGRATE", "127.0.0.1", "7003", "", "0", "1000", "KEYS"}
			for i := range keys {
				g.must(0, fmt.Sprintf("SET {a}%d v EX 2", i), replyOK)
				migrate = append(migrate, fmt.Sprint("{a}", i))
			}
			g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
			g.nodes[0].send(0, request(migrate...))
			g.stepUntil("MIGRATE is answered", func() bool { return g.nodes[0].take(0) == replyOK })
			g.listen(2)
			g.mute[0] = true
			g.waitFor("the keys have expired", func() bool { return g.digestOfA(2) == 0 })
			release(g)
			g.pass(5)
			if got := strings.Count(g.nodes[2].take(2), "expired"); got != keys {
				t.Errorf("%d of %d expiries were published", got, keys)
			}
		})
	}
}
