package runtime

import (
	"internal/abi"
	"internal/stringslite"
	_ "unsafe"
)

// A scheduling point is a place at which the program's own code uses a lock, a channel, an atomic
// value or the kernel. A goroutine may yield there, or be delayed while virtual time passes.
//
// The same operations inside the standard library are not scheduling points. They are far more
// numerous, some hold locks that the test needs, and their number depends on caches that the
// simulator fills when it traces.

// emberChances has the chances of one step, in parts per million.
type emberChances = struct {
	Preempt uint64 // of yielding in EmberPreempt
	Yield   uint64 // of yielding at a scheduling point
	Delay   uint64 // of asking the kernel for a delay at a scheduling point
}

// EmberPoint is a scheduling point, if the program has called the caller of EmberPoint.
//
//go:linkname EmberPoint
func EmberPoint() {
	if !emberHasPoints() {
		return
	}
	var caller [1]uintptr
	if callers(2, caller[:]) == 1 && emberOriginOf(caller[0]) == emberProgram {
		emberSchedulingPoint()
	}
}

// emberSystemCallPoint is a scheduling point, if only packages for I/O lie between the program and
// the system call.
func emberSystemCallPoint() {
	if !emberHasPoints() {
		return
	}
	var stack [20]uintptr
	for _, pc := range stack[:callers(1, stack[:])] {
		switch emberOriginOf(pc) {
		case emberProgram:
			emberSchedulingPoint()
			return
		case emberLibrary:
			return
		}
	}
}

func emberHasPoints() bool {
	if !EmberSimulated() {
		return false
	}
	gp := getg()
	chances := &gp.bubble.ember.chances
	canStop := gp == gp.m.curg && gp.ember.holds == 0 && gp.m.locks == 0
	return canStop && chances.Yield+chances.Delay > 0
}

func emberSchedulingPoint() {
	gp := getg()
	p := gp.bubble.ember
	if p.draw(emberPoints)%1e6 < p.chances.Delay {
		if delay, _ := EmberCall("delay", int(gp.goid)).(int); delay > 0 {
			timeSleep(int64(delay))
			return
		}
	}
	if p.draw(emberPoints)%1e6 < p.chances.Yield {
		gp.ember.locking = true
		mcall(emberYield)
	}
}

// An emberOrigin says whose code a frame runs.
type emberOrigin uint8

const (
	emberProgram emberOrigin = iota
	emberIO                  // a standard package that only passes system calls on
	emberLibrary             // any other standard package
)

// emberOrigins caches emberOriginOf.
var emberOrigins [1 << 12]struct {
	pc     uintptr
	origin emberOrigin
}

// emberOriginOf takes a return address. It looks at the file, because the name of a closure depends
// on what the compiler has inlined.
func emberOriginOf(pc uintptr) emberOrigin {
	cached := &emberOrigins[pc%uintptr(len(emberOrigins))]
	if cached.pc != pc {
		cached.pc, cached.origin = pc, emberOriginOfFile(emberFile(pc-1))
	}
	return cached.origin
}

func emberFile(pc uintptr) string {
	f := findfunc(pc)
	if !f.valid() {
		return ""
	}
	file, _ := funcline1(f, pc, false)
	return file
}

// emberStandard has the top directories of the standard library, since under -trimpath nothing else
// distinguishes its files.
const emberStandard = " archive bufio bytes cmp compress container context crypto database debug embed encoding errors expvar flag fmt " +
	"go hash html image index internal io iter log maps math mime net os path plugin reflect regexp runtime simd slices sort strconv " +
	"strings structs sync syscall testing text time unicode unique uuid vendor weak "

func emberOriginOfFile(file string) emberOrigin {
	root := stringslite.TrimSuffix(emberFile(abi.FuncPCABIInternal(makechan)), "runtime/chan.go")
	path, inRoot := stringslite.CutPrefix(file, root)
	top, rest, _ := stringslite.Cut(path, "/")
	if !inRoot || stringslite.Index(emberStandard, " "+top+" ") < 0 {
		return emberProgram
	}
	switch top {
	case "bufio", "encoding", "fmt", "internal", "io", "os", "path", "runtime", "syscall":
		return emberIO
	case "net":
		if stringslite.IndexByte(rest, '/') < 0 {
			return emberIO
		}
	}
	return emberLibrary
}
