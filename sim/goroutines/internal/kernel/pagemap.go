//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// These definitions are those of PAGEMAP_SCAN in linux/fs.h.
const (
	pagemapScan   = 0xc0606610
	pageIsPresent = 1 << 3
	pageIsSwapped = 1 << 4 // also while the real kernel moves it
)

type scanArguments struct {
	size, flags         uint64
	start, end, walkEnd uintptr
	regions             *scanRegion
	regionCount         uint64
	maxPages            uint64

	inverted, required, anyOf, returned uint64
}

type scanRegion struct {
	start, end uintptr
	_          uint64 // its categories
}

// touched returns the parts of a mapped range that are in the program's real page table.
// It fails before Linux 6.7, and in some sandboxes.
func (p *process) touched(m *mapping, s span) (parts []span, ok bool) {
	if p.memory.pagemap == 0 {
		path := fmt.Sprintf("/proc/%d/pagemap", p.mustCall(unix.SYS_GETPID))
		// The ioctl fails on -1.
		p.memory.pagemap, _ = unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	}
	var regions [64]scanRegion
	scan := scanArguments{
		size: uint64(unsafe.Sizeof(scanArguments{})), start: m.address(s.start), end: m.address(s.end),
		regions: &regions[0], regionCount: uint64(len(regions)), anyOf: pageIsPresent | pageIsSwapped,
	}
	for scan.start < scan.end {
		count, _, err := unix.RawSyscall(unix.SYS_IOCTL, uintptr(p.memory.pagemap), pagemapScan, uintptr(unsafe.Pointer(&scan)))
		runtime.KeepAlive(&regions)
		if err != 0 {
			return nil, false
		}
		for _, r := range regions[:count] {
			parts = append(parts, span{m.offsetOf(r.start), m.offsetOf(r.end)})
		}
		scan.start = scan.walkEnd
	}
	return parts, true
}

// freeSwap returns the free swap space of the real machine.
func freeSwap() uint64 {
	var info unix.Sysinfo_t
	mustWork("sysinfo", unix.Sysinfo(&info))
	return info.Freeswap
}
