package simcommand

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/sweep"
)

// severity lists the verdicts, the worst first. A sweep exits with the code of its worst verdict.
var severity = []sim.Verdict{sim.Violation, sim.Crashed, sim.Nondeterministic, sim.Stalled, sim.Unknown, sim.OK}

// printTally prints the failures and the totals of a sweep. On request it lists the marks, and the
// features that no run produced.
func printTally(s *Session, t *sweep.Tally, marks, gaps bool) {
	t.Sort()
	for i := range t.Failures {
		f := &t.Failures[i]
		fmt.Fprintf(s.Out, "seed %d: %s\n%s\n  %s\n", f.Seed, f.Verdict, indent(f.Detail), reproduceRun(t, f.Seed, f.Mix))
	}
	var counts []string
	for _, verdict := range severity {
		if count := t.Verdicts[string(verdict)]; count > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", count, verdict))
		}
	}
	fmt.Fprintf(s.Out, "%s: %d runs: %s; %d events, %v virtual in %v (%.0f times real time)\n",
		t.Plan.Scenario, t.Runs(), strings.Join(counts, ", "), t.Events, t.Virtual.Round(time.Second), t.Wall.Round(time.Millisecond),
		float64(t.Virtual)/float64(max(t.Wall, 1)))
	printShares(s, t)
	printMarks(s, t, marks)
	printFeatures(s, t, gaps)
	printMissingSeeds(s, t)
}

// reproduceRun returns the command line that reproduces one run of a sweep.
func reproduceRun(t *sweep.Tally, seed uint64, mix sweep.Mix) string {
	line := strings.Replace(t.Plan.Reproduce, seedPlaceholder, fmt.Sprint(seed), 1)
	if len(mix) > 0 {
		line += " --faults " + strings.Join(mix, ",")
	}
	return line
}

// printShares prints how much of what each check could judge was excused.
func printShares(s *Session, t *sweep.Tally) {
	var shares []string
	for _, share := range t.Shares() {
		shares = append(shares, fmt.Sprintf("%s %.1f%% of %d", share.Check, float64(share.Excused)/10_000, share.Cases))
	}
	if len(shares) > 0 {
		fmt.Fprint(s.Out, wrap("excused: ", shares))
	}
}

// printMarks prints how many marks were hit. With all set, it prints how many runs hit each, and
// which were missed. A scenario that hits none, such as one without nodes, gets only the list of
// those that it demands.
func printMarks(s *Session, t *sweep.Tally, all bool) {
	var never, hit []string
	for _, mark := range t.Marks() {
		if mark.Hits == 0 {
			never = append(never, mark.Name)
		} else {
			hit = append(hit, fmt.Sprintf("%s %d", mark.Name, mark.Runs))
		}
	}
	switch {
	case len(hit) == 0:
	case !all:
		fmt.Fprintf(s.Out, "marks: %d of %d hit (--marks lists them)\n", len(hit), len(hit)+len(never))
	case len(never) == 0:
		fmt.Fprint(s.Out, wrap("marks, by the runs that hit them: ", hit))
	default:
		fmt.Fprint(s.Out, wrap("marks, by the runs that hit them: ", hit), wrap("marks that were never hit: ", never))
	}
	if unhit := t.Unhit(t.Plan.Demands); len(unhit) > 0 {
		fmt.Fprint(s.Out, wrap("FAILED, these marks have to be hit: ", unhit))
	}
}

// printMissingSeeds reports missing seeds, duplicate seeds and truncated files.
func printMissingSeeds(s *Session, t *sweep.Tally) {
	if count, first := t.Missing(); count > 0 {
		fmt.Fprintf(s.Out, "FAILED, %d seeds were not run, starting with %d\n", count, first)
	}
	if doubled := t.Doubled(); doubled > 0 {
		fmt.Fprintf(s.Out, "FAILED, %d seeds were run more than once: the shards overlap\n", doubled)
	}
	for _, name := range t.Unfinished {
		fmt.Fprintf(s.Out, "FAILED, %s is truncated: its sweep did not finish\n", name)
	}
}

// exitOf returns the exit code of the worst verdict, or ExitUnknown if all runs passed but the
// sweep is incomplete.
func exitOf(t *sweep.Tally) int {
	missing, _ := t.Missing()
	incomplete := missing > 0 || t.Doubled() > 0 || len(t.Unfinished) > 0 || len(t.Unhit(t.Plan.Demands)) > 0
	at := slices.IndexFunc(severity, func(v sim.Verdict) bool { return t.Verdicts[string(v)] > 0 })
	switch {
	case at >= 0 && severity[at] != sim.OK:
		return exitCodes[severity[at]]
	case incomplete:
		return ExitUnknown
	}
	return ExitOK
}

// wrap formats a heading and a comma-separated list as lines of limited width.
func wrap(heading string, words []string) string {
	const width = 120
	var text strings.Builder
	text.WriteString(heading)
	used := len(heading)
	for i, word := range words {
		if i+1 < len(words) {
			word += ","
		}
		if used+len(word)+1 > width {
			text.WriteString("\n ")
			used = 1
		}
		if i > 0 {
			text.WriteByte(' ')
			used++
		}
		text.WriteString(word)
		used += len(word)
	}
	text.WriteByte('\n')
	return text.String()
}
