package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog" //nolint:depguard // it logs only to Options.Logger
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/transport"
)

// A Process is a member as a [sim.Process]. Your own process embeds it: it passes on the events of
// the member's port and every EventDeadline, and includes NextDeadline in its own. The member uses
// no timers, and names its files "member-*" and "member.*". If its disk fails, it calls
// [sim.Host.Crash].
//
// The methods that change the cluster are those of [Member], with a callback instead of a result.
// The callback is called once, from this call or a later one, unless the host goes down first.
type Process struct {
	local
	port uint16
	bus  transport.Bus
	// unsealer is nil, except under Boot with a secret.
	unsealer *unsealer
	log      *storage.Log
	counters membership.Counters
	bootedAt time.Duration
	// toBus and toNode map the node's stream IDs to the bus's, and back.
	toBus  map[step.StreamID]transport.StreamID
	toNode map[transport.StreamID]step.StreamID

	// required is Options.Cluster, or zero.
	required wire.ClusterID
	last     lastCluster
	// refusedCluster is the last cluster that the member has stayed out of to keep its state.
	refusedCluster wire.ClusterID
	// stored is the configuration that last was updated from.
	stored *topology.State
	seeds  seeds
	// raising is set while the proposal of raiseFirstEpoch is pending.
	raising bool
	// unmarking is set while the proposal of unmarkLeaving is pending.
	unmarking bool
	balancer  balancer
	stalls    stalls
	forgetter forgetter
	backups   backups
	// mover is nil without Options.State.
	mover *mover
	// placer is nil without Options.Replicas. So is replicator, also at a gateway without State.
	placer     *placer
	replicator *replicator

	// healthChanged is set if the view may be out of date although
	// the configuration is the same.
	healthChanged bool
	// lastView is the latest view that has a cluster.
	lastView *View
	// outcomes are the callbacks that are due. They run after the step, so that they can call the
	// Process.
	outcomes []func()
	// stopped is set once the member has crashed, closed or left.
	stopped bool
}

// Boot starts a member on a host. Call it from your program's Boot. After a disk error it returns
// that error, and the program should crash and try again.
func Boot(h *sim.Host, options Options) (*Process, error) {
	return boot(context.Background(), h, options, environment{sizes: defaultLogSizes})
}

// An environment is what differs between Boot, Start and tests.
type environment struct {
	// named are further seeds, which were given by name.
	named resolution
	// executor is nil under Boot.
	executor executor
	sizes    logSizes
}

// boot is Boot in an environment. The context ends the loading of the data log.
func boot(ctx context.Context, h *sim.Host, options Options, env environment) (*Process, error) {
	p := &Process{local: local{host: h}, toBus: map[step.StreamID]transport.StreamID{}, toNode: map[transport.StreamID]step.StreamID{}}
	p.logger = cmp.Or(options.Logger, slog.New(slog.DiscardHandler))
	var err error
	if p.port, err = options.port(); err != nil {
		return nil, err
	}
	if p.settings, err = options.settings(); err != nil {
		return nil, err
	}
	if p.required, err = options.cluster(); err != nil {
		return nil, err
	}
	if p.weight, err = options.weight(); err != nil {
		return nil, err
	}
	if err := options.checkReplicas(); err != nil {
		return nil, err
	}
	if p.last, err = readLastCluster(h.Disk()); err != nil {
		return nil, fmt.Errorf("member: %w", err)
	}
	if err := p.initSharding(&options, env); err != nil {
		return nil, err
	}
	source := random.New(h.Random("member").Uint64())
	var recovered membership.Recovered
	keep := func(_ uint64, record []byte) error {
		recovered.Records = append(recovered.Records, slices.Clone(record))
		return nil
	}
	p.log, err = storage.OpenLog(h.Disk(), storage.LogOptions{Name: "member", Salt: source.Uint64(), Recover: keep})
	if err != nil {
		return nil, fmt.Errorf("member: %w", err)
	}
	recovered.Position = p.log.Last()
	p.bus = h.Listen(p.port)
	if env.executor == nil {
		if err := p.sealBootedBus(&options); err != nil {
			return nil, err
		}
	}
	o, err := options.membership(p.bus.LocalAddress(), p.bus.MaxDatagram(), source)
	if err != nil {
		return nil, err
	}
	p.seeds = seeds{fixed: o.SeedPeers, named: env.named}
	if p.node, err = membership.New(o, &p.settings, &p.at, &p.counters, nodeHost{p}, recovered); err != nil {
		return nil, fmt.Errorf("member: %w", err)
	}
	if state := p.node.State(); isFormed(state) && !p.required.IsZero() && state.Cluster != p.required {
		return nil, fmt.Errorf("member: the directory belongs to cluster %v, but Cluster is %v", state.Cluster, p.required)
	}
	if p.placer != nil {
		p.initDuties()
		p.placer.followPolicy()
	}
	if err := p.recoverState(ctx); err != nil {
		return nil, fmt.Errorf("member: %w", err)
	}
	p.at.EnableLog(o.Logs)
	p.bootedAt = h.Now()
	p.step(p.node.Resume)
	return p, nil
}

