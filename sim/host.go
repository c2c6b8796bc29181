package sim

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
	"github.com/ember-cluster/ember/transport"
)

// A Host is one machine. It has an address, clocks, a disk and, while it is up, a process.
//
//	         boot                    FaultPause
//	down ──────────────► up ─────────────────────────► paused
//	 ▲                   │  ◄─────────────────────────  │
//	 │  crash, kill,     │       end of the fault       │
//	 └─ wipe, Crash ─────┴──────────────────────────────┘
type Host struct {
	// machine backs a host that is not in a World. Exactly one of machine and world is set.
	machine Machine
	world   *World
	name    string
	index   int32
	network int // index in the network
	program Program
	options HostOptions
	disk    *disksim.Disk
	checks  []check

	// process is nil while the host is down.
	process Process
	boots   int
	// release is the Amount of the latest FaultUpgrade.
	release int
	// starting is set while a boot is scheduled.
	starting bool
	// starts is incremented to cancel a scheduled boot. An itemBoot with another token is ignored.
	starts uint64
	// downs counts the active faults that keep the host down. The host cannot boot while it is
	// positive.
	downs int
	// lostPower is set from a power loss until the next boot, which resets the monotonic clock.
	lostPower bool
	// powerLosses counts the power losses.
	powerLosses int
	// exiting is set by Crash until the process's Handle returns.
	exiting bool

	clock     monotonicClock
	wallAhead int64 // nanoseconds by which the wall clock is ahead

	paused int           // number of active faults that pause the host
	slow   time.Duration // time that handling an event takes
	// slowDisk is set while a fault slows syncs down. timesSyncs is set once the process has called
	// DiskLatency, which means that it waits for its syncs by itself.
	slowDisk, timesSyncs bool
	// latencies counts the syncs whose duration was drawn.
	latencies uint64
	// syncing is the time that the current event has spent in slow syncs, unless timesSyncs is set.
	syncing time.Duration
	busy    int64 // world time at which the host finishes its current event

	// backlog holds what arrived while the host was paused or busy, in order of arrival.
	backlog backlog
	delayed uint64 // how many items have entered the backlog
	// wakes is the token of the latest itemWake, and waking is set while that item is scheduled.
	wakes  uint64
	waking bool

	fuse     fuse
	longStep longStep
	deadline deadline
	timers   timers
}

func newHost(w *World, name string, program Program, options HostOptions) *Host {
	timing := disksim.Timing{
		Minimum: cmp.Or(options.DiskLatency, disksim.DefaultTiming.Minimum),
		Mean:    cmp.Or(options.DiskJitter, disksim.DefaultTiming.Mean),
	}
	h := &Host{
		world: w, name: name, index: int32(len(w.hosts)), network: w.network.Host(options.Address),
		program: program, options: options,
		disk: disksim.NewTimed(func(use string) *random.Moments {
			return random.DeriveMoments(w.config.Seed, "disk/"+use+"/"+name)
		}, w.Now, timing),
		clock:     newMonotonicClock(w.now, options.ClockOffset, options.ClockDrift),
		wallAhead: int64(options.WallOffset),
		deadline:  deadline{at: Never},
		timers:    timers{free: -1},
	}
	h.disk.SetAtomicSectors(options.AtomicSectors)
	return h
}

// validName reports whether name can appear in plans and traces.
func validName(name string) bool {
	for i := 0; i < len(name); i++ {
		c := name[i]
		if !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '.' || c == '-' || c == '_') {
			return false
		}
	}
	return name != ""
}

// Name returns the name given to AddHost.
func (h *Host) Name() string { return h.name }

// Address returns the host's IP address.
func (h *Host) Address() netip.Addr { return h.options.Address }

// Now reads the host's monotonic clock. After a power loss, the clock restarts from
// HostOptions.ClockOffset.
func (h *Host) Now() time.Duration {
	if h.machine != nil {
		return h.machine.Now()
	}
	return h.clock.read(h.world.now)
}

// Wall reads the host's wall clock, in Unix milliseconds.
func (h *Host) Wall() int64 {
	if h.machine != nil {
		return h.machine.Wall()
	}
	return h.world.config.Epoch + floorDivide(h.world.now+h.wallAhead, int64(time.Millisecond))
}

// floorDivide returns a/b rounded toward negative infinity.
func floorDivide(a, b int64) int64 {
	quotient := a / b
	if a%b < 0 {
		quotient--
	}
	return quotient
}

// Random returns this host's random stream for the given purpose, named "use/host". Calls with the
// same use return the same stream, which continues across restarts.
func (h *Host) Random(use string) *Random {
	if h.machine != nil {
		return h.machine.Random(use)
	}
	return h.world.Random(use + "/" + h.name)
}

// Moments is like [Host.Random] but provides a separate stream for each instant of virtual time, so
// earlier draws do not affect later ones.
func (h *Host) Moments(use string) *random.Moments {
	if h.machine != nil {
		return h.machine.Moments(use)
	}
	return random.DeriveMoments(h.world.config.Seed, use+"/"+h.name)
}

