package runtime

import (
	"internal/abi"
	"internal/emberabi"
	"internal/goarch"
	"internal/stringslite"
	"unsafe"
)

// A scheduling point is a place at which the program uses a lock, a channel, an atomic value or the
// kernel, or has started a goroutine. The goroutine may make a switch there.
//
// In the standard library, only the packages with goroutines of their own have scheduling points.
// The others hold locks that the test needs, and what they do depends on caches that the simulator
// fills when it traces.

// EmberPoint is a scheduling point, unless the standard library has called the caller of
// EmberPoint.
//
//go:linkname EmberPoint
//go:noinline
func EmberPoint() {
	if gp := getg(); emberCanStop(gp) {
		gp.bubble.ember.point(gp, emberFindSite(getfp(), emberSkipInnermost, emberSkipNothing), 1)
	}
}

// emberAtomicPoint is a scheduling point if the program has called its caller, for an address other
// than that of a coverage counter. Whether other calls get here depends on the compiler's flags, so
// they must leave no trace.
//
//go:linkname emberAtomicPoint
//go:noinline
func emberAtomicPoint(address uintptr) {
	gp := getg()
	if !emberCanStop(gp) || firstmoduledata.covctrs <= address && address < firstmoduledata.ecovctrs {
		return
	}
	site := emberFindSite(getfp(), emberSkipInnermost, emberSkipNothing)
	if site.place != emberabi.InProgram || gp.ember.holds > 0 {
		return
	}
	// Only a loop without other points needs these to count as work. Elsewhere they would move the
	// pauses of saved runs.
	isLoop := gp.ember.since[emberabi.AtAtomic] >= emberQuota
	if isLoop && gp.ember.revisits(site.line) {
		gp.ember.since[emberabi.AtAtomic]++
		gp.ember.work++
		return
	}
	site.place = emberabi.AtAtomic
	gp.bubble.ember.point(gp, site, uint64(bool2int(isLoop)))
}

// revisits records a line of a long loop of atomic functions, and reports whether it has recently
// been a scheduling point. A point costs several times as much as such a function.
func (e *emberGoroutine) revisits(line uint32) bool {
	const recentCalls = 256
	if e.since[emberabi.AtAtomic]%recentCalls == 0 {
		e.recentLines = 0
	}
	before := e.recentLines
	e.recentLines |= 1 << (line % 64)
	return e.recentLines == before
}

// emberSystemCallPoint is a scheduling point, if only packages for I/O lie between the program and
// the system call.
//
//go:noinline
func emberSystemCallPoint() {
	if gp := getg(); emberCanStop(gp) {
		gp.bubble.ember.point(gp, emberFindSite(getfp(), emberSkipIO, emberSkipIO), emberSystemCallWork)
	}
}

// emberCalledByProgram reports whether the program has called the caller of this function.
//
//go:noinline
func emberCalledByProgram() bool {
	return emberFindSite(getfp(), emberSkipInnermost, emberSkipNothing).place == emberabi.InProgram
}

//go:nosplit
func emberCanStop(gp *g) bool {
	return emberOf(gp) != nil && !gp.ember.inKernel && gp == gp.m.curg && gp.m.locks == 0
}

// EmberHold keeps the caller from making switches with 1, and allows them again with -1.
func EmberHold(change int32) { getg().ember.holds += change }

func (p *emberProcess) point(gp *g, site emberSite, work uint64) {
	place := int(site.place)
	if place == emberUncounted || place == emberNoPoint && emberChild == nil || gp.ember.holds > 0 {
		return
	}
	p.work(gp, work, place == emberabi.InProgram || place == emberabi.AtAtomic)
	if place == emberNoPoint {
		return
	}
	gp.ember.line = site.line
	s := p.choose(gp, place)
	if s.Kind == 0 {
		return
	}
	p.log(gp, s, place)
	if s.Kind == emberabi.Collect {
		p.Collect()
		s.Kind = emberabi.Hold
	}
	emberSwitch(s, place == emberabi.InLibrary)
}

// An emberSite is a line that has made a call.
type emberSite struct {
	place uint8  // emberabi.InProgram, emberabi.InLibrary, one of the constants below, or 0 to ask the caller
	line  uint32 // a hash of the file and the line
}

// The places of the rest of the standard library. A child counts the work of most of it.
const (
	emberNoPoint = 254 + iota
	emberUncounted
)

// The frames that emberSiteOf skips, besides those that the compiler has generated.
const (
	emberSkipNothing = iota
	emberSkipInnermost
	emberSkipIO
)

