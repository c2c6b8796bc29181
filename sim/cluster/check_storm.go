package cluster

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// Invariant: messages do not multiply. If answers cause more requests than they answer, virtual
// time nearly stops, and the run would never reach the checks of liveness.

// maxBusEvents is the most bus events that a node may receive in one virtual second. It is more
// than all events of the longest runs of the default scenario.
const maxBusEvents = 150_000

// busLoad counts a node's bus events in the current second.
type busLoad struct {
	second time.Duration
	events int
}

// checkStorm counts a bus event.
func (d *driver) checkStorm() {
	world := d.cluster.World
	if second := world.Now() / time.Second; second != d.busLoad.second {
		d.busLoad = busLoad{second: second}
	}
	if d.busLoad.events++; d.busLoad.events > maxBusEvents && !d.cluster.Config.Unchecked {
		world.Fail(sim.Stalled, "storm", fmt.Sprintf("%s has received more than %d messages in one second", d.host.Name(), maxBusEvents))
	}
}
