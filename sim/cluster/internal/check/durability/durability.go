// Package durability checks a running node against its two logs: it promises nothing that a crash
// at that moment would take back.
package durability

import (
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Watch subscribes the package's checks to a run, except for those of WatchBoots.
func Watch(cluster *monitor.Cluster) {
	// These have each node's latest boot, unless its directory has been replaced since.
	nodeLogs, dataLogs := make([]*nodeLog, len(cluster.Hosts)), make([]*dataLog, len(cluster.Hosts))
	acknowledged := make([]acknowledgement, len(cluster.Hosts))
	cluster.Watched.Subscribe(func(m *monitor.Monitor) {
		nodeLogs[m.Index] = watchNodeLog(m, nodeLogs[m.Index])
		dataLogs[m.Index] = watchDataLog(m, dataLogs[m.Index], &acknowledged[m.Index])
	})
	forget := func(index int) {
		nodeLogs[index] = nil
		dataLogs[index] = nil
	}
	cluster.Restored.Subscribe(func(r facts.Restore) { forget(r.Node) })
	cluster.Retired.Subscribe(func(index int) {
		forget(index)
		acknowledged[index] = acknowledgement{}
	})
}
