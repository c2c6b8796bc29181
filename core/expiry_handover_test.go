package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// A key that a client saw as expired during a pause does not reappear on a node with a slower wall
// clock.
func TestExpiredKeysStayExpiredOnTheNextOwner(t *testing.T) {
	const keys = 3 * maxExpiryBatch
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
	g.nodes[1].clock.Wall -= time.Minute.Milliseconds()
	tag := slotKey(5)
	for i := range keys {
		g.expect(0, fmt.Sprintf("SET %s%d v PX 100", tag, i), replyOK)
	}
	g.expect(0, "HSET "+tag+" stays 1 ends 2", ":2\r\n")
	g.expect(0, "HPEXPIRE "+tag+" 100 FIELDS 1 ends", "*1\r\n:1\r\n")
	g.expect(0, "CLIENT PAUSE 60000 WRITE", replyOK)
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
}

const diskFull = "No space left on device"

func TestExpiredKeysStayExpiredOnTheNextPrimary(t *testing.T) {
	for name, test := range map[string]struct {
		hide func(*testGroup)
		read string
	}{
		"in a pause": {func(g *testGroup) { g.expect(0, "CLIENT PAUSE 60000 WRITE", replyOK) }, "GET b\r\n"},
		"late in a script": {
			func(g *testGroup) { g.expect(0, "DEBUG SET-ACTIVE-EXPIRE 0", replyOK) }, eval(counting+"return redis.call('get', KEYS[1])", "1", "b"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncEverySecond) })
			g.nodes[1].clock.Wall -= time.Minute.Milliseconds()
			g.expect(0, "SET b v PX 100", replyOK)
			test.hide(g)
			g.advance(200 * time.Millisecond)
			g.nodes[0].send(0, test.read)
			for range 500 {
				g.advance(time.Millisecond)
			}
			if got := g.nodes[0].take(0); got != "$-1\r\n" {
				t.Fatalf("the primary returned %q", got)
			}
			g.mute[0] = true
			g.awaitReply(1, "INCR {b}n", ":1")
			g.expect(1, "GET b", "$-1\r\n")
		})
	}
}

// A primary that cannot replicate a key's expiry does not reveal it, and refuses the read instead
// of waiting for the disk.
func TestExpiredKeysAreRefusedWhileCommitsStall(t *testing.T) {
	for name, test := range map[string]struct {
		fsync  string
		failed []LogID
	}{
		"always":    {settings.FsyncAlways, []LogID{DataLog}},
		"both logs": {settings.FsyncEverySecond, []LogID{NodeLog, DataLog}},
	} {
		t.Run(name, func(t *testing.T) {
			g := newReplicatedGroup(t, func() Options { return dataOptions(test.fsync) })
			g.expect(1, "CONFIG SET replica-priority 0", replyOK) // or the primary would hand over
			g.expect(0, "SET b v PX 100", replyOK)
			g.expect(0, "HSET {b}h stays 1 ends 2", ":2\r\n")
			g.expect(0, "HPEXPIRE {b}h 100 FIELDS 1 ends", "*1\r\n:1\r\n")
			for _, log := range test.failed {
				g.nodes[0].step(&LogFailed{Log: log, Reason: diskFull})
			}
			g.expect(0, "MULTI", replyOK)
			g.expect(0, "GET b", "+QUEUED\r\n")
			g.advance(200 * time.Millisecond)
			const refusal = "MISCONF Errors writing to the AOF file: " + diskFull + "\r\n"
			g.expect(0, "EXEC", "-EXECABORT Transaction discarded because of: "+refusal)
			for _, read := range []string{"GET b", "EXISTS {b}none b", "HLEN {b}h", "KEYS *", "SCAN 0"} {
				g.expect(0, read, "-"+refusal)
			}
			g.expect(0, "MGET before {before}none", "*2\r\n$1\r\n1\r\n$-1\r\n")
		})
	}
}

// listen subscribes client 2 of a node to the expiry of keys and fields.
func (g *testGroup) listen(node int) {
	g.t.Helper()
	g.must(node, "CONFIG SET notify-keyspace-events EA", replyOK)
	g.ask(node, 2, "SUBSCRIBE __keyevent@0__:expired __keyevent@0__:hexpired")
}

