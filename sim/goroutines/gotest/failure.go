package gotest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/search"
)

// A report is what the command prints about a part.
type report struct {
	status string // statusPass, statusFail or statusNotSimulated
	output string // of the test binary in one run
	// lines follow the test's own log.
	lines []string
	// shrunk has the runs that -save writes.
	shrunk []*search.Failure
	// findings has the ways to fail that it covers.
	findings []finding
	// seeds has those whose failures it covers, and unseeded is a failure without a seed.
	seeds    []uint64
	unseeded error
}

func (r *result) failsAs(other *result) bool {
	return r.verdict == other.verdict && r.check == other.check
}

// isSlow reports whether a failure takes too long to be repeated.
func (r *result) isSlow() bool {
	return r.check == checkBudget || r.check == checkTotal || r.check == kernel.CheckSpinning
}

func (p *part) judgeReplay() report {
	r := p.first
	if r.missed {
		return report{status: statusFail, lines: []string{"embersim: the run does not reach " + strings.Join(p.scope.names, " and ")}}
	}
	if !r.failed() {
		const advice = "embersim: the run passes. An edit can move its switches and leave the bug, so run the test without -replay too."
		return report{status: statusPass, output: r.output, lines: []string{advice}}
	}
	heading := fmt.Sprintf("embersim: the run fails. It has made %s.", search.Plural(len(r.switches), "switch"))
	return report{status: statusFail, output: r.output, lines: slices.Concat(details(r), []string{heading}, story(r))}
}

func notSimulated(reason string) report {
	return report{status: statusNotSimulated, lines: []string{"embersim: not simulated: " + reason}}
}

// explain shrinks one failure of a part, and names the other ways in which it fails. It shrinks
// those too if the user has asked to keep going, or to save them.
func (p *part) explain(ctx context.Context) (r report) {
	const mostNamed = 3
	wantsAll := (p.controls.IsSet(search.KeepGoing) || p.controls.IsSet(search.Save)) && p.controls.KeepGoing
	for i, g := range p.newGroups() {
		isFirst := r.status != statusFail
		var own report
		if isFirst || wantsAll {
			if own = p.explainGroup(ctx, g); own.status != statusFail {
				continue
			}
		}
		if isFirst {
			r = own
		} else if wantsAll || p.baseline.grows || i <= mostNamed {
			flags := strings.Join(p.seedFlags(fmt.Sprint(g.seeds[0])), " ")
			line := fmt.Sprintf("It fails in another way (%s) with %s.", g.findings[0].describeIn(p.name), flags)
			r.lines = slices.Concat(r.lines, []string{line}, own.lines)
			r.shrunk = append(r.shrunk, own.shrunk...)
		}
		r.seeds = append(r.seeds, g.seeds...)
		r.findings = append(r.findings, g.findings...)
	}
	return r
}

// explainGroup returns the report of one way to fail. That passes if the failure is only worth a note.
func (p *part) explainGroup(ctx context.Context, g *group) report {
	count := fmt.Sprintf("embersim: %d of %d seeds fail.", len(g.seeds), p.runs)
	if p.runs == 1 {
		count = "embersim: the only seed that has run fails."
	}
	example := g.example
	s := &shrinker{part: p, group: g, example: example, deadline: p.clock.explainBy(), cancel: ctx.Done()}
	small := s.shrink()
	if small == nil {
		lines := append(details(example), count)
		// Shrinking may have taken a run that is only slow for one that times out.
		if !example.isSlow() && example.check != checkTimeout {
			lines = append(lines, "It does not repeat. The test may depend on something that is not simulated, such as an address.")
		}
		lines = append(lines, "To run the seed again:", "    "+p.commandLine(p.seedFlags(fmt.Sprint(example.seed))...))
		return report{status: statusFail, output: example.output, lines: lines}
	}
	repeat := p.commandLine("-replay=" + small.replay.word())
	var doubts []string
	if wider, where := p.widerScope(example); wider != nil {
		s.deadline = p.clock.explainBy() // shrinking may have used up its time
		switch goesAway, isSure := s.goesAwayIn(*wider, small.replay); {
		case !isSure:
			doubts = []string{"There was no time to confirm that it also fails " + where + "."}
		case goesAway:
			p.test.notes = append(p.test.notes, p.name+" has failed alone, but not "+where+": "+repeat)
			return report{status: statusPass}
		}
	}
	lines := append(details(small.result), count+" "+s.diagnose(small.replay))
	lines = slices.Concat(lines, story(small.result), doubts)
	if !small.isMinimal {
		lines = append(lines, search.StoppedShrinking)
	}
	lines = append(lines, "To repeat this run (add -debug for Delve):", "    "+repeat)
	return report{status: statusFail, output: small.result.output, lines: lines, shrunk: []*search.Failure{small.failure(lines)}}
}

func details(r *result) []string {
	if r.detail == "" {
		return nil
	}
	return strings.Split(r.detail, "\n")
}

// story returns the last switches of a run.
func story(r *result) []string {
	const most = 30
	if omitted := len(r.story) - most; omitted > 0 {
		return append([]string{fmt.Sprintf("  after %d earlier switches:", omitted)}, r.story[omitted:]...)
	}
	return r.story
}

// seedFlags returns the flags that run one seed again.
func (p *part) seedFlags(seed string) []string {
	if adopted := p.stresses.adopted.Load(); adopted != nil && seed == fmt.Sprint(adopted.seed) {
		return []string{"-replay=" + adopted.word()}
	}
	flags := []string{"-seeds=" + seed + ".." + seed}
	if p.delay != defaultDelay {
		flags = append(flags, "-delay="+p.delay.String())
	}
	return flags
}