// initSharding sets up the balancer, the lease, the mover and the replication.
func (p *Process) initSharding(options *Options, env environment) error {
	p.version, p.acceptsDivergence = options.Version, options.AcceptDivergence
	p.balancer.enabled, p.leasing.duration, p.forgetter.after = options.Balance, options.Lease, options.ForgetAfter
	p.replicas, p.isDurable = options.Replicas, options.Durable
	if options.Replicas > 0 {
		p.placer = &placer{local: &p.local, formsWith: options.Replicas}
		p.timing = replication.DefaultOptions()
		p.timing.Always = options.Durable
		p.balancer.enabled = false // the planner decides which slots move
	}
	hasLog, err := hasDataLog(p.host.Disk())
	if err != nil {
		return fmt.Errorf("member: %w", err)
	}
	// A durable gateway has state to give away only in a data log, so it creates none.
	if options.State == nil || p.isDurable && p.weight == 0 && !hasLog {
		if err := errors.Join(removeLabels(p.host.Disk()), p.balancer.load(p.host.Disk())); err != nil {
			return fmt.Errorf("member: %w", err)
		}
		return nil
	}
	x := env.executor
	if x == nil {
		x = inline{p}
	}
	runner, err := newTaskRunner(&p.local, options.State, x)
	if err != nil {
		return fmt.Errorf("member: %w", err)
	}
	if p.mover, err = newMover(runner, p.balancer.enabled); err != nil {
		return fmt.Errorf("member: %w", err)
	}
	if options.Replicas == 0 {
		p.leasing.duration = cmp.Or(options.Lease, defaultStateLease)
	} else {
		p.initReplication(runner, env.sizes)
	}
	return nil
}

// initReplication connects the replicator, the data log, the placer and the mover.
func (p *Process) initReplication(runner *taskRunner, sizes logSizes) {
	r := newReplicator(runner, p.mover.gate, p.mover)
	if p.isDurable {
		r.log = &dataLog{local: &p.local, shard: r, inBackground: runner.inBackground, sizes: sizes}
	}
	p.replicator = r
	p.mover.shard = r
	p.mover.plan = func(avoided []topology.NodeID) (target topology.Node, count int) {
		if r.stopping {
			return target, 0
		}
		target, count = p.placer.surplus(avoided)
		if !r.isUnderstoodBy(target.Shard) {
			return target, 0
		}
		return target, count
	}
	p.mover.gate.replicated = true
	runner.service.InMemory = true
}

// View returns what the member knows, or nil until it has joined a cluster and that cluster has
// committed its start. It returns the same pointer until something changes.
func (p *Process) View() *View { return p.view }

// LastView is [Member.LastView]. It returns nil as long as View does.
func (p *Process) LastView() *View { return p.lastView }

// NextDeadline implements [sim.Process].
func (p *Process) NextDeadline() time.Duration {
	if p.stopped {
		return sim.Never
	}
	own := min(p.seeds.nextAt, p.balanceDeadline(), p.renewalDeadline(), p.stallDeadline(), p.forgetDeadline(), p.mover.deadline())
	if p.duties != nil {
		own = min(own, p.duties.NextDeadline())
	}
	return max(min(p.node.NextDeadline(), own, p.placer.deadline(), p.replicator.deadline(), p.backups.deadline()), p.at.Now)
}

