package runtime

import (
	"internal/goarch"
	"internal/runtime/atomic"
	"internal/runtime/maps"
	"internal/runtime/syscall/linux"
	"unsafe"
)

// emberWorker is set if this program was started to perform one simulated run, or is its child.
var emberWorker bool

// emberCPUs is what NumCPU and GOMAXPROCS return in a worker.
const emberCPUs = 4

// The numbers of real system calls.
const (
	emberSysWrite        = goarch.IsAmd64*1 + goarch.IsArm64*64
	emberSysPwrite       = goarch.IsAmd64*18 + goarch.IsArm64*68
	emberSysSendto       = goarch.IsAmd64*44 + goarch.IsArm64*206
	emberSysClockGettime = goarch.IsAmd64*228 + goarch.IsArm64*113
)

func init() {
	emberFindKernel()
	emberWorker = emberChild != nil || gogetenv("SIM_REPLAY") != ""
	if emberWorker {
		hooks := new(maps.EmberHookSet)
		hooks.Records = func() bool { return EmberSimulated() || emberInSetup() }
		hooks.Orders, hooks.Assigned, hooks.Rank = EmberSimulated, emberRanks.renumber, emberRanks.number
		maps.EmberHooks = hooks
	}
}

// EmberWorker reports whether this program was started to perform one simulated run.
func EmberWorker() bool { return emberWorker }

// emberSetupEnded is set once the test has called goroutines.Run.
var emberSetupEnded atomic.Bool

func emberInSetup() bool { return emberWorker && emberChild == nil && !emberSetupEnded.Load() }

// An emberProcess is a synctest bubble whose goroutines run only during Step, one at a time. The
// real scheduler knows only the current one. That goroutine stays current through preemption and
// garbage collection, until it blocks in the program's own code or exits.
type emberProcess struct {
	bubble  *synctestBubble
	syscall emberSyscallFunc
	call    func(request string, argument any) any

	mu       mutex    // guards runnable, to which a goroutine outside the simulation may add
	runnable gQueue   // without the current goroutine
	stepper  guintptr // the caller of Step

	wallOffset int64 // from the monotonic clock, which is bubble.now
	streams    [emberStreams]uint64
	chances    emberChances
	yields     int  // calls of Gosched in this step
	dead       bool // see Kill
	abandoned  bool // see Abandon
	goroutines int  // that have not exited

	spinLimit int64       // the real CPU time that a step may take
	began     int64       // the CPU time at the step's first preemption, or 0
	spinning  [64]uintptr // stack of the goroutine that emberStopIfSpinning stopped
}

// emberChannels counts the channels that have been made.
var emberChannels atomic.Uintptr

// emberSerials counts the calls of EmberSerial.
var emberSerials atomic.Uintptr

// emberLastID is the ID of the latest simulated goroutine. The runtime's own IDs, which are lower,
// depend on when the collector starts its workers.
var emberLastID uint64 = 1_000_000

// emberGoroutine is a field of g.
type emberGoroutine struct {
	parked   bool  // it has blocked and let another goroutine of its process run
	inKernel bool  // it runs the simulator's code, whose system calls are real
	locking  bool  // it has stopped at a lock or an atomic write
	holds    int32 // if positive, it is not preempted

	result emberResult // in a child
}

var (
	// emberCrossed is set once a simulated goroutine and an ordinary one have woken each other.
	emberCrossed atomic.Bool
	// emberRealTimer is set once a simulated goroutine has used a timer that runs on real time.
	emberRealTimer atomic.Bool
)

// The simulator finds the following methods with a type assertion, so that it also compiles without
// the overlay.

// EmberNewProcess returns a process without goroutines.
func (*Frames) EmberNewProcess(syscall emberSyscallFunc, call func(string, any) any, spinLimit int64) any {
	return emberNewProcess(syscall, call, spinLimit)
}

type emberSyscallFunc = func(trap uintptr, args [6]uintptr, onStack [6]unsafe.Pointer) (result, errno uintptr)

func emberNewProcess(syscall emberSyscallFunc, call func(string, any) any, spinLimit int64) *emberProcess {
	p := &emberProcess{bubble: &synctestBubble{id: bubbleGen.Add(1)}, syscall: syscall, call: call, spinLimit: spinLimit}
	p.bubble.ember = p
	return p
}

// EmberCall passes a request to the kernel, if the caller is simulated.
func (*Frames) EmberCall(request string, argument any) (simulated bool) {
	if !EmberSimulated() {
		return false
	}
	EmberCall(request, argument)
	return true
}

// For the race detector, a goroutine releases emberBlocked when it blocks or exits, and acquires
// emberBarrier when it runs again. Only EmberBarrier connects the two.
var emberBlocked, emberBarrier uint64

// EmberBarrier tells the race detector that what simulated goroutines have done so far happens
// before what they and the caller do from now on.
func (*Frames) EmberBarrier() {
	if raceenabled {
		raceacquire(unsafe.Pointer(&emberBlocked))
		racereleasemerge(unsafe.Pointer(&emberBarrier))
	}
}

