package main

import (
	"fmt"
	"io"
	"strings"
)

// none fills an empty cell.
const none = "–"

// writeMarkdown prints one table for the headline suite, one for the commands suite, and one for
// all other suites.
func (r result) writeMarkdown(out io.Writer) error {
	var headline, others []row
	for _, row := range r.Rows {
		if row.Suite == headlineSuite {
			headline = append(headline, row)
		} else {
			others = append(others, row)
		}
	}
	var text strings.Builder
	if headline != nil {
		r.writeHeadline(&text, headline)
	}
	if headline != nil && others != nil {
		text.WriteString("\n")
	}
	if others != nil {
		r.writeTable(&text, others)
	}
	if r.Commands != nil && r.Rows != nil {
		text.WriteString("\n")
	}
	if r.Commands != nil {
		r.writeCommands(&text)
	}
	_, err := io.WriteString(out, text.String())
	return err
}

// writeTable writes a table with one line for each figure.
func (r result) writeTable(text *strings.Builder, rows []row) {
	fmt.Fprintf(text, "%s, %d processors; %d connections, %d-byte values, %s random keys; medians of interleaved runs, %d each "+
		"(lowest–highest); ratios and bars marked × are to %s.\n\n", r.System, r.Processors, r.Connections, r.ValueSize,
		thousands(int64(r.Keys)), r.Repeats, r.Servers[0].Name)
	r.writeHeader(text)
	for i := range rows {
		r.writeRow(text, &rows[i])
	}
}

// writeHeader writes the column names: the servers, their ratios to the first, and the target.
func (r result) writeHeader(text *strings.Builder) {
	text.WriteString("| test | figure |")
	rule := "|---|---|"
	for i, s := range r.Servers {
		fmt.Fprintf(text, " %s %s |", s.Name, s.Version)
		rule += "--:|"
		if i > 0 {
			text.WriteString(" ratio |")
			rule += "--:|"
		}
	}
	text.WriteString(" bar | met |\n" + rule + "--:|---|\n")
}

func (r result) writeRow(text *strings.Builder, row *row) {
	fmt.Fprintf(text, "| %s | %s |", row.Test, row.Figure)
	for i, v := range row.Values {
		fmt.Fprintf(text, " %s |", row.Figure.cell(v))
		switch {
		case i == 0:
		case v == nil || v.Ratio == 0:
			fmt.Fprintf(text, " %s |", none)
		default:
			fmt.Fprintf(text, " %.2f |", v.Ratio)
		}
	}
	limit := none
	if row.Target != nil {
		limit = row.Target.String()
	}
	fmt.Fprintf(text, " %s | %s |\n", limit, verdict(row.judge(r.Servers)))
}

// cell formats a median and its range.
func (f figure) cell(v *value) string {
	switch {
	case v == nil:
		return none
	case v.Lowest == v.Highest:
		return f.format(v.Median)
	}
	return fmt.Sprintf("%s (%s–%s)", f.format(v.Median), f.format(v.Lowest), f.format(v.Highest))
}

// verdict summarizes whether every judged server meets its target.
func verdict(met []bool) string {
	text := none
	for _, m := range met {
		if !m {
			return "**no**"
		}
		text = "yes"
	}
	return text
}

// thousands formats a non-negative number with thousands separators.
func thousands(n int64) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%s,%03d", thousands(n/1000), n%1000)
}
