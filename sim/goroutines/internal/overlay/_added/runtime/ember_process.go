package runtime

import (
	"internal/emberabi"
	"internal/goarch"
	"internal/runtime/atomic"
	"internal/runtime/maps"
	"unsafe"
)

// emberWorker is set if this program was started to perform one simulated run, or is its child.
var emberWorker bool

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
		debug.gcshrinkstackoff = 1 // see emberReserveStack and emberProcess.log
		emberAddStack = (*emberLines).addStack
		hooks := new(maps.EmberHookSet)
		hooks.Records = func() bool { return EmberSimulated() || emberInSetup() }
		hooks.Orders = func() bool { // it is asked for each iteration over several keys
			emberNoteChoice()
			return EmberSimulated()
		}
		hooks.Assigned, hooks.Rank = emberRanks.renumber, emberRanks.number
		maps.EmberHooks = hooks
	}
}

// EmberWorker reports whether this program was started to perform one simulated run.
func EmberWorker() bool { return emberWorker }

// emberSetupEnded is set once the test has called goroutines.Run.
var emberSetupEnded atomic.Bool

func emberInSetup() bool { return emberWorker && emberChild == nil && !emberSetupEnded.Load() }

// An emberProcess has goroutines that run only during Step, one at a time. They are in a bubble,
// which gives them their clock and timers but has none of the rules of package synctest. A real
// bubble of that package can lie within it.
type emberProcess struct {
	bubble   *synctestBubble
	syscall  emberSyscallFunc
	call     emberCallFunc
	settings emberabi.Settings

	wallOffset int64 // from the monotonic clock, which is bubble.now
	streams    [emberStreams]uint64
	steps      uint64
	dead       bool // see Kill
	abandoned  bool // see Abandon
	goroutines int  // that have not exited
	procs      int  // the result of GOMAXPROCS
	barrier    uint64

	emberQueues
	emberSwitches
	emberPlaces
	emberLoad
	emberFinalizers
}

type (
	emberSyscallFunc = func(trap uintptr, args [6]uintptr, onStack [6]unsafe.Pointer) (result, errno uintptr)
	emberCallFunc    = func(request emberabi.Request, argument any) any
)

// emberChannels counts the channels that have been made.
var emberChannels atomic.Uintptr

// emberSerials counts the calls of EmberSerial.
var emberSerials atomic.Uintptr

var (
	// emberCrossed is set once a simulated goroutine and an ordinary one have woken each other.
	emberCrossed atomic.Bool
	// emberRealTimer is set once a simulated goroutine has used a timer that runs on real time.
	emberRealTimer atomic.Bool
)

// The simulator finds the methods of Frames with a type assertion, so that it also compiles without
// the overlay.

// EmberNewProcess returns a process without goroutines.
func (*Frames) EmberNewProcess(syscall emberSyscallFunc, call emberCallFunc, settings emberabi.Settings, switches []emberabi.Switch) any {
	return emberNewProcess(syscall, call, settings, switches)
}

func emberNewProcess(syscall emberSyscallFunc, call emberCallFunc, settings emberabi.Settings, switches []emberabi.Switch) *emberProcess {
	p := &emberProcess{bubble: &synctestBubble{}, syscall: syscall, call: call, settings: settings, procs: emberabi.CPUs}
	p.bubble.ember = p
	p.setSwitches(switches)
	return p
}

// EmberCall passes a request to the kernel, if the caller is simulated.
func (*Frames) EmberCall(request emberabi.Request, argument any) (simulated bool) {
	if !EmberSimulated() {
		return false
	}
	EmberCall(request, argument)
	return true
}

// For the race detector, a goroutine releases emberBlocked when it stops or exits, and acquires the
// barrier of its process when it runs again. Only EmberCatchUp and Order connect the two.
var emberBlocked uint64

// EmberCatchUp tells the race detector that what simulated goroutines have done so far happens
// before what the caller does from now on.
func (*Frames) EmberCatchUp() {
	if raceenabled {
		raceacquire(unsafe.Pointer(&emberBlocked))
	}
}