// EmberCrossed reports whether a simulated goroutine and an ordinary one have woken each other, and
// whether a simulated goroutine has used an ordinary timer.
func (*Frames) EmberCrossed() (goroutine, timer bool) {
	return emberCrossed.Load(), emberRealTimer.Load()
}

// EmberEndSetup is called when the test calls goroutines.Run.
func (*Frames) EmberEndSetup() { emberSetupEnded.Store(true) }

// EmberUseRealTimer is called when a goroutine uses a timer that runs on real time.
func EmberUseRealTimer() {
	if EmberSimulated() {
		emberRealTimer.Store(true)
	}
}

// Step sets the clocks, calls prepare as part of the process, and runs the goroutines until all are
// blocked. prepare must not block. If the step takes too long, Step returns the stack of the goroutine
// that was running.
func (p *emberProcess) Step(monotonic, wall int64, seed uint64, chances emberChances, prepare func()) (spinning []uintptr) {
	gp, bubble := getg(), p.bubble
	bubble.now, p.wallOffset, p.chances = monotonic, wall-monotonic, chances
	p.yields, p.began = 0, 0
	p.seed(seed)

	gp.bubble, gp.ember.inKernel = bubble, true
	prepare()
	systemstack(func() {
		mp := gp.m
		mp.curg = nil // as in synctestRun, so that timers do not inherit from this goroutine
		bubble.timers.check(bubble.now, bubble)
		mp.curg = gp
	})
	gp.bubble, gp.ember.inKernel = nil, false

	if p.Runnable() {
		gopark(emberHandOver, unsafe.Pointer(p), waitReasonZero, traceBlockSynctest, 0)
	}
	for _, pc := range p.spinning {
		if pc != 0 {
			spinning = append(spinning, pc)
		}
	}
	return spinning
}

func emberHandOver(stepper *g, process unsafe.Pointer) bool {
	p := (*emberProcess)(process)
	p.stepper.set(stepper)
	p.runNext()
	return true
}

// Advance moves the clocks forward during a step.
func (p *emberProcess) Advance(d int64) { p.bubble.now += d }

// Kill ends the process during a step. Its goroutines never run again, except those that have
// stopped at a lock: they may hold another that all hosts share, such as a cache's.
func (p *emberProcess) Kill() { p.dead = true }

// Runnable reports whether a goroutine waits for the next step.
func (p *emberProcess) Runnable() bool {
	lock(&p.mu)
	runnable := !p.runnable.empty()
	unlock(&p.mu)
	return runnable
}

// Deadline returns the monotonic time of the next timer, or 0.
func (p *emberProcess) Deadline() int64 {
	timers := &p.bubble.timers
	timers.lock()
	timers.cleanHead() // a stopped timer would cause an idle step
	// If the heap is now empty, check would never clear these two times.
	timers.updateMinWhenHeap()
	if len(timers.heap) == 0 {
		timers.minWhenModified.Store(0)
	}
	timers.unlock()
	return timers.wakeTime()
}

// emberNow replaces time.now in a worker. Outside the simulation the clock stands at the epoch of
// package sim, so that package initializers and the test's setup are repeatable.
func emberNow() (sec int64, nsec int32, mono int64) {
	if p := emberOf(getg()); p != nil {
		if emberChild != nil {
			p.Advance(1) // on a real machine, two readings differ
		}
		wall := p.bubble.now + p.wallOffset
		return wall / 1e9, int32(wall % 1e9), p.bubble.now
	}
	return 1_767_225_600, 0, 0
}

// emberOf returns the process of a goroutine, or nil.
//
//go:nosplit
func emberOf(gp *g) *emberProcess {
	if gp == nil || gp.bubble == nil {
		return nil
	}
	return gp.bubble.ember
}

// EmberSimulated reports whether the caller runs the code of a simulated program.
//
//go:nosplit
func EmberSimulated() bool {
	gp := getg()
	return emberOf(gp) != nil && !gp.ember.inKernel
}

// EmberProcess returns a value that identifies the process of a simulated goroutine.
func EmberProcess() any { return getg().bubble.ember }

// emberStart is called for a new goroutine. It reports whether gp must wait for its turn.
func emberStart(gp *g) bool {
	p := emberOf(gp)
	if p == nil {
		return false
	}
	gp.ember = emberGoroutine{} // the runtime reuses a g
	emberLastID++
	gp.goid = emberLastID
	p.goroutines++
	p.enqueue(gp)
	return true
}

func (p *emberProcess) enqueue(gp *g) {
	gp.ember.parked = false
	lock(&p.mu)
	p.runnable.pushBack(gp)
	unlock(&p.mu)
}

