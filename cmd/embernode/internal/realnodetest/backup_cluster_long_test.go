//go:build unix

package realnodetest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// clusterDigest returns the XOR of the nodes' key digests, and the number of their keys.
func clusterDigest(t *testing.T, nodes ...*nodetest.Process) string {
	t.Helper()
	var sum [sha256.Size]byte
	count := 0
	for _, p := range nodes {
		c := servertest.Dial(t, p.Address())
		c.Command("KEYS", "*")
		keys, err := c.Reply()
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range keys.Array {
			count++
			for i, b := range sha256.Sum256([]byte(string(key.Str) + c.Call("DEBUG", "DIGEST-VALUE", string(key.Str)))) {
				sum[i] ^= b
			}
		}
		c.Close()
	}
	return fmt.Sprintf("%d keys, %x", count, sum)
}

// fillLarge writes a value of each type that is too large for one RESTORE.
func fillLarge(c *servertest.Client) {
	noise := func(i int) string {
		var text strings.Builder
		for j := range 8 {
			fmt.Fprintf(&text, "%x", sha256.Sum256(fmt.Append(nil, i, j)))
		}
		return text.String()
	}
	fill := [][]string{{"SADD", "large:set"}, {"HSET", "large:hash"}, {"ZADD", "large:zset", "-inf", "low"}, {"RPUSH", "large:list"}}
	for i := range 2500 {
		fill[0], fill[1] = append(fill[0], noise(i)), append(fill[1], fmt.Sprint(i), noise(i))
		fill[2], fill[3] = append(fill[2], fmt.Sprint(float64(i)/3), noise(i)), append(fill[3], noise(i))
		c.Call("XADD", "large:stream", fmt.Sprint(i+1), "field", noise(i))
	}
	for _, command := range append(fill, [][]string{
		{"SET", "large:string", strings.Join(fill[0], "")}, {"EXPIRE", "large:list", "1000"}, {"HEXPIRE", "large:hash", "1000", "FIELDS", "1", "2000"},
		{"XGROUP", "CREATE", "large:stream", "group", "0"}, {"XREADGROUP", "GROUP", "group", "reader", "COUNT", "5", "STREAMS", "large:stream", ">"},
		{"XDEL", "large:stream", "2", "2500"},
	}...) {
		c.Call(command...)
	}
}

// Every type, TTL and function survives the way from one node to three, and back to one.
func TestClusterBackupIsRestoredInAnotherLayout(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	first, c := startAndDial(t, t.TempDir(), "--cluster-init")
	fillAllTypes(c)
	fillLarge(c)
	c.Expect("one", "FUNCTION", "LOAD", "#!lua name=one\nredis.register_function('one', function() return 1 end)")
	want, backup := clusterDigest(t, first), filepath.Join(t.TempDir(), "backup")
	subcommandOutput(t, "backup-cluster", "-p", portOf(first), backup)
	subcommandFails(t, "is not empty", "backup-cluster", "-p", portOf(first), backup)

	three := nodetest.StartSteadyCluster(t, 3)
	subcommandOutput(t, "restore-cluster", "-p", portOf(three[1]), backup)
	for _, p := range three {
		servertest.Dial(t, p.Address()).Expect("1", "FCALL", "one", "0")
	}
	backup = t.TempDir()
	subcommandOutput(t, "backup-cluster", "-p", portOf(three[2]), backup)

	last, restored := startAndDial(t, t.TempDir(), "--cluster-init")
	restored.Expect("OK", "SET", "mine", "kept")
	subcommandFails(t, "the cluster is not empty", "restore-cluster", "-p", portOf(last), backup)
	restored.Expect("kept", "GET", "mine")
	subcommandOutput(t, "restore-cluster", "-p", portOf(last), "--flush", backup)
	if spread, joined := clusterDigest(t, three...), clusterDigest(t, last); spread != want || joined != want {
		t.Errorf("three nodes have %s, and one has %s; want %s", spread, joined, want)
	}
	for _, read := range [][]string{
		{"PEXPIRETIME", "ends"}, {"PEXPIRETIME", "large:list"}, {"HPEXPIRETIME", "large:hash", "FIELDS", "2", "1", "2000"},
		{"XINFO", "GROUPS", "large:stream"}, {"XPENDING", "large:stream", "group"}, {"XINFO", "STREAM", "large:stream"},
	} {
		restored.Expect(c.Call(read...), read...)
	}

	restored.Expect("OK", "CONFIG", "SET", "maxmemory", "3mb", "maxmemory-policy", "allkeys-random")
	subcommandFails(t, "run the command again with --flush", "restore-cluster", "-p", portOf(last), "--flush", backup)
}

