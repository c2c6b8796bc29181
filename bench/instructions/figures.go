package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// figures holds the instruction count of each command, and the counts of system calls.
type figures struct {
	platform string
	rows     []figure
}

type figure struct {
	command string
	count   int
	// misses and lastMisses are the mean L1 and last-level cache misses per command, or 0 if they
	// were not counted.
	misses, lastMisses float64
}

// tolerance returns how much an accepted count may grow before it must be accepted again.
func tolerance(command string, accepted int) int {
	if strings.HasPrefix(command, callsPrefix) {
		// An overloaded machine adds up to 1.6 calls per write. Passing a message to another
		// goroutine costs at least three.
		return max(accepted/5, 5*writesPerWindow/2)
	}
	return accepted * 2 / 100
}

// String returns the figures as parseFigures reads them: the platform, then a line for each
// command.
func (f figures) String() string {
	var b strings.Builder
	fmt.Fprintln(&b, f.platform)
	for _, row := range f.rows {
		fmt.Fprintf(&b, "%6d %s\n", row.count, row.command)
	}
	return b.String()
}

func parseFigures(text string) (figures, error) {
	platform, lines, _ := strings.Cut(text, "\n")
	f := figures{platform: platform}
	for line := range strings.Lines(lines) {
		number, command, _ := strings.Cut(strings.TrimSpace(line), " ")
		count, err := strconv.Atoi(number)
		if err != nil || command == "" || count <= 0 {
			return figures{}, fmt.Errorf("invalid line %q", line)
		}
		f.rows = append(f.rows, figure{command: command, count: count})
	}
	return f, nil
}

// of returns a command's count, or 0 if it has none.
func (f figures) of(command string) int {
	for _, row := range f.rows {
		if row.command == command {
			return row.count
		}
	}
	return 0
}

// updated returns the figures with some rows replaced or added.
func (f figures) updated(changes figures) figures {
	f.rows = slices.Clone(f.rows)
	for _, row := range changes.rows {
		if i := slices.IndexFunc(f.rows, func(old figure) bool { return old.command == row.command }); i >= 0 {
			f.rows[i] = row
		} else {
			f.rows = append(f.rows, row)
		}
	}
	return f
}

// compare returns a table of the accepted and current counts.
func compare(before, now figures) string {
	var b strings.Builder
	fmt.Fprintf(&b, "| command | accepted | now | |\n|---|--:|--:|--:|\n")
	for _, row := range now.rows {
		accepted, change := "–", "–"
		if old := before.of(row.command); old > 0 {
			accepted, change = strconv.Itoa(old), fmt.Sprintf("%+.1f%%", 100*(float64(row.count)/float64(old)-1))
		}
		fmt.Fprintf(&b, "| %s | %s | %d | %s |\n", row.command, accepted, row.count, change)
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
		case row.count > old+tolerance(row.command, old):
			problems = append(problems, fmt.Errorf("%s: the count is %d, and %d was accepted", row.command, row.count, old))
		}
	}
	if problems == nil {
		return nil
	}
	return fmt.Errorf("%w\nReduce them, or accept the new counts: go run ./bench/instructions --accept", errors.Join(problems...))
}
