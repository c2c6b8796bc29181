package detection

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
)

// tally accumulates the trials of one variant.
type tally struct {
	variant                   gossip.Variant
	intervals                 int64 // number of Interval runs in the sums below
	falsePositives, atHealthy int64
	messages, bytes           int64
	first, full               []time.Duration // of the Threshold experiment
	healed                    []time.Duration // of all experiments
	compared                  int64           // false positives in Interval and contrast runs
}

func (t *tally) add(e experiment, m *measurement) {
	t.healed = append(t.healed, m.healed)
	switch e {
	case contrast:
		t.compared += m.falsePositives
	case interval:
		t.compared += m.falsePositives
		t.intervals++
		t.falsePositives += m.falsePositives
		t.atHealthy += m.atHealthy
		t.messages += m.messages
		t.bytes += m.bytes
	case threshold:
		t.first = append(t.first, m.first...)
		t.full = append(t.full, m.full...)
	}
}

// percentile returns the nearest-rank percentile of sample, or 0 if it is empty. The rank is in
// thousandths, so 500 is the median.
func percentile(sample []time.Duration, thousandths int) time.Duration {
	if len(sample) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(sample))
	rank := (len(sorted)*thousandths + 999) / 1000
	return sorted[max(rank, 1)-1]
}

// average formats total/count with the given number of decimal places.
func average(total, count int64, digits int) string {
	unit := int64(1)
	for range digits {
		unit *= 10
	}
	scaled := (total*unit + count/2) / max(count, 1)
	if digits == 0 {
		return fmt.Sprint(scaled)
	}
	return fmt.Sprintf("%d.%0*d", scaled/unit, digits, scaled%unit)
}

func describeCells(cells []cell, variants []variant) []string {
	counts := [experiments]int{}
	for _, c := range cells {
		counts[c.experiment]++
	}
	return []string{
		fmt.Sprintf("%d members and %d failure detector variants, each on the same parameters and seeds",
			cells[0].members, len(variants)),
		fmt.Sprintf("%d runs of the Interval experiment, %d of the Threshold experiment, and %d for checks, per variant",
			counts[interval], counts[threshold], counts[silence]+counts[contrast]),
	}
}

// intervalTable compares the Interval experiment with the paper as averages per run, because the
// published figures are totals over all cells.
func intervalTable(tallies []tally, members int) []string {
	lines := []string{
		fmt.Sprintf("Interval experiment: averages of %d runs", tallies[0].intervals) +
			bracket(members, "published: averages of 4320 runs"),
		fmt.Sprintf("%-15s%-15s%-19s%-17s%-18s%s", "", "FP", "of SWIM's", "FP-", "messages", "MiB"),
	}
	swim := publishedFigures[gossip.SWIM].falsePositives
	for i := range tallies {
		t, p := &tallies[i], publishedFigures[tallies[i].variant]
		beside := func(total, publishedTotal int64, digits int) string {
			return average(total, t.intervals, digits) + bracket(members, average(publishedTotal, publishedRuns, digits))
		}
		lines = append(lines, fmt.Sprintf("%-15s%-15s%-19s%-17s%-18s%s", t.variant,
			beside(t.falsePositives, p.falsePositives, 1),
			percent(t.falsePositives, tallies[0].falsePositives)+bracket(members, percent(p.falsePositives, swim)),
			beside(t.atHealthy, p.atHealthy, 3), beside(t.messages, p.messages, 0),
			average(t.bytes, t.intervals<<20, 1)+bracket(members, average(p.mebibytes, publishedRuns, 1))))
	}
	return lines
}

// percent formats part as a percentage of whole, or "-" if whole is 0.
func percent(part, whole int64) string {
	if whole == 0 {
		return "-"
	}
	return average(100*part, whole, 1) + " %"
}

// thresholdTable compares the latency percentiles of the Threshold experiment with the paper, and
// lists the healing times.
func thresholdTable(tallies []tally, members int) []string {
	lines := []string{
		fmt.Sprintf("Threshold experiment: median / 99 %% / 99.9 %% of %d detected anomalies, in seconds", len(tallies[0].first)) +
			bracket(members, "published: of all"),
		fmt.Sprintf("%-15s%-46s%s", "", "first detection", "known to every healthy member"),
	}
	for i := range tallies {
		t, p := &tallies[i], publishedFigures[tallies[i].variant]
		lines = append(lines, fmt.Sprintf("%-15s%-46s%s", t.variant,
			percentiles(t.first)+bracket(members, seconds(p.first)), percentiles(t.full)+bracket(members, seconds(p.full))))
	}
	lines = append(lines, "From the end of the last anomaly until all see each other alive: median, longest")
	for i := range tallies {
		t := &tallies[i]
		lines = append(lines, fmt.Sprintf("%-15s%v, %v", t.variant, percentile(t.healed, 500), percentile(t.healed, 1000)))
	}
	return lines
}

func percentiles(sample []time.Duration) string {
	return seconds([]time.Duration{percentile(sample, 500), percentile(sample, 990), percentile(sample, 999)})
}

// seconds formats durations as seconds with two decimal places.
func seconds(durations []time.Duration) string {
	var texts []string
	for _, d := range durations {
		texts = append(texts, average(int64(d), int64(time.Second), 2))
	}
	return strings.Join(texts, " / ")
}

// bracket formats a published figure to follow a measured one. It returns "" if the group sizes
// differ.
func bracket(members int, text string) string {
	if members != publishedMembers {
		return ""
	}
	return " [" + text + "]"
}
