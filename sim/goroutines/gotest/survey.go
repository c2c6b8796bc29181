package gotest

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
)

// mostSubtests limits the parts of a test. More than that are generated cases, and each of their
// runs would have to pass all the others by.
const mostSubtests = 1000

// survey runs the whole test with seed 0, and divides it into parts. A subtest that fails or cannot
// be simulated would hide the others, so the survey sets it aside and runs the rest again.
func (t *test) survey() {
	whole := t.whole
	passed := map[string]bool{}
	for {
		whole.first = whole.try(whole.drawn(0))
		t.undivided = cmp.Or(t.undivided, whole.first)
		culprits := t.isolateCulprits()
		if len(culprits) == 0 {
			break
		}
		for _, p := range culprits {
			p.missing = t.findMissing(p.name, passed[p.name])
			t.subtests = append(t.subtests, p)
			whole.scope.omitted = append(slices.Clone(whole.scope.omitted), p.name)
		}
		for _, state := range whole.first.states {
			passed[state.Name] = !state.Running && !state.Failed && !state.Parallel
		}
	}
	if whole.first.check == checkTotal {
		whole.clock.tooSlow.Add(1)
	}
	if len(t.subtests) > 0 {
		whole.missing = t.subtests[0].name
	}
	t.addConcurrentSubtests()
	t.addSpecs()
	slices.SortStableFunc(t.subtests, func(a, b *part) int { return strings.Count(b.name, "/") - strings.Count(a.name, "/") })
}

// isolateCulprits returns a part for each subtest that has kept the survey's latest run from passing.
func (t *test) isolateCulprits() (culprits []*part) {
	seen := t.whole.first
	isOutOfTime := seen.check == checkTotal || seen.isSlow() && seen.failed() // for which no one subtest is to blame
	if seen.completed() || isOutOfTime || len(t.subtests)+len(seen.states) > mostSubtests {
		return nil
	}
	suspects := seen.suspects()
	for _, state := range suspects {
		if state.Name == t.name {
			continue
		}
		p := t.newPart(state.Name, scope{})
		p.chooseScope(func(r *result) bool {
			endsAlike := r.check == seen.check || state.Failed && r.failed()
			return endsAlike && r.culprit() == p.name && logsNothingNew(r, seen)
		})
		if p.first == nil && seen.culprit() == p.name { // it fails only beside later subtests
			p.scope, p.first = t.whole.scope, seen
		}
		if p.first != nil {
			culprits = append(culprits, p)
		}
	}
	return culprits
}

// logSite matches the place that package testing puts before each message.
var logSite = regexp.MustCompile(`(?m)^\s+(\S+\.go:\d+:) `)

// logsNothingNew tells whether a subtest fails for the reason that was seen, or for lack of others.
func logsNothingNew(r, seen *result) bool {
	return !slices.ContainsFunc(logSite.FindAllStringSubmatch(r.output, -1), func(match []string) bool {
		return !strings.Contains(seen.output, match[1]) && !strings.Contains(seen.detail, match[1])
	})
}

// needsMachine reports whether a run has failed or ended for lack of the real machine.
func (r *result) needsMachine() bool {
	return r.verdict == kernel.Unsupported || r.lacked != "" && r.lacked != lackedStatistics
}

// findMissing returns an omitted subtest without which the named one may be unable to pass, or "".
func (t *test) findMissing(name string, hasPassed bool) string {
	for _, earlier := range slices.Backward(t.subtests) {
		isAwaited := isWithin(earlier.name, name) || !earlier.first.state(earlier.name).Parallel
		if hasPassed || earlier.first.needsMachine() && isAwaited {
			return earlier.name
		}
	}
	return ""
}

// addConcurrentSubtests adds a part for each subtest that has more than one order.
func (t *test) addConcurrentSubtests() {
	states := t.whole.first.states
	if len(states) > mostSubtests {
		return
	}
	for _, state := range states {
		if state.Name != t.name && state.Competed && !state.Failed && !state.Running {
			t.subtests = append(t.subtests, t.newPart(state.Name, scope{}))
		}
	}
}

// probe performs the first run of a subtest that has passed in the survey.
func (p *part) probe() {
	passesAlike := func(r *result) bool { return r.completed() && leaksNothingNew(r, p.test.whole.first) }
	if p.scope.mode != modeSpec {
		p.chooseScope(passesAlike)
	} else if r := p.try(p.drawn(0)); passesAlike(r) {
		p.first = r
	}
}

// chooseScope sets the narrowest scope in which seed 0 ends as it has in the whole test, if there is
// one.
func (p *part) chooseScope(endsAlike func(*result) bool) {
	whole := p.test.whole
	scopes := []scope{whole.scope.narrow(modeAlone, p.name)}
	if followsAnother(whole.first.states, p.name) {
		scopes = append(scopes, whole.scope.narrow(modeUpTo, p.name))
	}
	for i, s := range scopes {
		r := p.try(attempt{scope: s, covers: p.cover, abandonAt: p.clock.abandonAt()})
		if r.missed || !endsAlike(r) {
			continue
		}
		p.scope, p.first = s, r
		if i+1 < len(scopes) {
			p.among = &scopes[i+1]
		}
		return
	}
}

// followsAnother reports whether some subtest is sure to end before the named one begins.
func followsAnother(states []*kernel.TestState, name string) bool {
	for _, state := range states {
		if state.Name == name {
			break
		}
		if !state.Parallel && !isWithin(name, state.Name) {
			return true
		}
	}
	return false
}
