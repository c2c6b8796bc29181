package gotest

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
)

// After the tests have ended, the other goroutines go on for so much virtual time, or for so many
// events.
const lingerTime, lingerEvents = 5 * time.Second, 1000

// afterTheTest begins the detail of a failure in that time.
const afterTheTest = "after the test has ended: "

// checkLeftovers fails the run if goroutines of the test remain that -leaks forbids. Those that
// an initializer or TestMain has started may remain.
func (r *run) checkLeftovers(counts func(stacks.Leak) bool) {
	leftovers := func(s stacks.Snapshot) stacks.Snapshot {
		s = s.OfTests(r.tests.Began)
		return s.Without("os/signal.loop")
	}
	if all := r.kernel.Inspect(r.host); !all.CanBeWoken && new(leftovers(all)).Goroutines() == 0 {
		return
	}
	const mostCollections = 4 // a finalizer can make another due
	for range mostCollections {
		last := r.world.Events() + lingerEvents
		r.world.RunUntil(r.world.Now()+lingerTime, func() bool { return r.world.Events() >= last })
		if r.world.Ended() || !r.kernel.Finalize(r.host) {
			break
		}
	}
	if failure := r.world.Failure(); failure != nil {
		failure.Detail = afterTheTest + failure.Detail
		return
	}
	left, reason := leftovers(r.kernel.Inspect(r.host)), "the test leaves goroutines behind (-leaks=all)"
	if r.leaks != leaksAll && left.Goroutines() > 0 {
		all := r.kernel.FindLeaks(r.host)
		left, reason = leftovers(all.Stuck()), "the test leaves goroutines that nothing can ever wake (-leaks=none allows them)"
	}
	if counts != nil {
		left = left.LeakedAt(counts)
	}
	if left.Goroutines() > 0 && !r.world.Ended() {
		r.leaked = left.Leaks()
		r.world.Fail(sim.Violation, checkLeak, reason+":\n"+left.String())
	}
}

// isHarmless reports whether a leak is only worth a note: an idle goroutine that every seed leaves is
// nearly always a worker that the test has not stopped. Any other may wait for a subtest that cannot
// be simulated.
func (p *part) isHarmless(leak stacks.Leak) bool {
	lacksSubtest := slices.ContainsFunc(p.test.subtests, func(other *part) bool { return other.first != nil && other.first.needsMachine() })
	return p.leaks == leaksAuto && (leak.Idle || lacksSubtest) && p.leakCounts[leak.Site] >= p.completed
}

// leakFinding names the top-level test, because a run cannot tell which subtest has leaked.
func (t *test) leakFinding(leak stacks.Leak) finding {
	return finding{t.name, strings.TrimSuffix(kindLeak+" in "+leak.Function, " in ")}
}

// hasLeak reports whether f is a leak that a run has shown.
func (t *test) hasLeak(r *result, f finding) bool {
	return slices.ContainsFunc(r.leaks, func(leak stacks.Leak) bool { return t.leakFinding(leak) == f })
}

func (p *part) leakFindings(r *result) (findings []finding) {
	for _, leak := range r.leaks {
		if !p.isHarmless(leak) {
			findings = append(findings, p.test.leakFinding(leak))
		}
	}
	return findings
}

// leaksNothingNew tells whether a subtest leaks because a later one, which cleans up, has not run.
func leaksNothingNew(r, whole *result) bool {
	return !slices.ContainsFunc(r.leaks, func(leak stacks.Leak) bool { return !slices.Contains(whole.leaks, leak) })
}

// noteLeaks adds a note for each place at which the test leaks harmlessly.
func (t *test) noteLeaks() {
	var sites []string
	for _, p := range t.parts() {
		for _, c := range p.classes {
			for _, leak := range c.example.leaks {
				if p.isHarmless(leak) {
					sites = append(sites, leak.Site)
				}
			}
		}
	}
	slices.Sort(sites)
	for _, site := range slices.Compact(sites) {
		t.addSharedNote(t.name, "always leaves a goroutine waiting at "+site)
	}
}
