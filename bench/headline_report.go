package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// writeHeadline writes the headline suite's rows as a table with one line for each load.
func (r result) writeHeadline(text *strings.Builder, rows []row) {
	var names, versions []string
	for _, s := range r.Servers {
		name := strings.ToUpper(s.Name[:1]) + s.Name[1:]
		names, versions = append(names, name), append(versions, name+" "+s.Version)
	}
	fmt.Fprintf(text, "%s, driven by %s.\n", strings.Join(versions, ", "), r.Client)
	fmt.Fprintf(text, "%s, %d cores (%s). Medians of %d interleaved runs, ± half their range.\n", r.System, r.Processors, r.Model, r.Repeats)
	fmt.Fprintf(text, "Each ratio is %s's figure divided by the best of the others.\n\n", names[len(names)-1])
	columns := strings.Join(names, " | ")
	fmt.Fprintf(text, "| Load | Requests/s: %s | Ratio | CPU µs: %[1]s | Ratio |\n", columns)
	fmt.Fprintf(text, "|---|%s\n", strings.Repeat("--:|", 2*len(names)+2))
	var floorLine string
	for i, rates := range rows {
		if rates.Figure != rate {
			continue
		}
		times := rows[i+1] // see sampleRows
		fmt.Fprintf(text, "| %s |%s%s\n", rates.Test, headlineCells(rates), headlineCells(times))
		if rates.Floor != nil {
			floorLine = fmt.Sprintf("| the same, against the floor (%s; CPU %s) |%s%s\n",
				rate.withSpread(rates.Floor), processor.withSpread(times.Floor), floorCells(rates), floorCells(times))
		}
	}
	text.WriteString(floorLine)
}

// headlineCells returns each server's value, and the ratio of the last to the best of the others.
func headlineCells(r row) string {
	var cells string
	var medians []float64
	for _, v := range r.Values {
		cells += " " + r.Figure.withSpread(v) + " |"
		medians = append(medians, v.Median)
	}
	others, best := medians[:len(medians)-1], 0.0
	switch {
	case len(others) == 0:
	case r.Figure == rate:
		best = slices.Max(others)
	default:
		best = slices.Min(others)
	}
	return cells + ratioCell(medians[len(others)], best)
}

// floorCells returns the last server's value, and its ratio to the floor.
func floorCells(r row) string {
	others := len(r.Values) - 1
	last := r.Values[others]
	return strings.Repeat(" "+none+" |", others) + " " + r.Figure.withSpread(last) + " |" + ratioCell(last.Median, r.Floor.Median)
}

func ratioCell(value, baseline float64) string {
	if value == 0 || baseline == 0 {
		return " " + none + " |"
	}
	return fmt.Sprintf(" **%.2f** |", value/baseline)
}

// withSpread formats a median to three significant digits, followed by half the range of the runs.
func (f figure) withSpread(v *value) string {
	if v.Median == 0 {
		return none
	}
	exponent := int(math.Floor(math.Log10(v.Median))) - 2
	text := fmt.Sprintf("%.*f", max(min(-exponent, 2), 0), v.Median)
	if f == rate && exponent > 0 {
		unit := math.Pow10(exponent)
		text = thousands(int64(math.Round(v.Median/unit) * unit))
	}
	if v.Lowest == v.Highest {
		return text
	}
	return fmt.Sprintf("%s ±%.0f%%", text, 50*(v.Highest-v.Lowest)/v.Median)
}
