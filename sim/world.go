package sim

import (
	"fmt"
	"io"
	"net/netip"
	"runtime/debug"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim/internal/watchdog"
	"github.com/ember-cluster/ember/transport/netsim"
)

// Config configures a [World]. The zero value is valid.
type Config struct {
	// Seed determines all randomness in the run.
	Seed uint64
	// Network is the behaviour of the links between hosts. The zero value means
	// netsim.DefaultProfile.
	Network netsim.Profile
	// Streams is the behaviour of streams. The zero value means netsim.DefaultStreamProfile.
	Streams netsim.StreamProfile
	// Epoch is the wall time at virtual time 0, in Unix milliseconds. The default is 2026-01-01.
	Epoch int64
	// Trace, if not nil, receives a line for each event and effect as it happens.
	Trace io.Writer
	// Observe, if not nil, is called for each event and effect as it happens. The record is valid
	// only during the call.
	Observe func(r *Record)
	// Window is the number of recent events and effects kept for [World.WriteWindow]. The default
	// is 256, and a negative value keeps none.
	Window int
	// Journal, if not nil, receives the hash after each event. See [Twice].
	Journal *Journal
	// Until, if not 0, stops the world after that many events so that it can be inspected.
	Until uint64
}

const (
	defaultEpoch  = 1_767_225_600_000 // 2026-01-01T00:00:00Z
	defaultWindow = 256
	// maxSpins is the number of deadlines that one host may receive at one instant.
	maxSpins = 100_000
)

// A World holds the hosts, their network and their disks, and advances virtual time. A World is not
// safe for concurrent use, but worlds share no state, so any number can run in parallel.
type World struct {
	config  Config
	queue   queue
	now     int64 // virtual time in nanoseconds; no queue item is earlier
	network *netsim.Network
	hosts   []*Host
	// byNetwork maps an index in the network to its host.
	byNetwork []*Host
	streams   map[string]*random.Stream

	inputs []plannedInput
	faults []fault
	active []int // indexes of the active faults, in the order in which they began
	// protected holds the hosts that HealAmong has exempted from faults.
	protected []*Host
	begun     [faultKinds]int64 // number of faults that began, by kind
	moves     int64             // number of fresh addresses that FaultMove has allocated
	// faultObservers are the arguments of OnFault.
	faultObservers []func(f Fault, lifted bool)
	// afterFault has the arguments of AfterFault.
	afterFault []func()

	hash    rollingHash
	events  uint64
	trace   trace
	checks  []check
	failure *Failure
	// marks holds the number of hits of each mark.
	marks map[string]uint64
	// evidence is the argument of Show.
	evidence Evidence
	// running is the host whose process is executing, or nil. A panic is attributed to it.
	running *Host
	// pulse lets a front end give up a step that never returns. It is nil if none watches the run.
	pulse *watchdog.Pulse
}

// New returns a world with no hosts, at virtual time 0.
func New(config Config) *World {
	if config.Epoch == 0 {
		config.Epoch = defaultEpoch
	}
	if config.Window == 0 || config.Journal != nil {
		config.Window = defaultWindow
	}
	w := &World{config: config, hash: hashSeed, streams: map[string]*random.Stream{}, pulse: watchdog.Current()}
	w.network = netsim.New(scheduler{w}, config.Seed)
	if config.Network != (netsim.Profile{}) {
		w.network.SetProfile(config.Network)
	}
	if config.Streams != (netsim.StreamProfile{}) {
		w.network.SetStreams(config.Streams)
	}
	w.trace = newTrace(config)
	return w
}

// scheduler gives the network access to the world's clock and queue.
type scheduler struct{ world *World }

func (s scheduler) Now() time.Duration { return time.Duration(s.world.now) }

func (s scheduler) Schedule(at time.Duration, d netsim.Delivery) {
	s.world.queue.push(itemDelivery, item{at: int64(at), delivery: d})
}

// HostOptions configures one host. The zero value is valid.
type HostOptions struct {
	// Address is the host's IP address. By default, hosts get 10.0.0.1, 10.0.0.2 and so on in the
	// order in which they are added.
	Address netip.Addr
	// ClockOffset is the initial reading of the monotonic clock, and its reading after each power
	// loss.
	ClockOffset time.Duration
	// ClockDrift is how fast the monotonic clock runs, in parts per million, between -500,000 and
	// 500,000.
	ClockDrift int64
	// WallOffset is how far the wall clock is ahead.
	WallOffset time.Duration
	// DiskLatency is the minimum duration of a sync. The default comes from disksim.DefaultTiming.
	DiskLatency time.Duration
	// DiskJitter is the mean of an exponentially distributed time that is added to DiskLatency. The
	// default comes from disksim.DefaultTiming.
	DiskJitter time.Duration
	// AtomicSectors gives the host a disk that writes each sector of 512 bytes completely or not at
	// all, as many databases assume. By default a power loss or a disk error can end a write at any
	// byte, and a power loss can garble what the write covered.
	AtomicSectors bool
	// PowerLoss says what the host's peers notice when it loses power.
	PowerLoss PowerLoss
	// BootDelay is the virtual time from AddHost to the first boot.
	BootDelay time.Duration
	// RestartDelay is the virtual time from [Host.Crash] to the next boot. If it is 0, the host
	// stays down until a FaultRestart or until the world is healed.
	RestartDelay time.Duration
}

