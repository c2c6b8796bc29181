package realnodetest

import (
	"bytes"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// A cluster without a secret adopts one through a rolling restart and two mode changes, without
// losing contact with any node.
func TestRaceSecretIsIntroduced(t *testing.T) {
	t.Parallel()
	nodes := nodetest.StartCluster(t, 3)
	for i, p := range nodes {
		p.Stop(syscall.SIGTERM)
		nodes[i] = nodetest.Start(t, p.Dir, "--port", fmt.Sprint(p.Port), "--cluster-node-timeout", "600",
			"--cluster-secret", oldSecret, "--cluster-secret-mode", "accept")
		for _, other := range nodes {
			nodetest.AwaitPeers(servertest.Dial(t, other.Address()))
		}
	}
	var clients []*servertest.Client
	for _, p := range nodes {
		clients = append(clients, servertest.Dial(t, p.Address()))
	}
	for _, mode := range []string{"prefer", "require"} {
		for _, c := range clients {
			c.Expect("OK", "CONFIG", "SET", "cluster-secret-mode", mode)
			awaitFreshPongs(clients)
		}
		for _, c := range clients {
			awaitLastUnsealed(t, c)
		}
	}
	for i, c := range clients {
		if taken, refused := busCount(t, c, "taken_unsealed"), busCount(t, c, "refused_not_sealed"); taken == 0 || refused > 0 {
			t.Errorf("node %d accepted %d unsealed messages and rejected %d", i, taken, refused)
		}
	}
	nodes[2].Stop(syscall.SIGTERM)
	// without a secret
	nodetest.Start(t, nodes[2].Dir, "--port", fmt.Sprint(nodes[2].Port), "--cluster-node-timeout", "600")
	servertest.Await(t, "the node without a secret is rejected", func() bool { return busCount(t, clients[0], "refused_not_sealed") > 0 })
}

// awaitLastUnsealed waits until the unsealed messages sent before the last change have arrived.
func awaitLastUnsealed(t *testing.T, c *servertest.Client) {
	t.Helper()
	taken, since := busCount(t, c, "taken_unsealed"), time.Now()
	servertest.Await(t, "all messages are sealed", func() bool {
		if now := busCount(t, c, "taken_unsealed"); now != taken {
			taken, since = now, time.Now()
		}
		return time.Since(since) > 100*time.Millisecond
	})
}

// A proxy between two nodes replays, corrupts and truncates every datagram. The nodes reject those
// copies and stay in contact.
func TestTamperedDatagrams(t *testing.T) {
	t.Parallel()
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
	for i, dir := range nodetest.CreateClusterAt(t, nodes) {
		clients = append(clients, servertest.Dial(t, nodetest.Start(t, dir, "--port", fmt.Sprint(bound[i]), "--cluster-node-timeout", "600",
			"--cluster-secret", oldSecret, "--cluster-announce-ip", "127.0.0.2", "--cluster-announce-port", fmt.Sprint(outside[i]),
			"--cluster-announce-bus-port", fmt.Sprint(outside[i]+config.BusPortOffset)).Address()))
	}
	for i, c := range clients {
		nodetest.AwaitPeers(c)
		for _, kind := range []string{"replayed", "forged"} {
			servertest.Await(t, kind+" datagrams are rejected", func() bool { return busCount(t, c, "refused_"+kind) > 20 })
		}
		if got := busCount(t, c, "dropped"); got != 0 {
			t.Errorf("%d messages that should have been rejected reached node %d", got, i)
		}
		// On a loaded machine a node may be suspected briefly.
		servertest.Await(t, "the other node is not suspected", func() bool { return flags(c, 1-i) == "master" })
	}
}
