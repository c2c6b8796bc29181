package detection

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
)

const (
	// healTime is the virtual time after the last anomaly within which all members must see each
	// other as alive.
	healTime = 5 * time.Minute
	// healStep is the interval at which that is checked.
	healStep = 250 * time.Millisecond
)

// variant is a failure detector under test.
type variant struct {
	gossip.Variant
	config gossip.Config
	// build creates a member's detector.
	build func(config gossip.Config, index int, ids []wire.NodeID, source *random.Stream) detector
}

// newVariant returns one of the paper's variants with its parameters.
func newVariant(v gossip.Variant) variant {
	return variant{Variant: v, config: gossip.DefaultConfig().With(v), build: buildMachine}
}

func buildMachine(config gossip.Config, index int, ids []wire.NodeID, source *random.Stream) detector {
	machine := gossip.New(config, ids[index], 1<<32, source) // a node's first boot
	machine.SetMembers(0, ids)
	return machine
}

// trial is one world, which runs one variant on one cell.
type trial struct {
	cell
	variant variant
	world   *sim.World
	ids     []wire.NodeID
	members []*member
	// isAnomalous marks the members that have anomalies, and healthy counts the others.
	isAnomalous []bool
	healthy     int

	// detected and known mark the anomalous members that some healthy member, and all of them at
	// once, have declared dead.
	detected, known []bool
	// believers counts the healthy members that currently consider each member dead.
	believers []int
	believes  []bool // n×n: element i·n+j is set if i considers j dead

	measured measurement
}

// measurement is the result of a trial.
type measurement struct {
	falsePositives int64 // declarations, by any member, that a healthy one is dead
	atHealthy      int64 // those made by a healthy member: FP-
	messages       int64 // sent between the start of the first anomaly and the end of the last
	bytes          int64 // size of those messages, with envelopes
	// first and full hold, for each anomalous member that was detected, the latency until the first
	// and the last healthy member declared it dead.
	first, full []time.Duration
	healed      time.Duration // from the end of the last anomaly until all see each other alive
}

// newTrial creates the world for a variant and a cell.
func newTrial(c cell, v variant, watch Watch) *trial {
	t := &trial{
		cell: c, variant: v, members: make([]*member, c.members), isAnomalous: make([]bool, c.members),
		healthy: c.members - c.anomalous, detected: make([]bool, c.members), known: make([]bool, c.members),
		believers: make([]int, c.members), believes: make([]bool, c.members*c.members),
		world: sim.New(sim.Config{Seed: c.seed, Trace: watch.Trace, Journal: watch.Journal, Window: -1}),
	}
	for i := range c.members {
		t.ids = append(t.ids, memberID(i))
	}
	for i := range c.members {
		t.world.AddHost(memberName(i), memberProgram{t, i}, sim.HostOptions{Address: memberAddress(i).Addr()})
	}
	order, source := deck{}, t.world.Random("anomalous")
	for range c.anomalous {
		t.isAnomalous[order.draw(source, c.members)] = true
	}
	t.world.Tracef("%v, %v", v.Variant, c)
	return t
}

// run runs the experiment and then waits for the group to heal.
func (t *trial) run(progress func(time.Duration)) measurement {
	if t.experiment == silence {
		t.runTo(quiesce+detectionBound(t.cell.members), progress)
		t.checkComplete()
	}
	t.runTo(t.end(), progress)
	for t.unhealed() != "" && t.world.Failure() == nil {
		if t.world.Now() >= t.end()+healTime {
			t.violated("%v after the last anomaly %s", healTime, t.unhealed())
			break
		}
		t.runTo(t.world.Now()+healStep, progress)
	}
	t.measured.healed = t.world.Now() - t.end()
	for _, m := range t.members {
		if m != nil {
			m.check()
		}
	}
	return t.measured
}

// runTo runs until the given time, reporting progress every virtual second.
func (t *trial) runTo(until time.Duration, progress func(time.Duration)) {
	for t.world.Now() < until && t.world.Failure() == nil {
		t.world.Run(min(t.world.Now()+time.Second, until))
		if progress != nil {
			progress(t.world.Now())
		}
	}
}

// sent counts a message.
func (t *trial) sent(bytes int) {
	if now := t.world.Now(); now >= quiesce && now < t.end() {
		t.measured.messages++
		t.measured.bytes += int64(bytes)
	}
}

// changed records a change in one member's view of another.
func (t *trial) changed(at int, c *gossip.Change) {
	if c.Kind != gossip.HealthChanged {
		return
	}
	about := memberIndex(c.Node)
	dead := c.Health == gossip.Dead
	switch {
	case t.isAnomalous[about] && !t.isAnomalous[at]:
		t.recordBelief(at, about, dead)
	case dead && !t.isAnomalous[about]:
		t.measured.falsePositives++
		if !t.isAnomalous[at] {
			t.measured.atHealthy++
		}
	}
}

// recordBelief counts the healthy members that consider an anomalous one dead. That counts as a
// detection only while the anomaly lasts.
func (t *trial) recordBelief(at, about int, dead bool) {
	believes := &t.believes[at*t.cell.members+about]
	if *believes == dead {
		return
	}
	*believes = dead
	if !dead {
		t.believers[about]--
		return
	}
	t.believers[about]++
	now := t.world.Now()
	if t.experiment.repeats() || now > t.end() {
		return
	}
	if !t.detected[about] {
		t.detected[about] = true
		t.measured.first = append(t.measured.first, now-quiesce)
	}
	if !t.known[about] && t.believers[about] == t.healthy {
		t.known[about] = true
		t.measured.full = append(t.measured.full, now-quiesce)
	}
}

// violated fails the trial. The text is part of its hash.
func (t *trial) violated(format string, args ...any) {
	t.world.Fail(sim.Violation, "detection", fmt.Sprintf(format, args...))
}
