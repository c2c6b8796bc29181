//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"runtime"
	"unsafe"

	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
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

// Touched implements files.Mapping. It fails before Linux 6.7, and in some sandboxes.
func (m *mapping) Touched(s files.Span) (parts []files.Span, ok bool) {
	a := m.space
	if a.pagemap == 0 {
		path := fmt.Sprintf("/proc/%d/pagemap", a.mustCall(unix.SYS_GETPID))
		// The ioctl fails on -1.
		a.pagemap, _ = unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	}
	var regions [64]scanRegion
	scan := scanArguments{
		size: uint64(unsafe.Sizeof(scanArguments{})), start: m.address(s.Start), end: m.address(s.End),
		regions: &regions[0], regionCount: uint64(len(regions)), anyOf: pageIsPresent | pageIsSwapped,
	}
	for scan.start < scan.end {
		count, _, err := unix.RawSyscall(unix.SYS_IOCTL, uintptr(a.pagemap), pagemapScan, uintptr(unsafe.Pointer(&scan)))
		runtime.KeepAlive(&regions)
		if err != 0 {
			return nil, false
		}
		for _, r := range regions[:count] {
			parts = append(parts, files.Span{Start: m.offsetOf(r.start), End: m.offsetOf(r.end)})
		}
		scan.start = scan.walkEnd
	}
	return parts, true
}
