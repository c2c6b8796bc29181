package detection

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/random"
)

// The parameters of the experiments: Lifeguard, section V.
var (
	anomalousCounts = []int{1, 4, 8, 12, 16, 20, 24, 28, 32} // C, of publishedMembers
	anomalyLengths  = milliseconds(128, 512, 2048, 8192, 16384, 32768)
	anomalyGaps     = milliseconds(1, 4, 16, 64, 256, 1024, 4096, 16384)
	// Shorter anomalies end before a suspicion times out, so they are never detected.
	detectableLengths = milliseconds(16384, 32768)
)

const (
	quiesce        = 15 * time.Second  // from the members' boot to the first anomaly
	experimentTime = 120 * time.Second // from there to the end of the experiment

	// In the contrast experiment, suspicions time out within each anomaly, and the gaps are too
	// short for a refutation to spread.
	contrastLength = 16384 * time.Millisecond
	contrastGap    = 4 * time.Millisecond
)

func milliseconds(values ...int) []time.Duration {
	durations := make([]time.Duration, len(values))
	for i, value := range values {
		durations[i] = time.Duration(value) * time.Millisecond
	}
	return durations
}

// experiment is the pattern of anomalies in a cell.
type experiment uint8

const (
	interval  experiment = iota // from the paper: repeated for experimentTime
	threshold                   // from the paper: once
	silence                     // once, for longer than detectionBound, to check completeness
	contrast                    // repeated, with parameters that guarantee false positives in SWIM
	experiments
)

var experimentNames = [experiments]string{"Interval", "Threshold", "silence", "contrast"}

func (e experiment) String() string { return experimentNames[e] }

// repeats reports whether there is more than one anomaly.
func (e experiment) repeats() bool { return e == interval || e == contrast }

// cell is one point in the parameter space. Every variant runs on the same cells with the same
// seeds.
type cell struct {
	experiment experiment
	seed       uint64
	members    int           // n
	anomalous  int           // C: number of anomalous members
	length     time.Duration // D: duration of an anomaly
	gap        time.Duration // I: time between anomalies, if they repeat
}

func (c cell) String() string {
	text := fmt.Sprintf("%v experiment, n=%d C=%d D=%v", c.experiment, c.members, c.anomalous, c.length)
	if c.experiment.repeats() {
		text += fmt.Sprintf(" I=%v", c.gap)
	}
	return fmt.Sprintf("%s, seed %d", text, c.seed)
}

// anomalies returns the number of anomalies. Repeating ones continue for experimentTime.
func (c cell) anomalies() int {
	if !c.experiment.repeats() {
		return 1
	}
	period := c.length + c.gap
	return int((experimentTime + period - 1) / period)
}

// end returns the time at which the last anomaly ends.
func (c cell) end() time.Duration {
	return quiesce + time.Duration(c.anomalies()-1)*(c.length+c.gap) + c.length
}

// anomalyAt returns the end of the anomaly that is in progress at now, or 0.
func (c cell) anomalyAt(now time.Duration) (until time.Duration) {
	if now < quiesce || now >= c.end() {
		return 0
	}
	begin := now - (now-quiesce)%(c.length+c.gap)
	if now >= begin+c.length {
		return 0
	}
	return begin + c.length
}

// drawCells draws the given number of Interval cells, half as many Threshold cells, and a few cells
// for the checks.
func drawCells(seed uint64, members, intervals int) []cell {
	scaled := func(count int) int { return max(count*members/publishedMembers, 1) }
	var cells []cell
	add := func(e experiment, count int, draw func(c *cell)) {
		source := random.Derive(seed, "detection/"+e.String())
		for range count {
			c := cell{experiment: e, seed: source.Uint64(), members: members}
			draw(&c)
			cells = append(cells, c)
		}
	}
	source := random.Derive(seed, "detection")
	var counts, lengths deck
	add(silence, 1+intervals/36, func(c *cell) {
		c.anomalous, c.length = scaled(anomalousCounts[counts.draw(source, len(anomalousCounts))]), detectionBound(members)+time.Second
	})
	// Small groups are noisier, so they get more runs.
	add(contrast, max(publishedMembers/members, 1), func(c *cell) {
		c.anomalous, c.length, c.gap = members/4, contrastLength, contrastGap
	})
	add(threshold, (intervals+1)/2, func(c *cell) {
		c.anomalous = scaled(anomalousCounts[counts.draw(source, len(anomalousCounts))])
		c.length = detectableLengths[lengths.draw(source, len(detectableLengths))]
	})
	strata := strata{gaps: make([]deck, len(anomalyLengths))}
	add(interval, intervals, func(c *cell) {
		strata.draw(source, c)
		c.anomalous = scaled(c.anomalous)
	})
	return cells
}

// strata draws the parameters of the Interval experiment. Every value occurs equally often, so the
// sample's mean is an unbiased estimate of the mean over all cells. Most false positives come from
// the few cells with long anomalies, many anomalous members and short gaps, so parameters are drawn
// jointly: each length is paired equally often with each third of the member counts and with each
// gap.
type strata struct {
	pairs  deck    // pairs of a length and a third
	counts [3]deck // member counts within each third
	gaps   []deck  // gaps for each length
}

func (s *strata) draw(source *random.Stream, c *cell) {
	third := len(anomalousCounts) / len(s.counts)
	pair := s.pairs.draw(source, len(s.counts)*len(anomalyLengths))
	length, part := pair/len(s.counts), pair%len(s.counts)
	c.length = anomalyLengths[length]
	c.anomalous = anomalousCounts[part*third+s.counts[part].draw(source, third)]
	c.gap = anomalyGaps[s.gaps[length].draw(source, len(anomalyGaps))]
}

// deck draws without replacement, and is reshuffled when it is empty.
type deck struct{ cards []int }

func (d *deck) draw(source *random.Stream, size int) int {
	if len(d.cards) == 0 {
		for i := range size {
			d.cards = append(d.cards, i)
		}
		source.Shuffle(size, func(i, j int) { d.cards[i], d.cards[j] = d.cards[j], d.cards[i] })
	}
	card := d.cards[len(d.cards)-1]
	d.cards = d.cards[:len(d.cards)-1]
	return card
}
