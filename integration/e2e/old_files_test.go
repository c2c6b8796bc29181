//go:build unix

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/embertest"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/tools/backup"
	"github.com/ember-cluster/ember/storage"
)

// Each directory of an old cluster opens with its configuration and all its keys. The second start
// reads what the first one appended. The nodes have no network, because their directories name
// addresses that exist only in the namespaces of TestOldDirectories.
func TestOldClusterDirectoriesOpenWhole(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			all := unzip(t, r.archive(""))
			for i := range r.nodes() {
				for range 2 {
					r.checkDirectory(t, filepath.Join(all, strconv.Itoa(i)))
				}
			}
		})
	}
}

func (r release) checkDirectory(t *testing.T, dir string) {
	t.Helper()
	n := openOffline(t, dir, 0)
	defer n.close()
	state := n.node.State()
	_, isMember := state.ShardOf(n.node.ID())
	var owned []string
	for _, shard := range state.Shards() {
		owned = append(owned, state.SlotsOf(shard.ID).String())
	}
	slices.Sort(owned)
	want := []string{"0-8191", "8192-16383"}
	if r.hasData { // the slot of migratedTag has moved
		want = []string{"0-7364 7366-8191", "7365 8192-16383"}
	}
	if !isMember || !slices.Equal(owned, want) || len(state.Nodes()) != r.nodes() {
		t.Errorf("%s: node %v has the configuration\n%v", dir, n.node.ID(), state)
	}
	if r.hasData {
		r.checkData(n, readDigest(t, dir))
	}
}

func (r release) checkData(n *offlineNode, digest string) {
	n.t.Helper()
	if got := n.call("DEBUG", "DIGEST"); !strings.Contains(got, digest) {
		n.t.Errorf("%s: the digest is %q, want %s", n.dir, got, digest)
	}
	if got := n.node.Space().Libraries(); r.hasBackups && !bytes.Contains(got, []byte(library)) {
		n.t.Errorf("%s: the libraries are %q", n.dir, got)
	}
}

// The directory of an old standalone node, and a copy by embernode backup, open with all databases.
func TestOldStandaloneDirectoriesOpenWhole(t *testing.T) {
	forReleasesWithBackups(t, func(t *testing.T, r release) {
		all := unzip(t, r.archive("-standalone"))
		for _, dir := range []string{"node", "node", "copy", "copy"} { // each starts twice
			n := openOffline(t, filepath.Join(all, dir), 16)
			r.checkData(n, readDigest(t, all))
			n.close()
		}
	})
}

func TestOldStandaloneBackupsRestoreWhole(t *testing.T) {
	forReleasesWithBackups(t, func(t *testing.T, r release) {
		all := unzip(t, r.archive("-standalone"))
		address := embertest.Start(t, embertest.Options{Standalone: true}).Addrs()[0]
		restore(t, filepath.Join(all, "backup"), address)
		expectDatabases(t, address, readDigest(t, all))
	})
}

// The backup has three shards to restore into, although it was taken from two.
func TestOldClusterBackupsRestoreWhole(t *testing.T) {
	forReleasesWithBackups(t, func(t *testing.T, r release) {
		addresses := embertest.Start(t, embertest.Options{Shards: 3}).Addrs()
		restore(t, unzip(t, r.archive("-backup")), addresses[0])
		client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: addresses})
		defer client.Close()
		for _, tag := range tags {
			expectKeys(t, client, tag)
		}
		if keys, err := client.DBSize(t.Context()).Result(); err != nil || int(keys) != len(tags)*keysPerTag {
			t.Errorf("the cluster has %d keys (%v), want %d", keys, err, len(tags)*keysPerTag)
		}
	})
}

func forReleasesWithBackups(t *testing.T, test func(*testing.T, release)) {
	t.Parallel()
	for _, r := range releases {
		if r.hasBackups {
			t.Run(r.commit, func(t *testing.T) { test(t, r) })
		}
	}
}

func restore(t *testing.T, dir, address string) {
	t.Helper()
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		t.Fatal(err)
	}
	var output bytes.Buffer
	if status := backup.Restore([]string{"--host", host, "--port", port, dir}, &output, &output); status != 0 {
		t.Fatalf("restore-cluster exits with %d:\n%s", status, &output)
	}
}

func readDigest(t *testing.T, dir string) string {
	t.Helper()
	digest, err := os.ReadFile(filepath.Join(dir, digestFile))
	if err != nil || len(digest) == 0 {
		t.Fatalf("%s has no digest: %v", dir, err)
	}
	return string(digest)
}

