package scenarios

import (
	"time"
)

// swarm draws everything from the seed: the kind of run, the cluster's size, settings, clocks and
// disks, the kinds and frequency of faults, and the workload. Each seed disables many features, so
// that rare behaviour is not drowned out by the rest (Groce et al., "Swarm testing", ISSTA 2012).
var swarm = clusterScenario("swarm", "draws its own mix of cluster, faults and operations from the seed", shape{}, drawSwarm)

func drawSwarm(e *episode) {
	options, side := e.options, drawSide(e.builder)
	become := func(name string, initial shape, draw episodeFunc) {
		*e.builder = *newBuilder(name, options, initial)
		draw(e.firstEpisode())
	}
	// Only a mix can follow the user's choice of a size or a fault.
	unchosen := options.Nodes == 0 && options.Duration == 0 && len(options.Faults) == 0
	// No other run loses nodes for good. Lifetimes replace some long runs that allow losses.
	longAndRisky := !drawsDense(e.builder) && side == outside
	switch {
	case unchosen && longAndRisky && e.stream("lifetime").Chance(400_000):
		become("lifetime", shape{clients: 2, duration: shortLifetime}, drawLifetime)
	case unchosen && e.stream("drill").Chance(140_000):
		become("drills", shape{clients: 2}, drawDrill)
	case unchosen && e.stream("trial").Chance(450_000):
		become("trials", shape{clients: 3}, drawTrial)
	default:
		mixOf(mix{operated: true, anyLength: true, probed: true, side: side})(e)
	}
}

// A mix draws a run in which faults, operators and clients act independently of each other. The
// files mix_*.go have its cluster, its faults and the weights of its episodes.
//
// Most mixes are dense: they are short, have few keys and operations, and shorten every timeout,
// fault and pause by the same factor. They have many times the failovers and migrations per CPU
// second. The others keep the timeouts of production, and have more keys and clients.
type mix struct {
	*builder
	// operated allows operators, which change the configuration.
	operated bool
	// anyLength lets the seed choose dense, the focus and the duration.
	anyLength bool
	// probed lets the run end with the check of Config.HoldFaults.
	probed bool
	dense  bool
	focus  focus
	side   side
	// always names an episode that every run has, if its cluster allows it.
	always string
	// clients is the number of clients, or 0 to draw it.
	clients int
}

const (
	denseSpeed    = 5
	focusedLength = 5 * time.Second
	denseLength   = 7 * time.Second
	longLength    = 24 * time.Second
)

func drawsDense(s *builder) bool { return s.stream("dense").Chance(860_000) }

// mixOf returns the episode that draws a whole mix.
func mixOf(choices mix) episodeFunc {
	return func(e *episode) {
		m := choices
		m.builder = e.builder
		m.draw()
	}
}

func (m *mix) draw() {
	m.config.DropBacklog = m.operated
	m.keepsPromise = m.side == inside
	if m.anyLength {
		m.drawLength()
	}
	if m.dense {
		m.speed = denseSpeed
	} else if m.operated {
		m.operated = m.stream("changes").Chance(950_000)
	}
	m.drawSettings()
	m.drawNodes()
	m.drawReplicas()
	m.drawStandalone()
	m.drawClients()
	m.drawWorkload()
	if m.dense {
		compress(m.builder, m.focus)
		m.concentrate()
	}
	m.removesNodes = m.operated && m.replicated() && m.drawsRemovals()
	m.drawReplicationSettings()
	m.drawStates()
	m.drawOperatorEpisodes()
	m.adaptToStandalone()
	m.drawComposed()
	m.boundCosts()
	m.drawFaultMix()
	m.drawOtherEpisodes()
}

// drawLength draws whether the run is dense, and its focus. It sets the duration unless the user
// has.
func (m *mix) drawLength() {
	if m.dense = drawsDense(m.builder); !m.dense {
		m.limitTo(longLength)
		return
	}
	m.focus = drawFocus(m.stream("focus"))
	// forgetOrphan needs more time than a focus has.
	awaitsOrphan := m.focus == onRestarts && m.drawsRemovals() && m.stream("orphan").Chance(500_000)
	if m.focus == unfocused || awaitsOrphan {
		m.limitTo(denseLength)
	}
	m.limitTo(focusedLength)
}

func (m *mix) drawsRemovals() bool {
	return m.stream("removals").Chance(200_000 + onlyIf(m.focus == onRestarts, 200_000))
}

// A side says whether a run is meant to be lossless, which is inside the promise of no loss.
type side uint8

const (
	eitherSide side = iota
	inside
	outside
)

func drawSide(s *builder) side {
	if s.stream("main promise").Chance(540_000) {
		return inside
	}
	return outside
}

// risky adapts the share of runs that have something that can lose data. The runs outside the main
// promise make up for those inside.
func (m *mix) risky(share int) int {
	switch m.side {
	case inside:
		return 0
	case outside:
		return min(2*share, max(share, 800_000))
	}
	return share
}
