// Package durability checks a running node against its two logs: it promises nothing that a crash
// at that moment would take back.
package durability

import (
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Watch subscribes the package's checks to a run, except for those of WatchBoots.
func Watch(cluster *monitor.Cluster) {
	// nodeLogs has each node's latest boot, unless its directory has been replaced since.
	nodeLogs := make([]*nodeLog, len(cluster.Hosts))
	lastToAcknowledge := make([]*dataLog, len(cluster.Hosts))
	cluster.Watched.Subscribe(func(m *monitor.Monitor) {
		nodeLogs[m.Index] = watchNodeLog(m, nodeLogs[m.Index])
		watchDataLog(m, &lastToAcknowledge[m.Index])
	})
	cluster.Restored.Subscribe(func(r facts.Restore) { nodeLogs[r.Node] = nil })
	cluster.Retired.Subscribe(func(index int) {
		nodeLogs[index] = nil
		lastToAcknowledge[index] = nil
	})
}
