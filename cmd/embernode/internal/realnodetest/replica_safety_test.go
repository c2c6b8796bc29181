package realnodetest

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// replicaPair is a primary with one replica, and three nodes without slots that keep a majority of
// the voters up while both are down.
type replicaPair struct {
	t                *testing.T
	args             []string
	primary, replica *nodetest.Process
}

func newReplicaPair(t *testing.T, args ...string) *replicaPair {
	t.Helper()
	ports := servertest.FreePorts(t, 5)
	p := &replicaPair{t: t, args: args}
	p.primary = p.start(t.TempDir(), ports[0], "--cluster-init")
	seed := []string{"--seed-peers", p.primary.Address()}
	p.replica = p.start(t.TempDir(), ports[1], seed...)
	for _, port := range ports[2:] {
		p.start(t.TempDir(), port, seed...)
	}
	p.await(p.primary, "cluster_voters:5", "INFO")
	// cluster-init takes the slots after a delay
	p.await(p.primary, "cluster_state:ok", "CLUSTER", "INFO")
	p.await(p.replica, "OK", "CLUSTER", "REPLICATE", p.call(p.primary, "CLUSTER", "MYID"))
	p.await(p.primary, "ember_in_sync_replicas:1", "INFO", "replication")
	return p
}

func (p *replicaPair) start(dir string, port int, args ...string) *nodetest.Process {
	p.t.Helper()
	return nodetest.Start(p.t, dir, append(append(args, "--port", strconv.Itoa(port)), p.args...)...)
}

func (p *replicaPair) restart(old *nodetest.Process) *nodetest.Process {
	return p.start(old.Dir, old.Port)
}

func (p *replicaPair) call(node *nodetest.Process, args ...string) string {
	p.t.Helper()
	c := servertest.Dial(p.t, node.Address())
	defer c.Close()
	return c.Call(args...)
}

// await repeats a command until its reply contains want.
func (p *replicaPair) await(node *nodetest.Process, want string, args ...string) {
	p.t.Helper()
	c := servertest.Dial(p.t, node.Address())
	defer c.Close()
	servertest.Await(p.t, fmt.Sprint(args, " returns ", want), func() bool { return strings.Contains(c.Call(args...), want) })
}

// fill writes 300 keys and waits until the replica has them.
func (p *replicaPair) fill() {
	p.t.Helper()
	p.await(p.primary, "OK", "SET", "key 0", "v")
	c := servertest.Dial(p.t, p.primary.Address())
	defer c.Close()
	for i := range 300 {
		c.Expect("OK", "SET", fmt.Sprint("key ", i), strings.Repeat("v", 100))
	}
	p.await(p.replica, "300", "DBSIZE")
}

// stopReplica stops the replica and waits until the primary is the only member in sync.
func (p *replicaPair) stopReplica() {
	p.replica.Stop(syscall.SIGTERM)
	p.await(p.primary, "ember_in_sync_replicas:0", "INFO", "replication")
}

// expectKeys waits until the former primary follows the former replica, and counts their keys.
func (p *replicaPair) expectKeys() {
	p.t.Helper()
	servertest.Await(p.t, "the pair is in sync", func() bool {
		first, second := p.call(p.primary, "INFO", "replication"), p.call(p.replica, "INFO", "replication")
		// An in-sync replica has every entry, but applies it only when the new primary commits it.
		return strings.Contains(first+second, "master_link_status:up") && strings.Contains(first+second, "state=online") &&
			strings.Contains(first, "ember_in_sync_replicas:1") && strings.Contains(first+second, "ember_replica_lag:0")
	})
	for _, node := range []*nodetest.Process{p.primary, p.replica} {
		// A replica answers only once its primary has committed the end of the full sync.
		servertest.Await(p.t, "the node answers", func() bool { return !strings.HasPrefix(p.call(node, "DBSIZE"), "MASTERDOWN") })
		if keys := p.call(node, "DBSIZE"); keys != "300" {
			p.t.Errorf("%s keys, want 300:\n%s", keys, node.Log)
		}
	}
}

