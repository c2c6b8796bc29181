package main

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/bench/internal/commands"
)

// none fills an empty cell.
const none = "–"

// writeMarkdown prints the rows as a table, followed by the table of the commands suite.
func (r result) writeMarkdown(out io.Writer) error {
	var text strings.Builder
	var versions []string
	for _, s := range r.Servers {
		versions = append(versions, s.Name+" "+s.Version)
	}
	fmt.Fprintf(&text, "%s; %s, %d cores (%s).\n", strings.Join(versions, ", "), r.System, r.Processors, r.Model)
	if r.Rows != nil {
		r.writeRows(&text)
	}
	if r.Commands != nil && r.Rows != nil {
		text.WriteString("\n")
	}
	if r.Commands != nil {
		text.WriteString(commands.Report(r.Commands, r.serverNames(), r.commandOptions))
	}
	_, err := io.WriteString(out, text.String())
	return err
}

func (r result) serverNames() (names []string) {
	for _, s := range r.Servers {
		names = append(names, s.Name)
	}
	return names
}

// writeRows writes a table with one line for each figure of each test.
func (r result) writeRows(text *strings.Builder) {
	names := r.serverNames()
	if r.Client != "" {
		fmt.Fprintf(text, "The load comes from %s.\n", r.Client)
	}
	fmt.Fprintf(text, "%d connections, --value-size %d, --keys %d. Medians of %d interleaved runs, ± half their range.\n",
		r.Connections, r.ValueSize, r.Keys, r.Repeats)
	fmt.Fprintf(text, "A ratio is the figure of %s divided by the best of the others.\n\n", names[len(names)-1])
	fmt.Fprintf(text, "| Test | Figure | %s | Ratio |\n|---|---|%s\n", strings.Join(names, " | "), strings.Repeat("--:|", len(names)+1))
	for _, row := range r.Rows {
		if row.jsonOnly {
			continue
		}
		var cells []string
		for _, v := range row.Values {
			cells = append(cells, v.String())
		}
		last := row.Values[len(row.Values)-1]
		fmt.Fprintf(text, "| %s | %s | %s | %s |\n", row.Test, row.Figure, strings.Join(cells, " | "), ratioCell(last, row.bestOfOthers()))
		if row.Limit != nil {
			fmt.Fprintf(text, "| the same, against the round trip's limit of %s | %s |%s %s | %s |\n",
				row.Limit, row.Figure, strings.Repeat(" "+none+" |", len(names)-1), last, ratioCell(last, row.Limit))
		}
	}
}

// bestOfOthers returns the best value of all servers but the last, or nil if they have none.
func (r row) bestOfOthers() (best *value) {
	for _, v := range r.Values[:len(r.Values)-1] {
		if v == nil {
			continue
		}
		if best == nil || r.Figure.higherIsBetter() == (v.Median > best.Median) {
			best = v
		}
	}
	return best
}

func ratioCell(v, baseline *value) string {
	if v == nil || baseline == nil || baseline.Median == 0 {
		return none
	}
	return fmt.Sprintf("**%.2f**", v.Median/baseline.Median)
}

// String formats the median to three significant digits, followed by half the range of the runs.
func (v *value) String() string {
	switch {
	case v == nil:
		return none
	case v.Median <= 0 && v.Lowest == v.Highest:
		return fmt.Sprintf("%.3g", v.Median)
	case v.Median <= 0: // a percentage would mean nothing
		return fmt.Sprintf("%.3g (%.3g to %.3g)", v.Median, v.Lowest, v.Highest)
	}
	exponent := int(math.Floor(math.Log10(v.Median))) - 2
	text := strconv.FormatFloat(v.Median, 'f', max(-exponent, 0), 64)
	if exponent > 0 {
		unit := math.Pow10(exponent)
		text = thousands(int64(math.Round(v.Median/unit) * unit))
	}
	if v.Lowest == v.Highest {
		return text
	}
	return fmt.Sprintf("%s ±%.0f%%", text, 50*(v.Highest-v.Lowest)/v.Median)
}

// thousands formats a non-negative number with thousands separators.
func thousands(n int64) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%s,%03d", thousands(n/1000), n%1000)
}
