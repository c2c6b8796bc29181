package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// figures holds the instruction count of each command.
type figures struct {
	platform string
	rows     []figure
}

type figure struct {
	command      string
	instructions int
	// misses and lastMisses are the mean L1 and last-level cache misses per command, or 0 if they
	// were not counted.
	misses, lastMisses float64
}

// tolerancePercent is how much a count may grow before it must be accepted again.
const tolerancePercent = 2

// String returns the figures as parseFigures reads them: the platform, then a line for each
// command.
func (f figures) String() string {
	var b strings.Builder
	fmt.Fprintln(&b, f.platform)
	for _, row := range f.rows {
		fmt.Fprintf(&b, "%6d %s\n", row.instructions, row.command)
	}
	return b.String()
}

func parseFigures(text string) (figures, error) {
	platform, lines, _ := strings.Cut(text, "\n")
	f := figures{platform: platform}
	for line := range strings.Lines(lines) {
		number, command, _ := strings.Cut(strings.TrimSpace(line), " ")
		instructions, err := strconv.Atoi(number)
		if err != nil || command == "" || instructions <= 0 {
			return figures{}, fmt.Errorf("invalid line %q", line)
		}
		f.rows = append(f.rows, figure{command: command, instructions: instructions})
	}
	return f, nil
}

// of returns a command's count, or 0 if it has none.
func (f figures) of(command string) int {
	for _, row := range f.rows {
		if row.command == command {
			return row.instructions
		}
	}
	return 0
}

// compare returns a table of the accepted and current counts.
func compare(before, now figures) string {
	var b strings.Builder
	fmt.Fprintf(&b, "| command | accepted | now | |\n|---|--:|--:|--:|\n")
	for _, row := range now.rows {
		accepted, change := "–", "–"
		if old := before.of(row.command); old > 0 {
			accepted, change = strconv.Itoa(old), fmt.Sprintf("%+.1f%%", 100*(float64(row.instructions)/float64(old)-1))
		}
		fmt.Fprintf(&b, "| %s | %s | %d | %s |\n", row.command, accepted, row.instructions, change)
	}
	return b.String()
}

// describeMisses returns a table of cache misses.
func (f figures) describeMisses() string {
	var b strings.Builder
	fmt.Fprintf(&b, "| command | misses in L1 | in the last cache |\n|---|--:|--:|\n")
	for _, row := range f.rows {
		fmt.Fprintf(&b, "| %s | %.1f | %.2f |\n", row.command, row.misses, row.lastMisses)
	}
	return b.String()
}

// judge returns an error that names every command whose count has grown too much or was never
// accepted.
func judge(before, now figures) error {
	var problems []error
	for _, row := range now.rows {
		switch old := before.of(row.command); {
		case old == 0:
			problems = append(problems, fmt.Errorf("%s has no accepted figure", row.command))
		case row.instructions*100 > old*(100+tolerancePercent):
			problems = append(problems, fmt.Errorf("%s takes %d instructions, %d were accepted", row.command, row.instructions, old))
		}
	}
	if problems == nil {
		return nil
	}
	return fmt.Errorf("%w\nReduce them, or accept the new counts: go run ./bench/instructions --accept", errors.Join(problems...))
}
