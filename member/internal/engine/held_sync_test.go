package engine_test

import (
	"testing"
	"time"
)

// These tests hold one sync of a data log, and check what waits for it.

// holdTime is long enough for many round trips, and too short for a member to leave the in-sync set.
const holdTime = 200 * time.Millisecond

// holdSync runs until a member begins a sync while a condition holds. That sync waits for release.
func (c *counters) holdSync(t *testing.T, name string, when func() bool) (release func()) {
	t.Helper()
	isHeld, release := c.member(name).HoldSync(when)
	if !c.RunUntil(c.Now()+time.Minute, isHeld) {
		t.Fatalf("%s does not begin that sync; %v", name, c.Failure())
	}
	return release
}

func TestRewriteWaitsForTheSyncOfItsPages(t *testing.T) {
	c := runningDurable(t, 1, 3)
	primary := c.member(c.primary())
	release := c.holdSync(t, c.primary(), func() bool { return primary.InLogPhase("rewrite: writing") })
	page := primary.UnsyncedPage()
	c.Run(c.Now() + holdTime)
	if last := primary.UnsyncedPage(); last != page {
		t.Errorf("the rewrite has gone on to record %d, although its page in record %d is not synced", last, page)
	}
	release()
	c.until(t, "the next page", func() bool { return primary.UnsyncedPage() != page })
	c.mustPass(t)
}

func TestFullSyncIsAcknowledgedOnlyOnceItsLastPageIsSynced(t *testing.T) {
	const acknowledged = "a full sync to a replica is complete"
	c := runningDurable(t, 2, 3)
	name := c.shardOf("k0")[1]
	replica, before := c.member(name), c.logged.count(acknowledged)
	replica.Diverge() // so that it asks for a full sync
	release := c.holdSync(t, name, func() bool { return replica.InLogPhase("awaiting the disk") })
	c.Run(c.Now() + holdTime)
	if c.logged.count(acknowledged) != before {
		t.Error("the replica has acknowledged a last page that is not synced")
	}
	release()
	c.until(t, "the acknowledgement", func() bool { return c.logged.count(acknowledged) > before })
	c.mustPass(t)
}

func TestMoveIsAcknowledgedOnlyOnceItsLastEntryIsSynced(t *testing.T) {
	for _, role := range []string{"primary", "replica"} {
		t.Run(role, func(t *testing.T) {
			c := runningDurable(t, 1, 3)
			source := c.shardOf("k0")
			c.grow(1)
			if !c.RunUntil(c.Now()+time.Minute, func() bool { return c.inPhase("preparing") != "" }) {
				t.Fatal("no move begins")
			}
			name := c.inPhase("preparing")
			if role == "replica" {
				name = c.others(source[0], source[1], name)[0]
			}
			owner := c.member(source[0])
			owned := owner.Stats().Slots
			release := c.holdSync(t, name, c.member(name).HasLoggedImport)
			c.Run(c.Now() + holdTime)
			if _, waits := owner.InPhase("copying"); !waits || owner.Stats().Slots != owned {
				t.Error("the source has gone on with a move that is not synced")
			}
			release()
			if !c.RunUntil(c.Now()+holdTime, func() bool { return owner.Stats().Slots < owned }) {
				t.Error("the move does not end after the sync")
			}
		})
	}
}