// Handle implements [sim.Process]. It ignores the events that are not meant for the member.
func (p *Process) Handle(e sim.Event) {
	if e.Kind == sim.EventDeadline {
		p.step(func() {})
	}
	if e.Port != p.port {
		return
	}
	if p.unsealer == nil {
		p.receive(&e)
		return
	}
	for _, opened := range p.unsealer.open(&e) {
		p.receive(&opened)
	}
}

// receive handles an event of the bus.
func (p *Process) receive(e *sim.Event) {
	stream, known := p.toNode[e.Stream]
	switch {
	case e.Kind == sim.EventDatagram:
		p.datagramAt = p.host.Now()
		p.seeds.heardFrom(e.From, p.last.peers, p.view != nil)
		p.step(func() { p.node.Datagram(e.From, e.Data) })
	case e.Kind == sim.EventStreamOpened && e.Inbound:
		stream = step.StreamID(e.Stream) | step.InboundStream
		p.toNode[e.Stream], p.toBus[stream] = stream, e.Stream
		p.step(func() { p.node.StreamOpened(stream, e.From) })
	case e.Kind == sim.EventStreamData && known:
		p.step(func() { p.node.StreamData(stream, e.Data) })
	case e.Kind == sim.EventStreamClosed && known:
		p.forget(stream)
		p.step(func() { p.node.StreamClosed(stream) })
	}
}

// step lets the node act, carries out its effects, and syncs its log, until nothing is due.
func (p *Process) step(act func()) {
	for again := true; again && !p.stopped; {
		if p.node.Suspects() {
			p.node.Woken(p.host.Now(), p.NextDeadline())
		}
		p.at.Begin(step.Clock{Now: p.host.Now(), Wall: p.host.Wall()})
		act()
		act = func() {}
		p.endCalls()
		err := p.advance()
		p.endCalls()
		before := p.log.Last()
		if err == nil {
			err = p.carryOut()
		}
		appended := p.log.Last() > before
		if appended && err == nil {
			var durable uint64
			durable, err = p.log.Sync()
			act = func() { p.node.Persisted(durable) }
		}
		if !appended && err == nil {
			err = p.updateView()
		}
		if err != nil {
			p.stop()
			p.logger.Error("the member stops", "cause", err)
			p.host.Crash("member: " + err.Error())
			return
		}
		again = appended || p.mover.deadline() <= p.at.Now || p.replicator != nil && p.replicator.dirty
	}
	if r := p.replicator; r != nil && r.log != nil && !p.stopped {
		r.log.flush()
	}
	for len(p.outcomes) > 0 {
		next := p.outcomes[0]
		p.outcomes = p.outcomes[1:]
		next()
	}
}

// advance does the work that is due. An error stops the member.
func (p *Process) advance() error {
	p.greetSeeds()
	p.renewLease()
	p.checkStalls()
	p.forgetFailed()
	p.unmarkLeaving()
	p.stopOnDisagreement()
	if err := errors.Join(p.fatal, p.balance(), p.mover.advance()); err != nil {
		return err
	}
	p.placer.advance(p.replicator.isServing())
	p.replicator.advance()
	p.advanceBackups()
	if p.duties != nil {
		p.duties.Advance()
	}
	p.node.Advance()
	p.node.Watch(true, "")
	return p.fatal
}

func (p *Process) carryOut() (err error) {
	for i := 0; i < len(p.at.Effects) && err == nil; i++ {
		switch e := &p.at.Effects[i]; e.Kind {
		case step.SendDatagram:
			p.bus.SendDatagram(e.To, e.Bytes)
		case step.OpenStream:
			stream := p.bus.OpenStream(e.To)
			p.toNode[stream], p.toBus[e.Stream] = e.Stream, stream
		case step.SendStream:
			p.bus.SendStream(p.toBus[e.Stream], e.Bytes)
		case step.CloseStream:
			p.bus.CloseStream(p.toBus[e.Stream])
			p.forget(e.Stream)
		case step.Append:
			_, err = p.log.Append(e.Bytes)
		case step.Release:
			err = p.log.Release(e.Position)
		case step.Log:
			p.logEvent(e.News)
		case step.Stop:
			original, _ := p.node.DuplicateOf()
			err = fmt.Errorf("the directory is a copy of that of the running member at %v", original)
		default:
			panic(fmt.Sprintf("member: unexpected effect %v", e.Kind))
		}
	}
	if err == nil && p.node.Conflict() != nil && !p.node.Joining() && (p.view != nil || p.at.Now >= p.bootedAt+conflictTime) {
		err = errAddressTaken
	}
	return err
}

