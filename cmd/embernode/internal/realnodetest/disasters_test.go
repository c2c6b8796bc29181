package realnodetest

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/cmd/embernode/internal/cli"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// These tests follow the procedures of docs/store/recovery.md that need only new nodes and a
// backup.

// fleet is a cluster whose nodes have one command line.
type fleet struct {
	t     *testing.T
	ports []int
	// addresses are those of the ports.
	addresses []string
	flags     []string
	nodes     []*nodetest.Process
}

// newFleet chooses the addresses, and starts no node.
func newFleet(t *testing.T, size int, flags ...string) *fleet {
	f := &fleet{t: t, ports: servertest.FreePorts(t, size), nodes: make([]*nodetest.Process, size)}
	for _, port := range f.ports {
		f.addresses = append(f.addresses, fmt.Sprint("127.0.0.1:", port))
	}
	f.flags = append(flags, "--cluster-init", "--seed-peers", strings.Join(f.addresses, ","), "--cluster-node-timeout", "1000")
	return f
}

func startFleet(t *testing.T, size int, flags ...string) *fleet {
	f := newFleet(t, size, flags...)
	for i := range size {
		f.start(i, t.TempDir())
	}
	f.awaitHealthy()
	return f
}

func (f *fleet) start(i int, dir string) {
	f.nodes[i] = nodetest.Start(f.t, dir, append([]string{"--port", fmt.Sprint(f.ports[i])}, f.flags...)...)
}

// wipe kills nodes, and starts them with empty directories.
func (f *fleet) wipe(nodes ...int) {
	for _, i := range nodes {
		f.nodes[i].Kill()
	}
	for _, i := range nodes {
		f.start(i, f.t.TempDir())
	}
}

// command appends all addresses to a command line.
func (f *fleet) command(args ...string) []string { return slices.Concat(args, f.addresses) }

// run runs a command with all addresses, and returns its output and exit status.
func (f *fleet) run(args ...string) (string, int) {
	var out strings.Builder
	status := cli.Run(f.command(args...), &out, &out)
	return out.String(), status
}

func (f *fleet) awaitHealthy() {
	f.t.Helper()
	if out, status := f.run("status", "--wait", "1m"); status > 1 {
		f.t.Fatalf("status exits with %d:\n%s", status, out)
	}
}

func (f *fleet) call(i int, args ...string) string {
	c := servertest.Dial(f.t, f.addresses[i])
	defer c.Close()
	return c.Call(args...)
}

// shard returns the nodes that serve a slot, with the primary first.
func (f *fleet) shard(slot slots.Slot) (members []int) {
	f.t.Helper()
	for i := range f.nodes {
		for line := range strings.Lines(f.call(i, "CLUSTER", "NODES")) {
			fields := strings.Fields(line)
			if owned, _ := slots.ParseSet(strings.Join(fields[8:], " ")); fields[2] == "myself,master" && owned.Contains(slot) {
				members = []int{i}
			}
		}
	}
	if members == nil {
		f.t.Fatalf("no node has slot %v", slot)
	}
	id := f.call(members[0], "CLUSTER", "MYID")
	for i := range f.nodes {
		if strings.Contains(f.call(i, "CLUSTER", "NODES"), "myself,slave "+id) {
			members = append(members, i)
		}
	}
	return members
}

// slotsOf returns the ranges that a primary owns.
func (f *fleet) slotsOf(i int) string {
	_, owned, _ := strings.Cut(regexp.MustCompile(`myself.*`).FindString(f.call(i, "CLUSTER", "NODES")), " connected ")
	return owned
}

// owner connects to the primary of a key.
func (f *fleet) owner(key string) *servertest.Client {
	return servertest.Dial(f.t, f.addresses[f.shard(slots.Of([]byte(key)))[0]])
}

// The keys of these tests have these tags, which are in different thirds of the slots.
const lostTag, otherTag = "{b}", "{a}"

const slotLocked = "CLUSTERDOWN The hash slot is locked while it is being restored"

