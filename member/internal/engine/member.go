package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/process"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport/busy"
)

// A Member is a running member of a cluster. Its methods are safe for concurrent use.
//
// The methods that change the cluster return when this member's view shows the change. If the
// context ends first, or the error is [ErrUnknown], the change may still take effect.
type Member struct {
	runner *process.Runner
	latest atomic.Pointer[published]
	// lease is nil if the member uses none or has stopped.
	lease atomic.Pointer[lease]
	// host provides the clocks, which any goroutine may read.
	host *sim.Host
	// process may be used only within do, or once the runner has stopped.
	process *Process
	// started is closed when runner is set.
	started chan struct{}

	// gate is nil without Options.State.
	gate *gate
	// checkExport is State.CheckExport, also at a gateway.
	checkExport func(io.Reader) error
	// tasks are the goroutines that call the service.
	tasks sync.WaitGroup
	// turnstile lets one call of Write or Read at a time wait for the runner. The member's own
	// messages and timers would otherwise queue behind all of them.
	turnstile sync.Mutex
	// queued counts the calls that wait for the turnstile. deferredUntil, which it guards, is set while
	// some have left their step to a later one; see sendWrites.
	queued        atomic.Int32
	deferredUntil time.Time
	// writing has a place for each call of Write that is in progress.
	writing semaphore
	// finishing applies a stopped replica's last entries once.
	finishing sync.Once
	// stoppedStats guards the statistics of a stopped process, which those entries may change.
	stoppedStats sync.Mutex
}

// published is a view, with a channel that is closed when there is a newer one.
type published struct {
	view, lastView *View
	replaced       chan struct{}
}

// Start starts a member, and returns once it has joined or formed a cluster. After a restart, that
// needs a majority of the voters. With [Options.Durable], Start first gives the service the state that is
// in the directory. The context limits only those two waits.
func Start(ctx context.Context, options Options) (*Member, error) {
	if options.Dir == "" {
		return nil, errors.New("member: Dir is required")
	}
	seeds := options.Seeds
	listen, names, err := options.resolve(ctx)
	if err != nil {
		return nil, err
	}
	named, err := names.lookUp(ctx)
	if err != nil && len(named.unresolved) == len(seeds) {
		return nil, fmt.Errorf("member: no seed has an address: %w", err)
	}
	runnerOptions := process.Options{Address: listen, Directory: options.Dir}
	if runnerOptions.Bus, err = options.realBus(listen); err != nil {
		return nil, err
	}
	m := &Member{started: make(chan struct{}), writing: make(semaphore, maxWriting)}
	if options.State != nil {
		m.checkExport = options.State.CheckExport
	}
	starting := &published{replaced: make(chan struct{})}
	m.latest.Store(starting)
	m.runner, err = process.Start(sim.ProgramFunc(func(h *sim.Host) sim.Process {
		m.host = h
		p, err := boot(ctx, h, options, environment{named, background{m}, defaultLogSizes})
		if err != nil {
			h.Crash(err.Error())
			p = &Process{stopped: true}
		}
		if m.process = p; p.mover != nil {
			m.gate = p.mover.gate
		}
		if p.replicator != nil {
			p.longSteps.sender = &busy.Sender{Send: p.bus.SendDatagram}
		}
		m.publish(p)
		return publisher{p, m}
	}), runnerOptions)
	if err != nil {
		return nil, fmt.Errorf("member: %w", err)
	}
	close(m.started)
	go m.stopSender()
	if len(names.names) > 0 {
		go m.followSeeds(names)
	}
	watching, stopWatching := context.WithCancel(ctx)
	defer stopWatching()
	watch := &startWatch{member: m}
	go watch.run(watching)
	select {
	case <-starting.replaced:
		return m, nil
	case <-m.runner.Done():
		return nil, m.Close()
	case <-ctx.Done():
		obstacle := cmp.Or(watch.obstacle(), "the context has ended first")
		return nil, errors.Join(fmt.Errorf("member: found no cluster (seeds %v): %s: %w", seeds, obstacle, ctx.Err()), m.Close())
	}
}

// stopSender ends the goroutine of the busy signal once the member has stopped.
func (m *Member) stopSender() {
	<-m.runner.Done()
	if sender := m.process.longSteps.sender; sender != nil {
		sender.Stop()
	}
}

// do calls f between two events, and publishes the view. It fails if the member has stopped.
func (m *Member) do(f func(p *Process)) error {
	return m.runner.Do(func(sim.Process) {
		f(m.process)
		m.publish(m.process)
	})
}

// publisher is the Process of a Member. It publishes the view after each event.
type publisher struct {
	*Process
	member *Member
}

func (p publisher) Handle(e sim.Event) {
	p.Process.Handle(e)
	p.member.publish(p.Process)
}

func (m *Member) publish(p *Process) {
	m.lease.Store(p.lease())
	if old := m.latest.Load(); old.view != p.view {
		m.latest.Store(&published{p.view, p.lastView, make(chan struct{})})
		close(old.replaced)
	}
}

// View returns what the member knows now. It does not block.
func (m *Member) View() *View { return m.latest.Load().view }

// LastView returns the latest view in which the member was in a cluster. It differs from View after
// the member has left or been removed. Its owners may then be gone, but any member in it that still
// runs knows the current ones.
func (m *Member) LastView() *View { return m.latest.Load().lastView }