// expectDatabases checks all keys of a standalone node. The digest shows that it has no others.
func expectDatabases(t *testing.T, address, digest string) {
	t.Helper()
	for tag, database := range databases {
		number, _ := strconv.Atoi(database) // a constant
		client := redis.NewClient(&redis.Options{Addr: address, DB: number})
		expectKeys(t, client, tag)
		client.Close()
	}
	servertest.Dial(t, address).Expect(digest, "DEBUG", "DIGEST")
}

// expectKeys reads all keys of a tag, and calls the function library.
func expectKeys(t *testing.T, client redis.UniversalClient, tag string) {
	t.Helper()
	facts := append(factsOf(tag, false), factsOf(tag, true)...)
	for _, f := range append(facts, fact{read: callLibrary, want: libraryReply}) {
		if f.read == "" {
			continue
		}
		if got, err := client.Do(t.Context(), arguments(f.read)...).Result(); err != nil || fmt.Sprint(got) != f.want {
			t.Fatalf("%s returned %.40q (%v), want %.40q", f.read, fmt.Sprint(got), err, f.want)
		}
	}
}

// offlineNode is a node with its logs and one client, but without a network. A real node would
// send to the addresses in its directory, if only to look for its original.
type offlineNode struct {
	t         *testing.T
	dir       string
	directory *disk.Directory
	node      *core.Node
	logs      [2]*storage.Log // indexed by core.LogID
	now       time.Duration
	replies   []byte
}

const offlineClient core.ClientID = 1

// openOffline starts a node from a directory, and loads its keys. databases is 0 in cluster mode.
func openOffline(t *testing.T, dir string, databases int) *offlineNode {
	t.Helper()
	directory, err := disk.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	n := &offlineNode{t: t, dir: dir, directory: directory}
	open := func(id core.LogID, options storage.LogOptions) (recovered core.Recovered) {
		var err error
		options.Recover = wal.CollectRecords(&recovered)
		if n.logs[id], err = storage.OpenLog(wal.Unsynced(directory), options); err != nil {
			t.Fatal(err)
		}
		recovered.Position = n.logs[id].Last()
		return recovered
	}
	options := core.DefaultOptions()
	options.Announce = core.Announce{ClientPort: 1, BusPort: 1}
	options.Random, options.DataLog, options.Databases = random.New(1), true, databases
	if n.node, err = core.New(options, open(core.NodeLog, wal.NodeLogOptions())); err != nil {
		t.Fatal(err)
	}
	n.step(&core.Start{})
	data := open(core.DataLog, wal.DataLogOptions())
	first := data.Position + 1 - uint64(len(data.Records))
	n.step(&core.DataRecords{Records: data.Records, First: first, End: true, Last: data.Position})
	n.step(&core.ClientOpened{Client: offlineClient, Trusted: true})
	return n
}

// step passes an event to the node, and then reports the records that it appends as persisted.
func (n *offlineNode) step(event core.Event) {
	n.t.Helper()
	var persisted []*core.Persisted
	for _, effect := range n.node.Step(core.Clock{Now: n.now, Wall: time.Now().UnixMilli()}, event) {
		switch effect.Kind {
		case core.Append:
			if _, err := n.logs[effect.Log].Append(effect.Bytes); err != nil {
				n.t.Fatal(err)
			}
			persisted = append(persisted, &core.Persisted{Log: effect.Log, Position: effect.Position})
		case core.Reply:
			n.replies = append(n.replies, effect.Bytes...)
		case core.Stop:
			n.t.Fatalf("the node stops: %v", effect.Err)
		}
	}
	for _, event := range persisted {
		n.step(event)
	}
}

// call returns the reply to a command, in RESP.
func (n *offlineNode) call(args ...string) string {
	n.t.Helper()
	n.replies = nil
	n.step(&core.ClientBatch{Inputs: []core.ClientInput{{Client: offlineClient, Bytes: []byte(servertest.Encode(args...))}}})
	for len(n.replies) == 0 {
		if n.now = max(n.now, n.node.NextDeadline()); n.now > time.Minute {
			n.t.Fatalf("%v gets no reply", args)
		}
		n.step(&core.DeadlineReached{})
	}
	return string(n.replies)
}

func (n *offlineNode) close() {
	if err := errors.Join(n.logs[core.NodeLog].Close(), n.logs[core.DataLog].Close(), n.directory.Close()); err != nil {
		n.t.Error(err)
	}
}
