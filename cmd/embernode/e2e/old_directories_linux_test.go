//go:build external

package e2e

import (
	"archive/zip"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/core/slots"
)

// release describes testdata/COMMIT.zip: the directories of a cluster of that commit, whose nodes
// were all killed with SIGKILL. TestWriteOldDirectories writes the file.
//
//	node 0, replica 2    source of a running atomic migration, target of a half-migrated slot
//	node 1, replica 3    target of the former, source of the latter
type release struct {
	commit string
	// firstHost is the host of node 0. The hosts are fixed, because the directories hold addresses.
	firstHost int
	// hasData is false for a release without a data log, replicas and atomic migration. Its cluster
	// has two nodes and an open slot.
	hasData bool
}

var releases = []release{
	{commit: "967e382", firstHost: 1000},
	{commit: "d261056", firstHost: 1010, hasData: true},
	{commit: "c3258e2", firstHost: 1020, hasData: true}, // the last commit without slot labels
}

func (r release) archive() string { return filepath.Join("testdata", r.commit+".zip") }

// digestFile is a file in each directory with what DEBUG DIGEST returned before the kill.
const digestFile = "digest"

const bandwidthFlag = "--cluster-slot-migration-max-bandwidth"

// stoppedNodes returns the release's nodes, with empty directories.
func (r release) stoppedNodes(t *testing.T, program string) (nodes []*node) {
	t.Helper()
	count, args := 2, []string(nil)
	if r.hasData {
		// The limit lets one page of an atomic migration through, and then holds it for hours.
		count, args = 4, []string{"--enable-debug-command", "yes", bandwidthFlag, "1"}
	}
	for i := range count {
		connectHost(t, r.firstHost+i)
		nodes = append(nodes, stoppedNode(t, r.firstHost+i, program, args...))
	}
	return nodes
}

// unpack returns stopped nodes of the current release with the release's directories.
func (r release) unpack(t *testing.T) []*node {
	t.Helper()
	archive, err := zip.OpenReader(r.archive())
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	nodes := r.stoppedNodes(t, os.Getenv(nodeProgram))
	for i, n := range nodes {
		dir, err := fs.Sub(archive, strconv.Itoa(i))
		if err == nil {
			err = os.CopyFS(n.dir, dir)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return nodes
}

// The hash tags of the keys in the directories.
const (
	firstTag    = "{b}" // slot 3300, on node 0
	secondTag   = "{a}" // slot 15495, on node 1
	migratedTag = "{c}" // slot 7365, which an atomic migration has moved from node 0 to node 1
	atomicTag   = "{f}" // slot 3168, in the running atomic migration
	openTag     = "{d}" // slot 11298, half-migrated
	farFuture   = "4102444800000"
	// Each tag has this many strings. Those of one slot fill more than a page of a migration.
	stringsPerTag = 100
)

var tags = []string{firstTag, secondTag, migratedTag, atomicTag, openTag}

func slotOf(tag string) int { return int(slots.Of([]byte(tag))) }

// fact is a write, and a read that shows that it was kept.
type fact struct{ write, read, want string }

// factsOf returns the writes to a tag's slot, before or after its migration began.
func factsOf(tag string, late bool) []fact {
	facts := []fact{
		{"SET @0 again", "GET @0", "again"},
		{"SET @99 again", "GET @99", "again"},
		{"DEL @1", "EXISTS @1", "0"},
		{"DEL @98", "EXISTS @98", "0"},
		{"SET @new v", "GET @new", "v"},
	}
	if !late {
		facts = []fact{
			{"SET @ttl v PXAT " + farFuture, "PEXPIRETIME @ttl", farFuture},
			{"HSET @hash f 1 g 2", "HMGET @hash f g", "[1 2]"},
			{"HPEXPIREAT @hash " + farFuture + " FIELDS 1 g", "HPEXPIRETIME @hash FIELDS 1 g", "[" + farFuture + "]"},
			{"RPUSH @list a b", "LRANGE @list 0 -1", "[a b]"},
			{"SADD @set a", "SMEMBERS @set", "[a]"},
			{"ZADD @zset 2 a 1 b", "ZRANGE @zset 0 -1", "[b a]"},
			{"XADD @stream 1-1 f v", "XRANGE @stream - +", "[[1-1 [f v]]]"},
		}
		for i := range stringsPerTag {
			value := strings.Repeat(fmt.Sprintf("%04d", i), 250)
			f := fact{fmt.Sprintf("SET @%d %s", i, value), fmt.Sprintf("GET @%d", i), value}
			if i < 2 || i >= stringsPerTag-2 { // the late writes change these
				f.read = ""
			}
			facts = append(facts, f)
		}
	}
	for i, f := range facts {
		facts[i].write, facts[i].read = strings.ReplaceAll(f.write, "@", tag), strings.ReplaceAll(f.read, "@", tag)
	}
	return facts
}

// keysPerTag is how many keys factsOf leaves in a slot.
const keysPerTag = stringsPerTag + 6 - 2 + 1

// send sends a command on one key to the cluster, follows redirections, and returns the reply.
func (c *cluster) send(command string) (reply string) {
	c.t.Helper()
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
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
			t.Run("finish", func(t *testing.T) { r.openCluster(t, true) })
			t.Run("cancel", func(t *testing.T) { r.openCluster(t, false) })
		})
	}
}

// openAlone opens each directory while the other nodes are down, so that no full sync can make up
// for keys that it has lost. The second start reads what the first one appended.
func (r release) openAlone(t *testing.T) {
	for i, n := range r.unpack(t) {
		want, err := os.ReadFile(filepath.Join(n.dir, digestFile))
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			n.start()
			await(t, "the node has loaded its data", func() bool { return n.info("loading") == "0" })
			if got := n.call("DEBUG", "DIGEST"); got != string(want) {
				t.Errorf("node %d has digest %s, want %s", i, got, want)
			}
			n.kill()
		}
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
