package simcommand

import (
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/search"
)

// A serviceRow is one figure in a sweep's table of service. Higher values are worse.
type serviceRow struct {
	name   string
	figure func(*search.Service) int64
	format func(int64) string
}

var serviceRows = []serviceRow{
	{"longest outage", longestOutage, formatNanoseconds},
	{"median latency", func(s *search.Service) int64 { return int64(s.MedianLatency) }, formatNanoseconds},
	{"p99 latency", func(s *search.Service) int64 { return int64(s.P99Latency) }, formatNanoseconds},
	{"failed requests", func(s *search.Service) int64 { return perMillion(s.Failed, s.Requests) },
		func(share int64) string { return fmt.Sprintf("%.1f%%", float64(share)/1e4) }},
	{"redirects per request", func(s *search.Service) int64 { return perMillion(s.Redirects, s.Requests) },
		func(share int64) string { return fmt.Sprintf("%.2f", float64(share)/1e6) }},
	{"changes of primary", func(s *search.Service) int64 { return int64(s.PrimaryChanges) },
		func(count int64) string { return fmt.Sprint(count) }},
}

func longestOutage(s *search.Service) int64 { return int64(s.LongestOutage) }

func perMillion(part, all int) int64 { return 1_000_000 * int64(part) / int64(max(all, 1)) }

func formatNanoseconds(length int64) string { return Brief(time.Duration(length)) }

// Brief formats a duration with three significant digits.
func Brief(d time.Duration) string {
	unit := time.Duration(1)
	for d/unit >= 1000 {
		unit *= 10
	}
	return d.Round(unit).String()
}

// printService prints how the figures of service are distributed over the runs, if they have any.
func printService(s *Session, t *search.Tally) {
	const layout, worstSeeds = "%-24s%9s%9s%9s%9s  %s", 3
	byOutage := t.WorstServed(longestOutage)
	if len(byOutage) == 0 {
		return
	}
	fmt.Fprintf(s.Out, layout+"\n", "service in "+search.Plural(len(byOutage), "run"), "median", "90%", "99%", "worst", "worst seeds")
	for _, row := range serviceRows {
		runs := t.WorstServed(row.figure)
		percentile := func(percent int) string { return row.format(row.figure(&runs[len(runs)*(100-percent)/100].Service)) }
		var seeds []string
		for _, run := range runs[:min(len(runs), worstSeeds)] {
			if row.figure(&run.Service) > 0 {
				seeds = append(seeds, fmt.Sprint(run.Seed))
			}
		}
		line := fmt.Sprintf(layout, "  "+row.name, percentile(50), percentile(90), percentile(99), percentile(100),
			strings.Join(seeds, ", "))
		fmt.Fprintln(s.Out, strings.TrimRight(line, " "))
	}
	if worst := byOutage[0]; worst.Service.LongestOutage > 0 {
		fmt.Fprintln(s.Out, "  the longest outage:", search.Reproduce(&t.Plan, worst.Seed, worst.Mix))
	}
}