// Holds reports whether this member owns a key's slot and has a lease on it, and returns its epoch.
// It needs no message and does not block. It always returns false without a lease.
//
// No two members hold a slot at the same instant, as long as no member's monotonic clock runs more
// than 10% faster than another's. If two calls return the same epoch, no other member has held the
// slot in between. So if your service calls Holds for every request, it may answer a read from what
// it has stored in memory under that epoch.
func (m *Member) Holds(key string) (epoch uint64, ok bool) {
	if m.gate != nil {
		return m.gate.holds(key)
	}
	return m.lease.Load().holds(key, m.host)
}

// Watch yields the current view and then each newer one, until the context ends or the member
// stops. A slow caller skips views, but always gets the latest.
func (m *Member) Watch(ctx context.Context) iter.Seq[*View] {
	return func(yield func(*View) bool) {
		for latest := m.latest.Load(); yield(latest.view); latest = m.latest.Load() {
			select {
			case <-latest.replaced:
			case <-ctx.Done():
				return
			case <-m.runner.Done():
				return
			}
		}
	}
}

// Claim takes slots from the members that own them in the current view, without asking those. It
// returns [ErrConflict] if another change has moved one of the slots first, so of two members that
// claim from the same view, one wins.
//
// With [Options.State], the slots start empty, so Claim takes only those of failed members.
func (m *Member) Claim(ctx context.Context, ranges ...Range) error {
	return m.change(ctx, func(p *Process, done func(error)) { p.Claim(ranges, done) })
}

// HandOver gives slots of this member to another, all at once. It returns [ErrConflict] if this
// member does not own them all.
//
// With [Options.State], it moves a few slots at a time. A slot that cannot move does not hold up
// the others, so after an error, some may have moved.
func (m *Member) HandOver(ctx context.Context, to ID, ranges ...Range) error {
	return m.change(ctx, func(p *Process, done func(error)) { p.HandOver(to, ranges, done) })
}

// Remove removes a member that is gone for good. It must own no slots. If it is still running, it
// joins again.
//
// With [Options.Replicas], it removes any member that has failed. Removing a shard's last in-sync member gives
// up the shard's state, and its slots start empty or, with [Options.Durable], from the older state of a live
// replica. That member must never run again without a restart.
func (m *Member) Remove(ctx context.Context, id ID) error {
	return m.change(ctx, func(p *Process, done func(error)) { p.Remove(id, done) })
}

// Leave hands this member's slots over to the live member that has the fewest, removes it from the
// cluster, and closes it. After an error the member is still running. If it starts again with the
// same directory, it joins the cluster again.
//
// With [Options.State], it spreads the slots and their state over the live members. If some slots
// cannot move, it moves the others before it returns the error.
//
// With [Options.Replicas], it waits until a spare is in sync in the member's place, or its shard has given
// its slots to the others. It fails if too few members would stay for one shard.
func (m *Member) Leave(ctx context.Context) error {
	if err := m.change(ctx, (*Process).Leave); err != nil {
		return err
	}
	return m.Close()
}

// SetMetadata changes the member's metadata. The views show it once it is committed.
func (m *Member) SetMetadata(metadata string) error {
	return m.change(context.Background(), func(p *Process, done func(error)) { done(p.SetMetadata(metadata)) })
}

func (m *Member) change(ctx context.Context, begin func(p *Process, done func(error))) error {
	result := make(chan error, 1)
	if m.do(func(p *Process) {
		begin(p, func(err error) {
			m.publish(p)
			result <- err
		})
	}) != nil {
		return ErrNotRunning
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-m.runner.Done():
		return fmt.Errorf("%w: the member has stopped", ErrUnknown)
	}
}

// Done returns a channel that is closed when the member has stopped, by Close or because of an
// error that Close returns, such as a failed disk.
func (m *Member) Done() <-chan struct{} { return m.runner.Done() }

// Close stops the member, which keeps its place in the cluster and its slots. The others see it as
// failed until it starts again. Close returns the error that has stopped the member, if any.
//
// With [Options.State], it cancels the calls of the service and waits for them, up to their timeout.
//
// With [Options.Replicas], a primary first hands over, and the member leaves the in-sync set. That takes
// a fraction of a second, and at most three. Close logs a warning if the shard's state may end with the
// member. It drops no state, and a replica that is still in sync applies the writes that it has acknowledged.
func (m *Member) Close() error {
	if m.isReplicated() {
		m.stepAside()
	}
	return m.closeAtOnce()
}

func (m *Member) isReplicated() bool { return m.gate != nil && m.gate.replicated }

func (m *Member) closeAtOnce() error {
	_ = m.do((*Process).close) // it may have stopped
	err := m.runner.Stop()
	if m.gate != nil {
		m.awaitTasks(m.process.mover.service.Timeout)
	}
	if m.isReplicated() && err == nil {
		m.finishing.Do(m.applyRest)
	}
	if crash, ok := errors.AsType[*process.CrashError](err); ok {
		return errors.New(crash.Reason)
	}
	return err
}

func (m *Member) awaitTasks(timeout time.Duration) {
	ended := make(chan struct{})
	go func() {
		m.tasks.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(timeout):
	}
}
