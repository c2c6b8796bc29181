package scenarios

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// Most swarm runs are dense: they are short, have few keys and operations, and shorten every
// timeout, fault and pause by the same factor. They have many times the failovers and migrations
// per CPU second. The other runs keep the timeouts of production, and have more keys and clients.
const (
	denseShare  = 860_000 // parts per million
	denseSpeed  = 5
	denseLength = 7 * time.Second
	longLength  = 24 * time.Second
)

// drawLength draws whether the run is dense, and sets its duration unless the user has.
func (s *builder) drawLength() {
	length := longLength
	if drawsDense(s.options.Seed) {
		s.speed, length = denseSpeed, denseLength
		if s.focus = drawFocus(s.options.Seed); s.focus != unfocused {
			length = focusedLength
		}
		if s.focus == onRestarts && s.drawsRemovals() && random.Derive(s.options.Seed, "orphan").Chance(500_000) {
			length = denseLength // see forgetOrphan
		}
	}
	s.options.Duration = cmp.Or(s.options.Duration, length)
	s.config.Chaos = s.options.Duration
}

func drawsDense(seed uint64) bool { return random.Derive(seed, "dense").Chance(denseShare) }

func (s *builder) dense() bool { return s.speed > 1 }

// compress turns the settings, clients and workload that were drawn into those of a dense run.
func (s *builder) compress() {
	config, source := &s.config, random.Derive(s.options.Seed, "compressed")
	config.Lease = s.scale(source.Duration(750*time.Millisecond, 1500*time.Millisecond)).Round(time.Millisecond)
	config.NodeTimeout, config.ElectionTimeout = s.scale(6*time.Second), s.scale(1500*time.Millisecond)
	// failover does not depend on gossip, which would cost a tenth of the time
	if s.focus == unfocused || s.focus == onRestarts {
		config.Gossip = config.Gossip.Scaled(1, int64(s.speed))
		config.Upgrade.ProbeInterval = s.scale(config.Upgrade.ProbeInterval)
	}
	config.ExpiryInterval = s.scale(config.ExpiryInterval)
	config.HastyProposals = random.Derive(s.options.Seed, "hasty").Chance(600_000)
	// With full coverage, one shard's outage would keep clients away from the others.
	config.FullCoverage = config.FullCoverage && source.Chance(300_000)
	for i := range config.Nodes {
		config.Nodes[i].DiskLatency = min(config.Nodes[i].DiskLatency, 20*time.Millisecond)
	}
	if source.Chance(300_000) {
		config.Heirs = source.IntN(200_000)
	}
	if source.Chance(200_000) {
		config.Hesitations = source.IntN(300_000)
	}
	config.Clients = config.Clients[:min(len(config.Clients), 3+source.IntN(4))]
	for i := range config.Clients {
		// These find a new primary while the others still wait at the old one.
		if source.Chance(600_000) {
			config.Clients[i].Timeout = source.Duration(config.Lease/2, 4*config.Lease).Round(time.Millisecond)
		}
	}
	w := &s.workload
	w.Strings, w.Counters, w.Tags = min(w.Strings, 1+source.IntN(4)), min(w.Counters, 2), min(w.Tags, 2)
	if !w.Cache {
		w.Crowd, w.Weights[cluster.FamilyCrowd] = min(w.Crowd, 10+w.Crowd/10), min(w.Weights[cluster.FamilyCrowd], 60)
	}
	w.Burst = min(w.Burst, 20)
	w.Pause = time.Duration(len(config.Clients)) * source.Duration(4*time.Millisecond, 12*time.Millisecond)
	if source.Chance(300_000) {
		w.Readers = 1
	}
	if s.focus != unfocused {
		s.concentrate()
	}
}

// denseFaults returns the swarm's mix for a dense run. The faults that cause failovers are in most
// runs, and the others in fewer.
func (s *builder) denseFaults() sim.FaultMix {
	mix := slices.Clone(swarmFaults)
	for i := range mix {
		class := &mix[i]
		class.Every, class.Shortest, class.Longest = s.scale(class.Every), s.scale(class.Shortest), s.scale(class.Longest)
		if s.focus != unfocused { // most of its faults are aimed
			class.Every *= 2
		}
		if s.focus == onRestarts { // its episodes need a majority of the voters
			class.Every *= 3
		}
		switch class.Kind {
		case sim.FaultCrash, sim.FaultPartition:
			class.On, class.Longest = 900_000, s.scale(6*time.Second)
		case sim.FaultPoint, sim.FaultKill:
		case sim.FaultReset: // it loses the messages in flight, and stops nothing
			class.Every /= 4
		case sim.FaultDiskFull, sim.FaultDiskWriteError, sim.FaultDiskSyncError, sim.FaultDiskSlow:
			class.On = class.On/2 + onlyIf(s.focus == onDataLog, class.On)
		case sim.FaultDelay, sim.FaultSlow:
			class.On, class.Most = class.On/2, class.Most/int64(s.speed)
		default:
			class.On /= 2
		}
	}
	return mix
}

// drawDenseFaults draws faults of the nodes alone. Most network faults spare the clients' links, so
// that clients can tell what a node serves while it is cut off.
func (s *builder) drawDenseFaults() {
	source, nodes := random.Derive(s.options.Seed, "dense faults"), s.config.NodeNames()
	if s.focus == onQuiet && len(s.options.Faults) == 0 {
		return
	}
	// Without a limit, many runs would hardly ever serve.
	most := oneOf(source, 1, 1, 2, 3, 100)
	s.drawFaults(s.denseFaults(), sim.FaultTargets{
		Hosts: nodes, From: s.scale(2 * time.Second), Until: s.options.Duration, Recovery: s.config.Lease,
		Allow: func(f sim.Fault, overlapping []sim.Fault) bool {
			others := slices.DeleteFunc(slices.Clone(overlapping), func(other sim.Fault) bool { return !isOutage(other) })
			return s.allows(f, overlapping) && (!isOutage(f) || len(others) < most)
		},
	})
	for i := range s.plan.Faults {
		if f := &s.plan.Faults[i]; f.Kind.Network() && len(f.Peers) == 0 && source.Chance(750_000) {
			f.Peers = without(nodes, f.Hosts)
		}
	}
}

// isOutage reports whether a fault makes nodes unreachable.
func isOutage(f sim.Fault) bool {
	return f.Kind.Down() || slices.Contains([]sim.FaultKind{
		sim.FaultPartition, sim.FaultPartitionOneWay, sim.FaultClog, sim.FaultPause, sim.FaultBusy, sim.FaultSuspend,
	}, f.Kind)
}
