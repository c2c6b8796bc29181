package runtime

import (
	"internal/emberabi"
	"internal/strconv"
	"unsafe"
)

type emberHeldLock struct {
	lock      unsafe.Pointer // nil once a child has looked for leaks
	address   uintptr
	kind      int
	process   *emberProcess
	holder    *g // which the runtime may have reused
	goroutine uint64
	stack     [6]uintptr // at which it was locked
}

// emberHeld has the locks that simulated goroutines hold, in the order in which they took them.
var emberHeld []emberHeldLock

// EmberLocked records that the caller has taken a lock. If its process has been abandoned, it
// blocks for ever, and the kernel releases the lock.
func EmberLocked(lock unsafe.Pointer, kind int) {
	if !EmberSimulated() {
		return
	}
	gp := getg()
	if kind == emberabi.Writer {
		EmberUnlocked(lock, emberabi.Mutex)
	}
	held := emberHeldLock{lock: lock, address: uintptr(lock), kind: kind, process: gp.bubble.ember, holder: gp, goroutine: gp.goid}
	fpTracebackPCs(unsafe.Pointer(getfp()), held.stack[:])
	emberHeld = append(emberHeld, held)
	gp.ember.locks++
	if held.process.abandoned {
		block()
	}
}

// EmberUnlocked records that the caller releases a lock, which another goroutine may have taken.
func EmberUnlocked(lock unsafe.Pointer, kind int) {
	if !EmberSimulated() {
		return
	}
	found := -1
	for i := len(emberHeld) - 1; i >= 0; i-- {
		held := &emberHeld[i]
		if held.address != uintptr(lock) || (held.kind == emberabi.Reader) != (kind == emberabi.Reader) {
			continue
		}
		found = i
		if kind != emberabi.Reader || held.goroutine == getg().goid {
			break
		}
	}
	if found >= 0 {
		emberForget(found)
	}
}

func emberForget(i int) {
	if held := &emberHeld[i]; held.holder.goid == held.goroutine {
		held.holder.ember.locks--
	}
	last := len(emberHeld) - 1
	// The race detector sees a copy of values with pointers even in the runtime, and would blame the program.
	for ; i < last; i++ {
		emberHeld[i] = emberHeld[i+1]
	}
	emberHeld[last].lock = nil // it would keep its object from being finalized
	emberHeld = emberHeld[:last]
}

// Abandon ends a process, whose goroutines from now on stop as soon as they have a lock.
func (p *emberProcess) Abandon() { p.dead, p.abandoned = true, true }

// TakeLock returns a lock that the process holds, or nil. The caller must release it.
func (p *emberProcess) TakeLock() (lock unsafe.Pointer, kind int) {
	for i, held := range emberHeld {
		if held.process == p && !emberAwaitsReaders(&held) {
			emberForget(i)
			return held.lock, held.kind
		}
	}
	return nil, 0
}

// emberAwaitsReaders reports whether a lock is the Mutex in an RWMutex that its holder still waits
// for.
func emberAwaitsReaders(held *emberHeldLock) (awaits bool) {
	if held.kind == emberabi.Mutex {
		forEachGRace(func(gp *g) {
			if gp.goid == held.goroutine && gp.waitreason == waitReasonSyncRWMutexLock {
				awaits = emberAwaitedLock(gp) == held.address
			}
		})
	}
	return awaits
}

// emberAwaitedLock returns the address of the Mutex or RWMutex at which gp is blocked, or 0.
func emberAwaitedLock(gp *g) uintptr {
	const mutexSemaphore, writerSemaphore, readerSemaphore = 4, 8, 12 // offsets
	if !gp.ember.parked || gp.waiting == nil {
		return 0
	}
	switch semaphore := gp.waiting.elem.uintptr(); gp.waitreason {
	case waitReasonSyncMutexLock:
		return semaphore - mutexSemaphore
	case waitReasonSyncRWMutexLock:
		return semaphore - writerSemaphore
	case waitReasonSyncRWMutexRLock:
		return semaphore - readerSemaphore
	}
	return 0
}