// A shard loses all its disks. The command that status names restores it, even if it is
// interrupted, and leaves the other shards as they are.
func TestLostShardIsRestored(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	f := startFleet(t, 6, "--cluster-shards", "3", "--cluster-replicas", "1")
	lost := f.shard(slots.Of([]byte(lostTag)))
	owned := f.slotsOf(lost[0])
	c, healthy := f.owner(lostTag), f.owner(otherTag)
	for _, key := range []string{"small", "touched"} {
		c.Expect("OK", "SET", lostTag+key, "old")
	}
	large := strings.Repeat(noise(1<<16), 64)
	c.Expect("OK", "SET", lostTag+"large", large, "EX", "1000")
	healthy.Expect("OK", "MSET", otherTag+"changed", "old", otherTag+"deleted", "old")
	library := "#!lua name=one\nredis.register_function('one', function() return %d end)"
	c.Expect("one", "FUNCTION", "LOAD", fmt.Sprintf(library, 1))
	backup := t.TempDir()
	subcommandOutput(t, f.command("backup-cluster", backup)...)
	healthy.Expect("OK", "SET", otherTag+"changed", "new")
	healthy.Expect("1", "DEL", otherTag+"deleted")
	healthy.Expect("one", "FUNCTION", "LOAD", fmt.Sprintf(library, 2))

	for _, i := range lost {
		f.nodes[i].Kill()
	}
	f.awaitStatus(fmt.Sprintf("embernode restore-cluster --slots %q BACKUP", owned))
	servertest.Await(t, "the healthy shards refuse clients", func() bool {
		return strings.HasPrefix(healthy.Call("GET", otherTag), "CLUSTERDOWN")
	})
	restore := f.command("restore-cluster", "--slots", owned, backup)
	subcommandFails(t, "may still have its keys", restore...)
	expectPartialBackups(f, owned)

	f.flags = append(f.flags, "--maxmemory", "3mb") // interrupts the restore inside the large value
	f.wipe(lost...)
	subcommandFails(t, "run the same command again", restore...)
	subcommandFails(t, "in the middle of a restore-cluster", f.command("backup-cluster", t.TempDir())...)
	for _, i := range lost {
		f.call(i, "CONFIG", "SET", "maxmemory", "0")
	}
	c = f.owner(lostTag)
	c.Expect(slotLocked, "APPEND", lostTag+"touched", "new")
	f.awaitStatus("has locked the slots " + owned)
	subcommandOutput(t, restore...)
	f.awaitHealthy()

	if c.Call("GET", lostTag+"large") != large || c.Call("TTL", lostTag+"large") == "-1" {
		t.Error("the large value or its TTL is not restored")
	}
	subcommandFails(t, "has keys in the slots", restore...)
	c.Expect("old", "GET", lostTag+"small")
	c.Expect("old", "GET", lostTag+"touched")
	c.Expect("3", "DBSIZE")
	c.Expect("1", "FCALL", "one", "0")
	healthy.Expect("new", "GET", otherTag+"changed")
	healthy.Expect("1", "DBSIZE")
	healthy.Expect("2", "FCALL", "one", "0")
}

// noise returns text that does not compress.
func noise(size int) string {
	text := make([]byte, size)
	for i := range text {
		text[i] = 'a' + byte(slots.Of(fmt.Append(nil, i))%26)
	}
	return string(text)
}

// expectPartialBackups backs up the healthy shards while some slots are down.
func expectPartialBackups(f *fleet, down string) {
	t := f.t
	lacking, _ := slots.ParseSet(down)
	others := slots.All().Subtract(lacking).String()
	subcommandFails(t, "--partial backs up the other slots", f.command("backup-cluster", "--timeout", "200ms", t.TempDir())...)
	for want, flag := range map[int]string{2: "--partial", 0: "--slots=" + others} {
		dir := t.TempDir()
		if out, status := f.run("backup-cluster", flag, "--timeout", "200ms", dir); status != want || !strings.Contains(out, "PARTIAL") {
			t.Fatalf("%s: status %d, want %d:\n%s", flag, status, want, out)
		}
		// Earlier releases refuse any format above 1.
		if manifest, _ := os.ReadFile(filepath.Join(dir, "manifest.json")); !strings.Contains(string(manifest), `"format": 2,`) {
			t.Errorf("%s: the manifest is %s", flag, manifest)
		}
		subcommandFails(t, "is partial", "restore-cluster", "--check", dir)
		subcommandFails(t, "is partial", f.command("restore-cluster", "--flush", dir)...)
		subcommandFails(t, "lacks the slots "+down, "restore-cluster", "--check", "--slots", down, dir)
		subcommandOutput(t, "restore-cluster", "--check", "--slots", others, dir)
	}
}

