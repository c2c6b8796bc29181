package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"text/tabwriter"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/program/simcommand"
	"github.com/ember-cluster/ember/sim/scenarios"
	"github.com/ember-cluster/ember/sim/search"
)

// maxComparedSeeds limits --seeds, because the command prints nothing until all have run.
const maxComparedSeeds = 100_000

// compareCommand is `embersim compare`.
type compareCommand struct {
	simcommand.Simulating
	A     string       `arg:"" help:"A .sim file."`
	B     string       `arg:"" help:"Another one."`
	Seeds search.Range `help:"Seeds to run each file with." default:"1..10" placeholder:"A..B"`
	Jobs  int          `help:"Number of parallel runs (0: one per core)." default:"0"`
}

// comparedRun is what the comparison keeps of a run.
type comparedRun struct {
	report   sim.Report
	measures []cluster.Measure
	err      error
}

// Run executes the command.
func (c *compareCommand) Run(s *simcommand.Session) error {
	if c.Seeds.Last-c.Seeds.First >= maxComparedSeeds || c.Jobs < 0 {
		return fmt.Errorf("compare takes at most %d seeds, and --jobs cannot be negative", maxComparedSeeds)
	}
	a, errA := s.ReadFile(c.A)
	b, errB := s.ReadFile(c.B)
	if err := errors.Join(errA, errB); err != nil {
		return err
	}
	files, count := [2]*simcommand.File{a, b}, int(c.Seeds.Count())
	runs := [2][]comparedRun{make([]comparedRun, count), make([]comparedRun, count)}
	bar := s.NewBar("comparing", int64(2*count))
	failed := search.First(2*count, cmp.Or(c.Jobs, runtime.GOMAXPROCS(0)), func(i int) bool {
		defer bar.Step()
		runs[i%2][i/2] = runToCompare(files[i%2], c.Seeds.First+uint64(i/2))
		return runs[i%2][i/2].err != nil
	})
	bar.Finish()
	if failed >= 0 {
		return runs[failed%2][failed/2].err
	}
	for i, path := range []string{c.A, c.B} {
		fmt.Fprintf(s.Out, "%c  %s: %s\n", 'A'+i, path, describeVerdicts(s, runs[i]))
	}
	return c.print(s.Out, runs)
}

func runToCompare(file *simcommand.File, seed uint64) comparedRun {
	outcome, err := file.Run(seed, simcommand.Watch{})
	if err != nil {
		return comparedRun{err: err}
	}
	return comparedRun{report: *outcome.Report, measures: outcome.Object.(*scenarios.Outcome).Result.Measures()}
}

// describeVerdicts says how many runs have passed, and sets the exit code if one has not.
func describeVerdicts(s *simcommand.Session, runs []comparedRun) string {
	failures := slices.DeleteFunc(slices.Clone(runs), func(r comparedRun) bool { return r.report.Verdict == sim.OK })
	text := fmt.Sprintf("%d of %d seeds pass", len(runs)-len(failures), len(runs))
	if len(failures) == 0 {
		return text
	}
	first := &failures[0].report
	s.SetExit(simcommand.ExitCode(first.Verdict))
	return fmt.Sprintf("%s; the first to fail is %d (%s)", text, first.Seed, first.Signature())
}

// print prints a row for each measure.
func (c *compareCommand) print(w io.Writer, runs [2][]comparedRun) error {
	table := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintf(table, "\nseeds %v\tA typical\tB typical\tA highest\tB highest\tseeds with B lower, higher\n", c.Seeds)
	for row, measure := range runs[0][0].measures {
		var lower, higher int
		var columns [2][]cluster.Measure
		for seed := range runs[0] {
			a, b := runs[0][seed].measures[row], runs[1][seed].measures[row]
			columns[0] = append(columns[0], a)
			columns[1] = append(columns[1], b)
			if b.Value < a.Value {
				lower++
			} else if b.Value > a.Value {
				higher++
			}
		}
		for _, column := range columns {
			slices.SortFunc(column, func(a, b cluster.Measure) int { return cmp.Compare(a.Value, b.Value) })
		}
		middle, last := len(runs[0])/2, len(runs[0])-1
		fmt.Fprintf(table, "%s\t%v\t%v\t%v\t%v\t%d, %d\n", measure.Name,
			columns[0][middle], columns[1][middle], columns[0][last], columns[1][last], lower, higher)
	}
	return table.Flush()
}
