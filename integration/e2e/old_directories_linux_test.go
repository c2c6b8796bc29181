//go:build external

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

const bandwidthFlag = "--cluster-slot-migration-max-bandwidth"

// stoppedNodes returns the release's nodes, with empty directories.
func (r release) stoppedNodes(t *testing.T, program string) (nodes []*node) {
	t.Helper()
	var args []string
	if r.hasData {
		// The limit lets one page of an atomic migration through, and then holds it for hours.
		args = []string{"--enable-debug-command", "yes", bandwidthFlag, "1"}
	}
	for i := range r.nodes() {
		connectHost(t, r.firstHost+i)
		nodes = append(nodes, stoppedNode(t, r.firstHost+i, program, args...))
	}
	return nodes
}

// stoppedStandaloneNode returns the release's standalone node, with an empty directory.
func (r release) stoppedStandaloneNode(t *testing.T, program string) *node {
	t.Helper()
	host := r.firstHost + r.nodes()
	connectHost(t, host)
	return stoppedNode(t, host, program, "--standalone", "--enable-debug-command", "yes")
}

// unpack returns stopped nodes of the current release with the release's directories.
func (r release) unpack(t *testing.T) []*node {
	t.Helper()
	return r.unpackArchive(t, "")
}

// unpackArchive is like unpack, for the release's archive with a suffix.
func (r release) unpackArchive(t *testing.T, suffix string) []*node {
	t.Helper()
	all := unzip(t, r.archive(suffix))
	nodes := r.stoppedNodes(t, os.Getenv(nodeProgram))
	for i, n := range nodes {
		if err := os.CopyFS(n.dir, os.DirFS(filepath.Join(all, strconv.Itoa(i)))); err != nil {
			t.Fatal(err)
		}
	}
	return nodes
}

// send sends a command on one key to the cluster, follows redirections, and returns the reply.
func (c *cluster) send(command string) (reply string) {
	c.t.Helper()
	args := arguments(command)
	n, asking := c.nodes[0], false
	await(c.t, "a node answers "+command, func() bool {
		for range 3 {
			pipeline := n.admin.Pipeline()
			if asking {
				pipeline.Do(c.t.Context(), "ASKING")
			}
			result := pipeline.Do(c.t.Context(), args...)
			_, _ = pipeline.Exec(c.t.Context()) // result has the error
			if result.Err() == nil || errors.Is(result.Err(), redis.Nil) {
				reply = fmt.Sprint(result.Val())
				return true
			}
			words := strings.Fields(result.Err().Error())
			if asking = words[0] == "ASK"; !asking && words[0] != "MOVED" {
				break
			}
			ip, _, _ := strings.Cut(words[2], ":")
			n = c.at(ip)
		}
		return false
	})
	return reply
}

// expectFacts reads all keys of the directories.
func (c *cluster) expectFacts() {
	c.t.Helper()
	for _, tag := range tags {
		for _, f := range append(factsOf(tag, false), factsOf(tag, true)...) {
			if f.read == "" {
				continue
			}
			if got := c.send(f.read); got != f.want {
				c.t.Fatalf("%s returned %.40q, want %.40q", f.read, got, f.want)
			}
		}
	}
}

// moveKeys moves keys of the open slot with MIGRATE.
func moveKeys(source, target *node, keys []string) {
	source.t.Helper()
	for _, key := range keys {
		source.call("MIGRATE", hostIP(target.host), clientPort, key, 0, 5000)
	}
}

// Directories of earlier releases open with all their keys, and the migrations in them can be
// finished or cancelled.
func TestOldDirectories(t *testing.T) {
	t.Parallel()
	watchSources(t)
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			if r.hasData {
				t.Run("alone", r.openAlone)
			}
			if r.hasBackups {
				t.Run("standalone", r.openStandalone)
			}
			t.Run("finish", func(t *testing.T) { r.openCluster(t, true) })
			t.Run("cancel", func(t *testing.T) { r.openCluster(t, false) })
		})
	}
}