// AddHost adds a host, whose program boots once the world runs. The name must be unique and consist
// of letters, digits, '.', '-' and '_'. AddHost panics if the name is invalid, the address is in
// use, or program is nil.
func (w *World) AddHost(name string, program Program, options HostOptions) *Host {
	switch {
	case !validName(name):
		panic(fmt.Sprintf("sim: invalid host name %q", name))
	case w.Host(name) != nil:
		panic(fmt.Sprintf("sim: duplicate host name %q", name))
	case program == nil:
		panic(fmt.Sprintf("sim: host %q has no program", name))
	}
	if !options.Address.IsValid() {
		number := len(w.hosts) + 1
		options.Address = netip.AddrFrom4([4]byte{10, byte(number >> 16), byte(number >> 8), byte(number)})
	}
	h := newHost(w, name, program, options)
	w.hosts = append(w.hosts, h)
	if other := w.claimAddress(h); other != nil {
		panic(fmt.Sprintf("sim: hosts %q and %q have the same address", other.name, name))
	}
	w.startAt(h, w.now+int64(options.BootDelay))
	return h
}

// Host returns the host with the given name, or nil.
func (w *World) Host(name string) *Host {
	for _, h := range w.hosts {
		if h.name == name {
			return h
		}
	}
	return nil
}

// Hosts returns all hosts in the order in which they were added. The caller must not modify the
// slice.
func (w *World) Hosts() []*Host { return w.hosts }

// Network returns the simulated network, for setting link profiles and reading counters.
func (w *World) Network() *netsim.Network { return w.network }

// Now returns the virtual time.
func (w *World) Now() time.Duration { return time.Duration(w.now) }

// Next returns the virtual time at which the world next has something to do, or [Never]. A caller
// that keeps the world in step with another clock can sleep until then.
func (w *World) Next() time.Duration {
	if w.Ended() || !w.queue.due(never) {
		return Never
	}
	return time.Duration(w.queue.items[0].at)
}

// Epoch returns the wall time at virtual time 0, in Unix milliseconds.
func (w *World) Epoch() int64 { return w.config.Epoch }

// Hash returns a hash of all events and effects so far. The same configuration and plan always
// produce the same hash.
func (w *World) Hash() uint64 { return uint64(w.hash) }

// Events returns the number of events so far. It counts events delivered to processes, boots, and
// the start and end of faults.
func (w *World) Events() uint64 { return w.events }

// Random returns the random stream for the given purpose. Calls with the same use return the same
// stream.
func (w *World) Random(use string) *Random {
	stream := w.streams[use]
	if stream == nil {
		stream = random.Derive(w.config.Seed, use)
		w.streams[use] = stream
	}
	return stream
}

// A check is a named invariant.
type check struct {
	name string
	fn   func() error
}

// OnEvent adds an invariant that is checked after every event. Invariants are checked in the order
// in which they were added, and the first error ends the run with the verdict Violation. To check
// only the events of one host, use [Host.OnEvent].
func (w *World) OnEvent(name string, invariant func() error) {
	w.checks = append(w.checks, check{name, invariant})
}

// Fail ends the run with the given verdict. Use the same check name for all failures of one kind,
// because it is part of [Report.Signature]. The verdict and the detail are part of the run's hash.
// Only the first failure of a run is recorded.
func (w *World) Fail(verdict Verdict, check, detail string) {
	w.fail(w.running, verdict, check, detail, "")
}

// Show attaches evidence to the failure that was just reported with [World.Fail].
func (w *World) Show(e Evidence) { w.evidence = e }

// Evidence returns the argument of the last call to [World.Show].
func (w *World) Evidence() Evidence { return w.evidence }

func (w *World) fail(h *Host, verdict Verdict, check, detail, stack string) {
	if w.failure != nil {
		return
	}
	w.failure = &Failure{
		Verdict: verdict, Time: w.Now(), Event: w.events, Last: w.trace.lastEvent(), Check: check, Detail: detail, Stack: stack,
	}
	if h != nil {
		w.failure.Host = h.name
	}
	w.note(h, ActionFail, string(verdict)+": "+detail)
}