// Without self-repair, and with new nodes at other addresses, the operator names the lost nodes.
// The command then also gives the new primary its replica.
func TestLostShardIsRestoredOnOtherHosts(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	f := startFleet(t, 6, "--cluster-shards", "3", "--cluster-replicas", "1")
	f.owner(lostTag).Expect("OK", "CLUSTER", "PLACEMENT", "shards", "manual", "replicas", "manual")
	f.owner(lostTag).Expect("OK", "SET", lostTag, "kept")
	backup := t.TempDir()
	subcommandOutput(t, f.command("backup-cluster", backup)...)

	lost := f.shard(slots.Of([]byte(lostTag)))
	owned := f.slotsOf(lost[0])
	var ids []string
	for number, port := range servertest.FreePorts(t, len(lost)) {
		i := lost[number]
		ids = append(ids, f.call(i, "CLUSTER", "MYID")[:8])
		f.nodes[i].Kill()
		f.ports[i], f.addresses[i] = port, fmt.Sprint("127.0.0.1:", port)
	}
	for _, i := range lost {
		f.start(i, t.TempDir())
	}
	for _, i := range lost {
		f.nodes[i].AwaitLog("msg=serving")
	}
	subcommandFails(t, "or add --lost "+strings.Join(ids, ","), f.command("restore-cluster", "--slots", owned, backup)...)
	subcommandOutput(t, f.command("restore-cluster", "--slots", owned, "--lost", strings.Join(ids, ","), backup)...)
	f.awaitHealthy()
	f.owner(lostTag).Expect("kept", "GET", lostTag)
	if now := f.shard(slots.Of([]byte(lostTag))); len(now) != 2 {
		t.Errorf("the shard has the members %v", now)
	}
}

// awaitStatus waits until status prints a text.
func (f *fleet) awaitStatus(text string) {
	f.t.Helper()
	servertest.Await(f.t, "status says "+text, func() bool {
		out, _ := f.run("status")
		return strings.Contains(out, text)
	})
}

// A replica that is not in sync is all that is left of a shard. A restore does not discard its
// keys, and it serves them after the command that status names.
func TestLostShardIsTakenOverByAStaleReplica(t *testing.T) {
	t.Parallel()
	f := startFleet(t, 3, "--cluster-shards", "1", "--cluster-replicas", "1")
	backup := t.TempDir()
	subcommandOutput(t, f.command("backup-cluster", backup)...)
	members, c := f.shard(0), f.owner("key")
	primary, replica := members[0], members[1]
	c.Expect("OK", "SET", "key", "replicated")
	c.Expect("1", "WAIT", "1", "0")
	f.nodes[replica].Stop(syscall.SIGTERM)
	c.Expect("OK", "SET", "key", "missed")
	f.nodes[primary].Kill()
	f.start(replica, f.nodes[replica].Dir)

	f.awaitStatus("CLUSTER FAILOVER TAKEOVER to " + f.addresses[replica])
	subcommandFails(t, "is a running member", f.command("restore-cluster", "--slots", "0-16383", "--flush", backup)...)
	servertest.Await(t, "the replica takes over", func() bool { return f.call(replica, "CLUSTER", "FAILOVER", "TAKEOVER") == "OK" })
	servertest.Await(t, "it serves its keys", func() bool { return f.call(replica, "GET", "key") == "replicated" })
}

// Without a backup, a new node serves a lost shard's slots without their keys.
func TestLostShardIsGivenUp(t *testing.T) {
	t.Parallel()
	f := startFleet(t, 3, "--cluster-shards", "3", "--cluster-replicas", "0")
	lost := f.shard(slots.Of([]byte(lostTag)))[0]
	old, bounds := f.call(lost, "CLUSTER", "MYID"), strings.Split(f.slotsOf(lost), "-")
	f.wipe(lost)
	f.nodes[lost].AwaitLog("msg=serving")
	c := servertest.Dial(t, f.addresses[lost])
	servertest.Await(t, "the lost node is flagged", func() bool { return strings.Contains(c.Call("CLUSTER", "NODES"), "master,fail ") })
	c.Expect("OK", "CLUSTER", "DELSLOTSRANGE", bounds[0], bounds[1])
	// The node refuses this if a member is slow to say that it has no keys in the slots.
	servertest.Await(t, "it takes the slots", func() bool { return c.Call("CLUSTER", "ADDSLOTSRANGE", bounds[0], bounds[1]) == "OK" })
	c.Expect("OK", "CLUSTER", "FORGET", old)
	f.awaitHealthy()
	c.Expect("OK", "SET", lostTag, "new")
}

