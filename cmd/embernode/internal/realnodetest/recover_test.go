package realnodetest

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// After two of three voters are lost, the third cannot change the configuration until recover makes
// it the only voter of a new generation. A lost voter that returns adopts that generation, unless
// it was forgotten meanwhile.
func TestRecover(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	ports := servertest.FreePorts(t, 3)
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	args := func(i int) []string {
		all := []string{"--port", fmt.Sprint(ports[i]), "--cluster-node-timeout", "600"}
		if i == 0 {
			return append(all, "--cluster-init")
		}
		return append(all, "--seed-peers", fmt.Sprintf("127.0.0.1:%d", ports[0]))
	}
	// The others join only after the first node has the slots. A node that restarts in a cluster
	// without slots meets its former peers, and so would join again after it was forgotten.
	first, c := startAndDial(t, dirs[0], args(0)...)
	nodes := []*nodetest.Process{first, nodetest.Start(t, dirs[1], args(1)...), nodetest.Start(t, dirs[2], args(2)...)}
	servertest.Await(t, "three nodes vote", func() bool {
		return c.InfoField("cluster", "cluster_voters") == "3" && c.InfoField("cluster", "cluster_voter") == "1"
	})
	var ids []string
	for _, p := range nodes {
		other := servertest.Dial(t, p.Address())
		servertest.Await(t, "all nodes know the voters", func() bool { return other.InfoField("cluster", "cluster_voters") == "3" })
		ids = append(ids, other.Call("CLUSTER", "MYID"))
	}
	nodetest.AwaitServed(t, c)
	before := c.Call("CLUSTER", "NODES")

	_, stderr, status := runRecover(t, "--yes", dirs[0])
	expectError(t, stderr, "in use by another process")
	if status != 1 {
		t.Errorf("exit status %d for a running node", status)
	}
	nodes[1].Kill()
	nodes[2].Kill()
	if got := c.Call("CLUSTER", "DELSLOTS", "8"); !strings.HasPrefix(got, "ERR The configuration change was not committed") {
		t.Errorf("without a quorum a change got %q", got)
	}
	if code := nodes[0].Stop(syscall.SIGTERM); code != 0 {
		t.Errorf("exit status %d", code)
	}

	checkRecoverRefusals(t, dirs)
	stdout, stderr, status := runRecover(t, "--yes", dirs[0])
	if status != 0 || !strings.Contains(stdout, "DONE. "+ids[0]+" is now the only voter, in generation 2.") {
		t.Fatalf("status %d:\n%s%s", status, stdout, stderr)
	}

	nodes[0] = nodetest.Start(t, dirs[0], args(0)...)
	c = servertest.Dial(t, nodes[0].Address())
	c.Expect("OK", "CLUSTER", "DELSLOTS", "7")
	if got := c.InfoField("cluster", "cluster_config_generation"); got != "2" {
		t.Errorf("generation %s", got)
	}
	if after := c.Call("CLUSTER", "NODES"); epochOf(t, after, ids[0]) <= epochOf(t, before, ids[0]) {
		t.Errorf("epochs were not raised:\n%s%s", before, after)
	}
	servertest.Await(t, "a lost node can be forgotten", func() bool { return c.Call("CLUSTER", "FORGET", ids[2]) == "OK" })

	// A returning member adopts the new generation. A forgotten node becomes a cluster of its own
	// and can join again.
	nodes[1] = nodetest.Start(t, dirs[1], args(1)...)
	follower := servertest.Dial(t, nodes[1].Address())
	servertest.Await(t, "the member adopts the new generation", func() bool { return follower.InfoField("cluster", "cluster_config_generation") == "2" })
	follower.Expect("OK", "CLUSTER", "ADDSLOTS", "7")
	nodes[2] = nodetest.Start(t, dirs[2], args(2)[:4]...)
	outsider := servertest.Dial(t, nodes[2].Address())
	servertest.Await(t, "the forgotten node is alone", func() bool { return strings.Contains(outsider.Call("CLUSTER", "INFO"), "cluster_known_nodes:1\r") })
	if got := c.Call("CLUSTER", "NODES"); strings.Contains(got, ids[2]) {
		t.Errorf("the forgotten node is back:\n%s", got)
	}
	outsider.Expect("OK", "CLUSTER", "MEET", "127.0.0.1", fmt.Sprint(ports[0]))
	servertest.Await(t, "the forgotten node joins again", func() bool { return strings.Contains(c.Call("CLUSTER", "NODES"), ids[2]) })
	if got := outsider.InfoField("cluster", "cluster_config_generation"); got != "2" {
		t.Errorf("it joined generation %s", got)
	}
}

// checkRecoverRefusals checks the cases in which recover must refuse.
func checkRecoverRefusals(t *testing.T, dirs []string) {
	t.Helper()
	stdout, stderr, status := runRecover(t, dirs[0])
	expectError(t, stderr, "nothing was changed: add --yes to proceed")
	if status != 1 || !strings.Contains(stdout, "FORCING A NEW CONFIGURATION") || !strings.Contains(stdout, "PERMANENTLY") {
		t.Errorf("status %d:\n%s", status, stdout)
	}
	_, stderr, _ = runRecover(t, "--yes", dirs[0], dirs[1])
	expectError(t, stderr, "no recovery is needed: 2 of 3 voters survive")
	_, stderr, _ = runRecover(t, "--yes", t.TempDir())
	expectError(t, stderr, "there is no node in")
	other := t.TempDir()
	nodetest.Start(t, other).Stop(syscall.SIGTERM)
	_, stderr, _ = runRecover(t, "--yes", dirs[0], other)
	expectError(t, stderr, "belong to different clusters")
	_, stderr, _ = runRecover(t, "--yes", other)
	expectError(t, stderr, "no recovery is needed: 1 of 1 voters survive")
}

// epochOf returns the epoch that CLUSTER NODES has for a node.
func epochOf(t *testing.T, nodes, id string) int {
	t.Helper()
	for line := range strings.SplitSeq(nodes, "\n") {
		if fields := strings.Fields(line); len(fields) > 6 && fields[0] == id {
			var epoch int
			if _, err := fmt.Sscan(fields[6], &epoch); err == nil {
				return epoch
			}
		}
	}
	t.Fatalf("no node %s in:\n%s", id, nodes)
	return 0
}