// openAlone opens each directory while the other nodes are down, so that no full sync can make up
// for keys that it has lost. The second start reads what the first one appended.
func (r release) openAlone(t *testing.T) {
	for i, n := range r.unpack(t) {
		want := readDigest(t, n.dir)
		for range 2 {
			n.start()
			await(t, "the node has loaded its data", func() bool { return n.info("loading") == "0" })
			if got := n.call("DEBUG", "DIGEST"); got != want {
				t.Errorf("node %d has digest %s, want %s", i, got, want)
			}
			n.kill()
		}
	}
}

// openStandalone serves the standalone node's directory, and the copy from embernode backup.
func (r release) openStandalone(t *testing.T) {
	all := unzip(t, r.archive("-standalone"))
	n := r.stoppedStandaloneNode(t, os.Getenv(nodeProgram))
	for _, dir := range []string{"node", "node", "copy", "copy"} { // each starts twice
		n.dir = filepath.Join(all, dir)
		n.start()
		await(t, "the node is ready", func() bool { return n.info("ember_ready") == "1" })
		expectDatabases(t, addressOf(n.host), readDigest(t, all))
		n.kill()
	}
}

// openCluster starts all nodes, and finishes or cancels both migrations.
func (r release) openCluster(t *testing.T, finish bool) {
	c := &cluster{t: t, nodes: r.unpack(t), primaries: 2}
	for _, n := range c.nodes {
		if finish && r.hasData {
			n.args = append(slices.Clip(n.args), bandwidthFlag, "0")
		}
		n.start()
	}
	first, second := c.nodes[0], c.nodes[1]
	if r.hasData {
		c.awaitHealthy()
		// Either member of a shard may have become its primary.
		first, _ = c.pair(slotOf(firstTag))
		second, _ = c.pair(slotOf(secondTag))
		c.expectFacts()
		if r.hasBackups && c.send(callLibrary) != libraryReply {
			t.Error("the function library is lost")
		}
	} else {
		c.send("EXISTS " + openTag)
	}

	owners := map[string]*node{firstTag: first, secondTag: second, migratedTag: second, atomicTag: first, openTag: second}
	open := slotOf(openTag)
	if finish {
		keys, err := second.admin.ClusterGetKeysInSlot(t.Context(), open, keysPerTag).Result()
		if err != nil {
			t.Fatal(err)
		}
		moveKeys(second, first, keys)
		first.call("CLUSTER", "SETSLOT", open, "NODE", first.id())
		second.call("CLUSTER", "SETSLOT", open, "NODE", first.id())
		owners[atomicTag], owners[openTag] = second, first
	} else {
		second.call("CLUSTER", "SETSLOT", open, "STABLE")
	}
	c.awaitOwner(open, owners[openTag])
	await(t, "no slot is open", func() bool {
		return !strings.Contains(first.call("CLUSTER", "NODES")+second.call("CLUSTER", "NODES"), "[")
	})
	if !r.hasData {
		return
	}
	if !finish {
		first.call("CLUSTER", "CANCELSLOTMIGRATIONS")
	}
	c.awaitOwner(slotOf(atomicTag), owners[atomicTag])
	c.expectKeysOnlyAt(owners)

	// A new migration works too, and the replicas have everything.
	c.limitMigrations("0")
	c.migrateSlots(second, first, slotOf(migratedTag), slotOf(migratedTag))
	c.awaitOwner(slotOf(migratedTag), first)
	owners[migratedTag] = first
	c.expectKeysOnlyAt(owners)
	for _, tag := range []string{firstTag, secondTag} {
		_, replica := c.pair(slotOf(tag))
		c.failOverTo(replica)
	}
	c.expectFacts()
}

// expectKeysOnlyAt checks that the owner of each tag has all its keys, and the other primary none.
func (c *cluster) expectKeysOnlyAt(owners map[string]*node) {
	c.t.Helper()
	c.expectFacts()
	for _, primary := range []*node{owners[firstTag], owners[secondTag]} {
		want := 0
		for _, owner := range owners {
			if owner == primary {
				want += keysPerTag
			}
		}
		await(c.t, "a primary stores only the keys of its slots", func() bool {
			return strings.HasPrefix(primary.info("db0"), fmt.Sprintf("keys=%d,", want))
		})
	}
}
