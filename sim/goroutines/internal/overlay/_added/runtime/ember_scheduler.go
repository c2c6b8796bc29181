package runtime

import (
	"internal/emberabi"
	"unsafe"
)

// The real scheduler knows only the current goroutine of a process. That goroutine stays current
// through preemption and garbage collection, until it blocks in the program's own code, exits or
// makes a switch. The others then run in the order in which they became runnable.

// emberQueues has the goroutines of a process that are neither current nor blocked. To the runtime,
// all of them are runnable.
type emberQueues struct {
	mu       mutex // guards runnable, to which a goroutine outside the simulation may add
	runnable gQueue
	held     gQueue // run when runnable is empty
	delayed  []emberDelayed
	stepper  guintptr // the caller of Step
	turns    uint64   // how often a goroutine has become current in this step
}

type emberDelayed struct {
	gp    *g
	until int64
	kind  int64 // emberabi.Delay, emberabi.Busy or emberPolling
}

// spins reports whether the goroutine has used up its quota in a step in which it called Gosched.
func (d emberDelayed) spins() bool {
	return d.kind == emberabi.Busy && d.gp.ember.yielded == d.gp.ember.step
}

// emberGoroutine is a field of g.
type emberGoroutine struct {
	parked   bool  // it has blocked and let another goroutine of its process run
	woken    bool  // it has been started or woken, and has not run since
	inKernel bool  // it runs the simulator's code, whose system calls are real
	locking  bool  // it has stopped at a lock or inside the standard library
	teardown bool  // it belongs to what follows the tests in TestMain
	holds    int32 // if positive, it makes no switch
	locks    int32 // that it has taken and that nobody has released

	// name derives from that of its creator, and children counts the goroutines and timers that it
	// has created.
	name, children uint64
	// points counts its scheduling points in the program, and since the places of the other kinds
	// that it has reached after the latest.
	points uint64
	since  [emberabi.AtSelect + 1]uint32
	// line is that of its latest scheduling point, as in emberSite.
	line uint32
	// recentLines has a bit for each line that revisits has recorded.
	recentLines uint64
	// work is what it has done in the step with that number.
	work, step uint64
	// yielded is the latest step in which it has called Gosched.
	yielded uint64

	stop    emberabi.Switch // the argument of emberStop
	streams [emberStreams]uint64
	result  emberResult // in a child

	finalizers *emberFinalizer // that it has yet to run

	cause int // see ember_cause.go
}

// emberLastID is the ID of the latest simulated goroutine.
var emberLastID uint64 = emberabi.FirstGoroutine

// EmberBeginTests returns the ID of the latest simulated goroutine.
func EmberBeginTests() int {
	getg().ember.teardown = false
	emberTestsHaveBegun = true
	return int(emberLastID)
}

// EmberEndTests marks the caller, and the goroutines that it starts from now on, as no part of a
// test.
func EmberEndTests() { getg().ember.teardown = true }

// emberCreated is called for each new goroutine and coroutine.
func emberCreated(gp, creator *g) {
	gp.ember = emberGoroutine{} // the runtime reuses a g
	if p := emberOf(gp); p != nil {
		p.adopt(gp, creator)
	}
}

func (p *emberProcess) adopt(gp, creator *g) {
	emberLastID++
	gp.goid = emberLastID
	gp.ember.cause = creator.ember.cause
	p.name(gp, creator)
	gp.ember.teardown = creator.ember.teardown
	// Otherwise time would stand still for goroutines that each start the next.
	gp.ember.work, gp.ember.step = creator.ember.work, creator.ember.step
}

func (p *emberProcess) name(gp, creator *g) {
	gp.ember.name = p.newName(creator)
	emberSeed(&gp.ember.streams, p.settings.GoroutineSeed^gp.ember.name)
	gp.ember.streams[emberSelects] ^= p.settings.Salts.Selects
	gp.ember.streams[emberUsers] ^= p.settings.Salts.Numbers
	gp.ember.streams[emberMaps] ^= p.settings.Salts.Maps
}

// newName returns the name of a goroutine or a timer.
func (p *emberProcess) newName(creator *g) uint64 {
	parent, children := creator.ember.name, &creator.ember.children
	if parent == 0 { // the kernel
		parent, children = p.settings.Name, &p.roots
	}
	*children++
	return emberMix(parent + *children*emberIncrement)
}

// emberStart is called for a new goroutine. It reports whether gp must wait for its turn.
func emberStart(gp *g) bool {
	p := emberOf(gp)
	if p == nil {
		return false
	}
	p.goroutines++
	p.wake(gp)
	return true
}

func (p *emberProcess) wake(gp *g) {
	gp.ember.parked, gp.ember.woken = false, true
	p.enqueue(gp)
}

func (p *emberProcess) enqueue(gp *g) {
	lock(&p.mu)
	p.runnable.pushBack(gp)
	unlock(&p.mu)
}

// Runnable reports whether a goroutine waits for its turn.
func (p *emberProcess) Runnable() bool {
	lock(&p.mu)
	runnable := !p.runnable.empty() || !p.held.empty()
	unlock(&p.mu)
	return runnable
}

// dequeue removes the goroutine whose turn it is, or returns nil.
func (p *emberProcess) dequeue() *g {
	if p.spinning[0] != 0 {
		return nil
	}
	lock(&p.mu)
	next := p.runnable.pop()
	unlock(&p.mu)
	if next == nil {
		next = p.held.pop()
	}
	return next
}