// Failure returns the reason why the run ended early, or nil.
func (w *World) Failure() *Failure { return w.failure }

// Ended reports whether the world has stopped, because it failed or reached Config.Until.
func (w *World) Ended() bool {
	return w.failure != nil || w.config.Until > 0 && w.events >= w.config.Until
}

// Report summarizes the run so far. The caller sets WallTime, and may replace the verdict with that
// of its own checker.
func (w *World) Report(scenario string) Report {
	r := Report{
		Seed: w.config.Seed, Scenario: scenario, Hash: fmt.Sprintf("%016x", w.Hash()), Verdict: OK,
		VirtualTime: w.Now(), Events: w.events, Faults: map[string]int64{}, Marks: w.marks,
	}
	for kind, count := range w.begun {
		if count > 0 {
			r.Faults[FaultKind(kind).String()] = count
		}
	}
	if w.failure != nil {
		r.Verdict, r.Check, r.Detail = w.failure.Verdict, w.failure.Check, w.failure.Error()
	}
	return r
}

// Run runs the world until the given virtual time or until it ends.
func (w *World) Run(until time.Duration) { w.RunUntil(until, nil) }

// RunUntil runs the world until condition returns true, and reports whether that happened by the
// virtual time limit and before the world ended. It calls condition before the first step and after
// every step. A nil condition is never true.
func (w *World) RunUntil(limit time.Duration, condition func() bool) bool {
	for !w.Ended() {
		if condition != nil && condition() {
			return true
		}
		if !w.queue.due(int64(limit)) {
			w.now = max(w.now, int64(limit))
			return false
		}
		w.steps(int64(limit), condition)
	}
	return false
}

// Step processes the next item in the queue, which need not be an event for any process. It returns
// false if the world has ended or the queue was empty.
func (w *World) Step() bool {
	if w.Ended() || w.queue.len() == 0 {
		return false
	}
	w.steps(never, func() bool { return true })
	return !w.Ended()
}

// steps processes items until it reaches limit, condition is true or the world ends. It recovers
// from panics once per call, which is cheaper than once per step.
func (w *World) steps(limit int64, condition func() bool) {
	defer w.pulse.EndSteps()
	defer w.catch()
	for !w.Ended() && w.queue.due(limit) {
		it := w.queue.pop()
		w.pulse.BeginStep(time.Duration(it.at), w.events)
		w.step(it)
		if condition != nil && condition() {
			return
		}
	}
}

// catch converts a panic in a process to a failure of the run. Other panics propagate.
func (w *World) catch() {
	h := w.running
	if h == nil {
		return
	}
	w.running = nil
	if cause := recover(); cause != nil {
		stack := string(debug.Stack())
		w.fail(h, Crashed, panicSite(stack), fmt.Sprintf("panic: %v", cause), stack)
	}
}

// panicSite returns the name of the function that panicked, given the stack of the deferred call.
func panicSite(stack string) string {
	_, frames, _ := strings.Cut(stack, "\npanic(")
	for line := range strings.Lines(frames) {
		call := strings.LastIndexByte(line, '(')
		if call <= 0 || line[0] == '\t' || strings.HasPrefix(line, "runtime.") || line[0] == '{' {
			continue
		}
		return line[strings.LastIndexByte(line[:call], '/')+1 : call]
	}
	return "panic"
}

// step processes one item from the queue.
func (w *World) step(it item) {
	w.now = it.at
	switch it.kind() {
	case itemDelivery:
		if host, ok := w.network.Arrive(it.delivery); ok {
			w.byNetwork[host].accept(it)
		}
	case itemBoot:
		w.hosts[it.host].boot(it.token)
	case itemDeadline:
		w.hosts[it.host].checkDeadline(it)
	case itemTimer:
		w.hosts[it.host].timerReached(it)
	case itemInput:
		w.inputReached(it)
	case itemFaultBegin:
		w.beginFault(int(it.token))
	case itemFaultEnd:
		w.endFault(int(it.token))
	case itemBusy:
		w.hosts[it.host].runBusy(it.token)
	case itemWake:
		w.hosts[it.host].woken(it.token)
	}
}

// runChecks checks invariants until one fails.
func (w *World) runChecks(h *Host, checks []check) {
	for i := range checks {
		if err := checks[i].fn(); err != nil {
			w.fail(h, Violation, checks[i].name, err.Error(), "")
			break
		}
	}
}

// eventDone checks the invariants and updates the journal after an event.
func (w *World) eventDone(h *Host) {
	if len(w.checks) > 0 {
		w.runChecks(h, w.checks)
	}
	if h != nil && len(h.checks) > 0 {
		w.runChecks(h, h.checks)
	}
	if w.config.Journal != nil {
		w.config.Journal.eventDone(w)
	}
	w.trace.latest.event.Data = nil
}