// A backup has each key once, while slots migrate atomically and one stays open. A restore follows
// migrations too.
func TestClusterBackupDuringMigrations(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	source, c := startAndDial(t, t.TempDir(), "--cluster-init")
	for i := range 1000 {
		c.Expect("OK", "SET", fmt.Sprint("key:", i), fmt.Sprint(i))
	}
	c.Expect("OK", "MSET", "{open}stays", "1", "{open}moves", "2")
	want, seed := clusterDigest(t, source), t.TempDir()
	subcommandOutput(t, "backup-cluster", "-p", portOf(source), seed)
	expect := func(backup string) {
		t.Helper()
		subcommandOutput(t, "restore-cluster", "-p", portOf(source), "--flush", backup)
		if got := clusterDigest(t, source); got != want {
			t.Errorf("the backup has %s, want %s", got, want)
		}
	}

	nodes := nodetest.StartSteadyCluster(t, 2)
	clients := []*servertest.Client{servertest.Dial(t, nodes[0].Address()), servertest.Dial(t, nodes[1].Address())}
	slot := slots.Of([]byte("open"))
	from := int(slot) / (slots.Count / 2)
	clients[1-from].Expect("OK", "CLUSTER", "SETSLOT", slot.String(), "IMPORTING", nodetest.NodeID(from).String())
	subcommandOutput(t, "restore-cluster", "-p", portOf(nodes[0]), seed)
	clients[from].Expect("OK", "CLUSTER", "SETSLOT", slot.String(), "MIGRATING", nodetest.NodeID(1-from).String())
	clients[from].Expect("OK", "MIGRATE", "127.0.0.1", portOf(nodes[1-from]), "{open}moves", "0", "5000")
	backup := t.TempDir()
	if output := subcommandOutput(t, "backup-cluster", "-p", portOf(nodes[0]), "--timeout", "20s", backup); !strings.Contains(output, "(importing)") {
		t.Errorf("the open slot was not taken in two parts:\n%s", output)
	}
	expect(backup)
	subcommandOutput(t, "restore-cluster", "-p", portOf(nodes[0]), "--flush", backup) // follows ASK
	clients[from].Expect("OK", "CLUSTER", "SETSLOT", slot.String(), "STABLE")

	for round := range 4 {
		from, backup := round%2, t.TempDir()
		servertest.Await(t, "the migration starts", func() bool {
			return clients[from].Call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", "6000", "NODE",
				nodetest.NodeID(1-from).String()) == "OK"
		})
		subcommandOutput(t, "backup-cluster", "-p", portOf(nodes[0]), backup)
		expect(backup)
	}
}

// A backup in standalone mode keeps its databases, which a cluster cannot take.
func TestClusterBackupInStandaloneMode(t *testing.T) {
	t.Parallel()
	source, c := startAndDial(t, t.TempDir(), "--standalone", "yes")
	c.Expect("OK", "SET", "key", "swapped")
	c.Expect("OK", "SWAPDB", "0", "3")
	c.Expect("OK", "SET", "key", "first")
	backup := t.TempDir()
	subcommandFails(t, "In standalone mode", "backup-cluster", "-p", portOf(source), "--slots", "0", backup)
	subcommandOutput(t, "backup-cluster", "-p", portOf(source), backup)
	subcommandFails(t, "keys in database 3", "restore-cluster", "-p", portOf(nodetest.StartWithAllSlots(t)), backup)
	target, c := startAndDial(t, t.TempDir(), "--standalone", "yes")
	subcommandOutput(t, "restore-cluster", "-p", portOf(target), backup)
	c.Expect("first", "GET", "key")
	c.Expect("OK", "SELECT", "3")
	c.Expect("swapped", "GET", "key")
}