// A node without its disk takes its old place: by itself under self-repair, and otherwise after
// two commands.
func TestLostNodeIsReplaced(t *testing.T) {
	t.Parallel()
	for _, replicas := range []string{"2", "manual"} {
		t.Run(replicas, func(t *testing.T) {
			t.Parallel()
			f := startFleet(t, 3, "--cluster-shards", "1", "--cluster-replicas", "2")
			c := f.owner("key")
			c.Expect("OK", "CLUSTER", "PLACEMENT", "shards", "manual", "replicas", replicas)
			c.Expect("OK", "SET", "key", "kept")
			lost := f.shard(0)[1]
			old := f.call(lost, "CLUSTER", "MYID")
			f.wipe(lost)
			if replicas == "manual" {
				f.nodes[lost].AwaitLog("msg=serving")
				servertest.Dial(t, f.addresses[lost]).Expect("OK", "CLUSTER", "REPLICATE", c.Call("CLUSTER", "MYID"))
				c.Expect("OK", "CLUSTER", "FORGET", old)
			}
			f.awaitHealthy()
			servertest.Dial(t, f.addresses[lost]).Expect("1", "DBSIZE")
		})
	}
}

// All nodes lose their disks. They form a new cluster, into which the backup is restored.
func TestLostClusterIsRestored(t *testing.T) {
	t.Parallel()
	f := startFleet(t, 3, "--standalone")
	f.owner("key").Expect("OK", "SET", "key", "kept")
	backup := t.TempDir()
	subcommandOutput(t, f.command("backup-cluster", backup)...)
	f.wipe(0, 1, 2)
	f.awaitHealthy()
	subcommandFails(t, "standalone mode has one shard", f.command("restore-cluster", "--slots", "0-16383", backup)...)
	subcommandOutput(t, f.command("restore-cluster", backup)...)
	f.owner("key").Expect("kept", "GET", "key")
}

// Deleted keys are restored one by one, or their slots are taken back to the backup.
func TestDeletedDataIsRestored(t *testing.T) {
	t.Parallel()
	p, c := startAndDial(t, t.TempDir(), "--cluster-init")
	c.Expect("OK", "MSET", lostTag+"one", "old", lostTag+"two", "old")
	c.Expect("OK", "SET", otherTag, "old")
	large := noise(1 << 20)
	c.Expect("OK", "SET", lostTag+"large", large)
	backup := t.TempDir()
	subcommandOutput(t, "backup-cluster", backup, p.Address())
	c.Expect("2", "DEL", lostTag+"one", lostTag+"two")
	c.Expect("OK", "SET", lostTag+"later", "new")
	c.Expect("OK", "SET", otherTag, "new")

	match := func(pattern string, flags ...string) []string {
		return slices.Concat([]string{"restore-cluster", "--match", pattern}, flags, []string{backup, p.Address()})
	}
	subcommandFails(t, "no key of the backup matches", match("none")...)
	subcommandFails(t, "neither --flush", match("*", "--flush")...)
	subcommandOutput(t, match("*one")...)
	c.Expect("old", "GET", lostTag+"one")
	c.Expect("0", "EXISTS", lostTag+"two")
	c.Expect("OK", "MSET", lostTag+"one", "new", lostTag+"large", "new")
	subcommandFails(t, `not restored: "{b}large"`, match(lostTag+"large")...)
	c.Expect("new", "GET", lostTag+"large")
	subcommandOutput(t, match(lostTag+"[lo]*", "--replace")...)
	c.Expect("old", "GET", lostTag+"one")
	c.Expect(fmt.Sprint(len(large)), "STRLEN", lostTag+"large")

	slot := c.Call("CLUSTER", "KEYSLOT", lostTag)
	subcommandFails(t, "has keys in the slots "+slot, "restore-cluster", "--slots", slot, backup, p.Address())
	subcommandFails(t, "--slots", "restore-cluster", "--slots", "", "--flush", backup, p.Address())
	subcommandOutput(t, "restore-cluster", "--slots", slot, "--flush", backup, p.Address())
	c.Expect("old", "GET", lostTag+"two")
	c.Expect("0", "EXISTS", lostTag+"later")
	c.Expect("new", "GET", otherTag)
	c.Expect("4", "DBSIZE")
}

