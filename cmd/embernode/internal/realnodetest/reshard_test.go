package realnodetest

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestSetSlot(t *testing.T) {
	t.Parallel()
	processes := nodetest.StartSteadyCluster(t, 3)
	var nodes []*servertest.Client
	for _, p := range processes {
		nodes = append(nodes, servertest.Dial(t, p.Address()))
	}
	began := time.Now()
	for slot := range 20 {
		nodetest.SetSlot(t, nodes, slot, 0, 1+slot%2)
	}
	t.Logf("20 slots in %v", time.Since(began))
	for _, c := range nodes {
		servertest.Await(t, "every node has the new slots", func() bool { return strings.Contains(c.Call("CLUSTER", "NODES"), " 20-5460") })
	}
	t.Run("redis-cli agrees", func(t *testing.T) {
		longtest.External(t, "redis-cli")
		out := tool(t, "redis-cli", processes[0], "--cluster", "check", processes[0].Address())
		if !strings.Contains(out, "[OK] All 16384 slots covered.") {
			t.Errorf("redis-cli --cluster check: %s", out)
		}
	})
}