// emberAwaitsOutside reports whether gp waits for the kernel, or for a channel that its process has
// not made.
func emberAwaitsOutside(gp *g) bool {
	for waiter := gp.waiting; waiter != nil; waiter = waiter.waitlink {
		if c := waiter.c.get(); c != nil && (c.bubble == nil || c.bubble.ember != emberOf(gp)) {
			return true
		}
	}
	return gp.ember.inKernel
}

// emberStackDepth is the most frames of a stack that the kernel gets.
const emberStackDepth = 64

// Goroutines describes the goroutines of the process between two steps, and the locks that it
// holds. Package stacks has the format.
func (p *emberProcess) Goroutines(findsLeaks bool) string {
	type described struct {
		gp     *g
		leaked bool
		stack  []uintptr
	}
	if findsLeaks {
		p.findLeaks()
	}
	var all []described
	forEachGRace(func(gp *g) {
		leaked := gp.atomicstatus.CompareAndSwap(_Gleaked, _Gwaiting)
		if emberOf(gp) == p && (gp.ember.parked || readgstatus(gp)&^_Gscan == _Grunnable) {
			all = append(all, described{gp, leaked, make([]uintptr, emberStackDepth)})
		}
	})
	systemstack(func() {
		for i, d := range all {
			all[i].stack = d.stack[:gcallers(d.gp, 0, d.stack)]
		}
	})

	var text emberLines
	for _, d := range all {
		reason := "running"
		if d.gp.ember.parked {
			reason = d.gp.waitreason.String()
		}
		text.add("goroutine", emberDecimal(d.gp.goid), reason, emberDecimal(uint64(emberAwaitedLock(d.gp))),
			emberFlag(emberAwaitsOutside(d.gp)), emberFlag(d.leaked), emberFlag(d.gp.ember.teardown))
		text.addStack(d.gp, d.stack)
	}
	for i := range emberHeld {
		if held := &emberHeld[i]; held.process == p {
			text.add("lock", emberDecimal(held.goroutine), emberDecimal(uint64(held.address)), emberDecimal(uint64(held.kind)))
			text.addFrames(held.stack[:])
		}
	}
	return string(text)
}

// findLeaks makes the collector mark the goroutines that wait for something which no goroutine that
// can run is able to reach.
func (p *emberProcess) findLeaks() {
	// A pointer to a lock would make the object around it reachable. Only a process that shares its
	// address space needs the pointer, for TakeLock.
	if emberChild != nil {
		for i := range emberHeld {
			emberHeld[i].lock = nil
		}
	}
	goroutineLeakGC()
}

type emberLines []byte

func (text *emberLines) add(fields ...string) {
	for _, field := range fields {
		*text = append(append(*text, field...), '\t')
	}
	(*text)[len(*text)-1] = '\n'
}

// addStack adds the frames of a goroutine, and its go statement.
func (text *emberLines) addStack(gp *g, stack []uintptr) {
	text.addFrames(stack)
	text.add("creator")
	text.addFrames([]uintptr{gp.gopc})
}

func (text *emberLines) addFrames(stack []uintptr) {
	for frames, more := CallersFrames(stack), len(stack) > 0; more; {
		var frame Frame
		if frame, more = frames.Next(); frame.Function != "" {
			_, isStandard := emberStandardDirectory(frame.File)
			text.add("frame", frame.Function, frame.File, emberDecimal(uint64(frame.Line)), emberFlag(isStandard))
		}
	}
}

func emberFlag(set bool) string { return emberDecimal(uint64(bool2int(set))) }

func emberDecimal(n uint64) string { return strconv.FormatUint(n, 10) }

// EmberDescribe returns the frames of a stack, in the format of Goroutines.
func (*Frames) EmberDescribe(stack []uintptr) string {
	var text emberLines
	text.addFrames(stack)
	return string(text)
}
