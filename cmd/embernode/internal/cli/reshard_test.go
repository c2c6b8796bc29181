package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/longtest"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// setSlot reassigns a slot with the commands of redis-cli --cluster reshard. It waits until the
// slot is empty instead of migrating keys.
func setSlot(t *testing.T, nodes []*servertest.Client, slot, from, to int) {
	t.Helper()
	number, source, target := fmt.Sprint(slot), nodes[from].Call("CLUSTER", "MYID"), nodes[to].Call("CLUSTER", "MYID")
	nodes[to].Expect("OK", "CLUSTER", "SETSLOT", number, "IMPORTING", source)
	nodes[from].Expect("OK", "CLUSTER", "SETSLOT", number, "MIGRATING", target)
	servertest.Await(t, "the slot is empty", func() bool { return nodes[from].Call("CLUSTER", "GETKEYSINSLOT", number, "10") == "" })
	nodes[to].Expect("OK", "CLUSTER", "SETSLOT", number, "NODE", target)
	for i, c := range nodes {
		if i != to {
			c.Expect("OK", "CLUSTER", "SETSLOT", number, "NODE", target)
		}
	}
}

func TestSetSlot(t *testing.T) {
	t.Parallel()
	processes := startSteadyCluster(t, 3)
	var nodes []*servertest.Client
	for _, p := range processes {
		nodes = append(nodes, servertest.Dial(t, p.address()))
	}
	began := time.Now()
	for slot := range 20 {
		setSlot(t, nodes, slot, 0, 1+slot%2)
	}
	t.Logf("20 slots in %v", time.Since(began))
	for _, c := range nodes {
		servertest.Await(t, "every node has the new slots", func() bool { return strings.Contains(c.Call("CLUSTER", "NODES"), " 20-5460") })
	}
	t.Run("redis-cli agrees", func(t *testing.T) {
		longtest.External(t, "redis-cli")
		out := tool(t, "redis-cli", processes[0], "--cluster", "check", processes[0].address())
		if !strings.Contains(out, "[OK] All 16384 slots covered.") {
			t.Errorf("redis-cli --cluster check: %s", out)
		}
	})
}
