package scenarios

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/fnv"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/sim"
)

// detection reproduces the experiments of the Lifeguard paper. Some members of a group of 128 stall
// in lock-step, and the scenario measures how SWIM, each component of Lifeguard, and full Lifeguard
// react. It runs only the gossip state machines, without nodes, in one world for each variant and
// cell of the sample, and prints its measurements next to the published ones.
//
// # The anomaly
//
// As in the paper, anomalous members all block at the same time, immediately before they send and
// after they receive any message, including on streams; see blocked. sim.FaultPause would not do: a
// paused process starts its probe only after the pause, the probe succeeds, and there are hardly
// any false positives.
//
// The model differs from the paper in three ways. Between two anomalies a member handles its whole
// backlog instantly, whereas a real one needs time to read it. Its buffers are unbounded. And once
// it is blocked in a ping, its suspicions time out only at the end of the anomaly, before it reads
// its inbox, which delays the verdict but does not change it.
//
// # The sample
//
// The paper ran the Interval experiment 4320 times per configuration. Options.Duration is the total
// virtual time of that experiment per variant. One run takes two minutes, so the default of 36
// minutes gives 18 runs, and 144 hours give the paper's number. For every two of those there is one
// run of the Threshold experiment, using the two anomaly lengths that are long enough to be
// detected. A few additional runs serve only the checks and appear in no table.
//
// The sample is stratified (see drawCells), and the tables show averages per run, so that they are
// comparable with the published totals. Options.Nodes may be from 8 to 1000 instead of the paper's
// 128, and the number of anomalous members scales with it.
//
// # The checks
//
//   - Completeness (SWIM, section 3): every healthy member declares a silent member dead within the
//     timeout of a confirmed suspicion, plus allowances for probing and dissemination.
//   - Healing: after the last anomaly, every member sees every other as alive.
//   - Accuracy: Lifeguard has at most a quarter of SWIM's false positives, over the sample and some
//     runs in which SWIM is certain to have many.
//   - The state machines' own invariants hold when sampled, no member rejects a message, and no
//     datagram exceeds 1400 bytes.
var detection = Scenario{
	Name:    "detection",
	Summary: "failure detection only, with slow members: SWIM and Lifeguard compared with published figures",
	Run: func(options Options) (*Outcome, error) {
		var variants []variant
		for _, v := range gossip.Variants {
			variants = append(variants, newVariant(v))
		}
		return detect(options, variants)
	},
}

const (
	minMembers, maxMembers = 8, 1000
	defaultIntervals       = 18
	maxIntervals           = 100_000
)

// detect runs the variants on a sample of cells.
func detect(options Options, variants []variant) (*Outcome, error) {
	members, duration := cmp.Or(options.Nodes, publishedMembers), cmp.Or(options.Duration, defaultIntervals*experimentTime)
	intervals := max(int(min(duration/experimentTime, maxIntervals)), 1)
	if members < minMembers || members > maxMembers {
		return nil, fmt.Errorf("detection needs from %d to %d nodes, not %d", minMembers, maxMembers, members)
	}
	d := &detectionRun{options: options, hash: fnv.New64a()}
	d.outcome.Report = sim.Report{Seed: options.Seed, Scenario: "detection", Verdict: sim.OK, Faults: map[string]int64{}}
	for _, v := range variants {
		d.tallies = append(d.tallies, tally{variant: v.Variant})
	}
	cells := drawCells(options.Seed, members, intervals)
	d.try(cells, variants)
	d.outcome.Hash = fmt.Sprintf("%016x", d.hash.Sum64())
	if d.outcome.Verdict == sim.OK {
		d.compareFalsePositives()
	}
	d.outcome.Setting = describeCells(cells, variants)
	d.outcome.Findings = append(intervalTable(d.tallies, members), thresholdTable(d.tallies, members)...)
	return &d.outcome, nil
}

// detectionRun is the state of one run of the scenario.
type detectionRun struct {
	options Options
	outcome Outcome
	tallies []tally     // by variant
	hash    hash.Hash64 // hash of the worlds' hashes
}

// try runs every variant on every cell, and stops at the first failure.
func (d *detectionRun) try(cells []cell, variants []variant) {
	for _, c := range cells {
		for i, v := range variants {
			var progress func(time.Duration)
			if passed := d.outcome.VirtualTime; d.options.Progress != nil {
				progress = func(virtual time.Duration) { d.options.Progress(passed + virtual) }
			}
			if c.experiment == contrast && v.Variant != gossip.SWIM && v.Variant != gossip.Lifeguard {
				continue // the accuracy check does not use them
			}
			t := newTrial(c, v, d.options.Watch)
			measured := t.run(progress)
			report := t.world.Report("detection")
			_, _ = d.hash.Write(binary.BigEndian.AppendUint64(nil, t.world.Hash())) // never fails
			d.outcome.Events += report.Events
			d.outcome.VirtualTime += report.VirtualTime
			d.outcome.Faults["block"] += int64(c.anomalies())
			if report.Verdict != sim.OK {
				d.outcome.Verdict = report.Verdict
				d.outcome.Detail = fmt.Sprintf("%v, %v\n%s", v.Variant, c, report.Detail)
				return
			}
			d.tallies[i].add(c.experiment, &measured)
		}
	}
}

// compareFalsePositives checks that Lifeguard has far fewer false positives than SWIM. The paper
// reports 1.5% as many.
func (d *detectionRun) compareFalsePositives() {
	var compared [len(gossip.Variants)]int64
	for i := range d.tallies {
		compared[d.tallies[i].variant] = d.tallies[i].compared
	}
	swim, lifeguard := compared[gossip.SWIM], compared[gossip.Lifeguard]
	if lifeguard > swim/4 {
		d.outcome.Verdict = sim.Violation
		d.outcome.Detail = fmt.Sprintf("Lifeguard has %d false positives on the sample, SWIM %d: it must have at most a quarter",
			lifeguard, swim)
	}
}
