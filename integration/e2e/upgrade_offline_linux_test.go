//go:build external

package e2e

import (
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// A cluster below format level 8 is stopped and upgraded, except for a primary that stays down. That
// node returns with its old binary, which cannot decode the command that has raised the level. It may
// exit, but must neither serve nor go on with another configuration. Once upgraded, it catches up.
func TestOfflineUpgrade(t *testing.T) {
	t.Parallel()
	if *from == "" {
		longtest.Skip(t, "it needs -from")
	}
	var nodes []*node
	for range 3 { // a fourth node would replace the absent voter, which would then get no raft entries
		n := stoppedNode(t, newHost(t), os.Getenv(earlierProgram), "--appendfsync", "always", "--enable-debug-command", "yes")
		n.start()
		nodes = append(nodes, n)
	}
	c := formCluster(t, nodes, 2)
	const key, movedKey = firstTag + "key", migratedTag + "key"
	c.send("SET " + key + " old")
	c.send("SET " + movedKey + " old")
	await(t, "all nodes vote", func() bool { return nodes[0].info("cluster_voters") == "3" })
	lastOldVersion := 0
	for _, n := range nodes {
		lastOldVersion = max(lastOldVersion, n.configVersion())
	}
	killTogether(nodes)

	absent, second, successor := nodes[0], nodes[1], nodes[2]
	upgraded := &cluster{t: t, nodes: c.others(absent)}
	for _, n := range upgraded.nodes {
		n.program = os.Getenv(nodeProgram)
		n.start()
	}
	awaitPromotion(successor)
	upgraded.expectValue(key, "old")
	upgraded.send("SET " + key + " new")

	// The second boot reads whatever the first one has stored.
	for range 2 {
		absent.launch(absent.command())
		absent.expectStandstill(key, lastOldVersion)
		absent.kill()
	}
	upgraded.migrateSlots(successor, second, slotOf(movedKey), slotOf(movedKey))
	upgraded.awaitOwner(slotOf(movedKey), second)

	absent.program = os.Getenv(nodeProgram)
	absent.start()
	c.awaitHealthy()
	await(t, "the node that was absent has the newest level", func() bool {
		return absent.info("cluster_format_level") == second.info("cluster_newest_format_level")
	})
	awaitEqualData(successor, absent)
	c.failOverTo(absent)
	c.awaitOwner(slotOf(key), absent)
	c.awaitOwner(slotOf(movedKey), second)
	c.expectValue(key, "new")
	c.expectValue(movedKey, "old")
}

// expectStandstill checks for a while that a node, which may exit, neither serves a key nor goes beyond a
// version of the configuration.
func (n *node) expectStandstill(key string, lastVersion int) {
	n.t.Helper()
	//nolint:forbidigo // it watches for something that must not happen
	for end := time.Now().Add(8 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if value, err := n.try("GET", key); err == nil {
			n.t.Fatalf("the old binary serves the value %s", value)
		}
		if version := n.configVersion(); version > lastVersion {
			n.t.Fatalf("the old binary has version %d of the configuration, but can decode none after %d", version, lastVersion)
		}
	}
}

// configVersion returns the version of the node's configuration, or 0 if the node does not reply.
func (n *node) configVersion() int {
	version, _ := strconv.Atoi(n.info("cluster_config_version"))
	return version
}
