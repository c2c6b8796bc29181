package scenarios

import (
	"slices"

	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
)

// drawAbsences gives some runs a backlog of a few writes, and takes members of their shards away
// for many leases. A member that returns then catches up from its primary's data log, or gets a
// full sync if a rewrite has released that part. Most of those full syncs are slow, so that they
// are interrupted.
func (s *builder) drawAbsences() {
	source, nodes := random.Derive(s.options.Seed, "absences"), s.config.NodeNames()
	if !source.Chance(300_000) || s.focus == onQuiet {
		return
	}
	s.config.Backlog = 1 << source.IntN(12)
	if source.Chance(700_000) && !s.switchedOff(sim.FaultPoint) {
		s.fault(sim.Fault{
			At: s.options.Duration / 6, For: s.options.Duration * 5 / 6, Kind: sim.FaultPoint, Hosts: nodes,
			Point: points.SlowFullSync.String(), Amount: random.Million,
		})
	}
	// It may not hold two copies.
	if keepsLog(s.config.AppendFsync) && s.config.DiskSize == 0 && source.Chance(250_000) {
		s.config.DiskSize = 4 << 10 << source.IntN(4)
		s.config.LogSegment = s.config.DiskSize / 64
	}
	for range 1 + source.IntN(2) {
		f := sim.Fault{
			At:    source.Duration(0, s.options.Duration/2),
			For:   source.Duration(s.options.Duration/6, s.options.Duration/2),
			Kind:  oneOf(source, sim.FaultKill, sim.FaultCrash, sim.FaultPartition),
			Hosts: []string{nodes[1+source.IntN(len(nodes)-1)]},
		}
		overlapping := slices.DeleteFunc(slices.Clone(s.plan.Faults), func(other sim.Fault) bool {
			return other.At > f.At+f.For || f.At > other.At+other.For
		})
		if s.allows(f, overlapping) {
			s.fault(f)
		}
	}
}
