package liveness

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant (SWIM's completeness): every node declares a member failed that stays unreachable for
// detectionTime, even if the node is the one that is cut off. WhyNotConverged has the other
// half: after the heal, every node sees every member as alive.

// detectionTime returns the longest time that a node needs to declare a member failed without any
// help. It begins a probe of each member within 2n-1 periods (SWIM, section 4.3), and that probe
// takes one more. Lifeguard may stretch each period, and the timeout of the suspicion that follows.
func detectionTime(c gossip.Config, members int) time.Duration {
	logarithm := len(strconv.Itoa(members - 1)) // to base 10, rounded up
	probing, suspicion := 2*members, c.Alpha*logarithm
	if c.LHAProbe {
		probing *= c.LocalHealthMax + 1
	}
	if c.LHASuspicion {
		suspicion *= c.Beta
	}
	return time.Duration(probing+suspicion) * c.ProbeInterval
}

// detectionSamples is how often the check looks at a node within one detectionTime.
const detectionSamples = 16

// detector follows the failure detector of one boot.
type detector struct {
	*facts.Node
	// sampledAt is the true time of the last sample, and nextSample that of the next.
	sampledAt, nextSample time.Duration
	// silent has the members that have been unreachable since a sample.
	silent map[topology.NodeID]silence
}

// silence says since when, on its own clock, a node can have heard nothing from one incarnation of
// a member. A late message can bring a newer incarnation, whose detection begins again.
type silence struct {
	since       time.Duration
	incarnation uint64
}

// WatchDetection subscribes the check "failure detection" to a run.
func WatchDetection(run *facts.Run) {
	run.Booted.Subscribe(func(n *facts.Node) {
		d := &detector{Node: n, silent: map[topology.NodeID]silence{}}
		n.StepEnds.Call(d.sample)
		n.SettingsChange.Call(func() { clear(d.silent) })
		n.Reconfigured.Subscribe(d.onReconfigured)
	})
}

// onReconfigured begins again if the members have changed, because so has the order of the probes.
func (d *detector) onReconfigured(before *topology.State) {
	sameID := func(a, b topology.Node) bool { return a.ID == b.ID }
	if before != nil && len(d.silent) > 0 && !slices.EqualFunc(before.Nodes(), d.State().Nodes(), sameID) {
		clear(d.silent)
	}
}

// sample judges the node's view of each member, if that is due.
func (d *detector) sample() {
	now := d.Run.Now()
	if now < d.nextSample {
		return
	}
	members := d.State().Nodes()
	limit := detectionTime(d.Options.Gossip.Scaled(d.Settings.NodeTimeout, membership.DefaultNodeTimeout), len(members))
	from, isFirst := d.sampledAt, d.nextSample == 0
	d.sampledAt = now
	d.nextSample = now + limit/detectionSamples
	probes := d.BootDurable() && !d.Driver.Stopping()
	if isFirst || !probes || d.Run.Oracle.Stalls(d.Name, from, now) {
		clear(d.silent)
		return
	}
	for _, member := range members {
		if d.silentFor(member.ID, from) <= limit {
			continue
		}
		d.Run.Oracle.Record(spec.Detection, "")
		if health := d.Health(member.ID); health != topology.Failed {
			d.Failf("failure detection", "sees %s as %v, although it has been unreachable for over %v",
				d.Run.NameOf(member.ID), health, limit)
		}
	}
}

// silentFor updates a member's silence with the time since the last sample, and returns its length.
func (d *detector) silentFor(id topology.NodeID, lastSample time.Duration) time.Duration {
	if id == d.ID() || !d.unreachable(id, lastSample) {
		delete(d.silent, id)
		return 0
	}
	s, known := d.silent[id]
	if !known || s.incarnation != d.Incarnation(id) {
		s = silence{d.Host.Now(), d.Incarnation(id)}
		d.silent[id] = s
	}
	return d.Host.Now() - s.since
}

// unreachable reports whether no probe of a member, direct or indirect, can have succeeded since a
// time.
func (d *detector) unreachable(id topology.NodeID, since time.Duration) bool {
	// Run.Latest would miss a wiped node, which runs under a new ID.
	at := slices.IndexFunc(d.Run.Nodes, func(n *facts.Node) bool { return n != nil && n.ID() == id })
	if at < 0 { // it has never started, or was destroyed
		return true
	}
	peer := d.Run.Nodes[at]
	switch {
	case (!peer.Host.Up() || peer.Host.Paused()) && peer.SteppedAt < since:
		return true
	case d.Run.PartlyHealed: // the oracle does not know which links have healed
		return false
	}
	names := make([]string, len(d.Run.Hosts))
	for i, host := range d.Run.Hosts {
		names[i] = host.Name()
	}
	return d.Run.Oracle.Separates(spec.Case{Node: d.Name, Peer: peer.Name, From: since, To: d.Run.Now()}, names)
}