// emberFindSite follows the frame pointers. The stack must not move meanwhile.
//
//go:nosplit
func emberFindSite(framePointer uintptr, first, later uintptr) emberSite {
	gp := getg()
	// An offset from the top stays valid when the stack grows.
	for depth, skip := gp.stack.hi-framePointer, first; depth != gp.stack.hi; skip = later {
		frame := unsafe.Pointer(gp.stack.hi - depth)
		pc := *(*uintptr)(add(frame, goarch.PtrSize))
		depth = gp.stack.hi - *(*uintptr)(frame)
		isLast := depth == gp.stack.hi
		key := pc<<2 | skip
		cached := &emberSites[key*emberIncrement>>(64-emberSiteBits)]
		if cached.key != key {
			cached.key, cached.site = key, emberSiteOf(pc, skip)
		}
		if cached.site.place != 0 {
			return cached.site
		}
		if isLast {
			break
		}
	}
	return emberSite{place: emberNoPoint}
}

const emberSiteBits = 12

// emberSites caches emberSiteOf.
var emberSites [1 << emberSiteBits]struct {
	key  uintptr
	site emberSite
}

// emberSiteOf takes a return address, and looks at the functions that were inlined there. It judges
// them by their files, because the name of a closure depends on what the compiler has inlined.
func emberSiteOf(pc, skip uintptr) emberSite {
	f := findfunc(pc - 1)
	if !f.valid() {
		return emberSite{place: emberNoPoint}
	}
	for u, frame := newInlineUnwinder(f, pc-1); frame.valid(); frame = u.next(frame) {
		file, line := u.fileLine(frame)
		if skip == emberSkipInnermost {
			skip = emberSkipNothing
			continue
		}
		site := emberSite{line: emberHashLine(file, line)}
		switch directory, isStandard := emberStandardDirectory(file); {
		case file == "<autogenerated>":
			continue
		case !isStandard:
			site.place = emberabi.InProgram
		case skip == emberSkipIO && (directory == "net" || emberIsBelow(directory, emberIO)):
			continue
		case emberIsBelow(directory, emberConcurrent):
			site.place = emberabi.InLibrary
		case emberIsBelow(directory, emberUnsteady):
			site.place = emberUncounted
		default:
			site.place = emberNoPoint
		}
		return site
	}
	return emberSite{}
}

// emberHashLine leaves out the file's directory, so that a seed gives the same run in each checkout.
func emberHashLine(file string, line int) uint32 {
	hash := emberMix(uint64(line))
	for i := len(file) - 1; i >= 0 && file[i] != '/'; i-- {
		hash = emberMix(hash + uint64(file[i]))
	}
	return uint32(hash)
}

// Some top directories of the standard library.
const (
	// emberStandard has all, since under -trimpath nothing else distinguishes their files.
	emberStandard = " archive bufio bytes cmp compress container context crypto database debug embed encoding errors expvar flag fmt " +
		"go hash html image index internal io iter log maps math mime net os path plugin reflect regexp runtime simd slices sort strconv " +
		"strings structs sync syscall testing text time unicode unique uuid vendor weak "
	// emberIO has those that only pass system calls on, as package net itself does.
	emberIO = " bufio encoding fmt internal io os path runtime syscall "
	// emberUnsteady has those whose work depends on addresses or on the garbage collector.
	emberUnsteady = " internal unique weak "
	// emberConcurrent has those with scheduling points.
	emberConcurrent = " context database io net "
)

func emberIsBelow(directory, tops string) bool {
	top, _, _ := stringslite.Cut(directory, "/")
	return stringslite.Index(tops, " "+top+" ") >= 0
}

// emberTested is the import path of the package whose tests a child runs. It counts as the program,
// even if it belongs to the standard library.
var emberTested string

// emberStandardDirectory returns the import path of a file's package in the standard library.
func emberStandardDirectory(file string) (directory string, isStandard bool) {
	own := abi.FuncPCABIInternal(add)
	ownFile, _ := funcline1(findfunc(own), own, false)
	directory, inRoot := stringslite.CutPrefix(file, stringslite.TrimSuffix(ownFile, "runtime/stubs.go"))
	for len(directory) > 0 && directory[len(directory)-1] != '/' {
		directory = directory[:len(directory)-1]
	}
	directory = stringslite.TrimSuffix(directory, "/")
	return directory, inRoot && directory != "" && directory != emberTested && emberIsBelow(directory, emberStandard)
}
