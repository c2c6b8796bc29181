package detection

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/fnv"
	"io"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/sim"
)

// Name is the scenario's name.
const Name = "detection"

// Options are those of package scenarios that apply here. A zero field means the default.
type Options struct {
	Seed     uint64
	Nodes    int
	Duration time.Duration
	Watch
}

// Watch has the fields of cluster.Watch that apply to a run of many worlds.
type Watch struct {
	Trace    io.Writer
	Journal  *sim.Journal
	Progress func(virtual time.Duration)
}

// Result is the result of a run. Setting describes the sample, and Findings has the tables.
type Result struct {
	sim.Report
	Setting, Findings []string
}

// Run runs every variant of the protocol. It returns an error if the options are invalid.
func Run(options Options) (*Result, error) {
	var variants []variant
	for _, v := range gossip.Variants {
		variants = append(variants, newVariant(v))
	}
	return detect(options, variants)
}

// OneSilentMember returns a world in which Lifeguard must detect one silent member, for benchmarks.
func OneSilentMember(members int, silence time.Duration) *sim.World {
	silent := cell{experiment: threshold, seed: 1, members: members, anomalous: 1, length: silence}
	return newTrial(silent, newVariant(gossip.Lifeguard), Watch{}).world
}

const (
	minMembers, maxMembers = 8, 1000
	defaultIntervals       = 18
	maxIntervals           = 100_000
)

// detect runs the variants on a sample of cells.
func detect(options Options, variants []variant) (*Result, error) {
	members, duration := cmp.Or(options.Nodes, publishedMembers), cmp.Or(options.Duration, defaultIntervals*experimentTime)
	intervals := max(int(min(duration/experimentTime, maxIntervals)), 1)
	if members < minMembers || members > maxMembers {
		return nil, fmt.Errorf("detection needs from %d to %d nodes, not %d", minMembers, maxMembers, members)
	}
	d := &detectionRun{options: options, hash: fnv.New64a()}
	d.result.Report = sim.Report{Seed: options.Seed, Scenario: Name, Verdict: sim.OK, Faults: map[string]int64{}}
	for _, v := range variants {
		d.tallies = append(d.tallies, tally{variant: v.Variant})
	}
	cells := drawCells(options.Seed, members, intervals)
	d.try(cells, variants)
	d.result.Hash = fmt.Sprintf("%016x", d.hash.Sum64())
	if d.result.Verdict == sim.OK {
		d.compareFalsePositives()
	}
	d.result.Setting = describeCells(cells, variants)
	d.result.Findings = append(intervalTable(d.tallies, members), thresholdTable(d.tallies, members)...)
	return &d.result, nil
}

// detectionRun is the state of one run of the scenario.
type detectionRun struct {
	options Options
	result  Result
	tallies []tally     // by variant
	hash    hash.Hash64 // hash of the worlds' hashes
}

// try runs every variant on every cell, and stops at the first failure.
func (d *detectionRun) try(cells []cell, variants []variant) {
	for _, c := range cells {
		for i, v := range variants {
			var progress func(time.Duration)
			if passed := d.result.VirtualTime; d.options.Progress != nil {
				progress = func(virtual time.Duration) { d.options.Progress(passed + virtual) }
			}
			if c.experiment == contrast && v.Variant != gossip.SWIM && v.Variant != gossip.Lifeguard {
				continue // the accuracy check does not use them
			}
			t := newTrial(c, v, d.options.Watch)
			measured := t.run(progress)
			report := t.world.Report(Name)
			_, _ = d.hash.Write(binary.BigEndian.AppendUint64(nil, t.world.Hash())) // never fails
			d.result.Events += report.Events
			d.result.VirtualTime += report.VirtualTime
			d.result.Faults["block"] += int64(c.anomalies())
			if report.Verdict != sim.OK {
				d.result.Verdict = report.Verdict
				d.result.Detail = fmt.Sprintf("%v, %v\n%s", v.Variant, c, report.Detail)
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
		d.result.Verdict = sim.Violation
		d.result.Detail = fmt.Sprintf("Lifeguard has %d false positives on the sample, SWIM %d: it must have at most a quarter",
			lifeguard, swim)
	}
}