// dequeue removes a random runnable goroutine, or returns nil.
func (p *emberProcess) dequeue() (next *g) {
	lock(&p.mu)
	if n := uint64(p.runnable.size); n > 0 && p.spinning[0] == 0 {
		for range p.draw(emberSchedule) % n {
			p.runnable.pushBack(p.runnable.pop())
		}
		next = p.runnable.pop()
	}
	unlock(&p.mu)
	return next
}

// runNext passes a random runnable goroutine, or else the stepper, to the real scheduler. It runs
// on g0, just before schedule.
func (p *emberProcess) runNext() {
	next := p.dequeue()
	for next != nil && p.dead && !next.ember.locking {
		casgstatus(next, _Grunnable, _Gwaiting)
		next = p.dequeue()
	}
	if next == nil {
		next = p.stepper.ptr()
		casgstatus(next, _Gwaiting, _Grunnable)
	} else if raceenabled {
		raceacquireg(next, unsafe.Pointer(&emberBarrier))
	}
	runqput(getg().m.p.ptr(), next, true)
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

// emberReady is called on g0 when gp becomes runnable. It reports whether gp must wait for its turn.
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
	if !fromInside {
		emberCrossed.Store(true)
	}
	gp.bubble.ember.enqueue(gp)
	return true
}

func emberYield(gp *g) {
	p := gp.bubble.ember
	casgstatus(gp, _Grunning, _Grunnable)
	dropg()
	p.enqueue(gp)
	p.runNext()
	schedule()
}

// emberGosched replaces Gosched. A loop of such calls may wait for a timer or another host, so
// eventually they let virtual time pass. The caller has a P, even if it is exitsyscall.
//
//go:yeswritebarrierrec
func emberGosched() {
	const maxYields, millisecond = 1000, 1e6
	p := getg().bubble.ember
	if p.yields++; p.yields > maxYields {
		timeSleep(millisecond)
		return
	}
	getg().ember.locking = false
	mcall(emberYield)
}

// EmberPreempt may let another goroutine run.
//
//go:linkname EmberPreempt
func EmberPreempt() {
	if !EmberSimulated() {
		return
	}
	gp := getg()
	p := gp.bubble.ember
	if p.chances.Preempt > 0 && gp.ember.holds == 0 && gp.m.locks == 0 && p.draw(emberPreemptions)%1e6 < p.chances.Preempt {
		gp.ember.locking = true
		mcall(emberYield)
	}
}

// EmberHold disables preemption of the caller with 1, and enables it again with -1.
func EmberHold(change int32) { getg().ember.holds += change }

// emberStopIfSpinning parks gp for ever if the step takes too long. It runs on g0 when Go preempts
// gp, so it also reaches a loop without calls. It measures CPU time, so that neither a loaded
// machine nor a debugger causes a failure.
func emberStopIfSpinning(gp *g) {
	p := emberOf(gp)
	if p == nil {
		return
	}
	const processCPUTime = 2
	var used timespec
	linux.Syscall6(emberSysClockGettime, processCPUTime, uintptr(unsafe.Pointer(&used)), 0, 0, 0, 0)
	now := int64(used.tv_sec)*1e9 + int64(used.tv_nsec)
	if p.began == 0 {
		p.began = now
	}
	if gp.ember.inKernel || now-p.began < p.spinLimit {
		return
	}
	gcallers(gp, 0, p.spinning[:])
	gp.waitreason = waitReasonZero
	casgstatus(gp, _Grunning, _Gwaiting)
	dropg()
	p.runNext()
	schedule()
}

// EmberCall passes a request that is not a system call to the kernel.
func EmberCall(request string, argument any) any {
	gp := getg()
	gp.ember.inKernel = true
	result := gp.bubble.ember.call(request, argument)
	gp.ember.inKernel = false
	return result
}

//go:noinline
func emberCgo() { EmberCall("unsupported", "cgo") }

// EmberSyscall passes a system call to the kernel. An argument may be an address on the stack,
// which moves when it grows, so the bounds of the stack are read before anything can move it.
//
//go:nosplit
func EmberSyscall(trap, a1, a2, a3, a4, a5, a6 uintptr) (result, errno uintptr) {
	return emberSyscall(trap, a1, a2, a3, a4, a5, a6, getg().stack.lo, getg().stack.hi)
}

//go:noinline
func emberSyscall(trap, a1, a2, a3, a4, a5, a6, low, high uintptr) (result, errno uintptr) {
	gp := getg()
	args := [6]uintptr{a1, a2, a3, a4, a5, a6}
	var onStack [6]unsafe.Pointer
	for i, arg := range args {
		if low <= arg && arg < high {
			onStack[i] = unsafe.Pointer(arg - high + gp.stack.hi)
		}
	}
	if isOutput := trap == emberSysWrite && (a1 == 1 || a1 == 2); !isOutput && trap < emberPollOpen {
		emberSystemCallPoint()
	}
	gp.ember.inKernel = true
	result, errno = gp.bubble.ember.syscall(trap, args, onStack)
	gp.ember.inKernel = false
	return result, errno
}
