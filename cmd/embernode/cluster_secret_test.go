package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

const (
	oldSecret = "old-secret-0123456789"
	newSecret = "new-secret-0123456789"
)

// secretFile writes secrets to a file.
func secretFile(t *testing.T, path, secrets string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(secrets), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// busCount returns a field of INFO about the bus.
func busCount(t *testing.T, c *servertest.Client, name string) int {
	t.Helper()
	match := regexp.MustCompile("cluster_bus_" + name + `:(\d+)\r`).FindStringSubmatch(c.Call("INFO", "stats"))
	if match == nil {
		t.Fatalf("INFO has no cluster_bus_%s", name)
	}
	count, _ := strconv.Atoi(match[1])
	return count
}

// TestSecretIsRotated changes the secret of a cluster node by node, in the three rounds of package seal. All hear each other
// behind each change, no message is refused, and those who know only the old one are strangers in the end.
func TestSecretIsRotated(t *testing.T) {
	file := secretFile(t, filepath.Join(t.TempDir(), "secret"), oldSecret+"\n")
	nodes := startCluster(t, 3, "--cluster-secret-file", file)
	var clients []*servertest.Client
	for _, p := range nodes {
		clients = append(clients, servertest.Dial(t, p.address()))
	}
	for _, secrets := range []string{oldSecret + "\n" + newSecret + "\n", newSecret + "\n" + oldSecret + "\n", newSecret + "\n"} {
		secretFile(t, file, secrets)
		for _, c := range clients {
			c.Expect("OK", "CONFIG", "SET", "cluster-secret-file", file)
			awaitHeardAnew(clients)
		}
	}
	for i, c := range clients {
		if got := busCount(t, c, "refused_unknown_secret"); got != 0 {
			t.Errorf("node %d has refused %d messages under a secret that it did not know", i, got)
		}
	}
	// One that has slept through the change is not heard, until it is told the new secret.
	clients[2].Expect("OK", "CONFIG", "SET", "cluster-secret-file", "", "cluster-secret", oldSecret)
	servertest.Await(t, "the node with the old secret is not heard", func() bool { return flags(clients[0], 2) == "master,fail" })
	if busCount(t, clients[0], "refused_unknown_secret") == 0 {
		t.Error("its messages are not counted")
	}
	clients[2].Expect("OK", "CONFIG", "SET", "cluster-secret", newSecret+" "+oldSecret)
	servertest.Await(t, "the node is back", func() bool { return flags(clients[0], 2) == "master" })
}

// TestSecretIsBroughtIn brings a secret into a cluster that has none: its nodes are started anew one by one, and then require the secret
// in two rounds. Nobody is lost on the way.
func TestSecretIsBroughtIn(t *testing.T) {
	nodes := startCluster(t, 3)
	for i, p := range nodes {
		p.stop(syscall.SIGTERM)
		nodes[i] = start(t, p.dir, "--port", fmt.Sprint(p.port), "--cluster-node-timeout", "600",
			"--cluster-secret", oldSecret, "--cluster-secret-mode", "accept")
		for _, other := range nodes {
			awaitEveryone(servertest.Dial(t, other.address()))
		}
	}
	var clients []*servertest.Client
	for _, p := range nodes {
		clients = append(clients, servertest.Dial(t, p.address()))
	}
	for _, mode := range []string{"prefer", "require"} {
		for _, c := range clients {
			c.Expect("OK", "CONFIG", "SET", "cluster-secret-mode", mode)
			awaitHeardAnew(clients)
		}
		for _, c := range clients {
			awaitTheLastUnsealed(t, c)
		}
	}
	for i, c := range clients {
		if taken, refused := busCount(t, c, "taken_unsealed"), busCount(t, c, "refused_not_sealed"); taken == 0 || refused > 0 {
			t.Errorf("node %d has taken %d messages without a seal, and refused %d", i, taken, refused)
		}
	}
	nodes[2].stop(syscall.SIGTERM)
	start(t, nodes[2].dir, "--port", fmt.Sprint(nodes[2].port), "--cluster-node-timeout", "600") // it has no secret
	servertest.Await(t, "who has no secret is a stranger now", func() bool { return busCount(t, clients[0], "refused_not_sealed") > 0 })
}

// awaitHeardAnew waits until the node of each client has heard all others once more.
func awaitHeardAnew(clients []*servertest.Client) {
	now := time.Now().UnixMilli()
	for _, c := range clients {
		awaitEveryoneSince(c, now)
	}
}

// awaitTheLastUnsealed waits until what was sent without a seal before the last change has arrived.
func awaitTheLastUnsealed(t *testing.T, c *servertest.Client) {
	t.Helper()
	taken, since := busCount(t, c, "taken_unsealed"), time.Now()
	servertest.Await(t, "all messages are sealed", func() bool {
		if now := busCount(t, c, "taken_unsealed"); now != taken {
			taken, since = now, time.Now()
		}
		return time.Since(since) > 100*time.Millisecond
	})
}

func TestSecretIsRefused(t *testing.T) {
	dir := t.TempDir()
	for args, want := range map[string]string{
		"--cluster-secret-mode prefer":                                                               "cluster-secret-mode prefer needs a secret",
		"--cluster-secret short":                                                                     "cluster-secret: a secret has 16 to 512 characters, not 5",
		"--cluster-secret-file " + filepath.Join(dir, "none"):                                        "none: No such file or directory",
		"--cluster-secret-file " + secretFile(t, filepath.Join(dir, "empty"), "\n"):                  "there is no secret",
		"--cluster-secret-file " + secretFile(t, filepath.Join(dir, "three"), "a b c"):               "3 secrets, at most two",
		"--cluster-secret-file " + filepath.Join(dir, "none") + " --cluster-secret 0123456789abcdef": "cluster-secret and cluster-secret-file are both given",
	} {
		oneLine(t, fail(t, t.TempDir(), strings.Fields(args)...), want)
	}
	plain := servertest.Dial(t, start(t, t.TempDir()).address())
	plain.Expect("ERR CONFIG SET failed (possibly related to argument 'cluster-secret') - "+
		"whether there is a secret at all is decided at the start of a node", "CONFIG", "SET", "cluster-secret", oldSecret)
	sealed := servertest.Dial(t, start(t, t.TempDir(), "--cluster-secret", oldSecret).address())
	sealed.Expect("ERR CONFIG SET failed (possibly related to argument 'cluster-secret') - "+
		"whether there is a secret at all is decided at the start of a node", "CONFIG", "SET", "cluster-secret", "")
	sealed.Expect("ERR CONFIG SET failed (possibly related to argument 'cluster-secret') - cluster-secret: a secret has 16 to 512 characters, not 1",
		"CONFIG", "SET", "cluster-secret", "x")
	sealed.Expect("cluster-secret "+oldSecret, "CONFIG", "GET", "cluster-secret")
}

// TestOpenPortIsTold: a node that strangers can reach says so, unless it has a secret.
func TestOpenPortIsTold(t *testing.T) {
	const warning = "NOTHING PROTECTS THE CLUSTER PORT"
	for _, test := range []struct {
		args string
		told bool
	}{
		{"--bind 127.0.0.1", false},
		{"--bind 0.0.0.0", true},
		{"--bind 127.0.0.1 --cluster-secret " + oldSecret, false},
		{"--bind 0.0.0.0 --cluster-secret " + oldSecret, false},
	} {
		p := start(t, t.TempDir(), strings.Fields(test.args)...)
		servertest.Dial(t, p.address()).Expect("PONG", "PING")
		p.kill()
		if told := strings.Contains(p.log.String(), warning); told != test.told {
			t.Errorf("%s: warned %v", test.args, told)
		}
	}
	file := secretFile(t, filepath.Join(t.TempDir(), "secret"), oldSecret)
	if err := os.Chmod(file, 0o644); err != nil {
		t.Fatal(err)
	}
	p := start(t, t.TempDir(), "--cluster-secret-file", file)
	servertest.Dial(t, p.address()).Expect("PONG", "PING")
	p.kill()
	if !strings.Contains(p.log.String(), "others than its owner can use the file") {
		t.Errorf("nothing is said of a file that others can read:\n%s", p.log)
	}
}

// TestHostilePeersOfASealedBus sends to a sealed bus what is garbage, what is not sealed, and what begins as a sealed message. None
// of it gets as far as the node, all of it is counted.
func TestHostilePeersOfASealedBus(t *testing.T) {
	p := serving(t, "--cluster-secret", oldSecret)
	bus := fmt.Sprintf("127.0.0.1:%d", p.busPort)
	datagrams, err := net.Dial("udp", bus)
	if err != nil {
		t.Fatal(err)
	}
	defer datagrams.Close()
	source := random.New(3)
	stranger := wire.Envelope{Kind: wire.KindGossip, Sender: wire.NodeID{1}, Boot: 1, Payload: []byte("hello")}
	for range 200 {
		for _, message := range [][]byte{
			nil, garbage(source, source.IntN(1400)), stranger.Append(nil), append([]byte("EMS\x14"), garbage(source, source.IntN(1300))...),
		} {
			_, _ = datagrams.Write(message)
		}
		for _, opening := range []string{"", "EMT\x01", "EMBR\x01"} {
			stream, err := net.Dial("tcp", bus)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = stream.Write(append([]byte(opening), garbage(source, source.IntN(5000))...))
			stream.Close()
		}
	}
	c := servertest.Dial(t, p.address())
	for _, kind := range []string{"not_sealed", "truncated", "unknown_secret"} {
		servertest.Await(t, kind+" is counted", func() bool { return busCount(t, c, "refused_"+kind) > 0 })
	}
	if got := busCount(t, c, "dropped"); got != 0 {
		t.Errorf("%d messages got as far as the node", got)
	}
	if got := busCount(t, c, "sealed"); got != 1 {
		t.Errorf("INFO says of the seal %d", got)
	}
	c.Expect("OK", "SET", "key", "value")
}

// TestMistreatedDatagrams has somebody between two nodes who repeats every datagram, now and much later, and changes and cuts it. The
// nodes refuse all of that and hear each other as if nothing had been.
func TestMistreatedDatagrams(t *testing.T) {
	ports := servertest.FreePorts(t, 4)
	bound, outside := ports[:2], ports[2:]
	nodes := make([]topology.Node, len(bound))
	for i, port := range outside {
		nodes[i] = topology.Node{Host: "127.0.0.2", ClientPort: uint16(port), BusPort: uint16(port + config.BusPortOffset)}
		forward(t, fmt.Sprintf("127.0.0.2:%d", port+config.BusPortOffset), fmt.Sprintf("127.0.0.1:%d", bound[i]+config.BusPortOffset), false)
		var recorded [][]byte
		forwardDatagrams(t, fmt.Sprintf("127.0.0.2:%d", port+config.BusPortOffset), fmt.Sprintf("127.0.0.1:%d", bound[i]+config.BusPortOffset),
			func(data []byte) [][]byte {
				changed := bytes.Clone(data)
				changed[len(changed)/2] ^= 1
				recorded = append(recorded, bytes.Clone(data))
				return [][]byte{changed, data, data[:len(data)-1], data, recorded[len(recorded)/2], recorded[0]}
			})
	}
	var clients []*servertest.Client
	for i, dir := range formatNodes(t, nodes) {
		clients = append(clients, servertest.Dial(t, start(t, dir, "--port", fmt.Sprint(bound[i]), "--cluster-node-timeout", "600",
			"--cluster-secret", oldSecret, "--cluster-announce-ip", "127.0.0.2", "--cluster-announce-port", fmt.Sprint(outside[i]),
			"--cluster-announce-bus-port", fmt.Sprint(outside[i]+config.BusPortOffset)).address()))
	}
	for i, c := range clients {
		awaitEveryone(c)
		for _, kind := range []string{"replayed", "forged"} {
			servertest.Await(t, "what is "+kind+" is refused", func() bool { return busCount(t, c, "refused_"+kind) > 20 })
		}
		if got := busCount(t, c, "dropped"); got != 0 {
			t.Errorf("%d messages that should have been refused got as far as node %d", got, i)
		}
		// Where the processor is busy elsewhere a node may be late for a moment.
		servertest.Await(t, "the other node is held for well", func() bool { return flags(c, 1-i) == "master" })
	}
}
