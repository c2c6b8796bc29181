package simcommand

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// Simulating tunes the garbage collector for the commands that embed it. Commands that run a
// protocol on a real network keep Go's defaults.
type Simulating struct{}

// memoryLimit is the memory use, in bytes, near which garbage is collected more often, unless the
// live heap needs more.
const memoryLimit = 2 << 30

// AfterApply is called by Kong before the command runs.
func (Simulating) AfterApply() error {
	// A run allocates megabytes that stay live until it ends, so collecting whenever the heap
	// doubles wastes time. A much higher GOGC is slower again, because the heap outgrows the CPU
	// caches. The limit bounds large runs. GOGC and GOMEMLIMIT take precedence.
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(memoryLimit)
		heapPrepared.Do(func() {
			prepareHeap()
			followLiveHeap(struct{}{})
		})
	}
	return nil
}

// followLiveHeap keeps the limit half as high again as the live heap, after every collection. A run
// that needs more than a fixed limit would spend most of its time collecting.
func followLiveHeap(struct{}) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	debug.SetMemoryLimit(max(memoryLimit, int64(live[0].Value.Uint64()/2*3)))
	runtime.AddCleanup(new([64]byte), followLiveHeap, struct{}{}) //nolint:forbidigo // it only signals a collection
}

var (
	heapPrepared sync.Once
	// ballast counts as live heap, but is never touched. Without it the live heap is nearly empty
	// between two runs, so each run would collect often and fault in the pages that the runtime has
	// just returned to the system.
	ballast []byte //nolint:unused // it only has to be reachable
)

// prepareHeap grows the heap by 512 MiB of untouched address space, requests huge pages for it, and
// frees all but the ballast. An event visits much scattered state, so small pages cost many TLB
// misses.
func prepareHeap() {
	// The pieces would start several collections, which can free nothing.
	percent := debug.SetGCPercent(-1)
	defer debug.SetGCPercent(percent)
	// The runtime zeroes all of an allocation that overlaps used memory, so it is made in pieces.
	var pieces [16][]byte
	for i := range pieces {
		pieces[i] = make([]byte, 32<<20)
		adviseHugePages(pieces[i])
	}
	ballast = pieces[len(pieces)-1]
	runtime.GC()
}
