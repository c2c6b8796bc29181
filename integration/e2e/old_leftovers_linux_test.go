//go:build external

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// staleImport describes testdata/COMMIT-stale-import.zip: two primaries without replicas, at format
// level 2. Node 1 owns three slots, and has moved the key "moved" of each to node 0, but not the key "kept".
//
//	cancelledTag   that migration was cancelled, and the key "moved" was then deleted at node 1
//	reopenedTag    the same, and the slot was then opened again
//	openTag        that migration goes on
//
// The data log of node 0 has lost its tail, so it still has all three keys. At level 2 no label tells
// the stale ones from the live one. TestWriteOldStaleImport writes the file.
var staleImport = release{commit: "d261056", firstHost: 1200}

const (
	staleImportSuffix = "-stale-import"
	cancelledTag      = "{a}" // slot 15495
	reopenedTag       = "{e}" // slot 15363
)

// divergedLogs describes testdata/COMMIT-diverged.zip: two shards whose members have different logs.
// Each shard has acknowledged the write of its key "early".
//
//	firstTag    node 0 has logged the key "tail" alone. Node 2 has taken over, and acknowledged the key "late".
//	secondTag   node 1 has logged the key "tail" alone. Its replica, node 3, is still in the in-sync set.
//
// All nodes were killed with SIGKILL. TestWriteOldDivergedLogs writes the files.
var divergedLogs = []release{
	{commit: "d261056", firstHost: 1210, hasData: true},
	{commit: "df218557", firstHost: 1220, hasData: true},
}

const divergedSuffix = "-diverged"

// Keys of a cancelled migration do not come back, and those of a running one survive its end.
func TestOldStaleImport(t *testing.T) {
	t.Parallel()
	watchSources(t)
	t.Run("finish", func(t *testing.T) { openStaleImport(t, true) })
	t.Run("cancel", func(t *testing.T) { openStaleImport(t, false) })
}

func openStaleImport(t *testing.T, finish bool) {
	c := &cluster{t: t, nodes: staleImport.unpackArchive(t, staleImportSuffix), primaries: 2}
	target, source := c.nodes[0], c.nodes[1]
	// A boot that cannot raise the level must keep the record that proves the keys stale.
	target.start()
	await(t, "the target has loaded its data", func() bool { return target.info("loading") == "0" })
	target.kill()

	expectKeys := func() {
		t.Helper()
		c.expectValue(openTag+"moved", "v")
		c.expectValue(cancelledTag+"moved", noValue)
		c.expectValue(reopenedTag+"moved", noValue)
		for _, tag := range []string{openTag, cancelledTag, reopenedTag} {
			c.expectValue(tag+"kept", "v")
		}
	}
	for range 2 { // the second boot reads what the first one appended
		target.kill()
		source.kill()
		target.start()
		source.start()
		expectKeys()
	}

	for _, tag := range []string{openTag, reopenedTag} {
		if finish {
			moveKeys(source, target, []string{tag + "kept"})
			target.call("CLUSTER", "SETSLOT", slotOf(tag), "NODE", target.id())
			source.call("CLUSTER", "SETSLOT", slotOf(tag), "NODE", target.id())
			c.awaitOwner(slotOf(tag), target)
		} else {
			source.call("CLUSTER", "SETSLOT", slotOf(tag), "STABLE")
		}
	}
	await(t, "no slot is open", func() bool {
		return !strings.Contains(target.call("CLUSTER", "NODES")+source.call("CLUSTER", "NODES"), "[")
	})
	expectKeys()
}

// A cluster whose members have different logs opens with every acknowledged write, and the members
// of each shard end up equal.
func TestOldDivergedLogs(t *testing.T) {
	t.Parallel()
	watchSources(t)
	for _, r := range divergedLogs {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			c := &cluster{t: t, nodes: r.unpackArchive(t, divergedSuffix), primaries: 2}
			for _, n := range c.nodes {
				n.start()
			}
			c.awaitHealthy()
			undecided := c.send("GET " + secondTag + "tail") // its client got no reply, so either outcome is right
			expectKeys := func() {
				t.Helper()
				c.expectValue(firstTag+"early", "v")
				c.expectValue(firstTag+"late", "v")
				c.expectValue(firstTag+"tail", noValue)
				c.expectValue(secondTag+"early", "v")
				c.expectValue(secondTag+"tail", undecided)
			}
			expectKeys()
			for _, tag := range []string{firstTag, secondTag} {
				primary, replica := c.pair(slotOf(tag))
				awaitEqualData(primary, replica)
				c.failOverTo(replica)
			}
			expectKeys()
		})
	}
}

// noValue is what send returns for a key that does not exist.
var noValue = fmt.Sprint(nil)

func (c *cluster) expectValue(key, want string) {
	c.t.Helper()
	if got := c.send("GET " + key); got != want {
		c.t.Fatalf("%s has the value %s, want %s", key, got, want)
	}
}

func awaitEqualData(primary, replica *node) {
	primary.t.Helper()
	await(primary.t, "the replica has its primary's data", func() bool {
		return primary.call("DEBUG", "DIGEST") == replica.call("DEBUG", "DIGEST")
	})
}
