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

// managed is a cluster that redis-cli --cluster manages.
type managed struct {
	t         *testing.T
	processes []*nodetest.Process
	nodes     []*servertest.Client
}

// manage starts nodes and joins them with redis-cli.
func manage(t *testing.T, size int) *managed {
	t.Helper()
	longtest.External(t, "redis-cli")
	m := &managed{t: t}
	create := []string{"create"}
	for _, port := range servertest.FreePorts(t, size) {
		p := nodetest.Start(t, t.TempDir(), servertest.WriteConfig(t), "--port", fmt.Sprint(port))
		m.processes, m.nodes = append(m.processes, p), append(m.nodes, servertest.Dial(t, p.Address()))
		create = append(create, p.Address())
	}
	m.run("[OK] All 16384 slots covered.", append(create, "--cluster-yes")...)
	m.agree()
	return m
}

// run runs redis-cli --cluster, which must succeed and print want, and returns its output.
func (m *managed) run(want string, args ...string) string {
	m.t.Helper()
	command := exec.CommandContext(m.t.Context(), "redis-cli", append([]string{"--cluster"}, args...)...)
	command.Stdin = strings.NewReader("yes\n")
	out, err := command.CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		m.t.Fatalf("redis-cli --cluster %v: %v, without %q\n%s", args, err, want, out)
	}
	return string(out)
}

// agree waits until all nodes report the same slots, which redis-cli requires.
func (m *managed) agree() {
	m.t.Helper()
	servertest.Await(m.t, "all nodes agree", func() bool {
		first := m.nodes[0].Call("CLUSTER", "SLOTS")
		for _, c := range m.nodes[1:] {
			if c.Call("CLUSTER", "SLOTS") != first {
				return false
			}
		}
		return true
	})
}

// slotsOf returns how many slots a node has, as redis-cli counts them.
func (m *managed) slotsOf(node int) int {
	m.t.Helper()
	for line := range strings.Lines(m.run("masters.", "info", m.processes[0].Address())) {
		var count, keys int
		if _, rest, found := strings.Cut(line, m.processes[node].Address()+" ("); found {
			_, rest, _ = strings.Cut(rest, ") -> ")
			if n, _ := fmt.Sscanf(rest, "%d keys | %d slots", &keys, &count); n == 2 {
				return count
			}
		}
	}
	m.t.Fatalf("redis-cli --cluster info does not list the slots of node %d", node)
	return 0
}

func (m *managed) id(node int) string { return m.nodes[node].Call("CLUSTER", "MYID") }

func TestRedisCLICreatesAClusterAsAnACLUser(t *testing.T) {
	longtest.External(t, "redis-cli")
	create := []string{"create"}
	for _, port := range servertest.FreePorts(t, 3) {
		file := servertest.WriteConfig(t, "user default off", "user admin on >secret ~* +@all")
		create = append(create, nodetest.Start(t, t.TempDir(), file, "--port", fmt.Sprint(port)).Address())
	}
	m := &managed{t: t}
	m.run("[OK] All 16384 slots covered.", append(create, "--cluster-yes", "--user", "admin", "--pass", "secret")...)
}

func TestRedisCLIReshards(t *testing.T) {
	t.Parallel()
	m := manage(t, 3)
	seed := m.processes[0].Address()
	m.nodes[0].Expect("", "CLUSTER", "GETKEYSINSLOT", "0", "10")
	before := m.slotsOf(1)
	m.run("Moving slot", "reshard", seed, "--cluster-from", m.id(0), "--cluster-to", m.id(1), "--cluster-slots", "150", "--cluster-yes")
	m.agree()
	if got := m.slotsOf(1); got != before+150 {
		t.Errorf("%d slots, want %d", got, before+150)
	}
	m.run("[OK] All 16384 slots covered.", "check", seed)
	m.run("Moving ", "rebalance", seed)
	m.agree()
	if got := m.slotsOf(1); got > before+1 {
		t.Errorf("%d slots after the rebalance, want %d or one more", got, before)
	}
	for i, p := range m.processes {
		if out := m.run("Calling", "call", seed, "cluster", "myid"); !strings.Contains(out, p.Address()+": "+m.id(i)) {
			t.Errorf("call: %s", out)
		}
	}
	m.run("New node timeout set. 3 OK, 0 ERR.", "set-timeout", seed, "7000")
	for _, c := range m.nodes {
		c.Expect("cluster-node-timeout 7000", "CONFIG", "GET", "cluster-node-timeout")
	}
}

