package realnodetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// oldHost is where the nodes run at first. The name localhost leads to their address after the restart.
const oldHost = "127.0.0.2"

func (v volume) oldAddress() string { return fmt.Sprint(oldHost, ":", v.port) }

// startAtOldHost starts a cluster of three nodes, and waits until they serve.
func startAtOldHost(t *testing.T, args ...string) (volumes []volume, nodes []*nodetest.Process) {
	t.Helper()
	volumes = newVolumes(t, 3)
	for i, v := range volumes {
		writeNodesFile(t, volumes, i, "0-9999", "10000-11999", "12000-16383")
		file := strings.ReplaceAll(string(readFile(t, v.dir+"/nodes.conf")), "127.0.0.1", oldHost)
		writeFile(t, v.dir+"/nodes.conf", []byte(file))
		nodes = append(nodes, v.start(t, append([]string{"--bind", oldHost}, args...)...))
	}
	for _, p := range nodes {
		p.AwaitLog("msg=serving")
	}
	return volumes, nodes
}

// restartAtLocalhost starts the nodes at their new address, and waits until the cluster serves.
func restartAtLocalhost(t *testing.T, volumes []volume) {
	t.Helper()
	for _, v := range volumes {
		v.start(t, "--cluster-announce-ip", "localhost")
	}
	c := servertest.Dial(t, volumes[0].address())
	servertest.Await(t, "the cluster serves", func() bool { return c.Call("SET", "k", "v") == "OK" })
}

func TestAnnouncedNamesAreFollowed(t *testing.T) {
	t.Parallel()
	volumes, nodes := startAtOldHost(t, "--cluster-announce-ip", "localhost")
	stopAll(t, nodes)
	restartAtLocalhost(t, volumes)
}

// After a restart, no voter knows that the last entry of its raft log is committed.
func TestNameInTheLastRaftEntryIsFollowed(t *testing.T) {
	t.Parallel()
	volumes, nodes := startAtOldHost(t)
	servertest.Dial(t, volumes[1].oldAddress()).Expect("OK", "CONFIG", "SET", "cluster-announce-hostname", "localhost")
	for _, v := range volumes {
		c := servertest.Dial(t, v.oldAddress())
		servertest.Await(t, "the node knows the name", func() bool { return strings.Contains(c.Call("CLUSTER", "NODES"), "localhost") })
	}
	for _, p := range nodes {
		p.Kill() // a leader that stops cleanly hands over, which appends another entry
	}
	restartAtLocalhost(t, volumes)
}
