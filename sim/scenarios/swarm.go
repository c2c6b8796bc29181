package scenarios

import (
	"slices"
	"time"
)

// swarm draws everything from the seed: the kind of run, the cluster's size, settings, clocks and
// disks, the kinds and frequency of faults, and the workload. Each seed disables many features, so
// that rare behaviour is not drowned out by the rest (Groce et al., "Swarm testing", ISSTA 2012).
var swarm = clusterScenario("swarm", "draws its own mix of cluster, faults and operations from the seed", shape{}, drawSwarm).scenario()

// A kind is what a run of the swarm is: a mix, or a run of a named scenario.
type kind struct {
	// share is in thousandths of the runs.
	share int
	// scenario is empty for a mix.
	scenario string
	// duration is 0 if the scenario chooses it.
	duration time.Duration
}

// kinds has the kinds of run. Those after the first two lines reach code that a mix rarely or never
// does, and are cut short so that they cost less than one.
var kinds = []kind{
	{299, "", 0}, {15, "one-fault", 0}, {15, "refusals", 0}, {20, "sessions", 0}, {20, "old-copy", 0}, {20, "failed-disk", 0},
	{231, "trials", 0}, {100, "drills", 0}, {15, "lifetime", shortLifetime}, {20, "long-faults", 0}, {40, "unusual-states", 0},

	{12, "meetings", 10 * sec}, {9, "formation", 20 * sec}, {3, "bootstrap", 10 * sec}, {6, "config-race", 15 * sec},
	{3, "returns", 8 * sec}, {3, "moving", 15 * sec}, {15, "rumours", 15 * sec},

	{15, "cache", 6 * sec}, {12, "rewrite-crash", 8 * sec}, {12, "small-disks", 2 * sec}, {6, "long-scripts", 8 * sec},
	{6, "disks", 12 * sec}, {3, "power-loss", 6 * sec},

	{10, "restored-voter", 0}, {10, "lost-member", 0}, {10, "late-messages", 0}, {30, "sick-machine", 0},

	{20, "passing-faults", 0}, {5, "failing-machine", 0},

	{6, "clock-drift", 12 * sec}, {4, "slot-returns", 0}, {5, "recovered", 0},
}

func kindOf(seed uint64) kind {
	var all []kind
	for _, k := range kinds {
		all = append(all, slices.Repeat([]kind{k}, k.share)...)
	}
	return evenly(seed, kindStep, all...)
}

func drawSwarm(e *episode) {
	options, k := e.options, kindOf(e.options.Seed)
	// Only a mix can follow the user's choice of a size or a fault.
	chosen := options.Nodes != 0 || options.Duration != 0 || len(options.Faults) > 0
	if chosen || k.scenario == "" {
		mixOf(mix{operated: true, anyLength: true, probed: true, side: drawSide(e.builder)})(e)
		return
	}
	options.Duration = k.duration
	named := table[slices.IndexFunc(table, func(r recipe) bool { return r.name == k.scenario })]
	*e.builder = *named.drawEpisodes(options)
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
	focusedLength = 5500 * time.Millisecond
	denseLength   = 7 * time.Second
	longLength    = 24 * time.Second
)

// mixOf returns the episode that draws a whole mix.
func mixOf(choices mix) episodeFunc {
	return func(e *episode) {
		m := choices
		m.builder = e.builder
		m.draw()
	}
}

// focusOn returns the episode that draws a dense mix with a focus, and always the named episode.
func focusOn(f focus, always string) episodeFunc {
	return mixOf(mix{operated: true, dense: true, focus: f, always: always})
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
	m.drawSlotMetrics()
	m.drawNotices()
}

// drawLength draws whether the run is dense, and its focus. It sets the duration unless the user
// has.
func (m *mix) drawLength() {
	if m.dense = m.stream("dense").Chance(940_000); !m.dense {
		m.limitTo(longLength)
		return
	}
	m.focus = drawFocus(m.options.Seed)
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
	if s.stream("main promise").Chance(660_000) {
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
