package daemon

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// Every region that holds data is advised, including those added as the heap grows.
func TestHugePagesAreAdvised(t *testing.T) {
	pages := newHugePages()
	var chunks [][]byte
	for range 96 {
		chunk := make([]byte, 1<<20)
		pages.advise(chunk)
		chunks = append(chunks, chunk)
	}
	if !hugePagesAllowed() {
		longtest.Skip(t, "transparent huge pages are off")
	}
	maps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	for i, chunk := range chunks {
		if flags := mappingFlags(string(maps), uint64(uintptr(unsafe.Pointer(&chunk[0])))); !strings.Contains(flags+" ", " hg ") {
			t.Errorf("chunk %d was not advised: %q", i, flags)
		}
	}
}

// A region of which a part was released loses its advice, so that the kernel does not fill it
// again. A full one keeps it.
func TestHugePagesAreWithdrawn(t *testing.T) {
	memory, err := unix.Mmap(-1, 0, 3*hugeRegion, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(memory)
	full := memory[-uintptr(unsafe.Pointer(&memory[0]))&(hugeRegion-1):][:2*hugeRegion]
	partial := full[hugeRegion:]
	pages := newHugePages()
	pages.scheduled = true // no collapses
	pages.advise(full)
	pages.advise(partial)
	clear(full)
	if err := unix.Madvise(partial[:1<<20], unix.MADV_DONTNEED); err != nil {
		t.Fatal(err)
	}
	advised := func(region []byte) bool {
		maps, _ := os.ReadFile("/proc/self/smaps")
		return strings.Contains(mappingFlags(string(maps), uint64(uintptr(unsafe.Pointer(&region[0]))))+" ", " hg ")
	}
	if pages.withdraw(); advised(full) != hugePagesAllowed() || advised(partial) {
		t.Errorf("advised: the full region %t, the other %t", advised(full), advised(partial))
	}
	if pages.advise(partial); advised(partial) != hugePagesAllowed() {
		t.Error("a region that is used again was not advised again")
	}
}

// Each page from the arena's base up to the region being filled is collapsed exactly once.
func TestHugePagesAreCollapsedOnce(t *testing.T) {
	pages := newHugePages()
	pages.allowed = func() bool { return true }
	pages.scheduled = true // the test drives the collapses
	var chunks [][]byte
	allocate := func() {
		for range 20 {
			chunk := make([]byte, 1<<20)
			pages.advise(chunk)
			chunks = append(chunks, chunk)
		}
	}
	allocate()
	if page, ok := pages.nextPage(); ok {
		t.Errorf("%#x is collapsed without delay", page)
	}
	times := map[uintptr]int{}
	collapse := func() {
		for page, ok := pages.nextPage(); ok; page, ok = pages.nextPage() {
			times[page]++
		}
	}
	collapse()
	allocate()
	collapse()
	collapse()
	for i, chunk := range chunks {
		begin := uintptr(unsafe.Pointer(&chunk[0]))
		for page := begin &^ (heapArenaBytes - 1); page < begin&^(hugeRegion-1); page += hugePageSize {
			if times[page] != 1 {
				t.Fatalf("before chunk %d at %#x the page at %#x was collapsed %d times", i, begin, page, times[page])
			}
		}
	}
	if pages.collapse(); pages.scheduled {
		t.Error("a collapse is scheduled although no page is pending")
	}
}

func TestDisabledHugePagesAreNotRequested(t *testing.T) {
	pages := newHugePages()
	pages.allowed = func() bool { return false }
	pages.advise(make([]byte, 1<<20))
	if len(pages.arenas) > 0 || pages.scheduled {
		t.Error("a collapse is planned although huge pages are disabled")
	}
}

// mappingFlags returns the VmFlags line of the mapping that contains address.
func mappingFlags(maps string, address uint64) string {
	inside := false
	for line := range strings.Lines(maps) {
		var from, to uint64
		if n, _ := fmt.Sscanf(line, "%x-%x ", &from, &to); n == 2 {
			inside = from <= address && address < to
		}
		if inside && strings.HasPrefix(line, "VmFlags:") {
			return strings.TrimSpace(line)
		}
	}
	return "in no mapping"
}
