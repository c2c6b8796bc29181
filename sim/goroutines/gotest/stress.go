package gotest

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// A user who selects tests with -run is usually looking for a failure that CI has shown. Its cause
// may be an overloaded machine, or what an earlier test has left behind. So a seed that passes runs
// again under such a stress. Many sound tests fail then, so that is only a note.

const stressDelay = time.Second

// stress runs a seed that has passed with one harsher flag.
func (p *part) stress(seed uint64) {
	a, flag := p.drawn(seed), ""
	switch delays := p.delays(seed); {
	case delays && !p.given["delay"]:
		a.schedule, flag = p.drawSchedule(seed, stressDelay), "-delay="+stressDelay.String()
	case !delays && !p.given["count"] && p.isWhole() && seed%2 == 1:
		a.args, flag = []string{"-test.count=2"}, "-count=2"
	}
	if flag == "" || !p.wantsStress(flag) {
		return
	}
	// A note is not worth a long wait.
	a.abandonAt, a.suspectAfter = time.Now().Add(10*p.first.cpu), 0
	a.covers = false
	r := p.try(a)

	p.mutex.Lock()
	defer p.mutex.Unlock()
	if !p.isDefault { // by default, a test gets as many seeds as without -run
		p.cpu += r.cpu
	}
	p.stressCPU += r.cpu
	if r.failed() && !r.completed() {
		p.stressed[flag] = seed
	}
}

func (p *part) wantsStress(flag string) bool {
	isSearch := p.replay == nil && (p.isDefault || p.controls.For > 0) // and not only a range of seeds
	if !p.given["run"] || !isSearch || p.scope.mode == modeParallel || p.clock.searchIsOver() {
		return false
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	_, hasFailed := p.stressed[flag]
	return !hasFailed && p.completed == p.runs && p.stressCPU < p.cpu/2
}

// noteStresses names one seed for each stress that fails a test which otherwise passes.
func (t *test) noteStresses() {
	if t.has(statusFail) {
		return
	}
	noted := map[string]bool{}
	for _, p := range t.parts() {
		for _, flag := range slices.Sorted(maps.Keys(p.stressed)) {
			if noted[flag] {
				continue
			}
			noted[flag] = true
			again := p.commandLine(append(p.seedFlags(fmt.Sprint(p.stressed[flag])), flag)...)
			t.notes = append(t.notes, fmt.Sprintf("%s fails with %s: %s", p.name, flag, again))
		}
	}
}
