//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"fmt"
	"slices"
	"sort"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
	"golang.org/x/sys/unix"
)

// Mappings lie in this range of addresses, which neither Linux, Go's heap on amd64 nor the race
// detector uses. The kernel chooses them itself, because programs hash addresses.
const (
	lowestAddress  = 0x41 << 40
	highestAddress = 0x55 << 40
)

// realPageSize is the alignment of mappings.
var realPageSize = uintptr(unix.Getpagesize())

func wholePages(size uintptr) uintptr { return (size + realPageSize - 1) &^ (realPageSize - 1) }

// An addressSpace has the mappings that a process has made.
type addressSpace struct {
	process  *process
	mappings []*mapping // ordered by address
	pagemap  int        // the real /proc/PID/pagemap, or 0 until it is needed
}

// search returns the index of the first mapping that ends after an address.
func (a *addressSpace) search(address uintptr) int {
	return sort.Search(len(a.mappings), func(i int) bool { return a.mappings[i].end > address })
}

// overlapping returns the mappings that overlap a range, and whether they cover it.
func (a *addressSpace) overlapping(start, end uintptr) (found []*mapping, covered bool) {
	var size uintptr
	for _, m := range a.mappings[a.search(start):] {
		if m.start >= end {
			break
		}
		found = append(found, m)
		size += min(m.end, end) - max(m.start, start)
	}
	return found, size == end-start
}

func (a *addressSpace) add(m *mapping) {
	a.mappings = slices.Insert(a.mappings, a.search(m.start), m)
	if m.cache != nil {
		m.cache.Add(m)
	}
}

func (a *addressSpace) remove(m *mapping) {
	i := a.search(m.start)
	a.mappings = slices.Delete(a.mappings, i, i+1)
	if m.cache != nil {
		m.cache.Remove(m)
	}
}

// carve splits the mappings at both ends of a range, and returns those within it.
func (a *addressSpace) carve(start, end uintptr) []*mapping {
	for _, address := range []uintptr{start, end} {
		if i := a.search(address); i < len(a.mappings) && a.mappings[i].start < address {
			upper := *a.mappings[i]
			upper.start, upper.offset = address, upper.offsetOf(address)
			a.mappings[i].end = address
			a.add(&upper)
		}
	}
	within, _ := a.overlapping(start, end)
	return within
}

// mustCall is realCall for a call that fails only if the process has died.
func (a *addressSpace) mustCall(number uintptr, args ...uintptr) uintptr {
	var all [6]uintptr
	copy(all[:], args)
	result, err := a.realCall(number, all)
	if err != 0 && !a.process.dead {
		panic(fmt.Sprintf("kernel: %s%x: %v", callName(number), all, err))
	}
	return result
}

// rangeCall answers the calls whose first two arguments are a range of memory.
func (a *addressSpace) rangeCall(c *caller.Call) (int, unix.Errno) {
	start := c.Args[0]
	end := start + wholePages(c.Args[1])
	if start%realPageSize != 0 || end < start {
		return 0, unix.EINVAL
	}
	switch c.Number {
	case unix.SYS_MUNMAP:
		if start == end {
			return 0, unix.EINVAL
		}
		a.unmap(start, end)
	case unix.SYS_MREMAP:
		return a.remap(c, start, end)
	case unix.SYS_MPROTECT:
		return 0, a.protect(start, end, c.Int(2))
	case unix.SYS_MSYNC:
		return 0, a.syncMemory(start, end, c.Int(2))
	case unix.SYS_MADVISE:
		return a.advise(c, start, end)
	case unix.SYS_MINCORE: // the real answer would differ between runs
		c.Address(2).Write(bytes.Repeat([]byte{1}, int((end-start)/realPageSize)))
	}
	return 0, 0
}

