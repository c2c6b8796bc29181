package realnodetest

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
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

// busCount returns the INFO field cluster_bus_<name>.
func busCount(t *testing.T, c *servertest.Client, name string) int {
	t.Helper()
	match := regexp.MustCompile("cluster_bus_" + name + `:(\d+)\r`).FindStringSubmatch(c.Call("INFO", "stats"))
	if match == nil {
		t.Fatalf("INFO has no cluster_bus_%s", name)
	}
	count, _ := strconv.Atoi(match[1])
	return count
}

// The secret is rotated node by node, in the three phases that package seal describes. The nodes
// stay in contact after every change and reject no message. Afterwards, a node with only the old
// secret is rejected.
func TestRaceSecretIsRotated(t *testing.T) {
	t.Parallel()
	file := secretFile(t, filepath.Join(t.TempDir(), "secret"), oldSecret+"\n")
	nodes := nodetest.StartCluster(t, 3, "--cluster-secret-file", file)
	var clients []*servertest.Client
	for _, p := range nodes {
		clients = append(clients, servertest.Dial(t, p.Address()))
	}
	for _, secrets := range []string{oldSecret + "\n" + newSecret + "\n", newSecret + "\n" + oldSecret + "\n", newSecret + "\n"} {
		secretFile(t, file, secrets)
		for _, c := range clients {
			c.Expect("OK", "CONFIG", "SET", "cluster-secret-file", file)
			awaitFreshPongs(clients)
		}
	}
	for i, c := range clients {
		if got := busCount(t, c, "refused_unknown_secret"); got != 0 {
			t.Errorf("node %d rejected %d messages with an unknown secret", i, got)
		}
	}
	// A node that missed the rotation is rejected until it gets the new secret.
	clients[2].Expect("OK", "CONFIG", "SET", "cluster-secret-file", "", "cluster-secret", oldSecret)
	servertest.Await(t, "the node with the old secret is marked as failed", func() bool { return flags(clients[0], 2) == "master,fail" })
	servertest.Await(t, "its messages are counted", func() bool { return busCount(t, clients[0], "refused_unknown_secret") > 0 })
	clients[2].Expect("OK", "CONFIG", "SET", "cluster-secret", newSecret+" "+oldSecret)
	servertest.Await(t, "the node is back", func() bool { return flags(clients[0], 2) == "master" })
}

// awaitFreshPongs waits until each node has received a new pong from every other node.
func awaitFreshPongs(clients []*servertest.Client) {
	now := time.Now().UnixMilli()
	for _, c := range clients {
		nodetest.AwaitPeersSince(c, now)
	}
}

func TestRaceSecretIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for args, want := range map[string]string{
		"--cluster-secret-mode prefer":                                                               "cluster-secret-mode prefer needs a secret",
		"--cluster-secret short":                                                                     "cluster-secret: a secret has 16 to 512 characters, not 5",
		"--cluster-secret-file " + filepath.Join(dir, "none"):                                        "none: No such file or directory",
		"--cluster-secret-file " + secretFile(t, filepath.Join(dir, "empty"), "\n"):                  "there is no secret",
		"--cluster-secret-file " + secretFile(t, filepath.Join(dir, "three"), "a b c"):               "3 secrets, at most two",
		"--cluster-secret-file " + filepath.Join(dir, "none") + " --cluster-secret 0123456789abcdef": "cluster-secret and cluster-secret-file cannot both be set",
	} {
		expectError(t, nodetest.StartFails(t, t.TempDir(), strings.Fields(args)...), want)
	}
	plain := servertest.Dial(t, nodetest.Start(t, t.TempDir()).Address())
	plain.Expect("ERR CONFIG SET failed (possibly related to argument 'cluster-secret') - "+
		"enabling or disabling the cluster secret requires a restart", "CONFIG", "SET", "cluster-secret", oldSecret)
	sealed := servertest.Dial(t, nodetest.Start(t, t.TempDir(), "--cluster-secret", oldSecret).Address())
	sealed.Expect("ERR CONFIG SET failed (possibly related to argument 'cluster-secret') - "+
		"enabling or disabling the cluster secret requires a restart", "CONFIG", "SET", "cluster-secret", "")
	sealed.Expect("ERR CONFIG SET failed (possibly related to argument 'cluster-secret') - cluster-secret: a secret has 16 to 512 characters, not 1",
		"CONFIG", "SET", "cluster-secret", "x")
	sealed.Expect("cluster-secret "+oldSecret, "CONFIG", "GET", "cluster-secret")
}

// A node warns if other hosts can use its cluster port without a password or a secret.
func TestUnprotectedBusWarning(t *testing.T) {
	t.Parallel()
	const warning = "THE CLUSTER PORT IS UNPROTECTED"
	for _, test := range []struct {
		args   string
		warned bool
	}{
		{"--bind 127.0.0.1", false},
		{"--bind 0.0.0.0", false},
		{"--bind 0.0.0.0 --protected-mode no", true},
		{"--bind 127.0.0.1 --cluster-secret " + oldSecret, false},
		{"--bind 0.0.0.0 --protected-mode no --cluster-secret " + oldSecret, false},
	} {
		p := nodetest.Start(t, t.TempDir(), strings.Fields(test.args)...)
		servertest.Dial(t, p.Address()).Expect("PONG", "PING")
		p.Kill()
		if warned := strings.Contains(p.Log.String(), warning); warned != test.warned {
			t.Errorf("%s: warned %v", test.args, warned)
		}
	}
	file := secretFile(t, filepath.Join(t.TempDir(), "secret"), oldSecret)
	for mode, want := range map[os.FileMode]bool{0o640: false, 0o660: true, 0o644: true} {
		if err := os.Chmod(file, mode); err != nil {
			t.Fatal(err)
		}
		p := nodetest.Start(t, t.TempDir(), "--cluster-secret-file", file)
		servertest.Dial(t, p.Address()).Expect("PONG", "PING")
		p.Kill()
		if warned := strings.Contains(p.Log.String(), "secret file is accessible to other users"); warned != want {
			t.Errorf("a secret file of mode %v: warned %v:\n%s", mode, warned, p.Log)
		}
	}
}

// A sealed bus drops and counts garbage, unsealed messages and messages with only a valid prefix.
// None of them reaches the node.
func TestHostilePeersOnSealedBus(t *testing.T) {
	t.Parallel()
	p := nodetest.StartWithAllSlots(t, "--cluster-secret", oldSecret)
	bus := fmt.Sprintf("127.0.0.1:%d", p.BusPort)
	datagrams, err := net.Dial("udp", bus)
	if err != nil {
		t.Fatal(err)
	}
	defer datagrams.Close()
	source := random.New(3)
	outsider := wire.Envelope{Kind: wire.KindGossip, Sender: wire.NodeID{1}, Boot: 1, Payload: []byte("hello")}
	for range 200 {
		for _, message := range [][]byte{
			nil, garbage(source, source.IntN(1400)), outsider.Append(nil), append([]byte("EMS\x14"), garbage(source, source.IntN(1300))...),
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
	c := servertest.Dial(t, p.Address())
	for _, kind := range []string{"not_sealed", "truncated", "unknown_secret"} {
		servertest.Await(t, kind+" is counted", func() bool { return busCount(t, c, "refused_"+kind) > 0 })
	}
	if got := busCount(t, c, "dropped"); got != 0 {
		t.Errorf("%d messages reached the node", got)
	}
	if got := busCount(t, c, "sealed"); got != 1 {
		t.Errorf("cluster_bus_sealed is %d, want 1", got)
	}
	c.Expect("OK", "SET", "key", "value")
}