// A backup that starts when a primary has died takes its slots from the successor.
func TestClusterBackupDuringAFailover(t *testing.T) {
	t.Parallel()
	s := startReplicatedShard(t)
	c := servertest.Dial(t, s.primary.Address())
	nodetest.AwaitServed(t, c)
	c.Expect("OK", "SET", keyOf(t, 0, 2), "acknowledged")
	s.primary.Kill()
	backup := t.TempDir()
	output := subcommandOutput(t, "backup-cluster", "-p", portOf(s.other), backup)
	if !strings.Contains(output, "1 keys of slots 0-8191 from "+s.replica.Address()) {
		t.Errorf("the slots did not come from the replica:\n%s", output)
	}
	s.replica.Kill()
	failed := t.TempDir()
	subcommandFails(t, "no node has served slots 0-", "backup-cluster", "-p", portOf(s.other), "--timeout", "300ms", failed)
	if left, _ := os.ReadDir(failed); len(left) > 0 {
		t.Errorf("a failed backup left %v", left)
	}
}

// A directory backup does not displace an original that is silent, wherever that has moved since.
// It replaces one that has stopped without being told to.
func TestBackupNextToItsOriginal(t *testing.T) {
	t.Parallel()
	secret := servertest.WriteConfig(t, strings.Repeat("secret", 8))
	flags := []string{"--cluster-secret-file", secret}
	nodes, key := nodetest.StartCluster(t, 3, flags...), keyOf(t, 2, 3)
	servertest.Dial(t, nodes[2].Address()).Expect("OK", "SET", key, "old")
	backup := t.TempDir()
	subcommandOutput(t, "backup", "--dir", nodes[2].Dir, backup)
	nodes[2].Kill()
	original, c := startAndDial(t, nodes[2].Dir, flags...) // at another port
	c.Expect("OK", "SET", key, "new")

	if err := original.Command.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	expectError(t, nodetest.StartFails(t, backup, flags...), "may still be running", strconv.Itoa(original.BusPort),
		"--replace-original yes")
	if err := original.Command.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	servertest.Await(t, "the original serves", func() bool { return c.Call("GET", key) == "new" })

	told := t.TempDir()
	subcommandOutput(t, "backup", "--dir", backup, told)
	original.Kill()
	replacement, c := startAndDial(t, backup, flags...)
	c.Expect("old", "GET", key)

	if err := replacement.Command.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	nodetest.Start(t, told, append(flags, "--replace-original", "yes")...)
}

func TestRedisCLIBacksUpACluster(t *testing.T) {
	t.Parallel()
	m := manage(t, 3)
	m.nodes[0].Expect("OK", "SET", keyOf(t, 0, 3), "value")
	dir := t.TempDir()
	m.run("[OK] Backup created into", "backup", m.processes[0].Address(), dir)
	files, _ := filepath.Glob(filepath.Join(dir, "*-"+m.id(0)+".rdb"))
	if len(files) != 1 {
		t.Fatalf("the first node's files: %v", files)
	}
	_, c := startAndDial(t, dir, "--cluster-init", "--dbfilename", filepath.Base(files[0]))
	c.Expect("value", "GET", keyOf(t, 0, 3))
}

func TestStandaloneBackupNextToItsOriginal(t *testing.T) {
	t.Parallel()
	original, c := startAndDial(t, t.TempDir(), "--standalone", "yes")
	c.Expect("OK", "SET", "key", "value")
	backup := t.TempDir()
	subcommandOutput(t, "backup", "--dir", original.Dir, backup)
	seed := "127.0.0.1:" + portOf(original) + "@" + strconv.Itoa(original.BusPort)
	expectError(t, nodetest.StartFails(t, backup, "--standalone", "yes", "--seed-peers", seed), "may still be running")
}
