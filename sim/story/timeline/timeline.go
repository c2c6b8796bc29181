// Package timeline folds, chooses and formats the lines that describe a run. It is an
// implementation package and no API: its names can change in any release.
package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Link says how closely a line is tied to the failure.
type Link int

// The links, from the weakest to the strongest.
const (
	Unlinked  Link = iota
	Routine        // it is Earlier, but one of many that differ only in numbers
	Earlier        // it precedes the failure in the order of cause and effect
	Indirect       // it concerns the same keys or hosts
	Needed         // it is, or carries, an operation that shrinking could not remove
	Direct         // it has led to the failure, or to a reply that conflicts
	Essential      // a fault, its effect, or an operation that conflicts
)

// A Line is a line of a timeline.
type Line struct {
	At   time.Duration
	Text string
	// Gist is the text without its times. Lines with the same gist are repetitions.
	Gist    string
	IsFault bool
	Link    Link
	// Series, if not empty, is the same for all tries of one thing.
	Series string
	// Kind, if not empty, names the line in a count of those that are left out.
	Kind string
}

// Fold sorts lines by time. It replaces a series of repetitions of one line, or a loop of several,
// with a remark below the line before them.
func Fold(lines []Line) (folded []Line) {
	lines = slices.Clone(lines)
	slices.SortStableFunc(lines, func(a, b Line) int { return cmp.Compare(a.At, b.At) })
	remark := func(format string, count int, until time.Duration) {
		last := &folded[len(folded)-1]
		last.Text += fmt.Sprintf("\n%12s  "+format, "", count, until)
		last.Series = ""
	}
	shown := map[string]bool{} // the gists since the last fault
	for len(lines) > 0 {
		first := lines[0]
		count := 1
		for count < len(lines) && lines[count].Gist == first.Gist {
			count++
		}
		if loop := loopLength(lines, shown); loop > count {
			remark("and %d lines that repeat earlier ones, until %v", loop, lines[loop-1].At)
			lines = lines[loop:]
			continue
		}
		folded = append(folded, first)
		if shown[first.Gist] = true; first.IsFault {
			clear(shown)
		}
		if count > 2 {
			remark("and %d more times, until %v", count-1, lines[count-1].At)
			folded[len(folded)-1].Link = slices.MaxFunc(lines[:count], byLink).Link
		} else {
			count = 1
		}
		lines = lines[count:]
	}
	return folded
}

func byLink(a, b Line) int { return cmp.Compare(a.Link, b.Link) }

// loopLength returns the number of leading lines that can be left out, because they only repeat
// shown ones, many times. It spares the last round, which leads to what happens next. A few
// repetitions stay too, because their order may be the bug.
func loopLength(lines []Line, shown map[string]bool) int {
	const leastLines, leastRounds = 20, 5
	const longestRound = 100 // otherwise Fold would take quadratic time
	distinct := map[string]bool{}
	length := 0
	for ; length < len(lines) && shown[lines[length].Gist] && len(distinct) <= longestRound; length++ {
		distinct[lines[length].Gist] = true
	}
	if length < max(leastLines, leastRounds*len(distinct)) {
		return 0
	}
	return length - len(distinct)
}

// Choose returns the indexes of the lines to show, in order. Of a long series it takes the first
// line and the last. It fills the room with the most closely linked lines, the latest of equals
// first. Essential lines stay even if they exceed the room, and so do enough direct ones to fill
// half of it, because many faults alone explain nothing.
func Choose(lines []Line, room int) (chosen []int) {
	const longestSeries = 3
	lengths, seen := map[string]int{}, map[string]int{}
	for _, line := range lines {
		lengths[line.Series]++
	}
	for i, line := range slices.Backward(lines) {
		seen[line.Series]++
		isInner := 1 < seen[line.Series] && seen[line.Series] < lengths[line.Series]
		isRetry := line.Series != "" && lengths[line.Series] > longestSeries && isInner
		if !isRetry || line.Link == Essential {
			chosen = append(chosen, i)
		}
	}
	slices.SortStableFunc(chosen, func(a, b int) int { return byLink(lines[b], lines[a]) })
	counts := map[Link]int{}
	for _, i := range chosen {
		counts[lines[i].Link]++
	}
	room = max(room, counts[Essential]+min(counts[Direct], room/2))
	chosen = chosen[:min(len(chosen), room)]
	slices.Sort(chosen)
	return chosen
}

// Format returns the lines, each after its time, as [Round] shortens it.
func Format(lines []Line) string {
	var text strings.Builder
	for _, line := range Round(lines) {
		fmt.Fprintf(&text, "%12v  %s\n", line.At, line.Text)
	}
	return text.String()
}