// Status reports an interrupted restore until a later run has finished it.
func TestStatusShowsAnUnfinishedRestore(t *testing.T) {
	t.Parallel()
	const unfinished = "restore-cluster is running or was interrupted"
	f := startFleet(t, 1)
	c, backup := f.owner(lostTag), t.TempDir()
	c.Expect("OK", "SET", lostTag, strings.Repeat(noise(1<<16), 64))
	subcommandOutput(t, f.command("backup-cluster", backup)...)
	for _, flags := range [][]string{{"--flush"}, {"--flush", "--slots", c.Call("CLUSTER", "KEYSLOT", lostTag)}} {
		restore := f.command(slices.Concat([]string{"restore-cluster"}, flags, []string{backup})...)
		c.Expect("OK", "FLUSHALL")
		c.Expect("OK", "CONFIG", "SET", "maxmemory", "3mb")
		subcommandFails(t, "OOM", restore...)
		c.Expect("OK", "CONFIG", "SET", "maxmemory", "0")
		if out, status := f.run("status"); status == 0 || !strings.Contains(out, unfinished) {
			t.Errorf("%v: status exits with %d:\n%s", flags, status, out)
		}
		subcommandFails(t, "in the middle of a restore-cluster", f.command("backup-cluster", t.TempDir())...)
		subcommandOutput(t, restore...)
		if out, _ := f.run("status"); strings.Contains(out, unfinished) {
			t.Errorf("%v: after the restore:\n%s", flags, out)
		}
		c.Expect("1", "DBSIZE")
	}
}

// A node without a data log restarts empty in the middle of a restore, which must not succeed. With
// a log under everysec, only a power failure would have lost keys, so the tool warns.
func TestRestoreNoticesLostKeys(t *testing.T) {
	t.Parallel()
	const failure, warning = "may have lost restored keys", "If its whole shard lost power"
	t.Run("among the keys", func(t *testing.T) { restartDuringRestore(t, "no", "RESTORE", 1, failure) })
	t.Run("after the last key", func(t *testing.T) { restartDuringRestore(t, "no", "LOAD", 1, failure) })
	t.Run("with a log", func(t *testing.T) { restartDuringRestore(t, "yes", "LOAD", 0, warning) })
}

// restartDuringRestore restarts the only node when the tool first sends a word.
func restartDuringRestore(t *testing.T, appendOnly, word string, wantStatus int, wantText string) {
	t.Parallel()
	f := newFleet(t, 1, "--appendonly", appendOnly, "--appendfsync", "everysec")
	dir, backup := t.TempDir(), t.TempDir()
	f.start(0, dir)
	f.awaitHealthy()
	c := f.owner(lostTag)
	c.Expect("OK", "SET", lostTag, "old")
	c.Expect("lib", "FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 1 end)")
	subcommandOutput(t, f.command("backup-cluster", backup)...)
	c.Expect("OK", "FLUSHALL")

	// The tool reaches the node through a proxy, which holds back that word during the restart.
	var once sync.Once
	restoring, restarted := make(chan struct{}), make(chan struct{})
	port := watchRequests(t, f.addresses[0], word, func() {
		once.Do(func() {
			close(restoring)
			<-restarted
		})
	})
	f.flags = append(f.flags, "--cluster-announce-port", port)
	c.Expect("OK", "CONFIG", "SET", "cluster-announce-port", port)
	servertest.Await(t, "the port is announced", func() bool { return strings.Contains(c.Call("CLUSTER", "NODES"), ":"+port+"@") })
	restore := []string{"restore-cluster", "--slots", "0-16383", backup, "127.0.0.1:" + port}
	var out strings.Builder
	status := make(chan int)
	go func() { status <- cli.Run(restore, &out, &out) }()
	select {
	case <-restoring:
	case <-status:
		t.Fatalf("the tool has sent no %s:\n%s", word, &out)
	}
	f.nodes[0].Kill()
	f.start(0, dir)
	close(restarted)
	if <-status != wantStatus || !strings.Contains(out.String(), wantText) {
		t.Fatalf("the restore prints:\n%s", &out)
	}
	if wantStatus != 0 {
		subcommandOutput(t, restore...)
	}
	f.owner(lostTag).Expect("1", "DBSIZE")
}

// watchRequests starts a proxy for an address, and returns its port. It calls seen before it
// forwards bytes that contain word.
func watchRequests(t *testing.T, address, word string, seen func()) (port string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	forward := func(from, to net.Conn) {
		defer to.Close()
		for buffer := make([]byte, 1<<16); ; {
			n, err := from.Read(buffer)
			if bytes.Contains(buffer[:n], []byte(word)) {
				seen()
			}
			if _, failed := to.Write(buffer[:n]); err != nil || failed != nil {
				return
			}
		}
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			node, err := net.Dial("tcp", address)
			if err != nil {
				client.Close()
				continue
			}
			go forward(client, node)
			go forward(node, client)
		}
	}()
	_, port, _ = net.SplitHostPort(listener.Addr().String())
	return port
}
