package gotest

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// A user who selects tests with -run is usually looking for a failure that CI has shown. Its cause
// may be an overloaded machine, or what an earlier test has left behind. So a seed that passes runs
// again under such a stress. Many sound tests fail then, so that is only a note, unless shrinking
// shows that the failure needs no more delay than -delay allows.

const stressDelay = time.Second

// stresses is what the stressed runs of a part have shown.
type stresses struct {
	// The part's mutex guards these.
	cpu time.Duration
	// late has the failures with long delays that have been shrunk, or are being shrunk.
	late []*result
	// lateNote and countNote describe the first failure of each stress.
	lateNote, countNote string

	// adopted is a shrunk failure within -delay. It replaces the run of its seed.
	adopted atomic.Pointer[replay]
}

// stress runs a seed that has passed with one harsher flag. It returns the failure that replaces the
// seed's result, or nil.
func (p *part) stress(seed uint64) *result {
	switch delays := p.delays(seed); {
	case !p.wantsStress():
	case delays && !p.given["delay"]:
		return p.stressDelays(seed)
	case !delays && !p.given["count"] && p.isWhole() && seed%2 == 1:
		p.stressCount(seed)
	}
	return nil
}

func (p *part) wantsStress() bool {
	isSearch := p.replay == nil && (p.isDefault || p.controls.For > 0) // and not only a range of seeds
	if !p.given["run"] || !isSearch || p.scope.mode == modeParallel || p.clock.searchIsOver() {
		return false
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.completed == p.runs && p.stresses.cpu < p.cpu/2
}

// tryStressed returns the result of a run if it fails other than by a leak, or nil.
func (p *part) tryStressed(a attempt) *result {
	// A note is not worth a long wait.
	a.abandonAt, a.suspectAfter = time.Now().Add(10*p.first.cpu), 0
	a.covers = false
	r := p.try(a)
	p.chargeStress(r.cpu)
	if !r.failed() || r.completed() {
		return nil
	}
	return r
}

func (p *part) chargeStress(cpu time.Duration) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if !p.isDefault { // by default, a test gets as many seeds as without -run
		p.cpu += cpu
	}
	p.stresses.cpu += cpu
}

func (p *part) stressCount(seed uint64) {
	p.mutex.Lock()
	hasFailed := p.stresses.countNote != ""
	p.mutex.Unlock()
	a := p.drawn(seed)
	a.args = []string{"-test.count=2"}
	if !hasFailed && p.tryStressed(a) != nil {
		p.keepNote(&p.stresses.countNote, p.describeStress(seed, "-count=2"))
	}
}

// stressDelays runs a seed with long delays, and judges a failure by the delay that remains after
// shrinking.
func (p *part) stressDelays(seed uint64) *result {
	a := p.drawn(seed)
	a.schedule, a.records = p.drawSchedule(seed, stressDelay), true
	r := p.tryStressed(a)
	if r == nil || !p.isNewWhenLate(r) {
		return nil
	}
	g := &group{findings: p.findingsOf(r), example: r, seeds: []uint64{seed}}
	s := &shrinker{part: p, group: g, example: r, deadline: p.clock.explainBy(), cancel: p.cancel}
	var small *shrunkRun
	if !r.isSlow() {
		small = s.shrinkRun(p.replayOf(r))
		p.chargeStress(s.cpu)
	}
	if small == nil {
		p.keepNote(&p.stresses.lateNote, p.describeStress(seed, "-delay="+stressDelay.String()))
		return nil
	}
	delay := small.replay.schedule.Delay()
	if delay < p.delay && p.stresses.adopted.CompareAndSwap(nil, small.replay) {
		return small.result
	}
	repeat := p.commandLine("-replay=" + small.replay.word())
	p.keepNote(&p.stresses.lateNote, fmt.Sprintf("%s fails if a goroutine is late, here by %v: %s", p.name, delay, repeat))
	return nil
}

// isNewWhenLate records a failure with long delays, and reports whether it differs from the earlier
// ones. A timeout that fails many seeds is then shrunk once, and hides no other failure.
func (p *part) isNewWhenLate(r *result) bool {
	const mostShrunk = 5
	p.mutex.Lock()
	defer p.mutex.Unlock()
	late := p.stresses.late
	isKnown := slices.ContainsFunc(late, func(earlier *result) bool { return r.failsAs(earlier) && logsNothingNew(r, earlier) })
	if isKnown || len(late) == mostShrunk {
		return false
	}
	p.stresses.late = append(late, r)
	return true
}

func (p *part) describeStress(seed uint64, flag string) string {
	return fmt.Sprintf("%s fails with %s: %s", p.name, flag, p.commandLine(append(p.seedFlags(fmt.Sprint(seed)), flag)...))
}

// keepNote sets one of the part's notes, unless it is set.
func (p *part) keepNote(note *string, text string) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if *note == "" {
		*note = text
	}
}

// noteStresses adds one note for each stress that fails a test which otherwise passes.
func (t *test) noteStresses() {
	if t.has(statusFail) {
		return
	}
	var count, late string
	for _, p := range t.parts() {
		count, late = cmp.Or(count, p.stresses.countNote), cmp.Or(late, p.stresses.lateNote)
	}
	for _, note := range []string{count, late} {
		if note != "" {
			t.notes = append(t.notes, note)
		}
	}
}