// expectNoExpiryShown checks that a node lists key a, and has published no expiry.
func (g *testGroup) expectNoExpiryShown(node int) {
	g.t.Helper()
	g.expect(node, "KEYS *", "*1\r\n$1\r\na\r\n")
	g.expect(node, "SCAN 0", "*2\r\n$1\r\n0\r\n*1\r\n$1\r\na\r\n")
	g.expect(node, "RANDOMKEY", "$1\r\na\r\n")
	if g.pass(1); g.nodes[node].take(2) != "" {
		g.t.Errorf("node %d has published an expiry", node)
	}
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

func TestKeyDoesNotExpireWhileItIsHandedOver(t *testing.T) {
	for how := range migrationKinds {
		t.Run(how, func(t *testing.T) {
			g := newGroupInHandover(t, how)
			g.pass(2)
			g.expectNoExpiryShown(0)
			g.unmute(2)
			g.awaitArrivalOfA()
			g.listen(2)
			g.nodes[2].clock.Wall += time.Minute.Milliseconds()
			if g.pass(2); g.digestOfA(2) != 0 || g.nodes[2].take(2) == "" {
				t.Error("the key has not expired at its new owner")
			}
		})
	}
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

func TestReturnedKeyDoesNotExpireWhileItIsHandedOver(t *testing.T) {
	g := newGroupInHandover(t, "key by key")
	g.unmute(2)
	g.awaitArrivalOfA()
	g.pass(1)
	g.listen(2)
	g.slow, g.prompt = true, false
	g.nodes[2].open(1)
	g.nodes[2].send(1, request("CLUSTER", "SETSLOT", "15495", "STABLE"))
	g.stepUntil("the source has the key again", func() bool { return g.digestOfA(0) != 0 })
	g.nodes[2].clock.Wall += time.Minute.Milliseconds()
	g.pass(1)
	g.expectNoExpiryShown(0)
	g.expectNoExpiryShown(2)
	g.slow = false
	if g.pass(3); g.digestOfA(0)+g.digestOfA(2) != 0 || g.nodes[0].take(2) == "" {
		t.Error("the key has not expired at the source")
	}
}

// The commit that the earlier boot has proposed may have succeeded.
func TestRestartedSourceShowsNoExpiryUntilItKnowsTheOwner(t *testing.T) {
	g := newGroupInHandover(t, "atomic")
	g.mute[0] = true
	g.reload(0)
	g.pass(3)
	for _, list := range []string{"KEYS *", "SCAN 0", "RANDOMKEY"} {
		g.expect(0, list, "-CLUSTERDOWN The cluster is down\r\n")
	}
	if g.digestOfA(0) == 0 {
		t.Error("the source has deleted the key")
	}
	g.unmute(2)
	g.unmute(0)
	g.awaitReply(0, "KEYS *", "*0")
}

// newGroupBeforeTheSourceSyncs returns a group in which node 2 has taken key a and let it expire by
// a clock that is ahead, while node 0 has yet to sync the deletion. It also returns node 0's log.
func newGroupBeforeTheSourceSyncs(t *testing.T, targetRestarts bool) (g *testGroup, synced []string) {
	g = newUnreplicatedGroupOf(t, 5, func() Options { return dataOptions(settings.FsyncEverySecond) })
	g.must(0, "SET a v EX 100", replyOK)
	synced = slices.Clone(g.nodes[0].data)
	migrationKinds["key by key"](g)
	g.prompt, g.slow = false, true
	g.stepUntil("the target has the key", func() bool { return g.digestOfA(2) != 0 })
	g.nodes[2].persistData()
	if g.awaitArrivalOfA(); targetRestarts {
		g.reload(2)
		g.pass(5)
	}
	g.listen(2)
	g.nodes[2].clock.Wall += time.Hour.Milliseconds()
	g.waitFor("the key has expired at the target", func() bool { return g.digestOfA(2) == 0 })
	if g.pass(1); g.nodes[2].take(2) != "" {
		t.Fatal("the target has published the expiry of a key that a crash can bring back at the source")
	}
	g.prompt, g.slow = true, false
	return g, synced
}

func TestTargetPublishesAnExpiryOnceTheSourceHasLetGo(t *testing.T) {
	for _, targetRestarts := range []bool{false, true} {
		g, _ := newGroupBeforeTheSourceSyncs(t, targetRestarts)
		if g.pass(3); strings.Count(g.nodes[2].take(2), "expired") != 1 {
			t.Errorf("the target has not published the expiry once (restarted: %t)", targetRestarts)
		}
	}
}

func TestTargetPublishesNoExpiryOfAKeyThatTheSourceKeeps(t *testing.T) {
	g, synced := newGroupBeforeTheSourceSyncs(t, false)
	g.restart(0).load(synced)
	g.awaitReply(0, "PERSIST a", ":1")
	g.awaitReply(0, toNode2+"a 0 1000", "OK")
	g.awaitReply(0, "CLUSTER SETSLOT 15495 NODE "+nodeName(2), "OK")
	if g.expect(2, "GET a", "$1\r\nv\r\n"); g.nodes[2].take(2) != "" {
		t.Error("the target has published the expiry of a key that exists")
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
