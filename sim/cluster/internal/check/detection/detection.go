// Package detection checks failure detection: no node suspects a peer that all can reach, or goes
// back to an older incarnation or address of one. Package gossip tests the timing of probes.
package detection

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Watch subscribes the package's checks to a run.
func Watch(run *facts.Run) {
	watchIncarnations(run)
	run.Booted.Subscribe(func(n *facts.Node) {
		if run.HostsMove {
			watchAddresses(n)
		}
	})
	run.Ended.Subscribe(func(*facts.End) {
		if run.Oracle.Excuses(spec.Accuracy, spec.Case{Under: spec.Disconnected.If(!alwaysConnected(run))}) {
			return
		}
		if suspicions := run.Marks.Hits(marks.SuspicionStarted); suspicions > 0 {
			run.Failf("accuracy", "%d suspicions were raised although all nodes could always reach each other in time", suspicions)
		}
	})
}

// alwaysConnected reports whether every node could always reach every other: links and disks are
// fast, and the only faults are partitions between two nodes, one at a time, which indirect probes
// bypass.
func alwaysConnected(run *facts.Run) bool {
	network, quick, faults := &run.Network, run.Gossip.ProbeTimeout/8, run.Plan.Faults
	lossy := network.Loss > 0 || network.Corrupt > 0 || network.Reorder > 0
	slow := network.Bandwidth > 0 || network.Latency+network.Jitter > quick
	// A starting node is silent until its first sync ends, and peers learn only later that a node
	// has left or returned.
	silent := slices.ContainsFunc(run.Members, func(m facts.Member) bool { return m.DiskLatency > quick || m.Unhealed })
	if lossy || slow || silent || slices.Contains(run.Leaving, true) {
		return false
	}
	hasDetour := len(run.Members) >= 3 && run.Gossip.IndirectProbes > 0
	for i, f := range faults {
		cutsOneLink := f.Kind == sim.FaultPartition && len(f.Hosts) == 1 && len(f.Peers) == 1 && f.For > 0
		overlaps := func(other sim.Fault) bool { return f.At < other.At+other.For && other.At < f.At+f.For }
		if !hasDetour || !cutsOneLink || slices.ContainsFunc(faults[:i], overlaps) {
			return false
		}
	}
	return true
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
