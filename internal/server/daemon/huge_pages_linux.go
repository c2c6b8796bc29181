package daemon

import (
	"bytes"
	"maps"
	"os"
	"slices"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// hugePages requests transparent huge pages for the memory that holds keys. A lookup touches a few
// scattered addresses, and with 4 KiB pages each of them is also a TLB miss.
//
// It makes two requests. MADV_HUGEPAGE on new memory gets huge pages as the memory is first
// touched. MADV_COLLAPSE follows a little later, because by then the heap has filled the gaps with
// other objects, including the hash tables, and memory that was first touched in pieces would keep
// its small pages.
//
// It requests nothing if the administrator has disabled huge pages, because MADV_COLLAPSE ignores
// that setting.
type hugePages struct {
	// allowed reports whether the system permits huge pages.
	allowed func() bool
	mutex   sync.Mutex
	// regions is the set of regions that advise has seen.
	regions map[uintptr]bool
	// arenas holds the heap arenas that contain those regions, by base address.
	arenas map[uintptr]*heapArena
	// pending lists the addresses of the huge pages to collapse next.
	pending []uintptr
	// scheduled is set while a call of collapse is scheduled.
	scheduled bool
}

// heapArena tracks one arena of the Go heap, which fills from its base upward. It is filled up to
// reached now, and was filled up to settled at the last call of enqueueSettled. Pages below queued
// have been added to pending.
type heapArena struct{ queued, settled, reached uintptr }

const (
	// hugeRegion is the minimum size and the alignment of heap growth (pallocChunkPages in package
	// runtime). Advice covers only mapped memory and is lost when Go remaps a range to grow the
	// heap, so each region is advised when it is first seen. If the runtime changes this size, the
	// only effect is that some memory keeps small pages.
	hugeRegion = 4 << 20
	// heapArenaBytes is the alignment of heap reservations, as in package runtime.
	heapArenaBytes = 64 << 20
	// collapseAge is how long memory must be in use before it is collapsed. collapseGap separates
	// two collapses, because each blocks other changes to the address space for some tenths of a
	// millisecond.
	collapseAge  = time.Second
	collapseGap  = time.Millisecond
	hugePageSize = 2 << 20
)

func newHugePages() *hugePages {
	return &hugePages{allowed: hugePagesAllowed, regions: map[uintptr]bool{}, arenas: map[uintptr]*heapArena{}}
}

// advise requests huge pages for the region in which memory starts. The kernel may decline.
func (h *hugePages) advise(memory []byte) {
	region := uintptr(unsafe.Pointer(unsafe.SliceData(memory))) &^ (hugeRegion - 1)
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if h.regions[region] {
		return
	}
	h.regions[region] = true
	if !h.allowed() {
		return
	}
	// This fails harmlessly if huge pages are unavailable or part of the region is unmapped.
	_, _, _ = unix.RawSyscall(unix.SYS_MADVISE, region, hugeRegion, unix.MADV_HUGEPAGE)
	h.recordRegion(region)
	if !h.scheduled {
		h.scheduled = true
		time.AfterFunc(collapseAge, h.collapse)
	}
}

// withdraw takes back the advice for regions of which the heap has released a part. Otherwise
// khugepaged would fill them again, because it collapses a page of which any part is resident. A
// region is advised again when it gets a new chunk.
func (h *hugePages) withdraw() {
	h.mutex.Lock()
	regions := slices.Collect(maps.Keys(h.regions))
	h.mutex.Unlock() // advise runs on the event loop, and must not wait for all of these calls
	for _, region := range regions {
		if residentBytes(region, hugeRegion) < hugeRegion-hugeRegion/16 {
			h.mutex.Lock()
			// This fails harmlessly, as in advise.
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, region, hugeRegion, unix.MADV_NOHUGEPAGE)
			delete(h.regions, region)
			h.mutex.Unlock()
		}
	}
}

// recordRegion records that the arena is filled up to region. The region itself is excluded,
// because its second half may never be touched and collapsing it would waste memory.
func (h *hugePages) recordRegion(region uintptr) {
	base := region &^ (heapArenaBytes - 1)
	a := h.arenas[base]
	if a == nil {
		a = &heapArena{queued: base, settled: base}
		h.arenas[base] = a
	}
	a.reached = max(a.reached, region)
}

// collapse collapses the next pending page and schedules itself again if more will follow.
func (h *hugePages) collapse() {
	if page, ok := h.nextPage(); ok && isMostlyResident(page) && h.allowed() {
		// This fails harmlessly before Linux 6.1, or if the range is unmapped.
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, page, hugePageSize, unix.MADV_COLLAPSE)
	}
	h.mutex.Lock()
	defer h.mutex.Unlock()
	switch {
	case len(h.pending) > 0:
		time.AfterFunc(collapseGap, h.collapse)
	case h.unsettled():
		time.AfterFunc(collapseAge, h.collapse)
	default:
		h.scheduled = false
	}
}

// hugePagesAllowed reads the system setting, in which brackets mark the current mode: "always
// [madvise] never".
func hugePagesAllowed() bool {
	modes, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	return err == nil && !bytes.Contains(modes, []byte("[never]"))
}

// isMostlyResident reports whether at least half of a huge page is resident. Collapsing any other
// page would bring back memory that the heap has released.
func isMostlyResident(page uintptr) bool { return residentBytes(page, hugePageSize) >= hugePageSize/2 }

// residentBytes returns how much of a range is resident, or 0 if a part of it is not mapped.
func residentBytes(start uintptr, size int) (bytes int) {
	resident := make([]byte, size/os.Getpagesize())
	if _, _, failure := unix.Syscall(unix.SYS_MINCORE, start, uintptr(size), uintptr(unsafe.Pointer(&resident[0]))); failure != 0 {
		return 0
	}
	for _, flags := range resident {
		bytes += int(flags&1) * os.Getpagesize()
	}
	return bytes
}

// nextPage returns the next page to collapse. It returns each page once.
func (h *hugePages) nextPage() (page uintptr, ok bool) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if len(h.pending) == 0 {
		h.enqueueSettled()
	}
	if len(h.pending) == 0 {
		return 0, false
	}
	page, h.pending = h.pending[0], h.pending[1:]
	return page, true
}

// enqueueSettled queues the pages that were already filled at its previous call.
func (h *hugePages) enqueueSettled() {
	for _, a := range h.arenas {
		for ; a.queued < a.settled; a.queued += hugePageSize {
			h.pending = append(h.pending, a.queued)
		}
		a.settled = a.reached
	}
}

// unsettled reports whether a later enqueueSettled will queue more pages.
func (h *hugePages) unsettled() bool {
	for _, a := range h.arenas {
		if a.queued < a.reached {
			return true
		}
	}
	return false
}
