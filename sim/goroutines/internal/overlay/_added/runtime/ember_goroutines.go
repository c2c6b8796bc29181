package runtime

import (
	"internal/strconv"
	"unsafe"
)

// The ways in which a goroutine holds a lock. Package kernel has the same list. A goroutine that
// locks an RWMutex for writing first holds the Mutex inside it, which has the same address.
const (
	EmberMutex = iota + 1
	EmberReader
	EmberWriter
)

type emberHeldLock struct {
	lock      unsafe.Pointer
	kind      int
	process   *emberProcess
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
	if kind == EmberWriter {
		EmberUnlocked(lock, EmberMutex)
	}
	held := emberHeldLock{lock: lock, kind: kind, process: gp.bubble.ember, goroutine: gp.goid}
	fpTracebackPCs(unsafe.Pointer(getfp()), held.stack[:])
	emberHeld = append(emberHeld, held)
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
		if held.lock != lock || (held.kind == EmberReader) != (kind == EmberReader) {
			continue
		}
		found = i
		if kind != EmberReader || held.goroutine == getg().goid {
			break
		}
	}
	if found >= 0 {
		emberForget(found)
	}
}

func emberForget(i int) { emberHeld = append(emberHeld[:i], emberHeld[i+1:]...) }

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
	if held.kind == EmberMutex {
		forEachGRace(func(gp *g) {
			if gp.goid == held.goroutine && gp.waitreason == waitReasonSyncRWMutexLock {
				awaits = emberAwaitedLock(gp) == uintptr(held.lock)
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
		if c := waiter.c.get(); c != nil && c.bubble != gp.bubble {
			return true
		}
	}
	return gp.ember.inKernel
}

// Goroutines describes the blocked goroutines of the process, and the locks that it holds. The
// lines have fields that tabs separate, and each of the first three is followed by its frames:
//
//	goroutine  ID, wait reason, awaited lock, 1 if it waits for something outside the process
//	creator    the go statement of that goroutine
//	lock       ID of the holder, lock, kind
//	frame      function, file, line
func (p *emberProcess) Goroutines() string {
	type blocked struct {
		gp    *g
		stack []uintptr
	}
	var all []blocked
	forEachGRace(func(gp *g) {
		if emberOf(gp) == p && gp.ember.parked {
			all = append(all, blocked{gp, make([]uintptr, 48)})
		}
	})
	stopped := stopTheWorld(stwAllGoroutinesStack) // the collector moves stacks
	systemstack(func() {
		for i, b := range all {
			all[i].stack = b.stack[:gcallers(b.gp, 0, b.stack)]
		}
	})
	startTheWorld(stopped)

	var text emberLines
	for _, b := range all {
		outside := "0"
		if emberAwaitsOutside(b.gp) {
			outside = "1"
		}
		text.add("goroutine", emberDecimal(b.gp.goid), b.gp.waitreason.String(), emberDecimal(uint64(emberAwaitedLock(b.gp))), outside)
		text.addFrames(b.stack)
		text.add("creator")
		text.addFrames([]uintptr{b.gp.gopc})
	}
	for i := range emberHeld {
		if held := &emberHeld[i]; held.process == p {
			text.add("lock", emberDecimal(held.goroutine), emberDecimal(uint64(uintptr(held.lock))), emberDecimal(uint64(held.kind)))
			text.addFrames(held.stack[:])
		}
	}
	return string(text)
}

type emberLines []byte

func (text *emberLines) add(fields ...string) {
	for _, field := range fields {
		*text = append(append(*text, field...), '\t')
	}
	(*text)[len(*text)-1] = '\n'
}

func (text *emberLines) addFrames(stack []uintptr) {
	for frames, more := CallersFrames(stack), true; more; {
		var frame Frame
		if frame, more = frames.Next(); frame.Function != "" {
			text.add("frame", frame.Function, frame.File, emberDecimal(uint64(frame.Line)))
		}
	}
}

func emberDecimal(n uint64) string { return strconv.FormatUint(n, 10) }

// EmberIsStandard reports whether a file belongs to the standard library.
func (*Frames) EmberIsStandard(file string) bool { return emberOriginOfFile(file) != emberProgram }