func TestRedisCLIFixes(t *testing.T) {
	t.Parallel()
	m := manage(t, 3)
	seed := m.processes[0].Address()
	for name, open := range map[string]func(){
		"uncovered": func() { m.nodes[1].Expect("OK", "CLUSTER", "DELSLOTS", "6000", "6001") },
		"migrating": func() { m.nodes[0].Expect("OK", "CLUSTER", "SETSLOT", "7", "MIGRATING", m.id(1)) },
		"importing": func() { m.nodes[1].Expect("OK", "CLUSTER", "SETSLOT", "8", "IMPORTING", m.id(0)) },
		"both": func() {
			m.nodes[1].Expect("OK", "CLUSTER", "SETSLOT", "9", "IMPORTING", m.id(0))
			m.nodes[0].Expect("OK", "CLUSTER", "SETSLOT", "9", "MIGRATING", m.id(1))
		},
		"unassigned": func() { m.nodes[2].Expect("OK", "CLUSTER", "DELSLOTSRANGE", "16000", "16010") },
	} {
		open()
		m.agree()
		m.run("", "fix", seed)
		m.agree()
		out := m.run("[OK] All 16384 slots covered.", "check", seed)
		if strings.Contains(out, "WARNING") || strings.Contains(out, "[ERR]") {
			t.Errorf("%s: %s", name, out)
		}
	}
}

// Each redis-cli command runs right after the previous one, on a different node. This works because
// a node replies OK only after all nodes have the change.
func TestRedisCLICommandsBackToBack(t *testing.T) {
	t.Parallel()
	m := manage(t, 5)
	added := nodetest.Start(t, t.TempDir(), servertest.WriteConfig(t), "--port", fmt.Sprint(servertest.FreePorts(t, 1)[0]))
	c := servertest.Dial(t, added.Address())
	id := c.Call("CLUSTER", "MYID")
	seed := servertest.Dial(t, m.processes[3].Address())
	seed.Expect("l", "FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('hello', function() return 'hello' end)")
	m.run("[OK] New node added correctly.", "add-node", added.Address(), m.processes[3].Address())
	c.Expect("hello", "FCALL", "hello", "0")
	m.run("Moving ", "rebalance", m.processes[1].Address(), "--cluster-use-empty-masters", "--cluster-weight", id+"=0.01")
	m.run("[OK] All 16384 slots covered.", "check", m.processes[2].Address())
	m.run("Moving slot", "reshard", m.processes[4].Address(), "--cluster-from", id, "--cluster-to", m.id(0),
		"--cluster-slots", "16384", "--cluster-yes")
	m.run("Sending CLUSTER RESET SOFT to the deleted node.", "del-node", m.processes[2].Address(), id)
	for _, p := range m.processes {
		if out := m.run("[OK] All 16384 slots covered.", "check", p.Address()); !strings.Contains(out, "5 masters") {
			t.Errorf("check at %s: %s", p.Address(), out)
		}
	}
}

// redis-cli --cluster fix reassigns the slots of a node that is permanently lost.
func TestRedisCLIReplacesALostNode(t *testing.T) {
	t.Parallel()
	longtest.External(t, "redis-cli")
	processes := nodetest.StartCluster(t, 3)
	m := &managed{t: t, processes: processes}
	for _, p := range processes {
		m.nodes = append(m.nodes, servertest.Dial(t, p.Address()))
	}
	// leave it only four slots
	m.nodes[2].Expect("OK", "CLUSTER", "DELSLOTSRANGE", "10922", "16379")
	m.nodes[0].Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "10922", "16379")
	m.nodes[0].Expect("OK", "CLUSTER", "DELSLOTS", "16380")
	m.nodes[0].Expect("ERR Slot 16380 is already busy", "CLUSTER", "ADDSLOTS", "16380")
	processes[2].Kill()
	servertest.Await(t, "the failure is detected", func() bool {
		return strings.Contains(m.nodes[0].Call("CLUSTER", "INFO"), "cluster_slots_fail:4") && strings.Contains(m.nodes[1].Call("CLUSTER", "INFO"), "cluster_slots_fail:4")
	})
	m.run("Covering slot 16380", "fix", processes[0].Address(), "--cluster-fix-with-unreachable-masters", "--cluster-yes")
	for _, c := range m.nodes[:2] {
		if info := c.Call("CLUSTER", "INFO"); !strings.Contains(info, "cluster_state:ok") {
			t.Errorf("CLUSTER INFO: %s", info)
		}
	}
}
