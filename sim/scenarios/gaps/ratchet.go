package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/sim/search"
)

// The margins. A feature that 10 runs produced is absent by chance from one sweep in 20,000, and a
// pair that is expected 25 times practically never. The accepted file therefore also lists what is
// near these limits. The numbers of runs apply to a sweep of the accepted size; see accepted.scaled.
const (
	// rareRuns is the number of runs below which a feature may disappear.
	rareRuns = 10
	// A mark that commonRuns or more runs hit must still be hit by one in thinning of that number.
	commonRuns, thinning = 40, 4
	// acceptedMeetings and requiredMeetings are the expected numbers of runs with both features
	// from which a pair that never met is written to the file, and from which it must be there.
	acceptedMeetings, requiredMeetings = 8, 25
	// A package's coverage may fall by packagePoints percentage points or by packageStatements,
	// whichever is more, and that of the whole core by totalPoints.
	packagePoints, packageStatements, totalPoints = 3, 25, 0.75
	// A check's excused share may rise by shareDeviations standard deviations, plus what shareRuns
	// runs can add. At most half of the runs may be allowed a loss.
	shareDeviations, shareRuns = 3, 2
)

// accepted is the content of the accepted file.
type accepted struct {
	// size is the number of runs in the accepted sweep.
	size     int
	coverage coverage
	// absent has the features that were rare or never produced.
	absent map[string]bool
	apart  map[[2]string]bool
	// runs has the number of runs that hit each common mark.
	runs map[string]int
	// excused has each check's excused share, in parts per million.
	excused map[string]int
}

// scaled converts a number of runs in the accepted sweep to the same share of a sweep of another size.
// A larger sweep must hit a mark more often. It also shows pairs that are too rare for the accepted
// sweep to list, which are not new gaps.
func (a accepted) scaled(runs, size int) int { return runs * size / a.size }

const header = `# What the simulator does not exercise. Rewrite with: go run ./sim/scenarios/gaps --accept
# Measured on seeds %s of the default scenario.
#
# size N                     the sweep had N runs
# coverage PACKAGE RUN ALL   statements that some run executed, and all statements
# excused SHARE CHECK        millionths of its cases that a check let pass, averaged over the runs
# never FEATURE              no run produced it
# rare FEATURE               fewer than %d runs produced it
# runs MARK N                N runs hit this common mark
# apart FEATURE FEATURE...   no run had the first together with any of the others

`

// accept returns the accepted file for a measurement.
func (m *measurement) accept(seeds string) string {
	var text strings.Builder
	fmt.Fprintf(&text, header, seeds, rareRuns)
	fmt.Fprintf(&text, "size %d\n\n", m.tally.Runs())
	for _, name := range m.coverage.packages() {
		fmt.Fprintf(&text, "coverage %s %d %d\n", name, m.coverage[name].run, m.coverage[name].all)
	}
	text.WriteString("\n")
	for _, share := range m.tally.Shares() {
		fmt.Fprintf(&text, "excused %d %s\n", share.Excused, share.Check)
	}
	text.WriteString("\n")
	for _, feature := range m.tally.Plan.Features {
		if runs := m.tally.RunsWith(feature); runs == 0 {
			text.WriteString("never " + feature + "\n")
		} else if runs < rareRuns {
			text.WriteString("rare " + feature + "\n")
		} else if runs >= commonRuns && strings.HasPrefix(feature, "mark:") {
			fmt.Fprintf(&text, "runs %s %d\n", feature, runs)
		}
	}
	first := ""
	for _, pair := range m.tally.NeverMet(acceptedMeetings) {
		if pair[0] != first {
			first = pair[0]
			text.WriteString("\napart " + first)
		}
		text.WriteString(" " + pair[1])
	}
	return text.String() + "\n"
}

// rarestFeatures formats the features that the fewest runs produced, other than none. It leaves out
// commands and their options, of which there are so many that some are always rare.
func (m *measurement) rarestFeatures(count int) string {
	features := slices.DeleteFunc(slices.Clone(m.tally.Plan.Features), func(feature string) bool {
		return m.tally.RunsWith(feature) == 0 || strings.HasPrefix(feature, "command:") || strings.HasPrefix(feature, "option:")
	})
	slices.SortStableFunc(features, func(a, b string) int { return cmp.Compare(m.tally.RunsWith(a), m.tally.RunsWith(b)) })
	var text strings.Builder
	fmt.Fprintf(&text, "\nthe rarest features, with the number of the %d runs that produced each:\n", m.tally.Runs())
	for _, feature := range features[:min(count, len(features))] {
		fmt.Fprintf(&text, "%6d  %s\n", m.tally.RunsWith(feature), feature)
	}
	return text.String()
}

