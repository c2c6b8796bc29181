package scenarios

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// scale runs a large cluster without faults. It measures how long a configuration change takes to
// reach all nodes, and each node's bus traffic both while idle and during changes.
var scale = Scenario{
	Name:    "scale",
	Summary: "a large cluster: propagation time of changes, and bus traffic per node (--nodes 1000 takes a minute)",
	Run:     runScale,
}

const (
	scaleNodes   = 200
	scaleChanges = 5
	// scaleStart is the time that nodes need to discover each other after all starting at once,
	// which no real cluster does. The traffic in that period is reported but not checked.
	scaleStart = 20 * time.Second
	// The run fails unless every change reaches every node within scaleLimit, and each node's
	// traffic, sent plus received, is below scaleBytes per second.
	scaleLimit = 3 * time.Second
	scaleBytes = 50_000
)

func runScale(options Options) (*Outcome, error) {
	c, s, err := measureScale(options)
	if err != nil {
		return nil, err
	}
	if most := max(s.quiet.worst(), s.busy.worst()); s.slowest > scaleLimit || most > scaleBytes {
		c.World.Fail(sim.Violation, "scale", fmt.Sprintf("a change took %v to be known to all, and a node has %d bytes of traffic a second", s.slowest, most))
	}
	return &Outcome{Report: c.World.Report("scale"), Findings: []string{
		fmt.Sprintf("a change is known to all nodes after %v on average, %v at most (%d changes)",
			s.mean.Round(time.Millisecond), s.slowest.Round(time.Millisecond), scaleChanges),
		"bus traffic, sent and received, in bytes per second:",
		"    while all nodes start at once: " + s.start.String(),
		"    while idle:                    " + s.quiet.String(),
		fmt.Sprintf("    with a change every %-11v %s", s.gap.String()+":", s.busy.String()),
	}}, nil
}

// scaling holds the scenario's measurements.
type scaling struct {
	// slowest and mean are the times from a command until all nodes know its change.
	slowest, mean time.Duration
	// gap is the time between two changes.
	gap                time.Duration
	start, quiet, busy *meter
}

// measureScale runs the cluster and takes the measurements.
func measureScale(options Options) (*cluster.Cluster, scaling, error) {
	options.Nodes = cmp.Or(options.Nodes, scaleNodes)
	options.Duration = cmp.Or(options.Duration, 2*scaleStart+5*time.Second)
	if len(options.Faults) > 0 {
		return nil, scaling{}, errors.New("this scenario has no faults to switch")
	}
	config := cluster.DefaultConfig(options.Seed, options.Nodes, 0)
	config.Watch, config.Operators, config.Described = options.Watch, 1, true
	config.Chaos = options.Duration
	begin := options.Duration * 2 / 3
	s := scaling{gap: (options.Duration - begin) / scaleChanges}
	c, err := cluster.New(config, changesFrom(begin, s.gap, options))
	if err != nil {
		return nil, scaling{}, err
	}
	defer c.End()
	s.start = measure(c, min(scaleStart, begin))
	s.quiet = measure(c, begin)
	s.busy = newMeter(c)
	for i := range scaleChanges {
		at, version, from := begin+time.Duration(i)*s.gap, c.HighestVersion()+1, 0
		if !s.busy.run(at+s.gap, func() bool { return !c.Outdated(version, &from) }) {
			c.World.Fail(sim.Stalled, "propagation", fmt.Sprintf("%v after a change not all nodes know of it", s.gap))
			break
		}
		took := c.World.Now() - at
		s.slowest, s.mean = max(s.slowest, took), s.mean+took/scaleChanges
		s.busy.run(at+s.gap, nil)
	}
	return c, s, nil
}

// changesFrom returns the configuration changes. Each goes to a different node, because BUMPEPOCH
// does nothing on the node that has the highest epoch.
func changesFrom(begin, gap time.Duration, options Options) (plan sim.Plan) {
	first := random.Derive(options.Seed, "scenario/scale").IntN(options.Nodes)
	for i := range scaleChanges {
		plan.Inputs = append(plan.Inputs, sim.Input{
			At: begin + time.Duration(i)*gap, Host: "operator-1",
			Args: []string{fmt.Sprintf("node-%d", 1+(first+i*7)%options.Nodes), "CLUSTER", "BUMPEPOCH"},
		})
	}
	return plan
}

// meter measures the nodes' bus traffic, sent plus received, second by second.
type meter struct {
	cluster *cluster.Cluster
	// total holds each node's bytes so far, and peak the most bytes of one node in one second.
	total         []int64
	peak, seconds int64
	// before holds each node's byte count at the start of the current second, which ends at end.
	before []int64
	end    time.Duration
}

func newMeter(c *cluster.Cluster) *meter {
	m := &meter{cluster: c, total: make([]int64, len(c.Config.Nodes))}
	m.begin()
	return m
}

// measure runs a cluster until the given time and returns its traffic.
func measure(c *cluster.Cluster, until time.Duration) *meter {
	m := newMeter(c)
	m.run(until, nil)
	return m
}

// begin starts a new second.
func (m *meter) begin() { m.before, m.end = m.cluster.BusBytes(), m.cluster.World.Now()+time.Second }

// run runs the cluster until the given time or until met is true, and reports whether it is.
func (m *meter) run(until time.Duration, met func() bool) bool {
	for world := m.cluster.World; !world.Ended(); {
		if world.RunUntil(min(until, m.end), met) {
			return true
		}
		if world.Now() >= m.end {
			m.measure()
		}
		if world.Now() >= until {
			return false
		}
	}
	return false
}

// measure records the second that has ended.
func (m *meter) measure() {
	before := m.before
	m.begin()
	m.seconds++
	for i, now := range m.before {
		m.total[i] += now - before[i]
		m.peak = max(m.peak, now-before[i])
	}
}

// mean returns the bytes per second of the average node.
func (m *meter) mean() int64 {
	sum := int64(0)
	for _, bytes := range m.total {
		sum += bytes
	}
	return sum / max(m.seconds*int64(len(m.total)), 1)
}

// worst returns the bytes per second of the busiest node.
func (m *meter) worst() int64 { return slices.Max(m.total) / max(m.seconds, 1) }

func (m *meter) String() string {
	return fmt.Sprintf("%d per node, %d on the busiest node, %d in the busiest second", m.mean(), m.worst(), m.peak)
}
