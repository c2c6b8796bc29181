//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"fmt"
	"slices"
	"sort"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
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
	mappings []*mapping // ordered by address
	pagemap  int        // the real /proc/PID/pagemap, or 0 until it is needed
}

// A mapping is real memory of the program. It is anonymous, or maps the page cache of a file.
type mapping struct {
	start, end uintptr

	cache      *pageCache // nil if it is anonymous; the other fields then mean nothing
	offset     int64      // of start, in the file
	protection int
	shared     bool
	readOnly   bool // it is shared, and the file was not opened for writing
}

func (m *mapping) storesReachFile() bool { return m.shared && m.protection&unix.PROT_WRITE != 0 }

func (m *mapping) address(offset int64) uintptr { return m.start + uintptr(offset-m.offset) }

func (m *mapping) offsetOf(address uintptr) int64 { return m.offset + int64(address-m.start) }

func (m *mapping) span() span { return span{m.offset, m.offsetOf(m.end)} }

// part returns the range of the file that m maps between two addresses.
func (m *mapping) part(start, end uintptr) span {
	return span{m.offsetOf(max(start, m.start)), m.offsetOf(min(end, m.end))}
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
		m.cache.mappings = append(m.cache.mappings, m)
	}
}

func (a *addressSpace) remove(m *mapping) {
	i := a.search(m.start)
	a.mappings = slices.Delete(a.mappings, i, i+1)
	if m.cache != nil {
		m.cache.mappings = slices.DeleteFunc(m.cache.mappings, func(other *mapping) bool { return other == m })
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
func (p *process) mustCall(number uintptr, args ...uintptr) uintptr {
	var all [6]uintptr
	copy(all[:], args)
	result, err := p.realCall(number, all)
	if err != 0 && !p.dead {
		panic(fmt.Sprintf("kernel: %s%x: %v", callName(number), all, err))
	}
	return result
}

// memoryCall answers the calls whose first two arguments are a range of memory.
func (p *process) memoryCall(c *caller.Call) (int, unix.Errno) {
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
		p.unmap(start, end)
	case unix.SYS_MREMAP:
		return p.remap(c, start, end)
	case unix.SYS_MPROTECT:
		return 0, p.protect(start, end, c.Int(2))
	case unix.SYS_MSYNC:
		return 0, p.syncMemory(start, end, c.Int(2))
	case unix.SYS_MADVISE:
		return p.advise(c, start, end)
	case unix.SYS_MINCORE: // the real answer would differ between runs
		c.Address(2).Write(bytes.Repeat([]byte{1}, int((end-start)/realPageSize)))
	}
	return 0, 0
}

func (p *process) mmap(c *caller.Call) (int, unix.Errno) {
	size, flags, d := wholePages(c.Args[1]), c.Int(3), p.descriptor(c.Int(4))
	m := &mapping{offset: int64(c.Int(5)), protection: c.Int(2), shared: flags&unix.MAP_SHARED != 0}
	var f *file
	if flags&unix.MAP_ANONYMOUS == 0 && d != nil {
		f = d.file
	}
	anonymous := flags&unix.MAP_ANONYMOUS != 0 || (f != nil && f.node.device == deviceZero)
	switch {
	case c.Int(1) <= 0 || m.offset < 0 || uintptr(m.offset)%realPageSize != 0:
		return 0, unix.EINVAL
	case flags&(unix.MAP_SHARED|unix.MAP_PRIVATE) == 0:
		return 0, unix.EINVAL
	case flags&unix.MAP_HUGETLB != 0 || size > maxFileSize:
		return 0, unix.ENOMEM
	case anonymous:
	case d == nil:
		return 0, unix.EBADF
	case f == nil || !f.node.isStored():
		return 0, unix.ENODEV
	case !f.readable() || (m.storesReachFile() && !f.writable()):
		return 0, unix.EACCES
	case m.offset > maxFileSize-int64(size):
		return 0, unix.EOVERFLOW
	default:
		m.cache, m.readOnly = p.cache(f.node), m.shared && !f.writable()
	}

	var err unix.Errno
	if flags&(unix.MAP_FIXED|unix.MAP_FIXED_NOREPLACE) == 0 {
		m.start, err = p.mapAnywhere(m.realArguments(size))
	} else {
		m.start = c.Args[0]
		err = p.mapAt(c, m.start, m.realArguments(size))
	}
	if err != 0 {
		return 0, err
	}
	m.end = m.start + size
	p.memory.add(m)
	p.protectTail(m)
	return int(m.start), 0
}

// realArguments returns the arguments of the real mmap for m, without an address.
func (m *mapping) realArguments(size uintptr) [6]uintptr {
	flags := uintptr(unix.MAP_NORESERVE | unix.MAP_PRIVATE)
	if m.shared {
		flags = unix.MAP_NORESERVE | unix.MAP_SHARED
	}
	if m.cache == nil {
		return [6]uintptr{0, size, uintptr(m.protection), flags | unix.MAP_ANONYMOUS, ^uintptr(0), 0}
	}
	return [6]uintptr{0, size, uintptr(m.protection), flags, uintptr(m.cache.pages), uintptr(m.cache.base + m.offset)}
}

// mapAnywhere performs the real mmap at the next free address. All processes draw from one range,
// so a stale pointer does not find a later mapping.
func (p *process) mapAnywhere(args [6]uintptr) (uintptr, unix.Errno) {
	const step = 1 << 30 // by which the search skips what is in use
	k, size := p.kernel, args[1]
	args[3] |= unix.MAP_FIXED_NOREPLACE
	for range (highestAddress - lowestAddress) / step {
		if k.nextAddress < lowestAddress || k.nextAddress+size > highestAddress {
			k.nextAddress = lowestAddress
		}
		args[0] = k.nextAddress
		address, err := p.realCall(unix.SYS_MMAP, args)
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
func (p *process) mapAt(c *caller.Call, start uintptr, args [6]uintptr) unix.Errno {
	end := start + args[1]
	replaced, covered := p.memory.overlapping(start, end)
	switch {
	case start%realPageSize != 0:
		return unix.EINVAL
	case c.Int(3)&unix.MAP_FIXED_NOREPLACE != 0 && len(replaced) > 0:
		return unix.EEXIST
	case !covered:
		return p.refuse(c, "a fixed address is simulated only within an earlier mapping. Pass 0, or reserve the range first")
	}
	p.collect(start, end)
	args[0] = start
	args[3] |= unix.MAP_FIXED
	if _, err := p.realCall(unix.SYS_MMAP, args); err != 0 {
		return err
	}
	for _, m := range p.memory.carve(start, end) {
		p.memory.remove(m)
	}
	return 0
}

// collect writes back the stores into a range of memory.
func (p *process) collect(start, end uintptr) {
	found, _ := p.memory.overlapping(start, end)
	for _, m := range found {
		if m.storesReachFile() {
			m.cache.collect(m.part(start, end))
		}
	}
}

func (p *process) unmap(start, end uintptr) {
	p.collect(start, end)
	for _, m := range p.memory.carve(start, end) {
		p.mustCall(unix.SYS_MUNMAP, m.start, m.end-m.start)
		p.memory.remove(m)
	}
}

// freeMappings frees the memory of a dead process that has shared the address space of the kernel.
// Its stores into files stay in their caches.
func (p *process) freeMappings() {
	for _, m := range p.memory.mappings {
		_, _, err := unix.RawSyscall(unix.SYS_MUNMAP, m.start, m.end-m.start, 0)
		if err != 0 {
			mustWork("munmap", err)
		}
	}
	p.memory.mappings = nil
}

// remap answers mremap. A mapping that grows always moves, which shows the use of a stale pointer.
func (p *process) remap(c *caller.Call, start, end uintptr) (int, unix.Errno) {
	size, flags := wholePages(c.Args[2]), c.Int(3)
	found, covered := p.memory.overlapping(start, end)
	switch {
	case flags&^unix.MREMAP_MAYMOVE != 0:
		return 0, p.refuse(c, "MREMAP_MAYMOVE is the only flag that is simulated")
	case size == 0 || start == end:
		return 0, unix.EINVAL
	case !covered:
		return 0, unix.EFAULT
	case size <= end-start:
		if size < end-start {
			p.unmap(start+size, end)
		}
		return int(start), 0
	case len(found) > 1:
		return 0, unix.EFAULT
	case flags == 0 || size > uintptr(maxFileSize-found[0].offsetOf(start)):
		return 0, unix.ENOMEM
	}
	target, err := p.mapAnywhere(new(mapping).realArguments(size))
	if err != 0 {
		return 0, err
	}
	m := p.memory.carve(start, end)[0]
	if m.cache != nil { // mremap needs one protection throughout
		p.mustCall(unix.SYS_MPROTECT, start, end-start, uintptr(m.protection))
	}
	_, err = p.realCall(unix.SYS_MREMAP, [6]uintptr{start, end - start, size, unix.MREMAP_MAYMOVE | unix.MREMAP_FIXED, target})
	if err == 0 {
		p.memory.remove(m)
		m.start, m.end = target, target+size
		p.memory.add(m)
	} else {
		p.mustCall(unix.SYS_MUNMAP, target, size)
	}
	p.protectTail(m)
	return int(target), err
}

// protect answers mprotect, also for memory that the Go runtime has mapped.
func (p *process) protect(start, end uintptr, protection int) unix.Errno {
	found, _ := p.memory.overlapping(start, end)
	if protection&unix.PROT_WRITE != 0 && slices.ContainsFunc(found, func(m *mapping) bool { return m.readOnly }) {
		return unix.EACCES
	}
	p.collect(start, end)
	if _, err := p.realCall(unix.SYS_MPROTECT, [6]uintptr{start, end - start, uintptr(protection)}); err != 0 {
		return err
	}
	if slices.ContainsFunc(found, func(m *mapping) bool { return m.cache != nil }) {
		for _, m := range p.memory.carve(start, end) {
			m.protection = protection
			p.protectTail(m)
		}
	}
	return 0
}

// protectTail makes the pages beyond the end of the file fault.
func (p *process) protectTail(m *mapping) {
	if m.cache != nil {
		p.protectPart(m, span{p.files.size(m.cache.node), maxFileSize}, unix.PROT_NONE)
	}
}

// protectPart sets the real protection of the pages that begin within a range of the file.
func (p *process) protectPart(m *mapping, s span, protection int) {
	s = span{int64(wholePages(uintptr(s.start))), int64(wholePages(uintptr(s.end)))}
	if s = s.intersect(m.span()); !s.empty() {
		p.mustCall(unix.SYS_MPROTECT, m.address(s.start), uintptr(s.end-s.start), uintptr(protection))
	}
}

// resized moves the place from which the mappings of a file fault.
func (c *pageCache) resized(old, size int64) {
	for _, m := range c.mappings {
		c.fs.process.protectPart(m, span{old, size}, m.protection)
		c.fs.process.protectPart(m, span{size, old}, unix.PROT_NONE)
	}
}

// syncMemory answers msync. Stores outside the range stay in the page cache.
func (p *process) syncMemory(start, end uintptr, flags int) unix.Errno {
	const both = unix.MS_SYNC | unix.MS_ASYNC
	found, covered := p.memory.overlapping(start, end)
	if flags&both == both {
		return unix.EINVAL
	}
	for _, m := range found {
		if m.cache != nil && m.shared && flags&unix.MS_SYNC != 0 {
			if err := p.syncPart(m.cache.node, m.part(start, end)); err != 0 {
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
func (p *process) advise(c *caller.Call, start, end uintptr) (int, unix.Errno) {
	switch c.Int(2) {
	case unix.MADV_DONTNEED:
		p.collect(start, end)
		_, err := p.realCall(unix.SYS_MADVISE, [6]uintptr{start, end - start, unix.MADV_DONTNEED})
		return 0, err
	case unix.MADV_REMOVE:
		return 0, unix.EOPNOTSUPP // as on some file systems of Linux
	}
	return 0, 0
}
