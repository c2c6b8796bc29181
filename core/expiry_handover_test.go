package core

import (
	"fmt"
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
