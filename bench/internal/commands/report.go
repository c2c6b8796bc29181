package commands

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// The targets: no row takes more than maxRatio of the better peer's CPU time, and none stalls other
// clients for more than maxStall unless the peers stall them nearly as long.
const (
	maxRatio = 1.5
	maxStall = 10 * time.Millisecond
)

// compare returns a figure of the last server, and the lowest of the others that ran the row, or 0.
func compare(costs []Cost, figure func(Cost) float64) (own, best float64) {
	for _, c := range costs[:len(costs)-1] {
		if c.CPU > 0 && (best == 0 || figure(c) < best) {
			best = figure(c)
		}
	}
	return figure(costs[len(costs)-1]), best
}

func cpuMicroseconds(c Cost) float64   { return float64(c.CPU) / float64(time.Microsecond) }
func stallMilliseconds(c Cost) float64 { return float64(c.Stall) / float64(time.Millisecond) }
func logBytes(c Cost) float64          { return float64(c.LogBytes) }

// ratios returns the last server's CPU time divided by the best of the others, by size. A ratio is
// 0 if no other server ran the row.
func (r Result) ratios() []float64 {
	ratios := make([]float64, len(r.Costs))
	for i, costs := range r.Costs {
		if own, best := compare(costs, cpuMicroseconds); best > 0 {
			ratios[i] = own / best
		}
	}
	return ratios
}

// Report returns a summary and a Markdown table of the results, worst first. names are the servers.
func Report(results []Result, names []string, o Options) string {
	results = slices.Clone(results)
	slices.SortStableFunc(results, func(a, b Result) int { return cmp.Compare(slices.Max(b.ratios()), slices.Max(a.ratios())) })
	var text strings.Builder
	writeSummary(&text, results, names, o.Sizes)
	header := []string{"Data", "Row"}
	for _, size := range o.Sizes {
		header = append(header, fmt.Sprint("Ratio at ", size))
	}
	for _, name := range names {
		header = append(header, "µs: "+name)
	}
	header = append(header, "Stall ms: peers", "own")
	if o.Logged {
		header = append(header, "Log bytes: peers", "own")
	}
	fmt.Fprintf(&text, "| %s |\n|---|---|%s\n", strings.Join(header, " | "), strings.Repeat("--:|", len(header)-2))
	for _, r := range results {
		cells, largest := []string{r.Dataset, "`" + r.Row + "`"}, r.Costs[len(r.Costs)-1]
		for _, ratio := range r.ratios() {
			cells = append(cells, number(ratio))
		}
		for _, cost := range largest {
			cells = append(cells, number(cpuMicroseconds(cost)))
		}
		own, best := compare(largest, stallMilliseconds)
		cells = append(cells, number(best), number(own))
		if o.Logged {
			own, best := compare(largest, logBytes)
			cells = append(cells, fmt.Sprintf("%.0f", best), fmt.Sprintf("%.0f", own))
		}
		fmt.Fprintf(&text, "| %s |\n", strings.Join(cells, " | "))
	}
	return text.String()
}

func writeSummary(text *strings.Builder, results []Result, names []string, sizes []int) {
	logarithms, compared, slow, stalling := 0.0, 0, 0, 0
	for _, r := range results {
		ratios := r.ratios()
		for _, ratio := range ratios {
			if ratio > 0 {
				logarithms += math.Log(ratio)
				compared++
			}
		}
		if slices.Max(ratios) > maxRatio {
			slow++
		}
		own, best := compare(r.Costs[len(r.Costs)-1], func(c Cost) float64 { return float64(c.Stall) })
		if best > 0 && own > max(float64(maxStall), maxRatio*best) {
			stalling++
		}
	}
	fmt.Fprintf(text, "%d rows. A ratio is the CPU time of %s divided by the lowest of the others.\n"+
		"The other figures are for %d elements.\n",
		len(results), names[len(names)-1], sizes[len(sizes)-1])
	if compared > 0 {
		fmt.Fprintf(text, "Geometric mean of %d ratios: %.2f. Rows with a ratio above %g: %d.\n"+
			"Rows that stall for over %v and %g times as long: %d.\n",
			compared, math.Exp(logarithms/float64(compared)), maxRatio, slow, maxStall, maxRatio, stalling)
	}
	text.WriteString("\n")
}

// number formats a figure, or a dash for 0.
func number(v float64) string {
	switch {
	case v == 0:
		return "–"
	case v < 10:
		return fmt.Sprintf("%.2f", v)
	}
	return fmt.Sprintf("%.0f", v)
}
