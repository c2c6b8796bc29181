package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// Invariant: a blocking command does not block long past its timeout. The linearizability check
// verifies that it returns nil only after the full timeout (see Operation.minWait).

// checkBlocking checks the blocking commands that clients gave up on.
func (c *Cluster) checkBlocking() error {
	for _, op := range c.history.Operations {
		for i := range op.Attempts {
			a := &op.Attempts[i]
			if a.overdue > 0 && a.log.by != nil && c.undisturbed(a.At, a.overdue, clientName(op.Client), a.log.by.host.Name()) && !c.delayedByPeers(a) && !c.delayedByPause(a) {
				return fmt.Errorf("%v kept %q of %s blocked past its timeout, from %v until %v", a.To(), op.Args, clientName(op.Client), a.At, a.overdue)
			}
		}
	}
	return nil
}

// delayedByPause reports whether CLIENT PAUSE may have held the command, whose timeout begins only
// when the node executes it.
func (c *Cluster) delayedByPause(a *Attempt) bool {
	executed := a.command().executed
	return slices.ContainsFunc(c.history.pauses()[a.log.by], func(p clientPause) bool {
		return p.from < a.overdue && a.At < p.to && (executed == 0 || executed > p.from)
	})
}

// slowSync is the sync duration from which a migration, with its consecutive syncs, may delay a
// command beyond the client's timeout.
const slowSync = 100 * time.Millisecond

// delayedByPeers reports whether the node may have had to wait for another node: to learn where the
// key is, for the slot's handover to be synced, or for its lease or a commit.
func (c *Cluster) delayedByPeers(a *Attempt) bool {
	if a.log.by.node.Replication() == nil && c.plannedSlots("SETSLOT", -1).Empty() && c.plannedSlots("MIGRATESLOTS", -1).Empty() {
		return false
	}
	node := a.log.by.host
	return slices.ContainsFunc(c.hosts, func(other *sim.Host) bool {
		return other.MeanDiskLatency() >= slowSync || other != node && !c.undisturbed(a.At, a.overdue, node.Name(), other.Name())
	})
}
