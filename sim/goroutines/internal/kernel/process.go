//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"github.com/ember-cluster/ember/sim/goroutines/internal/sockets"
	"golang.org/x/sys/unix"
)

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
	kernel        *Kernel
	machine       *machine
	host          *sim.Host
	id            int
	draws         *random.Moments
	delayDraws    *random.Moments
	input         func(args []string)
	hidesAccesses bool
	// start is nil once the program has been started.
	start func()

	// A process either has a child, or runs in the kernel's address space and has the other three.
	child      *child
	goroutines scheduler
	globals    *globals
	cleanups   []func()
	// failedWrite describes the write whose error the current call returns.
	failedWrite string

	// reading is the latest one of the program's monotonic clock, which can be a little ahead of
	// the host's. skew is added to its wall clock.
	reading, skew time.Duration

	// lastCall is the time of the world at its latest system call.
	lastCall time.Duration

	// waking is set from Kernel.wakeOthers until the next step.
	waking bool
	// dead is set once the process has exited, failed or lost power during the current step.
	dead bool
	// syncSite describes the call whose sync is taking effect or has just failed, if the run is
	// traced.
	syncSite string
	// abandoned is set once the kernel has released the locks of a dead process.
	abandoned bool
	// hadError is set once a system call has returned an error of the disk, or a fault has made a
	// lookup fail.
	hadError bool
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
		draws: m.host.Moments("goroutines"), delayDraws: m.host.Moments("delays"),
		environment: slices.Clone(program.Env), hidesAccesses: program.HidesAccesses,
	}
	p.descriptors = descriptorTable{
		first: lowestDescriptor + k.boots*maxDescriptors,
		limit: func() uint64 { return p.limit(unix.RLIMIT_NOFILE).Cur },
	}
	p.files = m.files.Attach(p, &p.descriptors)
	p.memory.process = p
	p.attributes = attributes{started: p.Now(), args: program.Args}
	draws := m.host.Moments("process").At(m.host.World().Now())
	p.id = firstProcessID + draws.IntN(lastProcessID-firstProcessID+1)
	if program.Executable == "" {
		p.globals = newGlobals(append([]string{m.host.Name()}, program.Args...))
		p.goroutines = hooks.EmberNewProcess(p.syscall, p.request, p.settings(), k.options.Schedule.Switches).(scheduler)
		p.start = func() { p.startMain(program.Main) }
		k.shared = append(k.shared, p)
	} else {
		p.child = newChild(p)
		p.start = func() { p.child.start(program) }
		k.children = append(k.children, p.child)
		p.descriptors.first, p.skew = unix.Stderr+1, draws.Duration(0, maxSkew)
	}
	p.waiter = poll.NewWaiter(p)
	p.sockets = k.network.NewStack(sockets.Config{
		Host: m.host, Process: p, Descriptors: &p.descriptors, Files: p.files, Waiter: p.waiter, Listen: program.Listen,
	})
	return p
}

// Handle implements sim.Process.
func (p *process) Handle(e sim.Event) {
	p.kernel.options.Event(p.host.World().Events())
	if start := p.start; start != nil {
		p.start = nil
		start()
	}
	if p.dead {
		return
	}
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
	var next time.Duration
	if c := p.child; c != nil {
		next = min(cmp.Or(c.deadline, sim.Never), cmp.Or(c.threads.nextDeadline(), sim.Never))
	} else {
		next = cmp.Or(time.Duration(p.goroutines.Deadline()), sim.Never)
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

	if p.child != nil {
		p.child.step(chances, prepare)
	} else {
		p.stepShared(chances, prepare)
	}
	p.kernel.releaseOrphanedLocks(p)

	p.kernel.mutex.Lock()
	defer p.kernel.mutex.Unlock()
	p.readSwitches()
	if p.unwinding != nil {
		panic(p.unwinding)
	}
	p.kernel.wakeOthers()
	p.kernel.endKilledChildren(p)
}

// runnable reports whether something has been woken since the last step.
func (p *process) runnable() bool {
	if c := p.child; c != nil {
		return len(c.threads.ready) > 0 || c.finalizing
	}
	return p.goroutines.Runnable()
}

// Dead implements poll.Process.
func (p *process) Dead() bool { return p.dead }

// NewCondition implements poll.Process.
func (p *process) NewCondition() poll.Condition {
	if p.child != nil {
		return &threadCondition{threads: &p.child.threads}
	}
	return &sharedCondition{process: p, cond: sync.NewCond(&p.kernel.mutex)}
}

// ID returns the process ID.
func (p *process) ID() int { return p.id }

// Random returns the random numbers for this instant.
func (p *process) Random() *random.Stream { return p.draws.At(p.host.World().Now()) }

// FillRandom answers getrandom and a read of /dev/urandom. The salt for random numbers changes these
// too, so that a report can blame them.
func (p *process) FillRandom(data []byte) {
	p.Random().Fill(data)
	if tests := p.kernel.options.Tests; tests != nil && tests.Salts.Numbers != 0 {
		random.Derive(p.Random().Uint64()+tests.Salts.Numbers, "salted").Fill(data)
	}
}

// Now reads the monotonic clock.
func (p *process) Now() time.Duration { return max(uptime+p.host.Now(), p.reading) }

// Wall returns the wall clock in Unix nanoseconds. The host's has only milliseconds.
func (p *process) Wall() int64 {
	ahead := p.Now() - (uptime + p.host.Now()) + p.skew
	return p.host.Wall()*int64(time.Millisecond) + int64(p.host.World().Now()%time.Millisecond+ahead)
}

// leave is deferred by a goroutine that has entered the kernel and locked its mutex. In the
// kernel's address space it never returns if the process is dead, unless the call has no effect
// outside the process: its caller may hold a lock that all hosts share, such as that of package
// log.
func (p *process) leave(local bool) {
	cause := recover()
	if cause == errThreadStopped { //nolint:errorlint // it is never wrapped
		panic(cause)
	}
	if cause != nil {
		if p.unwinding == nil {
			p.note(NoteDown, 0, "the fault strikes during "+cmp.Or(p.syncSite, p.callSite()))
		}
		p.unwinding = cause
		p.die()
	}
	blocks := p.dead && !local && p.child == nil
	p.kernel.mutex.Unlock()
	if blocks {
		select {}
	}
}

// Sleep blocks the calling goroutine in the kernel.
func (p *process) Sleep(d time.Duration) {
	if p.child != nil {
		p.NewCondition().Wait(p.Now() + min(max(d, 1), sim.Never-p.Now()))
		return
	}
	p.kernel.mutex.Unlock()
	time.Sleep(d) //nolint:forbidigo // virtual time
	p.kernel.mutex.Lock()
}

func (p *process) die() {
	p.dead = true
	if p.child == nil {
		p.goroutines.Kill()
	}
}

// linger blocks for ever the exit of a test binary that has passed.
func (p *process) linger(status int) {
	if tests := p.kernel.options.Tests; tests != nil && status == 0 {
		tests.Passed = true
		p.NewCondition().Wait(0)
	}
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
