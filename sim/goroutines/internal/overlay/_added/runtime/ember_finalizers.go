package runtime

import (
	"internal/abi"
	"internal/runtime/maps"
	"unsafe"
)

// The collector finds an object unreachable at an unpredictable time, so its finalizer or cleanup
// waits in a list. Only Collect runs that list, after a complete collection. The list then has
// exactly the objects that are unreachable at that point of the program.
//
// The standard library's own finalizers never run, so that a leaked file stays visible.

type emberFinalizers struct {
	finalizers int             // that have been set and have not run
	due        *emberFinalizer // guarded by mu
	collected  int             // the calls of Collect
	pools      *emberPool
}

// An emberPool is a sync.Pool that may have values. The race detector would see a slice of them
// grow.
type emberPool struct {
	drop func(collections int) bool
	next *emberPool
}

// An emberFinalizer is a finalizer or a cleanup of the program.
type emberFinalizer struct {
	process *emberProcess
	serial  uintptr // the order in which they were set
	next    *emberFinalizer

	cleanup   cleanupFn
	finalizer finalizer // its fn is nil for a cleanup
}

// emberFinalized has the finalizers that are set, by the address of their object. The runtime
// allows no closure that could carry one.
var emberFinalized struct {
	mu      mutex
	numbers emberTable
	list    []*emberFinalizer
}

func emberNewFinalizer() *emberFinalizer {
	p := emberOf(getg())
	p.finalizers++
	emberNoteChoice()
	return &emberFinalizer{process: p, serial: EmberSerial()}
}

// emberPostponeCleanup returns the cleanup that the collector gets instead.
func emberPostponeCleanup(cleanup cleanupFn) cleanupFn {
	f := emberNewFinalizer()
	f.cleanup = cleanup
	return cleanupFn{call: emberCleanupIsDue, fn: cleanup.fn, arg: unsafe.Pointer(f)}
}

func emberCleanupIsDue(_ *funcval, f unsafe.Pointer) { (*emberFinalizer)(f).makeDue() }

// emberPostponeFinalizer returns the finalizer that the collector gets instead. It takes a pointer,
// and has no results.
func emberPostponeFinalizer(object, function unsafe.Pointer, resultSize uintptr, parameter *_type, objectType *ptrtype) unsafe.Pointer {
	f := emberNewFinalizer()
	f.finalizer = finalizer{fn: (*funcval)(function), nret: resultSize, fint: parameter, ot: objectType}
	all := &emberFinalized
	lock(&all.mu)
	all.list = append(all.list, f)
	all.numbers.renumber(uintptr(object))
	unlock(&all.mu)
	replacement := emberFinalizerIsDue
	return *(*unsafe.Pointer)(unsafe.Pointer(&replacement))
}

// emberTakeFinalizer removes the finalizer of an object, if it has one.
func emberTakeFinalizer(object unsafe.Pointer) (f *emberFinalizer) {
	all := &emberFinalized
	lock(&all.mu)
	if number := all.numbers.number(uintptr(object)); number > 0 {
		f, all.list[number-1] = all.list[number-1], nil
	}
	unlock(&all.mu)
	return f
}

func emberFinalizerIsDue(object unsafe.Pointer) {
	if f := emberTakeFinalizer(object); f != nil {
		f.finalizer.arg = object
		f.makeDue()
	}
}

func (f *emberFinalizer) makeDue() {
	p := f.process
	lock(&p.mu)
	f.next, p.due = p.due, f
	unlock(&p.mu)
}

// emberRunFinalizers is the goroutine that Collect starts.
func emberRunFinalizers() {
	if raceenabled {
		racefingo()
	}
	for e := &getg().ember; e.finalizers != nil; e.finalizers = e.finalizers.next {
		if f := e.finalizers; f.finalizer.fn == nil {
			f.cleanup.call(f.cleanup.fn, f.cleanup.arg)
		} else {
			emberCallFinalizer(&f.finalizer)
		}
	}
}

// emberCallFinalizer passes the object in registers, as a pointer or as an interface.
func emberCallFinalizer(f *finalizer) {
	var registers abi.RegArgs
	registers.Ints[0] = uintptr(f.arg)
	if f.fint.Kind() == abi.Interface {
		registers.Ints[0], registers.Ints[1] = uintptr(unsafe.Pointer(f.ot)), uintptr(f.arg)
		if parameter := (*interfacetype)(unsafe.Pointer(f.fint)); len(parameter.Methods) > 0 {
			registers.Ints[0] = uintptr(unsafe.Pointer(assertE2I(parameter, &f.ot.Type)))
		}
	}
	size := uint32(unsafe.Sizeof(iface{}) + f.nret)
	reflectcall(nil, unsafe.Pointer(f.fn), mallocgc(uintptr(size), nil, true), size, size, size, &registers)
}

// emberGC replaces GC.
func emberGC() {
	emberOf(getg()).Collect()
	emberWorkUnseen(emberQuota)
}

// EmberCollections returns how often the caller's process has collected its garbage.
func EmberCollections() int { return emberOf(getg()).collected }

// EmberAddPool makes each collection of the caller's process call drop, until it returns false.
func EmberAddPool(drop func(collections int) bool) {
	p := emberOf(getg())
	p.pools = &emberPool{drop, p.pools}
}

// emberOutside calls f as an ordinary goroutine would. No other goroutine of the caller's process
// runs meanwhile.
func emberOutside(f func()) {
	gp := getg()
	bubble := gp.bubble
	gp.bubble = nil
	f()
	gp.bubble = bubble
}

// Finalize calls Collect between steps, unless it could find nothing. It reports whether finalizers
// wait for the next step.
func (p *emberProcess) Finalize() bool {
	waiting := p.finalizers
	if waiting > 0 {
		p.Collect()
	}
	return p.finalizers < waiting
}

// Collect collects garbage, and starts a goroutine for the finalizers and cleanups that are due.
func (p *emberProcess) Collect() {
	p.collected++
	for link := &p.pools; *link != nil; {
		if pool := *link; pool.drop(p.collected) {
			link = &pool.next
		} else {
			*link = pool.next
		}
	}
	emberOutside(func() {
		const timeout = 10e9 // a finalizer of the test's setup may block
		GC()
		if fingStatus.Load() != fingUninitialized {
			blockUntilEmptyFinalizerQueue(timeout)
		}
		if gcCleanups.ng.Load() > 0 {
			gcCleanups.blockUntilEmpty(timeout)
		}
	})
	lock(&p.mu)
	f := p.due
	p.due = nil
	unlock(&p.mu)
	var due []maps.EmberRanked[*emberFinalizer]
	for ; f != nil; f = f.next {
		due = append(due, maps.EmberRanked[*emberFinalizer]{Value: f, Rank: ^f.serial})
	}
	if due == nil {
		return
	}
	maps.EmberSort(due) // the latest first
	for _, next := range due {
		next.Value.next, f = f, next.Value
	}
	p.finalizers -= len(due)

	run := emberRunFinalizers
	// A go statement in this package would start a goroutine of the runtime, outside the process.
	creator, function := getg(), *(**funcval)(unsafe.Pointer(&run))
	systemstack(func() {
		gp := newproc1(function, creator, abi.FuncPCABIInternal(GC), false, waitReasonZero)
		gp.bubble = p.bubble
		p.adopt(gp, creator)
		gp.ember.finalizers = f
		emberStart(gp)
	})
}
