package core

import (
	"testing"
	"time"
)

// The target stops answering after a first transfer, so the keys of the next one stay in doubt.
func TestRepeatedMigrateTimesOut(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2")
	g.expect(0, toNode2+key+" 0 100", replyOK)
	g.mute[2] = true
	for attempt := range 2 {
		early := g.do(0, toNode2+key+"2 0 100")
		g.advance(200 * time.Millisecond)
		if got := g.nodes[0].take(0); early != "" || got != "-"+string(errMigrateReading)+"\r\n" {
			t.Fatalf("attempt %d: got %q at once and %q after the timeout", attempt, early, got)
		}
	}
}

// Routing a script's command deletes an expired key of a migrating slot, with a notification.
func TestNotificationKeepsTheScriptsClock(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "DEBUG SET-ACTIVE-EXPIRE 0", "CONFIG SET notify-keyspace-events KEA", "SET "+key+" 1 PX 1")
	g.advance(5 * time.Millisecond)
	g.expect(0, "SET "+slotKey(6)+" alive PX 2", replyOK)
	h := g.nodes[0]
	h.send(0, eval(counting+"redis.pcall('get', ARGV[1]) return redis.call('get', ARGV[2])", "0", key, slotKey(6)))
	if got := h.runScript(0); got != "$5\r\nalive\r\n" {
		t.Errorf("the script got %q for a key that was alive when it began", got)
	}
}
