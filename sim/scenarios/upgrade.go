package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
)

// upgrade performs repeated rolling upgrades, which change the nodes' settings back and forth, so
// that nodes with different settings run together. Each node restarts from its disk.
var upgrade = clusterScenario("upgrade", "rolling upgrades change the nodes' settings back and forth",
	defaults{nodes: 7, clients: 4, duration: 2 * time.Minute},
	func(s *builder) {
		crashable := s.crashable(5)
		s.drawUpgrade(random.Derive(s.options.Seed, "settings"))
		at := s.random.Duration(time.Second, 10*time.Second)
		for release := int64(1); at < s.options.Duration; release++ {
			for _, node := range crashable {
				f := sim.Fault{At: at, Kind: sim.FaultUpgrade, Hosts: []string{node}, Amount: release}
				f.For = s.random.Duration(10*time.Millisecond, 3*time.Second)
				s.fault(f)
				at += s.random.Duration(100*time.Millisecond, 10*time.Second)
			}
		}
	}).requiring(marks.RebootFromRecord)
