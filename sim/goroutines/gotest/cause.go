package gotest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/search"
)

// A report names a cause only if the failure goes away when that one thing changes. Shrinking shows
// that for the switches, and this file for everything else.

// variations has the choices of a seed besides its switches. Each vary makes the nth change of one.
var variations = []struct {
	name string
	vary func(a *attempt, n uint64)
}{
	{"other choices of select", func(a *attempt, n uint64) { a.salts.Selects = n }},
	{"another order of maps", func(a *attempt, n uint64) { a.salts.Maps = n }},
	{"other random numbers", func(a *attempt, n uint64) { a.salts.Numbers = n }},
	{"another time of day", func(a *attempt, n uint64) { a.later = time.Duration(n) * 137 * time.Millisecond }},
}

// diagnose says what a shrunk failure needs.
func (s *shrinker) diagnose(run *replay) string {
	p := s.part
	collects := slices.ContainsFunc(run.schedule.Switches, func(one emberabi.Switch) bool { return one.Kind == emberabi.Collect })
	switch delay := run.schedule.Delay(); {
	case delay > 0:
		return fmt.Sprintf("This one fails only if a goroutine is late, here by %v:", delay)
	case collects:
		return "This one needs no delay, and has a garbage collection:"
	case len(run.schedule.Switches) > 0:
		return "This one needs no delay, only this order:"
	case p.runs == 1:
		return "It has the default order, and no other was tried."
	case len(s.group.seeds) == p.runs:
		return "No order that was tried makes a difference." + p.blameClock()
	}
	var cures []string
	for _, v := range variations {
		if s.passesWith(run, v.vary) {
			cures = append(cures, v.name)
		}
	}
	if cures == nil && s.passesWith(run, func(a *attempt, n uint64) { a.schedule = p.drawn(n).schedule }) {
		cures = append(cures, "another order of the goroutines")
	}
	if cures == nil {
		return "This one needs no switch."
	}
	return "This one needs no switch, and passes with " + strings.Join(cures, " or ") + "."
}

func (s *shrinker) passesWith(run *replay, vary func(*attempt, uint64)) bool {
	const tries = 8
	for n := uint64(1); n <= tries && s.hasTime(); n++ {
		a := run.attempt()
		vary(&a, n)
		if r := s.perform(a); r.completed() && !r.failsAs(s.example) {
			return true
		}
	}
	return false
}

// widerScope returns the scope with the other subtests whose absence could cause a failure, or nil,
// and describes it. Later subtests matter for what happens after the part, such as a leak or a check
// by its parent.
func (p *part) widerScope(failure *result) (wider *scope, where string) {
	whole := p.test.whole
	failedInSurvey := !p.first.completed() && p.first.failsAs(failure)
	switch {
	case p.isWhole(), p.scope.mode == modeSpec, failedInSurvey:
		return nil, ""
	case isWithin(failure.culprit(), p.name), !whole.first.completed():
		return p.among, "after the subtests before it"
	}
	amid := whole.scope.narrow(modeAmid, p.name)
	amid.omitted = slices.DeleteFunc(amid.omitted, func(name string) bool { return isWithin(p.name, name) })
	return &amid, "among the other subtests"
}

// goesAwayIn reports whether a subtest's failure goes away in a wider scope, and whether it could try
// enough runs to tell. The other subtests may shift its switches, so it gets seeds too.
func (s *shrinker) goesAwayIn(wider scope, run *replay) (goesAway, isSure bool) {
	p := s.part
	a, spent := run.attempt(), time.Duration(0)
	seedsPerFailure := uint64(p.runs / len(s.group.seeds))
	for seed := range 10 + 5*seedsPerFailure {
		a.scope = wider
		r := s.perform(a)
		if r.failsAs(s.example) {
			return false, true
		}
		if spent += r.cpu; spent > search.ShrinkWork || !s.hasTime() {
			return true, seed >= 2*seedsPerFailure
		}
		a = p.drawn(seed + 1)
	}
	return true, true
}

// blameClock returns a sentence if a part that fails with every seed passes at the real time. Files
// have their real times, which may lie in the future of the simulated clock.
func (p *part) blameClock() string {
	now := time.Now().UTC().Truncate(time.Second).Add(time.Second)
	if p.first.completed() || p.first.isSlow() || !p.try(attempt{scope: p.scope, later: now.Sub(p.now)}).completed() {
		return ""
	}
	return " It passes with the real clock: -now=" + now.Format(time.RFC3339)
}

// failedEverySeed reports whether no run of the search has been free of a finding.
func (p *part) failedEverySeed(f finding) bool {
	leaked := 0
	for _, c := range p.classes {
		if p.test.hasLeak(c.example, f) {
			leaked += len(c.seeds)
		}
	}
	return leaked >= p.completed
}

// isConstant reports whether every seed has a finding. A few seeds can all fail by chance, so it runs
// more of them.
func (p *part) isConstant(f finding) bool {
	const enoughSeeds = 50
	if answer, found := p.constant[f]; found {
		return answer
	}
	isConstant := p.failedEverySeed(f)
	spent := p.cpu
	deadline := p.clock.explainBy()
	for seed := uint64(p.runs); isConstant && seed < enoughSeeds && spent < search.ShrinkWork && time.Now().Before(deadline); seed++ {
		r := p.try(p.drawn(seed))
		spent += r.cpu
		isConstant = !r.completed() || p.test.hasLeak(r, f)
	}
	if p.constant == nil {
		p.constant = map[finding]bool{}
	}
	p.constant[f] = isConstant
	return isConstant
}