// Order tells the race detector that what the caller has done so far happens before what the
// process does from now on.
func (p *emberProcess) Order() {
	if raceenabled {
		racereleasemerge(unsafe.Pointer(&p.barrier))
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
// blocked or delayed. prepare must not block. If the step takes too long, Step returns the stack of
// the goroutine that was running.
func (p *emberProcess) Step(monotonic, wall int64, seed uint64, chances emberabi.Chances, prepare func()) (spinning []uintptr) {
	gp, bubble := getg(), p.bubble
	bubble.now, p.wallOffset, p.chances = monotonic, wall-monotonic, chances
	p.steps++
	p.turns = 0
	emberSeed(&p.streams, seed)
	p.reviewLoad()
	p.resumeDelayed()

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

// Within calls f as part of the process, so that f can wake its goroutines from anywhere.
func (p *emberProcess) Within(f func()) {
	gp := getg()
	bubble, inKernel := gp.bubble, gp.ember.inKernel
	gp.bubble, gp.ember.inKernel = p.bubble, true
	f()
	gp.bubble, gp.ember.inKernel = bubble, inKernel
}

// Advance moves the clocks forward during a step.
func (p *emberProcess) Advance(d int64) { p.bubble.now += d }

// Kill ends the process during a step. Its goroutines never run again, except those that have
// stopped at a lock or inside the standard library: they may hold a lock that all hosts share.
func (p *emberProcess) Kill() { p.dead = true }

// Deadline returns the monotonic time at which the next timer expires or delay ends, or 0.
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
	next := timers.wakeTime()
	if p.spinning[0] != 0 && !p.runnable.empty() { // they have been starved
		next = p.bubble.now
	}
	for _, d := range p.delayed {
		if next == 0 || d.until < next {
			next = d.until
		}
	}
	return next
}

// emberNow replaces time.now in a worker. Outside the simulation the clock stands at the epoch of
// package sim, so that package initializers and the test's setup are repeatable.
func emberNow() (sec int64, nsec int32, mono int64) {
	p := emberOf(getg())
	if p == nil {
		return 1_767_225_600, 0, 0
	}
	emberNoteChoice()
	emberWorkUnseen(emberClockWork)
	if emberChild != nil {
		p.Advance(1) // on a real machine, two readings differ
	}
	wall := p.bubble.now + p.wallOffset
	return wall / 1e9, int32(wall % 1e9), p.bubble.now
}

// emberProcs replaces GOMAXPROCS in a worker. The value has no effect.
func emberProcs(n int) int {
	p := emberOf(getg())
	if p == nil {
		return emberabi.CPUs
	}
	old := p.procs
	if n > 0 {
		p.procs = n
	}
	return old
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

// emberIsSynctest reports whether a bubble is one of package synctest, and not a process or nil.
//
//go:nosplit
func (bubble *synctestBubble) emberIsSynctest() bool {
	return bubble != nil && (bubble.ember == nil || bubble.ember.bubble != bubble)
}

// emberTimer is a field of timer.
type emberTimer struct {
	ofProcess bool   // it was made outside any bubble of package synctest
	name      uint64 // from which those of its goroutines derive
}

func (t *timer) emberInit(creator *g) {
	if p := emberOf(creator); p != nil {
		t.ember = emberTimer{ofProcess: creator.bubble == p.bubble, name: p.newName(creator)}
		p.competed = true
	}
}

// emberBubble returns the bubble in which the caller uses a timer.
func (t *timer) emberBubble() *synctestBubble {
	if p := emberOf(getg()); p != nil && t.ember.ofProcess {
		return p.bubble
	}
	return getg().bubble
}

// emberFire is called on g0 before a timer's function, which may start a goroutine.
func (t *timer) emberFire() {
	t.ember.name = emberMix(t.ember.name)
	getg().ember.name, getg().ember.children = t.ember.name, 0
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

// emberEnterKernel returns the bubble for emberLeaveKernel. The kernel uses the clock of the
// process, and a bubble of package synctest must not count its waits as durable.
//
//go:nosplit
func emberEnterKernel(gp *g) (left *synctestBubble) {
	left = gp.bubble
	gp.bubble, gp.ember.inKernel = left.ember.bubble, true
	return left
}

//go:nosplit
func emberLeaveKernel(gp *g, left *synctestBubble) { gp.bubble, gp.ember.inKernel = left, false }

// EmberCall passes a request that is not a system call to the kernel.
func EmberCall(request emberabi.Request, argument any) any {
	gp := getg()
	left := emberEnterKernel(gp)
	result := left.ember.call(request, argument)
	emberLeaveKernel(gp, left)
	return result
}

//go:noinline
func emberCgo() { EmberCall(emberabi.Unsupported, "cgo") }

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
	if isOutput := trap == emberSysWrite && (a1 == 1 || a1 == 2); !isOutput && trap < emberabi.PollOpen {
		emberSystemCallPoint()
	}
	left := emberEnterKernel(gp)
	result, errno = left.ember.syscall(trap, args, onStack)
	emberLeaveKernel(gp, left)
	return result, errno
}