func TestWriteIsReadableOnReplicaAfterWait(t *testing.T) {
	t.Parallel()
	p := newReplicaPair(t)
	p.fill()
	primary, replica := servertest.Dial(t, p.primary.Address()), servertest.Dial(t, p.replica.Address())
	replica.Expect("OK", "READONLY")
	for i := 0; i < 300 && !t.Failed(); i++ {
		primary.Expect("OK", "SET", "k", strconv.Itoa(i))
		primary.Expect("1", "WAIT", "1", "0")
		replica.Expect(strconv.Itoa(i), "GET", "k")
	}
}

func TestNewerDumpOfAReplicaWinsOverItsPrimarys(t *testing.T) {
	t.Parallel()
	p := newReplicaPair(t, "--appendonly", "no")
	p.await(p.primary, "OK", "SAVE")
	p.fill()
	p.await(p.replica, "OK", "SAVE")
	p.replica.Stop(syscall.SIGKILL)
	p.primary.Stop(syscall.SIGKILL)
	p.primary, p.replica = p.restart(p.primary), p.restart(p.replica)
	p.expectKeys()
}

func TestRecoveredPrimaryDoesNotEraseItsReplica(t *testing.T) {
	t.Parallel()
	p := newReplicaPair(t, "--appendfsync", "always")
	p.fill()
	p.primary.Kill()
	p.replica.Kill()
	if err := servertest.Damage(filepath.Join(p.primary.Dir, "data-000001.wal"), 5000); err != nil {
		t.Fatal(err)
	}
	if stdout, stderr, status := runRecover(t, "--damaged", "--yes", p.primary.Dir); status != 0 {
		t.Fatalf("status %d:\n%s%s", status, stdout, stderr)
	}
	p.primary = p.restart(p.primary)
	p.replica = p.restart(p.replica)
	p.expectKeys()
}

func TestEmptyPrimaryDoesNotEraseItsReplica(t *testing.T) {
	t.Parallel()
	p := newReplicaPair(t)
	p.fill()
	p.stopReplica()
	p.primary.Kill()
	p.primary = p.start(p.primary.Dir, p.primary.Port, "--appendonly", "no")
	p.replica = p.restart(p.replica)
	p.expectKeys()
}

func TestOlderDirectoryDoesNotEraseItsReplica(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	p := newReplicaPair(t, "--replica-priority", "0") // the primary keeps its role while it is down
	p.primary.Stop(syscall.SIGTERM)
	older := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(older, os.DirFS(p.primary.Dir)); err != nil {
		t.Fatal(err)
	}
	p.primary = p.restart(p.primary)
	p.fill()
	p.stopReplica()
	p.primary.Kill()
	p.primary = p.start(older, p.primary.Port)
	// The primary restarts with a new boot number, and waits although the replica is known to be
	// down.
	p.primary.AwaitLog("waits for replica")
	p.replica = p.restart(p.replica)
	p.expectKeys()
}

func TestDiscardedKeysAreSavedAndCanBeLoaded(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	p := newReplicaPair(t)
	p.fill()
	p.stopReplica()
	p.primary.Kill()
	p.primary = p.start(p.primary.Dir, p.primary.Port, "--appendonly", "no")
	p.await(p.primary, "OK", "CLUSTER", "FAILOVER", "TAKEOVER")
	p.await(p.primary, "OK", "SET", "new", "1")
	const maxDiscarded = 3
	for i := range maxDiscarded {
		if err := os.WriteFile(filepath.Join(p.replica.Dir, fmt.Sprintf("discarded-2000010%dT000000Z.rdb", i+1)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p.replica = p.restart(p.replica)
	p.await(p.primary, "ember_in_sync_replicas:1", "INFO", "replication")
	files, _ := filepath.Glob(filepath.Join(p.replica.Dir, "discarded-*"))
	if len(files) != maxDiscarded || strings.Contains(files[0], "20000101") {
		t.Fatalf("want the newest %d files, got %v", maxDiscarded, files)
	}
	saved, dir := files[len(files)-1], t.TempDir()
	p.replica.AwaitLog(saved)
	if err := os.Rename(saved, filepath.Join(dir, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	_, c := startAndDial(t, dir, "--cluster-init")
	c.Expect("300", "DBSIZE")
}
