//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"fmt"
	"slices"
	"time"
	"unsafe"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"github.com/ember-cluster/ember/sim/goroutines/internal/sockets"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
	"golang.org/x/sys/unix"
)

// scheduler is the result of EmberNewProcess.
type scheduler interface {
	Step(monotonic, wall int64, seed uint64, c caller.Chances, prepare func()) (spinning []uintptr)
	Advance(d int64)
	Kill()
	Abandon()
	TakeLock() (lock unsafe.Pointer, kind int)
	Goroutines() string
	Runnable() bool
	Deadline() int64
}

const (
	// uptime is added to the monotonic clock, because package time takes 0 to mean none.
	uptime = time.Hour
	// The ID of a process is drawn from this range.
	firstProcessID, lastProcessID = 1000, 32767
	// maxSkew is how far the wall clock of a child may be ahead of its host's, so that programs
	// that start together read different times.
	maxSkew = 10 * time.Microsecond
)

// A process is one boot of a program.
type process struct {
	kernel     *Kernel
	machine    *machine
	host       *sim.Host
	id         int
	goroutines scheduler
	draws      *random.Moments
	input      func(args []string)
	// A process either has a child, or runs in the kernel's address space and has globals.
	child   *child
	globals *globals

	// reading is the latest one of the program's monotonic clock, which can be a little ahead of
	// the host's. skew is added to its wall clock.
	reading, skew time.Duration

	// delays is the range of the delays in this step.
	delays       delayRange
	delayMoments *random.Moments

	// waking is set from Kernel.wakeOthers until the next step.
	waking bool
	// dead is set once the process has exited, failed or lost power during the current step.
	dead bool
	// syncSite describes the call whose sync is taking effect or has just failed, if the run is traced.
	syncSite string
	// abandoned is set once the kernel has released the locks of a dead process.
	abandoned bool
	// diskFailed is set once a system call has returned an error of the disk.
	diskFailed bool
	// unwinding is a panic of the simulator, which is how a fault strikes during an event.
	unwinding any

	environment []string
	signals     signals
	lastOutput  []byte
	partialLine []byte // what it has printed since its last newline

	descriptors descriptorTable
	files       *files.View
	sockets     *sockets.Stack
	waiter      *poll.Waiter
	memory      addressSpace
	attributes  attributes
}

func newProcess(k *Kernel, m *machine, program Program) *process {
	p := &process{
		kernel: k, machine: m, host: m.host, input: program.Input,
		draws: m.host.Moments("goroutines"), delayMoments: m.host.Moments("delays"),
		environment: slices.Clone(program.Env),
	}
	p.descriptors = descriptorTable{
		first: lowestDescriptor + k.boots*maxDescriptors,
		limit: func() uint64 { return p.limit(unix.RLIMIT_NOFILE).Cur },
	}
	p.files = m.files.Attach(p, &p.descriptors)
	p.memory.process = p
	p.attributes = attributes{started: p.monotonic(), args: program.Args}
	draws := m.host.Moments("process").At(m.host.World().Now())
	p.id = firstProcessID + draws.IntN(lastProcessID-firstProcessID+1)
	if program.Executable == "" {
		p.globals = newGlobals(append([]string{m.host.Name()}, program.Args...))
	} else {
		p.descriptors.first, p.skew = unix.Stderr+1, draws.Duration(0, maxSkew)
	}
	p.waiter = poll.NewWaiter(&k.mutex, func() bool { return p.dead })
	p.sockets = k.network.NewStack(sockets.Config{
		Host: m.host, Process: p, Descriptors: &p.descriptors, Files: p.files, Waiter: p.waiter, Listen: program.Listen,
	})
	p.goroutines = hooks.EmberNewProcess(p.syscall, p.request, int64(k.options.SpinLimit)).(scheduler)
	return p
}

// Handle implements sim.Process.
func (p *process) Handle(e sim.Event) {
	p.kernel.options.Event(p.host.World().Events())
	p.step(func() {
		if e.Kind == sim.EventInput {
			p.inputArrived(e.Args)
		} else {
			p.sockets.Handle(&e)
		}
	})
}

// NextDeadline implements sim.Process.
func (p *process) NextDeadline() time.Duration {
	next := cmp.Or(time.Duration(p.goroutines.Deadline()), sim.Never)
	if p.child != nil {
		next = min(next, cmp.Or(p.child.deadline, sim.Never))
	}
	if next == sim.Never {
		return sim.Never
	}
	return next - uptime
}

