package simcommand

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

// severity lists the verdicts, the worst first. A sweep exits with the code of its worst verdict.
var severity = []sim.Verdict{sim.Violation, sim.Crashed, sim.Nondeterministic, sim.Stalled, sim.Unknown, sim.OK}

// summaryOptions are the flags that choose what sweep and report print.
type summaryOptions struct {
	Failures bool `help:"Print every run that fails, not only the first for each check."`
	Marks    bool `help:"List the marks, with the number of runs that hit each."`
	Gaps     bool `help:"List the commands, settings, faults and other features that no run produced, and the pairs that never met."`
	Verbose  bool `help:"Also print how many cases each check has had, and the share that was excused."`
}

// print prints the failures and the totals of a search.
func (o *summaryOptions) print(s *Session, summary *search.Summary) {
	t := summary.Tally
	o.printFailures(s, summary)
	var counts []string
	for _, verdict := range verdictsOf(summary) {
		counts = append(counts, fmt.Sprintf("%d %s", t.Verdicts[verdict], verdict))
	}
	fmt.Fprintf(s.Out, "%s: %d runs: %s; %d events, %v virtual in %v (%.0f times real time)\n",
		t.Plan.Scenario, t.Runs(), strings.Join(counts, ", "), t.Events, t.Virtual.Round(time.Second), t.Wall.Round(time.Millisecond),
		float64(t.Virtual)/float64(max(t.Wall, 1)))
	printService(s, t)
	if o.Verbose {
		printShares(s, t)
	}
	printMarks(s, t, o.Marks)
	printFeatures(s, t, o.Gaps)
	for _, problem := range summary.Problems {
		fmt.Fprintln(s.Out, "FAILED,", problem)
	}
}

// printFailures prints the first run of each group, and then counts the others.
func (o *summaryOptions) printFailures(s *Session, summary *search.Summary) {
	groups := search.Groups(summary.Failures)
	for _, group := range groups {
		shown := group.Runs
		if !o.Failures {
			// The machine with the lowest seed may have died before it could shrink.
			shrunk := slices.IndexFunc(shown, func(run search.Run) bool { return summary.Saved[run.Seed] != "" })
			shown = []search.Run{shown[max(shrunk, 0)]}
		}
		for _, run := range shown {
			command := search.Reproduce(&summary.Plan, run.Seed, run.Mix)
			fmt.Fprintf(s.Out, "seed %d: %s\n%s\n  %s\n", run.Seed, run.Verdict, indent(run.Detail), command)
			switch path := summary.Saved[run.Seed]; {
			case path == "":
			case run.Check == search.CheckEndlessStep:
				fmt.Fprintf(s.Out, "  saved: %s\n", path)
			default:
				fmt.Fprintf(s.Out, "  shrunk: %s\n", path)
			}
		}
	}
	if len(summary.Failures) > len(groups) {
		fmt.Fprint(s.Out, search.DescribeGroups(summary.Tally))
	}
}

// printShares prints how much of what each check could judge was excused.
func printShares(s *Session, t *search.Tally) {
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
func printMarks(s *Session, t *search.Tally, all bool) {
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

// verdictsOf returns the verdicts of some searches, the worst first. One that severity does not
// list, such as "unsupported" in a test of ordinary Go, ranks as unknown.
func verdictsOf(summaries ...*search.Summary) (verdicts []string) {
	for _, summary := range summaries {
		verdicts = slices.AppendSeq(verdicts, maps.Keys(summary.Verdicts))
	}
	slices.SortFunc(verdicts, func(a, b string) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a, b)) })
	return slices.Compact(verdicts)
}

// rank returns the index of a verdict in severity.
func rank(verdict string) int {
	if at := slices.Index(severity, sim.Verdict(verdict)); at >= 0 {
		return at
	}
	return slices.Index(severity, sim.Unknown)
}

// exitOf returns the exit code of the worst verdict, or ExitUnknown if all runs passed but a search
// is incomplete.
func exitOf(summaries ...*search.Summary) int {
	if verdicts := verdictsOf(summaries...); len(verdicts) > 0 && verdicts[0] != string(sim.OK) {
		return exitCodes[severity[rank(verdicts[0])]]
	}
	isIncomplete := func(s *search.Summary) bool { return len(s.Problems) > 0 || len(s.Unhit(s.Plan.Demands)) > 0 }
	if slices.ContainsFunc(summaries, isIncomplete) {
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