// parse reads an accepted file.
func parse(text string) (accepted, error) {
	a := accepted{coverage: coverage{}, absent: map[string]bool{}, apart: map[[2]string]bool{}, excused: map[string]int{}}
	a.runs = map[string]int{}
	for line := range strings.Lines(text) {
		switch words := strings.Fields(line); {
		case len(words) == 0 || words[0] == "#":
		case len(words) == 2 && words[0] == "size":
			size, err := strconv.Atoi(words[1])
			if err != nil {
				return a, fmt.Errorf("invalid line %q", line)
			}
			a.size = size
		case len(words) == 2 && (words[0] == "never" || words[0] == "rare"):
			a.absent[words[1]] = true
		case len(words) == 3 && words[0] == "runs":
			runs, err := strconv.Atoi(words[2])
			if err != nil {
				return a, fmt.Errorf("invalid line %q", line)
			}
			a.runs[words[1]] = runs
		case len(words) > 2 && words[0] == "apart":
			for _, other := range words[2:] {
				a.apart[[2]string{words[1], other}] = true
			}
		case len(words) > 2 && words[0] == "excused":
			share, err := strconv.Atoi(words[1])
			if err != nil {
				return a, fmt.Errorf("invalid line %q", line)
			}
			a.excused[strings.Join(words[2:], " ")] = share
		default:
			var name string
			var s statements
			if _, err := fmt.Sscanf(line, "coverage %s %d %d", &name, &s.run, &s.all); err != nil {
				return a, fmt.Errorf("invalid line %q", line)
			}
			a.coverage[name] = s
		}
	}
	if a.size <= 0 {
		return a, errors.New("the size of the sweep is missing")
	}
	return a, nil
}

// compare returns a line for each way in which the measurement is worse than what was accepted.
func (m *measurement) compare(a accepted) (worse []string) {
	size := m.tally.Runs()
	for _, feature := range m.tally.Plan.Features {
		expected := a.scaled(a.runs[feature], size)
		if runs := m.tally.RunsWith(feature); runs == 0 && !a.absent[feature] {
			worse = append(worse, "no run produced "+feature)
		} else if runs < expected/thinning {
			worse = append(worse, fmt.Sprintf("%d runs produced %s instead of %d", runs, feature, expected))
		}
	}
	for _, pair := range m.tally.NeverMet(max(requiredMeetings, a.scaled(requiredMeetings, size))) {
		if !a.apart[pair] {
			worse = append(worse, fmt.Sprintf("no run had both %s and %s", pair[0], pair[1]))
		}
	}
	for _, name := range m.coverage.packages() {
		now, before := m.coverage[name], a.coverage[name] // a new package counts only in the total
		margin := max(packagePoints, 100*packageStatements/float64(max(now.all, 1)))
		if name == allPackages {
			margin = totalPoints
		}
		if now.percent() < before.percent()-margin {
			worse = append(worse, fmt.Sprintf("the coverage of %s fell from %.1f%% to %.1f%%", name, before.percent(), now.percent()))
		}
	}
	return append(worse, m.compareShares(a)...)
}

// compareShares returns a line for each check that judges less than was accepted.
func (m *measurement) compareShares(a accepted) (worse []string) {
	shares := m.tally.Shares()
	for _, share := range shares {
		now, before := float64(share.Excused)/1e6, float64(a.excused[share.Check])/1e6
		// A run's share is between 0 and 1, which bounds the variance of the mean.
		limit := before + shareDeviations*math.Sqrt(now*(1-now)/float64(share.Runs)) + shareRuns/float64(share.Runs)
		if share.Check == "lossless run" {
			limit = min(limit, 0.5)
		}
		if now > limit {
			worse = append(worse, fmt.Sprintf("%s is excused in %.1f%% of its cases instead of %.1f%%", share.Check, 100*now, 100*before))
		}
	}
	for _, check := range slices.Sorted(maps.Keys(a.excused)) {
		if !slices.ContainsFunc(shares, func(share search.Share) bool { return share.Check == check }) {
			worse = append(worse, check+" has had no case")
		}
	}
	return worse
}
