package sim

import (
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/transport"
)

// A Machine provides real clocks, sockets and files to a [Host] outside a simulation. Package
// process implements it.
type Machine interface {
	// Now reads the monotonic clock.
	Now() time.Duration
	// Wall reads the wall clock, in Unix milliseconds.
	Wall() int64
	// Random returns the random stream for a purpose. Calls with the same use return the same
	// stream.
	Random(use string) *random.Stream
	// Moments returns the per-instant random streams for a purpose.
	Moments(use string) *random.Moments
	// Listen returns a bus bound to a port. Traffic that arrives there is delivered as events.
	Listen(port uint16) transport.Bus
	// Disk returns the directory that holds the process's files.
	Disk() storage.Directory
	// After delivers an EventTimer with the given token once d has elapsed, unless the process ends
	// first.
	After(d time.Duration, token uint64)
	// Crash ends the process when its Handle or Boot returns.
	Crash(reason string)
	// Boots returns the number of times the process has started on this Machine.
	Boots() int
	// Tracing reports whether the output of Tracef is used.
	Tracing() bool
	// Tracef adds a line to the trace.
	Tracef(format string, args ...any)
}

// NewHost returns a host that is backed by machine instead of a [World]. The features of a
// simulation are absent: SimulatedDisk, Process and World return nil, Paused returns false,
// DiskLatency, PowerLosses and Release return 0, and invariants added with OnEvent are never
// checked.
func NewHost(name string, address netip.Addr, machine Machine) *Host {
	return &Host{name: name, options: HostOptions{Address: address}, machine: machine}
}
