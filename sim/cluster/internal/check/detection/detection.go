// Package detection checks that no node goes back to an older incarnation or address of a peer.
// Package gossip tests when a node probes or suspects one.
package detection

import (
	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Watch subscribes the package's checks to a run.
func Watch(run *facts.Run) {
	watchIncarnations(run)
	run.Booted.Subscribe(func(n *facts.Node) {
		if run.HostsMove {
			watchAddresses(n)
		}
	})
}

// watchAddresses checks that a node which has observed a peer at a new address does not return to
// the address of one of the peer's earlier boots.
func watchAddresses(n *facts.Node) {
	heard := make([]uint64, len(n.Run.IDs)) // each peer's boot when it was observed elsewhere, or 0
	n.Run.Retired.Subscribe(func(index int) { heard[index] = 0 })
	n.StepReturns.Subscribe(func(step *facts.Step) {
		if _, isDatagram := step.Event.(*core.Datagram); !isDatagram {
			return
		}
		for i, id := range n.Run.IDs {
			at, boot, elsewhere := n.ObservedAddr(id)
			if elsewhere && boot < heard[i] {
				n.Failf("whereabouts", "has heard from %s in boot %d, but now uses %v, the address of boot %d",
					n.Run.Hosts[i].Name(), heard[i], at, boot)
			}
			heard[i] = boot
		}
	})
}