func (a *addressSpace) mmap(c *caller.Call) (int, unix.Errno) {
	size, flags, d := wholePages(c.Args[1]), c.Int(3), a.process.descriptors.get(c.Int(4))
	m := &mapping{space: a, offset: int64(c.Int(5)), protection: c.Int(2), shared: flags&unix.MAP_SHARED != 0}
	var f *files.File
	if flags&unix.MAP_ANONYMOUS == 0 && d != nil {
		f = d.file
	}
	anonymous := flags&unix.MAP_ANONYMOUS != 0 || (f != nil && f.IsZeroDevice())
	switch {
	case c.Int(1) <= 0 || m.offset < 0 || uintptr(m.offset)%realPageSize != 0:
		return 0, unix.EINVAL
	case flags&(unix.MAP_SHARED|unix.MAP_PRIVATE) == 0:
		return 0, unix.EINVAL
	case flags&unix.MAP_HUGETLB != 0 || size > files.MaxSize:
		return 0, unix.ENOMEM
	case anonymous:
	case d == nil:
		return 0, unix.EBADF
	case f == nil || !f.IsStored():
		return 0, unix.ENODEV
	case !f.Readable() || (m.StoresReachFile() && !f.Writable()):
		return 0, unix.EACCES
	case m.offset > files.MaxSize-int64(size):
		return 0, unix.EOVERFLOW
	default:
		m.cache, m.readOnly = a.process.files.Cache(f, &a.process.kernel.pages), m.shared && !f.Writable()
	}

	var err unix.Errno
	if flags&(unix.MAP_FIXED|unix.MAP_FIXED_NOREPLACE) == 0 {
		m.start, err = a.mapAnywhere(m.realArguments(size))
	} else {
		m.start = c.Args[0]
		err = a.mapAt(c, m.start, m.realArguments(size))
	}
	if err != 0 {
		return 0, err
	}
	m.end = m.start + size
	a.add(m)
	m.protectTail()
	return int(m.start), 0
}

// mapAnywhere performs the real mmap at the next free address. All processes draw from one range,
// so a stale pointer does not find a later mapping.
func (a *addressSpace) mapAnywhere(args [6]uintptr) (uintptr, unix.Errno) {
	const step = 1 << 30 // by which the search skips what is in use
	k, size := a.process.kernel, args[1]
	args[3] |= unix.MAP_FIXED_NOREPLACE
	for range (highestAddress - lowestAddress) / step {
		if k.nextAddress < lowestAddress || k.nextAddress+size > highestAddress {
			k.nextAddress = lowestAddress
		}
		args[0] = k.nextAddress
		address, err := a.realCall(unix.SYS_MMAP, args)
		if err == 0 {
			k.nextAddress += size
		}
		if err != unix.EEXIST {
			return address, err
		}
		k.nextAddress += step
	}
	return 0, unix.ENOMEM
}

// mapAt performs the real mmap in place of other mappings of the process.
func (a *addressSpace) mapAt(c *caller.Call, start uintptr, args [6]uintptr) unix.Errno {
	end := start + args[1]
	replaced, covered := a.overlapping(start, end)
	switch {
	case start%realPageSize != 0:
		return unix.EINVAL
	case c.Int(3)&unix.MAP_FIXED_NOREPLACE != 0 && len(replaced) > 0:
		return unix.EEXIST
	case !covered:
		return a.process.Refuse(c.Number, "a fixed address is simulated only within an earlier mapping. Pass 0, or reserve the range first")
	}
	a.collect(start, end)
	args[0] = start
	args[3] |= unix.MAP_FIXED
	if _, err := a.realCall(unix.SYS_MMAP, args); err != 0 {
		return err
	}
	for _, m := range a.carve(start, end) {
		a.remove(m)
	}
	return 0
}

// collect writes back the stores into a range of memory.
func (a *addressSpace) collect(start, end uintptr) {
	found, _ := a.overlapping(start, end)
	for _, m := range found {
		if m.StoresReachFile() {
			m.cache.Collect(m.part(start, end))
		}
	}
}

func (a *addressSpace) unmap(start, end uintptr) {
	a.collect(start, end)
	for _, m := range a.carve(start, end) {
		a.mustCall(unix.SYS_MUNMAP, m.start, m.end-m.start)
		a.remove(m)
	}
}

