package timeline

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

const durationSyntax = `\b(?:\d+h)?(?:\d+m)?\d+(?:\.\d+)?(?:s|ms|µs)\b`

var (
	duration = regexp.MustCompile(durationSyntax)
	// instants matches the parts of a text whose durations are times, and not lengths of time.
	instants = regexp.MustCompile(`(?:\b(?:at|until|since)|` + durationSyntax + ` +–) +` + durationSyntax)
)

// Round cuts the times of the lines, and those in their texts, to milliseconds. A time keeps further
// digits only as far as they tell it from another.
func Round(lines []Line) []Line {
	var times []time.Duration
	for _, line := range lines {
		times = append(times, line.At)
		replaceTimes(line.Text, func(at time.Duration) time.Duration {
			times = append(times, at)
			return at
		})
	}
	slices.Sort(times)
	times = slices.Compact(times)
	round := func(at time.Duration) time.Duration {
		i, _ := slices.BinarySearch(times, at)
		unit := time.Millisecond
		isAlike := func(j int) bool { return 0 <= j && j < len(times) && times[j]/unit == at/unit }
		for isAlike(i-1) || isAlike(i+1) {
			unit /= 10
		}
		return at.Truncate(unit)
	}
	lines = slices.Clone(lines)
	for i, line := range lines {
		lines[i].At, lines[i].Text = round(line.At), replaceTimes(line.Text, round)
	}
	return lines
}

// replaceTimes changes the times in a text. An interval keeps its width, because it is in a table.
func replaceTimes(text string, change func(time.Duration) time.Duration) string {
	return instants.ReplaceAllStringFunc(text, func(part string) string {
		changed := duration.ReplaceAllStringFunc(part, func(found string) string {
			if at, err := time.ParseDuration(found); err == nil && change(at) != at {
				return change(at).String()
			}
			return found
		})
		if from, to, isInterval := strings.Cut(changed, "–"); isInterval {
			oldFrom, oldTo, _ := strings.Cut(part, "–")
			return fmt.Sprintf("%*s–%-*s", len([]rune(oldFrom)), from, len([]rune(oldTo)), to)
		}
		return changed
	})
}
