package daemon

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// scavenger returns unused memory to the operating system. The Go runtime does this too late: it
// collects only when the heap has doubled, which never happens after a FLUSHALL, and it releases
// memory slowly. So twice a second the scavenger compares the size of the heap with the memory that
// the node holds.
type scavenger struct {
	// requested is signalled by MEMORY PURGE.
	requested chan struct{}
	// held is the argument of server.Host.WatchMemory. It waits for the event loop.
	held func(context.Context) (bytes uint64, loading, ok bool)
	// overhead is the live heap other than the node's data, as measured without garbage.
	overhead uint64
	// idle holds the free heap of the last two samples. Memory that is free only briefly is about
	// to be reused, so it is not released.
	idle [2]uint64
	// peak is the most that the node has held since the last release.
	peak uint64
	// shrinking is set from a release after a shrink until the node stops shrinking.
	shrinking bool
	// last is the previous sample.
	last heapSample
	// garbage is the most that the node has recently discarded between two samples.
	garbage uint64
	// released, if not nil, is called after memory has been returned.
	released func()
	// percent is the current GC percent, or 0 if GOGC is set and must be left alone.
	percent int
}

const (
	sampleInterval = 500 * time.Millisecond
	// The scavenger tolerates garbage or free memory up to minSlack, or 1/slackDivisor of the data
	// if that is more. The runtime is tuned to collect at 1/garbageDivisor of the data, or at what
	// the node discards between two samples, from minGarbage to maxGarbage, if that is more. A
	// small node that makes little garbage thus stays small, and one that makes much does not
	// collect all the time.
	minSlack               = 32 << 20
	minGarbage, maxGarbage = 2 << 20, 8 << 20
	slackDivisor           = 8
	garbageDivisor         = 16
	// A loading node collects rarely while it discards less than 1/loadDivisor of what it gains.
	loadDivisor = 4
	// The scavenger also tolerates 1/scannedDivisor of the memory that has pointers.
	scannedDivisor = 2
	// When the node's own memory shrinks by minShrink, or by 1/shrinkDivisor if that is more, the
	// scavenger releases it without waiting for that much garbage.
	minShrink     = 3 << 20
	shrinkDivisor = 16
	// defaultPercent is Go's default. It is lowered for large datasets, which are cheap to collect
	// because they contain few pointers.
	defaultPercent, minPercent = 100, 100 / garbageDivisor
	// minHeap is the heap size below which the runtime does not collect at defaultPercent. It
	// grows in proportion to the percent.
	minHeap = 4 << 20
)

func newScavenger() *scavenger {
	s := &scavenger{requested: make(chan struct{}, 1)}
	if os.Getenv("GOGC") == "" {
		s.percent = defaultPercent
	}
	return s
}

// purge requests that all free memory be released. It does not block, and any goroutine may call
// it.
func (s *scavenger) purge() {
	select {
	case s.requested <- struct{}{}:
	default: // already requested
	}
}

// run samples the heap until ctx ends.
func (s *scavenger) run(ctx context.Context, held func(context.Context) (bytes uint64, loading, ok bool)) {
	s.held = held
	pause := time.NewTicker(sampleInterval)
	defer pause.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.requested:
			s.release(ctx)
		case <-pause.C:
			if sample, ok := s.sample(ctx); ok && s.wasteful(sample) {
				s.release(ctx)
			}
		}
	}
}

// heapSample is one measurement of the heap, in bytes.
type heapSample struct {
	// held is the node's own count, objects is the allocated heap including garbage, and free is
	// the unused heap that has not been released.
	held, objects, free uint64
	// allocated is the sum of all allocations so far.
	allocated uint64
	// scanned is the part of the heap that has pointers, which determines the cost of a collection.
	scanned uint64
	// live is the heap that the last collection left.
	live uint64
	// loading is set while the node loads its keys.
	loading bool
}

func (s *scavenger) sample(ctx context.Context) (heapSample, bool) {
	held, loading, ok := s.held(ctx)
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
		{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/scan/heap:bytes"}, {Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(samples)
	return heapSample{
		held: held, loading: loading, objects: samples[0].Value.Uint64(), free: samples[1].Value.Uint64(),
		allocated: samples[2].Value.Uint64(), scanned: samples[3].Value.Uint64(), live: samples[4].Value.Uint64(),
	}, ok
}

// overhead returns the allocated heap that the node does not hold, including garbage.
func (l heapSample) overhead() uint64 { return max(l.objects, l.held) - l.held }

func slackFor(held uint64) uint64 { return max(held/slackDivisor, minSlack) }

// wasteful reports whether there is much garbage, much memory has stayed free, or the node has held
// less than before for two samples.
func (s *scavenger) wasteful(l heapSample) bool {
	s.tune(l)
	s.overhead = min(s.overhead, l.overhead())
	least := min(l.free, s.idle[0], s.idle[1])
	s.idle[0], s.idle[1] = s.idle[1], l.free
	s.peak = max(s.peak, l.held)
	shrunk := s.peak > max(l.held, s.last.held)+max(l.held/shrinkDivisor, minShrink)
	// The end of a gradual shrink may be too small to count by itself, so it gets one more release.
	stopped := s.shrinking && l.held >= s.last.held
	s.shrinking = shrunk || (s.shrinking && !stopped)
	s.last = l
	muchGarbage := l.overhead() > s.overhead+max(slackFor(l.held), l.scanned/scannedDivisor)
	return shrunk || stopped || muchGarbage || least > slackFor(l.held)
}

// percentFor returns the GC percent for a node that may keep that much garbage. Subscriptions,
// tracked keys and Lua tables are expensive to collect, unlike keys, so they raise it. It exceeds
// Go's default only for a heap that is smaller than the garbage.
func (l heapSample) percentFor(garbage uint64) int {
	data := min(l.held, l.objects) // held counts a string that COPY has shared once for each key
	forData := 100 * max(data/garbageDivisor, garbage) / max(data, 1)
	forPointers := 100 * (l.scanned / scannedDivisor) / max(l.objects, 1)
	most := max(100*garbage/max(l.live, minHeap), defaultPercent)
	return int(min(max(forData, forPointers, minPercent), most))
}

// tune adjusts the GC percent if the target has changed by more than a quarter.
func (s *scavenger) tune(l heapSample) {
	if s.percent == 0 {
		return
	}
	allocated, grown := l.allocated-s.last.allocated, max(l.held, s.last.held)-s.last.held
	discarded := allocated - min(grown, allocated)
	s.garbage = min(max(discarded, s.garbage-s.garbage/8, minGarbage), maxGarbage)
	percent := l.percentFor(s.garbage)
	// A node that loads its keys keeps nearly all that it allocates, so a collection would free nothing.
	if grows := grown > minSlack && discarded < grown/loadDivisor; grows && l.loading {
		percent = max(percent, defaultPercent)
	}
	if difference := percent - s.percent; difference > s.percent/4 || -difference > s.percent/4 {
		s.percent = percent
		debug.SetGCPercent(percent)
	}
}

// release collects garbage and returns all free memory to the operating system.
func (s *scavenger) release(ctx context.Context) {
	before, _, _ := s.held(ctx)
	debug.FreeOSMemory()
	if s.released != nil {
		s.released()
	}
	s.idle, s.peak = [2]uint64{}, before
	if l, ok := s.sample(ctx); ok {
		l.held = max(l.held, before) // data deleted during the collection is not overhead
		s.overhead = l.overhead()
	}
}
