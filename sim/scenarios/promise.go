package scenarios

import (
	"slices"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// A side says whether a run is meant to lie inside the main promise, where nothing may be lost.
type side uint8

const (
	eitherSide side = iota
	inside
	outside
)

// insideShare is the share of the swarm's runs that are inside, in parts per million.
const insideShare = 540_000

func drawSide(seed uint64) side {
	if random.Derive(seed, "main promise").Chance(insideShare) {
		return inside
	}
	return outside
}

// risky adapts the share of runs that have something that can lose data. The runs outside the main
// promise make up for those inside.
func (s *builder) risky(share int) int {
	switch s.side {
	case inside:
		return 0
	case outside:
		return min(2*share, max(share, 800_000))
	}
	return share
}

// keepPromise removes the inputs that would take a run outside the main promise, if it is meant to
// be inside. The rest of their episodes still happens.
func (s *builder) keepPromise() {
	if s.side != inside {
		return
	}
	s.plan.Inputs = slices.DeleteFunc(s.plan.Inputs, func(in sim.Input) bool { return spec.GivesUpData(in) != "" })
	if s.config.Eviction != "" {
		s.config.Eviction = "noeviction"
	}
}
