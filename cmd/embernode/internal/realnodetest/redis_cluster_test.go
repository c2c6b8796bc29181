package realnodetest

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// clusterTool runs redis-cli --cluster and returns its output and whether it succeeded.
func clusterTool(t *testing.T, args ...string) (string, bool) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "redis-cli", append([]string{"--cluster"}, args...)...)
	command.Stdin = strings.NewReader("yes\nyes\n") // some prompts ignore --cluster-yes
	out, err := command.CombinedOutput()
	return string(out), err == nil
}

func mustClusterTool(t *testing.T, want string, args ...string) {
	t.Helper()
	if out, ok := clusterTool(t, args...); !ok || !strings.Contains(out, want) {
		t.Fatalf("redis-cli --cluster %s: want %q:\n%s", strings.Join(args, " "), want, out)
	}
}

// awaitCheck waits until redis-cli --cluster check, run against one node, finds a healthy cluster
// of the given size.
func awaitCheck(t *testing.T, by *nodetest.Process, nodes int) {
	t.Helper()
	servertest.Await(t, "redis-cli --cluster check finds the cluster healthy", func() bool {
		out, ok := clusterTool(t, "check", by.Address())
		return ok && strings.Contains(out, "[OK] All nodes agree about slots configuration.") &&
			strings.Contains(out, "[OK] All 16384 slots covered.") && strings.Count(out, "\nM: ")+strings.Count(out, "mM: ") == nodes
	})
}

// killAndRestart kills a node and restarts it on the same ports.
func killAndRestart(t *testing.T, p *nodetest.Process) *nodetest.Process {
	t.Helper()
	p.Kill()
	return nodetest.Start(t, p.Dir, "--port", fmt.Sprint(p.Port), "--cluster-port", fmt.Sprint(p.BusPort), "--cluster-node-timeout", "600")
}

// redis-cli creates, grows, shrinks, fixes and reshards a cluster while its nodes are restarted.
func TestRedisCLIRunsACluster(t *testing.T) {
	t.Parallel()
	longtest.External(t, "redis-cli")
	ports := servertest.FreePorts(t, 4)
	nodes := make([]*nodetest.Process, 4)
	for i := range nodes {
		nodes[i] = nodetest.Start(t, t.TempDir(), "--port", fmt.Sprint(ports[i]), "--cluster-node-timeout", "600")
	}
	mustClusterTool(t, "[OK] All 16384 slots covered.", "create", nodes[0].Address(), nodes[1].Address(), nodes[2].Address(),
		"--cluster-yes")
	awaitCheck(t, nodes[0], 3)
	mustClusterTool(t, "3 masters", "info", nodes[1].Address())
	mustClusterTool(t, "PONG", "call", nodes[1].Address(), "PING")
	mustClusterTool(t, "New node timeout set", "set-timeout", nodes[1].Address(), "600")

	for i := range 3 { // one of them is the raft leader
		nodes[i] = killAndRestart(t, nodes[i])
		awaitCheck(t, nodes[(i+1)%3], 3)
	}
	mustClusterTool(t, "[OK] New node added correctly.", "add-node", nodes[3].Address(), nodes[1].Address())
	nodes[3] = killAndRestart(t, nodes[3])
	awaitCheck(t, nodes[3], 4)

	c := servertest.Dial(t, nodes[3].Address())
	id := c.Call("CLUSTER", "MYID")
	mustClusterTool(t, "Sending CLUSTER RESET SOFT to the deleted node.", "del-node", nodes[0].Address(), id)
	servertest.Await(t, "the deleted node is alone", func() bool {
		return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_known_nodes:1\r\n")
	})
	c.Close()
	awaitCheck(t, nodes[0], 3)

	// The fix command assigns an uncovered slot in a transaction.
	c = servertest.Dial(t, nodes[0].Address())
	slot := "5"
	servertest.Await(t, "the slot is free", func() bool { return c.Call("CLUSTER", "DELSLOTS", slot) == "OK" })
	c.Close()
	servertest.Await(t, "all nodes see the uncovered slot", func() bool {
		out, _ := clusterTool(t, "check", nodes[2].Address())
		return strings.Contains(out, "[OK] All nodes agree about slots configuration.") && strings.Contains(out, "Not all 16384 slots are covered")
	})
	mustClusterTool(t, "", "fix", nodes[0].Address(), "--cluster-yes")
	awaitCheck(t, nodes[1], 3)

	mustClusterTool(t, "", "reshard", nodes[0].Address(), "--cluster-from", "all", "--cluster-to", idOf(t, nodes[0]),
		"--cluster-slots", "20", "--cluster-yes")
	awaitCheck(t, nodes[2], 3)
}

func idOf(t *testing.T, p *nodetest.Process) string {
	c := servertest.Dial(t, p.Address())
	defer c.Close()
	return c.Call("CLUSTER", "MYID")
}
