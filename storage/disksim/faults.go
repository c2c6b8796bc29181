package disksim

import (
	"errors"
	"time"

	"github.com/ember-cluster/ember/core/random"
)

// ErrFault is the cause of every injected failure except a full disk.
var ErrFault = errors.New("input/output error")

// Faults configures fault injection. The zero value injects none. Rates are in parts per million.
type Faults struct {
	// LyingSyncs is the rate of syncs that report success but make nothing durable. A later
	// successful Sync still can.
	LyingSyncs int
	// SyncErrors is the rate of syncs that fail. An arbitrary part of the file's unsynced writes
	// becomes durable. The rest never does, although it stays readable until a crash and the next
	// Sync succeeds.
	SyncErrors int
	// ReadErrors is the rate of reads that fail.
	ReadErrors int
	// WriteErrors is the rate of appends that fail after a partial write, and of truncations and
	// directory operations that fail.
	WriteErrors int
	// Capacity is the size in bytes at which the disk is full, or 0 for no limit. Existing data is
	// kept.
	Capacity int64
	// Slow, if greater than 1, multiplies Latency.
	Slow int
}

// Timing is the distribution that Latency draws from.
type Timing struct {
	// A sync takes Minimum plus an exponentially distributed time with mean Mean.
	Minimum, Mean time.Duration
}

// DefaultTiming approximates a data centre NVMe drive.
var DefaultTiming = Timing{Minimum: 100 * time.Microsecond, Mean: 150 * time.Microsecond}

// SetFaults sets the faults to inject from now on.
func (d *Disk) SetFaults(f Faults) {
	d.faults = f
}

// Faults returns the faults being injected.
func (d *Disk) Faults() Faults {
	return d.faults
}

// Latency draws the duration of a sync that starts now. Disk operations take no time themselves, so
// the caller should let this much simulated time pass, and call Sync at a random moment of it.
func (d *Disk) Latency() time.Duration {
	latency := d.timing.Minimum + d.latencies.draw().Exponential(d.timing.Mean)
	return latency * time.Duration(max(d.faults.Slow, 1))
}

// MeanLatency returns the mean of Latency under the current faults. It draws nothing.
func (d *Disk) MeanLatency() time.Duration {
	return (d.timing.Minimum + d.timing.Mean) * time.Duration(max(d.faults.Slow, 1))
}

// fails draws whether an operation fails at the given rate.
func (d *Disk) fails(rate int) bool {
	return rate > 0 && d.failures.draw().Chance(rate)
}

// Flip simulates media corruption by inverting the bits of mask in one durable byte of a file. It
// returns false if there is no such byte.
func (d *Disk) Flip(name string, offset int64, mask byte) bool {
	n := d.visible.find(name)
	if n == nil || offset < 0 || offset >= n.durable.size {
		return false
	}
	n.unshare()
	n.durable.flip(offset, mask)
	n.visible.flip(offset, mask)
	return true
}

// Rot inverts one uniformly chosen bit of the disk's durable data and returns its location. It
// returns false if nothing is durable.
func (d *Disk) Rot() (name string, offset int64, ok bool) {
	var total int64
	for _, e := range d.visible {
		total += e.node.durable.size
	}
	if total == 0 {
		return "", 0, false
	}
	at := int64(d.failures.draw().Uint64N(uint64(total)))
	for _, e := range d.visible {
		if size := e.node.durable.size; at >= size {
			at -= size
			continue
		}
		return e.name, at, d.Flip(e.name, at, 1<<d.failures.draw().IntN(8))
	}
	panic("disksim: the files' sizes do not add up")
}

// streams holds one random source per use, so that an extra draw for one use does not affect the
// others.
type streams struct {
	crashes, failures, latencies randomSource
}

func newStreams(source *random.Stream) streams {
	one := func() randomSource { return randomSource{stream: *random.New(source.Uint64())} }
	return streams{crashes: one(), failures: one(), latencies: one()}
}

// randomSource is a single random stream or, if now is set, one stream per instant.
type randomSource struct {
	stream  random.Stream
	moments random.Moments
	now     func() time.Duration
}

func (c *randomSource) draw() *random.Stream {
	if c.now != nil {
		return c.moments.At(c.now())
	}
	return &c.stream
}
