package scenarios

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// The scenario sick-machine checks only the guaranteed bound. These faults must end much sooner.
func TestWritesResumeSoon(t *testing.T) {
	const lasts, mtu = 8 * sec, 1450
	for name, test := range map[string]struct {
		nodes  int
		fault  sim.Fault
		outage time.Duration
	}{
		"the path to the only replica fails": {4, sim.Fault{Kind: sim.FaultPartition, Peers: []string{"node-3"}}, 2 * sec},
		"raft's leader has a wrong MTU":      {3, sim.Fault{Kind: sim.FaultMTU, Peers: []string{"node-2", "node-3"}, Amount: mtu}, 4 * sec},
	} {
		sickenPrimary := func(e *episode) {
			e.limitTo(sicknessBegins + lasts)
			redundantCluster(e)
			e.config.Network.Tunnels = e.options.Seed%2 == 0
			e.config.LongestOutage = test.outage
			for at := sicknessBegins; at < e.options.Duration; at += sec / 10 {
				e.when(at).ask(e.config.ClientNames()[1], "SET", "b", fmt.Sprint(at, strings.Repeat("0", mtu)))
			}
			f := test.fault
			f.At = sicknessBegins
			f.For = lasts
			f.Hosts = []string{"node-1"}
			e.fault(f)
		}
		scenario := clusterScenario("sick-machine", name, shape{nodes: test.nodes, clients: 4}, sickenPrimary).scenario()
		for seed := uint64(1); seed <= 8; seed++ {
			outcome, err := scenario.Run(Options{Seed: seed})
			if err != nil {
				t.Fatal(err)
			}
			if outcome.Verdict != sim.OK {
				t.Errorf("%s, seed %d: %s", name, seed, outcome.Detail)
			}
		}
	}
}