// runNext passes the next goroutine, or else the stepper, to the real scheduler. It runs on g0,
// just before schedule.
//
//go:yeswritebarrierrec
func (p *emberProcess) runNext() {
	next := p.dequeue()
	for next != nil && p.passesOver(next) {
		next = p.dequeue()
	}
	if next == nil {
		next = p.stepper.ptr()
		casgstatus(next, _Gwaiting, _Grunnable)
	} else {
		p.turns++
		if raceenabled {
			raceacquireg(next, unsafe.Pointer(&p.barrier))
		}
	}
	runqput(getg().m.p.ptr(), next, true)
}

// passesOver reports whether a goroutine does not run although it is its turn.
func (p *emberProcess) passesOver(gp *g) bool {
	if p.dead && !gp.ember.locking {
		casgstatus(gp, _Grunnable, _Gwaiting)
		return true
	}
	if !gp.ember.woken {
		return false
	}
	s := p.choose(gp, emberabi.AtWake)
	// A goroutine can yield repeatedly, so that every order is possible.
	gp.ember.woken = s.Kind == emberabi.Yield
	if s.Kind == 0 {
		return false
	}
	p.log(gp, s, emberabi.AtWake)
	p.setAside(gp, s)
	return true
}

// setAside puts a goroutine where a switch sends it.
func (p *emberProcess) setAside(gp *g, s emberabi.Switch) {
	switch s.Kind {
	case emberabi.Yield:
		p.enqueue(gp)
	case emberabi.Hold:
		p.held.pushBack(gp)
	default:
		p.delayed = append(p.delayed, emberDelayed{gp, p.bubble.now + s.Delay, s.Kind})
	}
}

// resumeDelayed ends the delays whose time has come. A goroutine that polls runs in every step,
// after the others, because any of them may have changed what it waits for.
//
// Goroutines that spin on Gosched resume together. They probably wait for each other, so each would
// use up its quota in vain if it ran alone.
func (p *emberProcess) resumeDelayed() {
	spinnerIsDue := false
	for _, d := range p.delayed {
		spinnerIsDue = spinnerIsDue || (d.spins() && d.until <= p.bubble.now)
	}
	left := p.delayed[:0]
	for _, d := range p.delayed {
		switch {
		case d.kind == emberPolling:
			p.held.pushBack(d.gp)
		case d.until <= p.bubble.now, spinnerIsDue && d.spins():
			p.enqueue(d.gp)
		default:
			left = append(left, d)
		}
	}
	p.delayed = left
}

// emberSwitch makes the calling goroutine stop, and returns when it has its next turn.
func emberSwitch(s emberabi.Switch, locking bool) {
	gp := getg()
	gp.ember.stop, gp.ember.locking = s, locking
	mcall(emberStop)
}

//go:yeswritebarrierrec
func emberStop(gp *g) {
	p := gp.bubble.ember
	if raceenabled {
		racereleasemergeg(gp, unsafe.Pointer(&emberBlocked))
	}
	casgstatus(gp, _Grunning, _Grunnable)
	dropg()
	p.setAside(gp, gp.ember.stop)
	p.runNext()
	schedule()
}

// emberGosched replaces Gosched. The caller has a P, even if it is exitsyscall.
//
//go:yeswritebarrierrec
func emberGosched() {
	gp := getg()
	gp.ember.yielded = emberOf(gp).steps
	emberWorkUnseen(emberGoschedWork)
	if emberOf(gp).Runnable() {
		emberSwitch(emberabi.Switch{Kind: emberabi.Hold}, false)
	}
}

// emberWaitsForProgram distinguishes waits for other goroutines and timers from waits for the
// runtime, which happen at unpredictable times.
func emberWaitsForProgram(reason waitReason) bool {
	switch reason {
	case waitReasonChanReceive, waitReasonChanSend, waitReasonSelect, waitReasonSyncWaitGroupWait:
		return true
	case waitReasonIOWait:
		return emberChild != nil
	}
	return reason.isIdleInSynctest() || reason.isMutexWait()
}

// emberPark is called when gp blocks. It returns the process of gp if another goroutine may run.
func emberPark(gp *g) *emberProcess {
	p := emberOf(gp)
	if p == nil || !emberWaitsForProgram(gp.waitreason) {
		return nil
	}
	if raceenabled {
		racereleasemergeg(gp, unsafe.Pointer(&emberBlocked))
	}
	gp.ember.parked = true
	gp.ember.locking = gp.waitreason.isMutexWait()
	return p
}

// emberReady is called on g0 when gp becomes runnable. It reports whether gp must wait for its
// turn.
func emberReady(gp *g) bool {
	if !emberWorker {
		return false
	}
	fromInside := emberOf(getg()) != nil || emberOf(getg().m.curg) != nil
	if !gp.ember.parked {
		if fromInside && emberWaitsForProgram(gp.waitreason) && !isSystemGoroutine(gp, false) {
			emberCrossed.Store(true)
		}
		return false
	}
	// A bubble of package synctest wakes its root while no goroutine is current.
	if !fromInside && !gp.bubble.emberIsSynctest() {
		emberCrossed.Store(true)
	}
	gp.bubble.ember.wake(gp)
	return true
}