func (p *process) inputArrived(args []string) {
	switch {
	case p.input != nil:
		p.input(args)
	case slices.Equal(args, []string{InputTerminate}):
		p.Signal(unix.SIGTERM)
	default:
		p.fail(Unsupported, "input", fmt.Sprintf("%s is not a client, so its only input is %s", p.host.Name(), InputTerminate), nil)
	}
}

// step calls prepare, which may wake goroutines, and runs the process until all are blocked.
func (p *process) step(prepare func()) {
	chances := p.drawChances()
	p.waking = false

	var spinning []uintptr
	if p.globals != nil {
		p.globals.swap()
		spinning = p.run(chances, prepare)
		p.globals.swap()
	} else if p.child != nil {
		p.run(noChances, prepare)
		p.child.step(chances)
	}
	p.kernel.releaseOrphanedLocks(p)

	p.kernel.mutex.Lock()
	defer p.kernel.mutex.Unlock()
	outsideGoroutine, outsideTimer := hooks.EmberCrossed()
	switch {
	case p.unwinding != nil:
		panic(p.unwinding)
	case spinning != nil:
		p.spins(stacks.FramesOf(spinning))
	case outsideGoroutine:
		p.Unsupported("outside goroutine", "simulated code has synchronized with a goroutine that was started outside the simulation")
	}
	if outsideTimer {
		p.Unsupported("outside timer", "simulated code has used a timer, or a context with a deadline, that was created before Run "+
			"and runs on real time")
	}
	p.kernel.wakeOthers()
	p.kernel.endKilledChildren(p)
}

// run is the part of a step that takes place in the kernel's address space. It returns the stack of
// a goroutine that spins.
func (p *process) run(c caller.Chances, prepare func()) (spinning []uintptr) {
	return p.goroutines.Step(int64(p.monotonic()), p.Wall(), p.Random().Uint64(), c, func() {
		p.kernel.mutex.Lock()
		defer p.kernel.mutex.Unlock()
		prepare()
	})
}

// ID returns the process ID.
func (p *process) ID() int { return p.id }

// Random returns the random numbers for this instant.
func (p *process) Random() *random.Stream { return p.draws.At(p.host.World().Now()) }

func (p *process) monotonic() time.Duration { return max(uptime+p.host.Now(), p.reading) }

// Wall returns the wall clock in Unix nanoseconds. The host's has only milliseconds.
func (p *process) Wall() int64 {
	ahead := p.monotonic() - (uptime + p.host.Now()) + p.skew
	return p.host.Wall()*int64(time.Millisecond) + int64(p.host.World().Now()%time.Millisecond+ahead)
}

// leave is deferred by a goroutine that has entered the kernel and locked its mutex. It never
// returns if the process is dead, unless the call has no effect outside the process: its caller may
// hold a lock that all hosts share, such as that of package log.
func (p *process) leave(local bool) {
	if cause := recover(); cause != nil {
		if p.unwinding == nil {
			p.note(NoteDown, 0, "the fault strikes during "+cmp.Or(p.syncSite, p.callSite()))
		}
		p.unwinding = cause
		p.die()
	}
	blocks := p.dead && !local
	p.kernel.mutex.Unlock()
	if blocks {
		select {}
	}
}

// Sleep blocks the calling goroutine in the kernel.
func (p *process) Sleep(d time.Duration) {
	p.kernel.mutex.Unlock()
	time.Sleep(d) //nolint:forbidigo // virtual time
	p.kernel.mutex.Lock()
}

func (p *process) die() {
	p.dead = true
	p.goroutines.Kill()
}

func (p *process) exitWith(status int) { p.exit(status&0xff, fmt.Sprint("status ", status)) }

func (p *process) exit(status int, reason string) {
	p.die()
	p.kernel.options.Exit(p.host, status, reason, string(p.lastOutput))
	p.host.Crash(reason)
}

// DuringSync calls sync at a random moment of a sync's duration. At the end, it would cover the
// writes of other goroutines, which a real one need not. At the start, a crash during it could lose
// nothing.
func (p *process) DuringSync(sync func() unix.Errno) unix.Errno {
	latency := p.host.DiskLatency()
	before := p.Random().Duration(0, latency)
	site := p.callSite() // a child can tell only now
	p.Sleep(before)
	if p.dead {
		return unix.EINTR
	}
	p.syncSite = site
	p.host.CrashPoint(files.CrashAtSync)
	err := sync()
	p.syncSite = ""
	p.Sleep(latency - before)
	if err == unix.EIO || err == unix.ENOSPC {
		p.syncSite = site
	}
	return err
}
