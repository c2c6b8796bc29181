package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// Invariant: a blocking command does not block long past its timeout. The linearizability check
// verifies that it returns nil only after the full timeout (see Operation.minWait).

// checkWaits checks that nobody has waited for long after his time was over.
func (c *Cluster) checkWaits() error {
	for _, op := range c.history.Operations {
		for i := range op.Attempts {
			a := &op.Attempts[i]
			if a.overdue > 0 && a.log.by != nil && c.undisturbed(a.At, a.overdue, clientName(op.Client), a.log.by.host.Name()) && !c.lockedOut(a) {
				return fmt.Errorf("%v has not answered %q of %s, sent at %v, until %v", a.To(), op.Args, clientName(op.Client), a.At, a.overdue)
			}
		}
	}
	return nil
}

// slowSync is how long a disk takes for a sync if the keys that come there may keep a client
// waiting for longer than it does: there are several, one behind the other.
const slowSync = 100 * time.Millisecond

// lockedOut reports whether the node may have had to leave a command on a key until it hears from
// another node whose the key is, or until its own disk has that the slot is given away, before the
// waiting could begin.
func (c *Cluster) lockedOut(a *Attempt) bool {
	if c.planned("SETSLOT", -1).Empty() && c.planned("MIGRATESLOTS", -1).Empty() {
		return false
	}
	node := a.log.by.host
	return slices.ContainsFunc(c.hosts, func(other *sim.Host) bool {
		return other.DiskLatency() >= slowSync || other != node && !c.undisturbed(a.At, a.overdue, node.Name(), other.Name())
	})
}
