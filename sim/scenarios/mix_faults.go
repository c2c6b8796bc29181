package scenarios

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
)

// swarmFaults holds the faults that every cluster must tolerate, and the nodes' buggify points.
var swarmFaults = append(sim.DefaultFaultMix(), addressChanges, slowSteps, suspensions, smallMTUs, sim.PointClass(marks.PointNames()...))

// slowSteps are steps that outlast the lease, the grace, and sometimes the node timeout.
var slowSteps = sim.FaultClass{
	Kind: sim.FaultBusy, On: 400_000, Every: 10 * time.Second, Shortest: 100 * time.Millisecond, Longest: 8 * time.Second,
}

// suspensions stop a machine together with its monotonic clock.
var suspensions = sim.FaultClass{
	Kind: sim.FaultSuspend, On: 300_000, Every: 15 * time.Second, Shortest: 100 * time.Millisecond, Longest: 8 * time.Second,
}

// smallMTUs stop the streams that carry large messages, while small ones and most datagrams pass.
var smallMTUs = sim.FaultClass{
	Kind: sim.FaultMTU, On: 100_000, Every: 15 * time.Second, Shortest: time.Second, Longest: 8 * time.Second, Least: 500, Most: 1500,
}

// drawFaultMix draws the faults that strike at random times.
func (m *mix) drawFaultMix() {
	if m.dense {
		m.drawDenseFaults()
		return
	}
	hosts := append(m.config.NodeNames(), m.config.ClientNames()...)
	m.drawFaults(swarmFaults, sim.FaultTargets{Hosts: hosts, From: time.Second, Until: m.options.Duration, Allow: m.allows})
}

// allows reports whether the cluster must tolerate a fault. Node 1 keeps its address, so that the
// others can find each other. A node notices a suspension from its wall clock, so that clock must
// not jump at the same time.
func (m *mix) allows(f sim.Fault, overlapping []sim.Fault) bool {
	if slices.ContainsFunc(overlapping, func(other sim.Fault) bool {
		kinds := []sim.FaultKind{f.Kind, other.Kind}
		return slices.Contains(kinds, sim.FaultSuspend) && slices.Contains(kinds, sim.FaultWallJump)
	}) {
		return false
	}
	// overlapping lacks the jumps of skewClocks
	if f.Kind == sim.FaultSuspend && slices.ContainsFunc(m.plan.Faults, func(jump sim.Fault) bool {
		overlaps := jump.At <= f.At+f.For && f.At <= jump.At+jump.For
		return jump.Kind == sim.FaultWallJump && overlaps && slices.Contains(f.Hosts, jump.Hosts[0])
	}) {
		return false
	}
	return m.config.Tolerates(f) && (f.Kind != sim.FaultMove || !slices.Contains(f.Hosts, m.config.NodeNames()[0]))
}

// denseFaults returns the swarm's mix for a dense run. The faults that cause failovers are in most
// runs, and the others in fewer.
func (m *mix) denseFaults() sim.FaultMix {
	mix := slices.Clone(swarmFaults)
	for i := range mix {
		class := &mix[i]
		class.Every, class.Shortest, class.Longest = m.scale(class.Every), m.scale(class.Shortest), m.scale(class.Longest)
		if m.focus != unfocused { // most of its faults are aimed
			class.Every *= 2
		}
		if m.focus == onRestarts { // its episodes need a majority of the voters
			class.Every *= 3
		}
		switch class.Kind {
		case sim.FaultCrash, sim.FaultPartition:
			class.On, class.Longest = 900_000, m.scale(6*time.Second)
		case sim.FaultPoint, sim.FaultKill:
		case sim.FaultReset: // it loses the messages in flight, and stops nothing
			class.Every /= 4
		case sim.FaultDiskFull, sim.FaultDiskWriteError, sim.FaultDiskSyncError, sim.FaultDiskSlow:
			class.On = class.On/2 + onlyIf(m.focus == onDataLog, class.On)
		case sim.FaultDelay, sim.FaultSlow:
			class.On, class.Most = class.On/2, class.Most/int64(m.speed)
		default:
			class.On /= 2
		}
	}
	return mix
}

// drawDenseFaults draws faults of the nodes alone. Most network faults spare the clients' links, so
// that clients can tell what a node serves while it is cut off.
func (m *mix) drawDenseFaults() {
	source, nodes := m.stream("dense faults"), m.config.NodeNames()
	if m.focus == onQuiet && len(m.options.Faults) == 0 {
		return
	}
	// Without a limit, many runs would hardly ever serve.
	most := oneOf(source, 1, 1, 2, 3, 100)
	m.drawFaults(m.denseFaults(), sim.FaultTargets{
		Hosts: nodes, From: m.scale(2 * time.Second), Until: m.options.Duration, Recovery: m.config.Lease,
		Allow: func(f sim.Fault, overlapping []sim.Fault) bool {
			others := slices.DeleteFunc(slices.Clone(overlapping), func(other sim.Fault) bool { return !isOutage(other) })
			return m.allows(f, overlapping) && (!isOutage(f) || len(others) < most)
		},
	})
	m.spareClients(source, 750_000)
}

// isOutage reports whether a fault makes nodes unreachable.
func isOutage(f sim.Fault) bool {
	return f.Kind.Down() || slices.Contains([]sim.FaultKind{
		sim.FaultPartition, sim.FaultPartitionOneWay, sim.FaultClog, sim.FaultPause, sim.FaultBusy, sim.FaultSuspend,
	}, f.Kind)
}
