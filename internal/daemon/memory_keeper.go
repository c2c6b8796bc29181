package daemon

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// memoryKeeper gives memory back to the system that the node does not need any more. Go's runtime does that by itself, but late: it
// looks for garbage when the heap has grown by as much as it holds, which after a FLUSHALL is never, and it gives back slowly. So the
// keeper compares, twice a second, what the runtime has with what the node holds.
type memoryKeeper struct {
	// asked is signalled when somebody wants it done at once (MEMORY PURGE).
	asked chan struct{}
	// held asks the node how much it holds, in bytes. It waits for the loop, and reports false if the context ends before that answers.
	held func(context.Context) (uint64, bool)
	// beside is what lives in the heap and is not the node's data, as it was found when there was no garbage.
	beside uint64
	// idle are the least figures for free memory of the last looks: what was free for a moment only is wanted again.
	idle [2]uint64
	// percent is how much garbage the runtime lets come together before it collects, relative to what lives; 0 if the environment says.
	percent int
}

const (
	keeperPause = 500 * time.Millisecond
	// leastSlack is how much garbage or free memory is not worth it to look for it. Beyond it, an eighth of the data is. The runtime, which looks all the
	// same, lets no more than leastGarbage come together, or an eighth.
	leastSlack   = 32 << 20
	leastGarbage = 8 << 20
	slackOfHeld  = 8
	// usualPercent is Go's own. It is lowered for much data, since there is little in them for the collector to look at.
	usualPercent, leastPercent = 100, 10
)

func newMemoryKeeper() *memoryKeeper {
	k := &memoryKeeper{asked: make(chan struct{}, 1)}
	if os.Getenv("GOGC") == "" {
		k.percent = usualPercent
	}
	return k
}

// purge has all that is free given back soon. It does not wait, and may be called from anywhere.
func (k *memoryKeeper) purge() {
	select {
	case k.asked <- struct{}{}:
	default: // it has been asked already
	}
}

// run works until the context ends.
func (k *memoryKeeper) run(ctx context.Context, held func(context.Context) (uint64, bool)) {
	k.held = held
	pause := time.NewTicker(keeperPause)
	defer pause.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-k.asked:
			k.release(ctx)
		case <-pause.C:
			if look, ok := k.look(ctx); ok && k.wasteful(look) {
				k.release(ctx)
			}
		}
	}
}

// heapLook is what a look at the memory finds, in bytes.
type heapLook struct {
	// held is what the node says that it holds, objects what is in the heap, with garbage, free what the heap has and does not use.
	held, objects, free uint64
}

func (k *memoryKeeper) look(ctx context.Context) (heapLook, bool) {
	held, ok := k.held(ctx)
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"}}
	metrics.Read(samples)
	return heapLook{held: held, objects: samples[0].Value.Uint64(), free: samples[1].Value.Uint64()}, ok
}

// beside is what is in the heap besides what the node holds, garbage included.
func (l heapLook) beside() uint64 { return max(l.objects, l.held) - l.held }

func slackFor(held uint64) uint64 { return max(held/slackOfHeld, leastSlack) }

// wasteful reports whether there is much garbage, or much has been free for a while.
func (k *memoryKeeper) wasteful(l heapLook) bool {
	k.tune(l.held)
	k.beside = min(k.beside, l.beside())
	least := min(l.free, k.idle[0], k.idle[1])
	k.idle[0], k.idle[1] = k.idle[1], l.free
	return l.beside() > k.beside+slackFor(l.held) || least > slackFor(l.held)
}

// tune sets how much garbage the runtime lets come together, if that has changed by much.
func (k *memoryKeeper) tune(held uint64) {
	if k.percent == 0 {
		return
	}
	percent := int(min(max(100*max(held/slackOfHeld, leastGarbage)/max(held, 1), leastPercent), usualPercent))
	if difference := percent - k.percent; difference > k.percent/4 || -difference > k.percent/4 {
		k.percent = percent
		debug.SetGCPercent(percent)
	}
}

// release collects all garbage and gives back all that is free.
func (k *memoryKeeper) release(ctx context.Context) {
	before, _ := k.held(ctx)
	debug.FreeOSMemory()
	k.idle = [2]uint64{}
	if l, ok := k.look(ctx); ok {
		l.held = max(l.held, before) // what was deleted meanwhile is garbage, and not collected yet
		k.beside = l.beside()
	}
}