var errAddressTaken = errors.New(
	"another cluster has a member at this address: restore this member's directory, or give it that cluster's members as seeds")

// conflictTime is how long a starting member at the address of another cluster's member has to join
// that cluster, which ends the conflict.
const conflictTime = 10 * time.Second

func (p *Process) forget(stream step.StreamID) {
	delete(p.toNode, p.toBus[stream])
	delete(p.toBus, stream)
}

// updateView makes the node's configuration visible, after it has stored the cluster's ID.
func (p *Process) updateView() error {
	state := p.node.State()
	if p.view != nil && p.view.state == state && !p.healthChanged {
		return nil
	}
	if p.disagreement() != nil {
		return nil
	}
	if isFormed(state) && state != p.stored {
		if err := p.last.update(p.host.Disk(), state, p.node.ID(), p.isDurable); err != nil {
			return err
		}
		p.stored = state
	}
	if p.view == nil && (!p.node.Ready() || !isFormed(state)) || !p.raiseFirstEpoch() {
		return nil
	}
	if p.view == nil {
		if err := p.mover.checkLabels(state); err != nil {
			return err
		}
	}
	if p.leasing.duration > 0 {
		p.updateLease()
	}
	p.healthChanged = false
	if view := p.newView(); p.view == nil || view.state != p.view.state || !slices.Equal(view.Members, p.view.Members) {
		p.view = view
	}
	if isFormed(state) {
		p.lastView = p.view
	}
	return nil
}

// close announces that the member stops, so that the others need not wait for a timeout.
func (p *Process) close() {
	if p.replicator != nil && !p.stopped {
		p.replicator.warnOfLoss()
	}
	// With StartEmpty, the others would discard the state of a member that only restarts.
	if p.mover == nil || p.mover.service.StartEmpty == nil || p.replicator != nil {
		p.step(p.node.Leave)
	}
	p.stop()
}

func (p *Process) stop() {
	p.stopped = true
	if p.replicator != nil {
		p.replicator.endTerm(fmt.Errorf("%w: the member has stopped", ErrUnknown))
	}
	if p.mover != nil {
		p.mover.abandon(ErrNotRunning, true)
	}
}

// nodeHost implements membership.Host for a member, which has no keys.
type nodeHost struct{ p *Process }

func (h nodeHost) ServingChanged()                   { h.p.healthChanged = true }
func (nodeHost) Release()                            {}
func (nodeHost) Heard(wire.NodeID, topology.Stamp)   {}
func (nodeHost) Held() (held slots.Set, loaded bool) { return held, true }
func (nodeHost) Objection(topology.Command) error    { return nil }
func (nodeHost) Loading() bool                       { return false }
func (nodeHost) ReleasingChanged()                   {}

func (h nodeHost) Consult(_ topology.Command, done func(error)) { done(h.p.mayForm()) }
func (h nodeHost) RefusesJoin(joining topology.Node) error      { return h.p.refusesJoin(joining) }
func (h nodeHost) JoinRefused(reason error)                     { h.p.onJoinRefused(reason) }

func (h nodeHost) Installed(*topology.State) {
	h.p.placer.followPolicy()
	h.p.replicator.follow()
}

func (h nodeHost) Ignores(other topology.Party, from netip.AddrPort) bool {
	return h.p.ignores(other, from)
}

func (h nodeHost) Receive(envelope *wire.Envelope, reliable bool) (known bool, err error) {
	switch {
	case envelope.Kind == wire.KindMigration && reliable:
		return true, h.p.receiveMove(envelope)
	case envelope.Kind == wire.KindReplication && reliable && h.p.replicator != nil:
		return true, h.p.replicator.receive(envelope)
	case h.p.duties != nil && isDuty(envelope.Kind, reliable):
		return true, h.p.receiveDuty(envelope, reliable)
	case envelope.Kind == stallKind && !reliable:
		h.p.onStallNotice(envelope.Sender)
		return true, nil
	}
	return false, nil
}

func (nodeHost) EndMigration(_ membership.SlotRequest, done membership.Outcome) {
	done(0, errors.ErrUnsupported)
}