// remap answers mremap. A mapping that grows always moves, which shows the use of a stale pointer.
func (a *addressSpace) remap(c *caller.Call, start, end uintptr) (int, unix.Errno) {
	size, flags := wholePages(c.Args[2]), c.Int(3)
	found, covered := a.overlapping(start, end)
	switch {
	case flags&^unix.MREMAP_MAYMOVE != 0:
		return 0, a.process.Refuse(c.Number, "MREMAP_MAYMOVE is the only flag that is simulated")
	case size == 0 || start == end:
		return 0, unix.EINVAL
	case !covered:
		return 0, unix.EFAULT
	case size <= end-start:
		if size < end-start {
			a.unmap(start+size, end)
		}
		return int(start), 0
	case len(found) > 1:
		return 0, unix.EFAULT
	case flags == 0 || size > uintptr(files.MaxSize-found[0].offsetOf(start)):
		return 0, unix.ENOMEM
	}
	target, err := a.mapAnywhere(new(mapping).realArguments(size))
	if err != 0 {
		return 0, err
	}
	m := a.carve(start, end)[0]
	if m.cache != nil { // mremap needs one protection throughout
		a.mustCall(unix.SYS_MPROTECT, start, end-start, uintptr(m.protection))
	}
	_, err = a.realCall(unix.SYS_MREMAP, [6]uintptr{start, end - start, size, unix.MREMAP_MAYMOVE | unix.MREMAP_FIXED, target})
	if err == 0 {
		a.remove(m)
		m.start, m.end = target, target+size
		a.add(m)
	} else {
		a.mustCall(unix.SYS_MUNMAP, target, size)
	}
	m.protectTail()
	return int(target), err
}

// protect answers mprotect, also for memory that the Go runtime has mapped.
func (a *addressSpace) protect(start, end uintptr, protection int) unix.Errno {
	found, _ := a.overlapping(start, end)
	if protection&unix.PROT_WRITE != 0 && slices.ContainsFunc(found, func(m *mapping) bool { return m.readOnly }) {
		return unix.EACCES
	}
	a.collect(start, end)
	if _, err := a.realCall(unix.SYS_MPROTECT, [6]uintptr{start, end - start, uintptr(protection)}); err != 0 {
		return err
	}
	if slices.ContainsFunc(found, func(m *mapping) bool { return m.cache != nil }) {
		for _, m := range a.carve(start, end) {
			m.protection = protection
			m.protectTail()
		}
	}
	return 0
}

// syncMemory answers msync. Stores outside the range stay in the page cache.
func (a *addressSpace) syncMemory(start, end uintptr, flags int) unix.Errno {
	const both = unix.MS_SYNC | unix.MS_ASYNC
	found, covered := a.overlapping(start, end)
	if flags&both == both {
		return unix.EINVAL
	}
	for _, m := range found {
		if m.cache != nil && m.shared && flags&unix.MS_SYNC != 0 {
			if err := a.process.files.SyncCache(m.cache, m.part(start, end)); err != 0 {
				return err
			}
		}
	}
	if !covered {
		return unix.ENOMEM
	}
	return 0
}

// advise answers madvise. Only the advice that changes what the program reads has an effect.
func (a *addressSpace) advise(c *caller.Call, start, end uintptr) (int, unix.Errno) {
	switch c.Int(2) {
	case unix.MADV_DONTNEED:
		a.collect(start, end)
		_, err := a.realCall(unix.SYS_MADVISE, [6]uintptr{start, end - start, unix.MADV_DONTNEED})
		return 0, err
	case unix.MADV_REMOVE:
		return 0, unix.EOPNOTSUPP // as on some file systems of Linux
	}
	return 0, 0
}

// realCall makes a call of the real kernel in the address space of the program. It is for mmap and
// its relatives, and no argument may point to the kernel's own memory. The only real descriptor
// that an argument may name is Kernel.pages.
func (a *addressSpace) realCall(number uintptr, args [6]uintptr) (uintptr, unix.Errno) {
	if a.process.child != nil {
		return a.process.child.link.RealCall(number, args)
	}
	result, _, errno := unix.RawSyscall6(number, args[0], args[1], args[2], args[3], args[4], args[5])
	return result, errno
}

// free frees what a dead process has left in the kernel's real process. Its stores into files stay
// in their caches.
func (a *addressSpace) free() {
	if a.pagemap > 0 {
		mustWork("close", unix.Close(a.pagemap))
	}
	if a.process.globals == nil { // the mappings were the child's
		return
	}
	for _, m := range a.mappings {
		_, _, err := unix.RawSyscall(unix.SYS_MUNMAP, m.start, m.end-m.start, 0)
		if err != 0 {
			mustWork("munmap", err)
		}
	}
	a.mappings = nil
}
