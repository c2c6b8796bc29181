// Package detection checks failure detection: a node suspects or fails a peer only with evidence,
// probes every peer in time, and never goes back to an older incarnation or address of one.
package detection

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Watch subscribes the package's checks to a run.
func Watch(run *facts.Run) {
	watchIncarnations(run)
	run.Booted.Subscribe(func(n *facts.Node) {
		watchPauses(n)
		if run.HostsMove {
			watchAddresses(n)
		}
		// The bound on probes does not hold if members join, leave or move.
		if !run.Reconfigures && !run.HostsMove && len(run.IDs) <= peersAtOnce {
			n.Outputs.Subscribe((&probes{node: n, probedAt: make([]int, len(run.IDs))}).check)
		}
	})
	run.Ended.Subscribe(func(*facts.End) {
		if suspicions := run.Marks.Hits(marks.SuspicionStarted); suspicions > 0 && alwaysConnected(run) {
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

// pauses checks that a node declares no peer failed right after it was paused, because suspects may
// have answered and the node has not read their messages yet.
type pauses struct {
	node *facts.Node
	// resumedAt is when the node last resumed, by its own clock. repeated is set if that pause
	// began so soon after the previous one that the node had no time to read its messages. The
	// check then does not apply.
	resumedAt time.Duration
	repeated  bool
	// failures counts the expired suspicions before the current step.
	failures uint64
}

func watchPauses(n *facts.Node) {
	p := &pauses{node: n}
	n.StepBegins.Subscribe(p.record)
	n.StepReturns.Subscribe(p.check)
}

func (p *pauses) record(step *facts.Step) {
	n := p.node
	p.failures = n.Run.Marks.Hits(marks.SuspicionExpired)
	if step.Late > 4*n.Gossip.ProbeInterval {
		pausedAt := n.Host.Now() - step.Late
		p.repeated = p.resumedAt > 0 && pausedAt-p.resumedAt < 2*n.Gossip.ProbeTimeout
		p.resumedAt = n.Host.Now()
	}
}

func (p *pauses) check(*facts.Step) {
	n := p.node
	if p.resumedAt == 0 || p.repeated || !n.Gossip.ForgivePauses {
		return
	}
	declared := n.Run.Marks.Hits(marks.SuspicionExpired) > p.failures
	if since := n.Host.Now() - p.resumedAt; declared && since < n.Gossip.ProbeTimeout {
		n.Failf("accuracy", "declared a peer failed only %v after resuming from a pause", since)
	}
}

// probes checks that a node with m live peers probes each of them within 2m-1 probe periods. This
// bounds the time to detect a failure.
type probes struct {
	node *facts.Node
	// sequence is the number in the latest probe, and sent counts the probes.
	sequence uint32
	sent     int
	// probedAt has the value of sent when each peer was last probed, or considered failed.
	probedAt []int
}

func (p *probes) check(effect *core.Effect) {
	if effect.Kind != core.SendDatagram || wire.KindOf(effect.Bytes) != wire.KindGossip {
		return
	}
	var target netip.Addr
	if sequence, isProbe := gossip.ProbeOf(effect.Bytes[wire.Overhead:]); isProbe && sequence != p.sequence {
		target = p.node.Driver.Route(effect.To)
		p.sequence = sequence
		p.sent++
	}
	p.checkPeers(target)
}

// checkPeers is called for each datagram of gossip, because a peer may fail and return between two
// probes. The target is valid if the datagram is a new probe.
func (p *probes) checkPeers(target netip.Addr) {
	n, run := p.node, p.node.Run
	for i, id := range run.IDs {
		switch skipped := p.sent - p.probedAt[i]; {
		case i == n.Index:
		case run.Hosts[i].Address() == target || n.Health(id) == topology.Failed:
			p.probedAt[i] = p.sent
		case skipped > 2*(len(run.IDs)-1)-1:
			n.Failf("probes", "has not probed %s in its last %d probes", run.Hosts[i].Name(), skipped)
		}
	}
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