// Listen returns a bus bound to a port of this host. Traffic that arrives there is delivered as
// events with that Port.
func (h *Host) Listen(port uint16) transport.Bus {
	if h.machine != nil {
		return h.machine.Listen(port)
	}
	s := &socket{host: h, port: port}
	s.endpoint = h.world.network.Attach(netip.AddrPortFrom(h.options.Address, port), s)
	return s
}

// Disk returns the host's disk. A crash closes its open files and loses some of the unsynced data.
func (h *Host) Disk() storage.Directory {
	if h.machine != nil {
		return h.machine.Disk()
	}
	return directory{h}
}

// SimulatedDisk returns the underlying disk, so that checks and tests can inspect it without
// affecting the hash or the trace.
func (h *Host) SimulatedDisk() *disksim.Disk { return h.disk }

// DiskLatency draws the duration of a sync that starts now. Simulated syncs return immediately, so
// a process that wants to model their latency waits with [Host.After]. It should call Sync at a
// random moment of that time, and act on the result at its end. A Sync at the end would also cover
// what was written meanwhile, which a real one need not, and that hides bugs.
//
// A process that never calls DiskLatency is instead blocked by its syncs while a FaultDiskSlow is
// active: it handles no further event until their time has passed.
func (h *Host) DiskLatency() time.Duration {
	if h.machine != nil {
		return 0
	}
	h.timesSyncs = true
	h.latencies++
	return h.disk.Latency()
}

// MeanDiskLatency returns the mean of [Host.DiskLatency] at this moment. It is for checks, which
// must not change the run by drawing a random number.
func (h *Host) MeanDiskLatency() time.Duration {
	if h.machine != nil {
		return 0
	}
	return h.disk.MeanLatency()
}

// chargeSync charges the process for a slow sync, unless it waits for syncs by itself.
func (h *Host) chargeSync() {
	if h.slowDisk && !h.timesSyncs {
		h.latencies++
		h.syncing += h.disk.Latency()
	}
}

// After sets a timer. The process receives an EventTimer with the given token once d has elapsed on
// the host's monotonic clock, unless the host goes down first. Any number of timers may be pending.
func (h *Host) After(d time.Duration, token uint64) {
	if h.machine != nil {
		h.machine.After(d, token)
		return
	}
	due := h.Now() + max(d, 0)
	h.effect(&effect{action: ActionSetTimer, due: due, token: token})
	h.setTimer(due, token)
}

// Crash makes the process exit when its Handle or Boot returns. The disk keeps everything that was
// written. HostOptions.RestartDelay determines whether the host boots again. The reason is part of
// the run's hash.
func (h *Host) Crash(reason string) {
	if h.machine != nil {
		h.machine.Crash(reason)
		return
	}
	h.world.note(h, ActionExit, reason)
	if h.world.running == h {
		h.exiting = true
	} else if h.process != nil {
		h.exit()
	}
}

// Reply answers the EventInput whose Token is given, during that event or a later one. Outside a
// simulation the answer is the result of process.Runner.Call. In a simulation it is only traced.
func (h *Host) Reply(token uint64, answer string) {
	if caller, ok := h.machine.(interface{ Reply(uint64, string) }); ok {
		caller.Reply(token, answer)
	}
	h.Tracef("reply %q", answer)
}

// Up reports whether the host has a process, even a paused one.
func (h *Host) Up() bool { return h.process != nil || h.machine != nil }

// Paused reports whether the host is paused.
func (h *Host) Paused() bool { return h.paused > 0 }

// IsSeparatedFrom reports whether a fault blocks the link to a peer in either direction.
func (h *Host) IsSeparatedFrom(peer netip.Addr) bool {
	return h.world.network.Separates(h.Address(), peer)
}

// Boots returns the number of times the host has booted.
func (h *Host) Boots() int {
	if h.machine != nil {
		return h.machine.Boots()
	}
	return h.boots
}

// PowerLosses returns the number of times the host has lost power, and with it unsynced data.
func (h *Host) PowerLosses() int { return h.powerLosses }

// Release returns the Amount of the host's latest FaultUpgrade, or 0 if there was none. The program
// decides how releases differ, for example in settings or file formats.
func (h *Host) Release() int { return h.release }

// Process returns the running process, or nil while the host is down. It is for invariants and
// tests.
func (h *Host) Process() Process { return h.process }

// World returns the host's world, or nil outside a simulation. It is for invariants and tests: a
// process must use only its own host.
func (h *Host) World() *World { return h.world }

// OnEvent adds an invariant that is checked after every event of this host. An error ends the run
// with the verdict Violation.
func (h *Host) OnEvent(name string, invariant func() error) {
	h.checks = append(h.checks, check{name, invariant})
}

// Tracing reports whether Config.Trace or Config.Observe is set. [Host.Tracef] formats its
// arguments only then, but the caller still evaluates them, so check Tracing first if that is
// expensive.
func (h *Host) Tracing() bool {
	if h.machine != nil {
		return h.machine.Tracing()
	}
	return h.world.trace.watched()
}

// Tracef adds a line to the trace if tracing is on. It does not affect the hash.
func (h *Host) Tracef(format string, args ...any) {
	if h.machine != nil {
		h.machine.Tracef(format, args...)
		return
	}
	h.world.tracef(h, format, args...)
}
