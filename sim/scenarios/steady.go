package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
)

// steady runs a cluster without faults, as a baseline.
var steady = clusterScenario("steady", "no faults: clients with wrong or empty slot caches must find every key",
	defaults{nodes: 6, clients: 8, duration: 30 * time.Second},
	func(*builder) {}).requiring(marks.CommandRefused)
