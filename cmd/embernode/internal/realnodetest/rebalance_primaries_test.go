package realnodetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// Both primaries are in one zone, and one of their replicas has a worse priority. The other takes over.
func TestRebalanceSpreadsThePrimaries(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 4, "--cluster-shards", "2", "--cluster-replicas", "1")
	for i := range f.nodes {
		own := []string{"--port", fmt.Sprint(f.ports[i]), "--availability-zone", fmt.Sprint(i % 2)}
		f.nodes[i] = nodetest.Start(t, t.TempDir(), append(own, f.flags...)...)
	}
	f.awaitHealthy()
	port := fmt.Sprint(f.ports[0])
	subcommandOutput(t, "rebalance", "-p", port)
	var replicas []int
	for _, slot := range []slots.Slot{0, slots.Count - 1} {
		members := f.shard(slot)
		if members[0]%2 == 1 {
			if reply := f.call(members[1], "CLUSTER", "FAILOVER"); reply != "OK" {
				t.Fatal(reply)
			}
			members[1] = members[0]
		}
		replicas = append(replicas, members[1])
	}
	f.awaitHealthy()
	f.call(replicas[0], "CONFIG", "SET", "replica-priority", "200")

	want := "Primaries now: 2 in zone 0, 0 in zone 1.\n" + f.addresses[replicas[1]] + " (zone 1) takes over from "
	for _, args := range [][]string{{"--dry-run"}, nil} {
		if out := subcommandOutput(t, append([]string{"rebalance", "--primaries", "-p", port}, args...)...); !strings.HasPrefix(out, want) {
			t.Errorf("%v: %s", args, out)
		}
	}
	want = "Primaries now: 1 in zone 0, 1 in zone 1.\nNo handover would spread them further.\n"
	if out := subcommandOutput(t, "rebalance", "--primaries", "-p", port); out != want {
		t.Errorf("the second run: %s", out)
	}
	subcommandFails(t, "--sample has no effect", "rebalance", "--primaries", "--sample", "10s", "-p", port)
	subcommandFails(t, "--weight has no effect", "rebalance", "--primaries", "--weight", "a=2", "-p", port)
}
