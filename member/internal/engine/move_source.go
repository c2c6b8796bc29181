package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// An exportPhase is how far the source has come. From draining on, the slots are closed.
type exportPhase uint8

const (
	beginning  exportPhase = iota // BeginMigration is pending
	offering                      // it waits for the target to be ready
	draining                      // it waits for the slots' requests
	copying                       // it waits for the target to have imported
	committing                    // it has proposed CommitMigration
)

// outgoing is a move at its source.
type outgoing struct {
	handover *handover
	name     topology.MigrationName
	slots    slots.Set
	target   topology.Node
	phase    exportPhase
	// phaseAt is when the phase began.
	phaseAt time.Duration
	// err ends the move. It is not set in the phase committing.
	err error
	// culprits are the slots that have caused err, as far as the source knows.
	culprits slots.Set
	// drainLimit is how long the move waits for its requests before it gives way to other moves. If
	// it is 0, the move fails after the service's timeout instead.
	drainLimit time.Duration

	// export calls Export. It is nil before the phase copying.
	export *task
	// queue has the chunks from number queued on. The target has consumed the earlier ones.
	queue  []*chunk
	queued uint64
	// size is the number of bytes that Export has written.
	size uint64
	// sent is the number of the next chunk to send.
	sent, round uint64
	probeAt     time.Duration
	encoded     []byte
	// sentAt has the time at which each chunk in flight was sent, by its number modulo window.
	sentAt [window]time.Duration

	// report merges the target's reports. They are from the boot targetBoot, which is 0 before the
	// first.
	report     report
	targetBoot uint64
	heardAt    time.Duration
	detail     detail
	// overhead is how long the move's steps take whatever its size: the first commit, and twice the
	// wait for the first report.
	overhead time.Duration
	watch    stallWatch

	// proposing is set while a proposal of the phase committing is pending, and proposeAt is when
	// the next may follow.
	proposing bool
	proposeAt time.Duration
	// commitRefused is set once no commit can succeed any more.
	commitRefused bool
	// home is the copy that the first slot has if the move is committed.
	home topology.SlotCopy
}

const (
	// probeInterval is the time after which the source probes, if it has sent nothing else.
	probeInterval = 250 * time.Millisecond
	// silenceLimit is how long the source waits for a target that the failure detector suspects.
	silenceLimit = time.Second
)

// A pace limits the chunks in flight to a target. Raft's messages wait for those chunks, so on a
// slow link a whole window would keep either end from renewing its lease.
type pace struct {
	target topology.NodeID
	chunks uint64
}

// onReceived adjusts the pace to how long the target took to report a chunk. A renewal crosses the
// link several times, so it can afford only a small part of the lease for each.
func (p *pace) onReceived(c *chunk, took, lease time.Duration) {
	switch {
	case took > lease/8:
		p.chunks = max(p.chunks-1, 1)
	case !c.last: // the last chunk may be too small to test the link
		p.chunks = min(p.chunks+1, window)
	}
}

// errOvertaken ends a move that another change of the configuration has made impossible. Neither
// end is at fault, so the source tries again.
var errOvertaken = errors.New("another change came first")

// errSlowRequest ends a move whose requests have outlasted its drainLimit. That is no failure yet.
var errSlowRequest = errors.New("a request is slow")

// startMove proposes the migration of some slots.
func (m *mover) startMove(h *handover, target topology.Node, set slots.Set, drainLimit time.Duration) {
	o := &outgoing{
		handover: h, slots: set, target: target, round: 1, phaseAt: m.now(), drainLimit: drainLimit, detail: detail{slot: noSlot},
	}
	m.local.host.Random("member").Fill(o.name[:])
	m.outgoing = o
	if m.pace.target != target.ID {
		m.pace = pace{target: target.ID, chunks: 1}
	}
	m.beginTransit(set) // the next advance saves it, before the slots close
	done := func(result topology.Result, err error) {
		m.touch()
		switch {
		case err != nil:
			o.err = outcome(nil, err)
		case result.Err != nil:
			o.err = errOvertaken
		default:
			o.overhead = m.now() - o.phaseAt
			o.enter(offering, m.now())
			o.heardAt = m.now()
		}
	}
	if err := m.local.node.Propose(m.beginning(o), done); err != nil {
		done(topology.Result{}, err)
	}
}

// beginning returns the change that begins a move. A new owner needs a higher epoch than the last.
// The commit is refused if either epoch changes, so it suffices to establish that now.
func (m *mover) beginning(o *outgoing) topology.Command {
	state, source := m.view.state, m.holdings.shard
	target, _ := state.Shard(o.target.Shard)
	begin := topology.BeginMigration{
		Name: o.name, Attempt: 1, Slots: o.slots,
		Source: source.ID, SourceEpoch: source.Epoch, SourceBoot: m.local.node.Boot(), Target: target.ID, TargetEpoch: target.Epoch,
	}
	if target.Epoch > source.Epoch {
		return begin
	}
	bump := topology.BumpEpoch{Shard: target.ID, Epoch: target.Epoch}
	bumped, _ := state.Apply(bump)
	target, _ = bumped.Shard(target.ID)
	begin.TargetEpoch = target.Epoch
	return state.Guard(bump, begin)
}

func (o *outgoing) enter(phase exportPhase, now time.Duration) {
	o.phase, o.phaseAt = phase, now
	o.watch.changedAt = now
}

func (m *mover) onDetail(envelope *wire.Envelope, d detail) {
	if o := m.outgoing; o != nil && o.name == d.name && o.target.ID == envelope.Sender {
		o.detail = d
	}
}

// slotAtTarget returns the slot that the target has last named, as a set.
func (o *outgoing) slotAtTarget() slots.Set {
	return serviceCall{slot: o.detail.slot}.slots().Intersect(o.slots)
}

func (m *mover) onReport(envelope *wire.Envelope, news *report) {
	o := m.outgoing
	if o == nil || o.name != news.name || o.target.ID != envelope.Sender || o.phase == committing || o.err != nil {
		return
	}
	m.touch()
	if o.targetBoot == 0 {
		o.targetBoot = envelope.Boot
		o.overhead += 2 * (m.now() - o.phaseAt)
	}
	switch {
	case envelope.Boot != o.targetBoot:
		o.err = errors.New("the target has restarted")
		return
	case news.phase == refused:
		o.culprits, o.err = o.slotAtTarget(), fmt.Errorf("the target reports %q", news.cause)
		return
	case news.received > o.queued+uint64(len(o.queue)):
		o.err = errors.New("the target reports chunks that were never sent")
		return
	}
	known := &o.report
	o.heardAt = m.now()
	for number := known.received; number < news.received; number++ {
		m.pace.onReceived(o.queue[number-o.queued], m.now()-o.sentAt[number%window], cmp.Or(m.local.leasing.duration, defaultStateLease))
	}
	known.phase, known.progress = max(known.phase, news.phase), max(known.progress, news.progress)
	known.received, known.consumed = max(known.received, news.received), max(known.consumed, news.consumed)
	o.sent = max(o.sent, known.received)
	if news.gapRound == o.round {
		m.local.host.Mark("member: a chunk is sent again")
		o.round++
		o.sent = known.received
	}
	if known.consumed > o.queued {
		o.queue = slices.Delete(o.queue, 0, int(known.consumed-o.queued))
		o.queued = known.consumed
		o.export.wake()
	}
}

// advanceOutgoing takes the next steps of the member's move.
func (m *mover) advanceOutgoing() {
	o := m.outgoing
	switch {
	case o == nil || o.phase == beginning && o.err == nil:
		return
	case o.phase == committing:
		m.advanceCommit(o)
		return
	case o.err == nil:
		o.culprits, o.err = m.obstacleOf(o)
	}
	if o.err != nil {
		m.endMove(o.err)
		return
	}
	if o.phase == offering && o.report.phase == ready {
		o.enter(draining, m.now())
		m.publishRules()
	}
	if o.phase == draining && m.gate.inUse(o.slots).Empty() {
		o.enter(copying, m.now())
		o.export = m.startTask(o.slots, func(t *task) error { return m.export(o, t) }, func(err error) {
			if err != nil && o.err == nil && o.phase == copying {
				o.culprits, o.err = o.export.latestCall().slots(), err
			}
		})
	}
	if o.phase == copying && o.report.phase == imported {
		m.giving.resizeBatch(o.slots.Len(), m.now()-o.phaseAt-o.fixedSyncTime(), o.overhead)
		o.enter(committing, m.now())
		first, _ := o.slots.Next(0)
		o.home = m.view.state.Placement(first).Incoming
		m.advanceCommit(o)
		return
	}
	m.deliver(o)
}

// smallSync is the number of bytes up to which a sync is assumed to take as long for few as for many.
const smallSync = 1 << 20

// fixedSyncTime returns the part of the target's Sync that a smaller move would not have saved.
func (o *outgoing) fixedSyncTime() time.Duration {
	return o.detail.syncTime / time.Duration(1+o.size/smallSync)
}

// obstacleOf returns why a move that is not being committed yet must end, or nil. It also returns
// the slots that are the cause, if there are any.
func (m *mover) obstacleOf(o *outgoing) (culprits slots.Set, err error) {
	state := m.view.state
	migration, listed := state.MigrationNamed(o.name)
	target, _ := state.Shard(o.target.Shard)
	if !listed || target.Epoch != migration.TargetEpoch || m.holdings.shard.Epoch != migration.SourceEpoch {
		return culprits, errOvertaken
	}
	silence := m.now() - o.heardAt
	if silence >= silenceLimit && m.local.node.Health(o.target.ID) != topology.Alive {
		return culprits, errors.New("the target does not answer")
	}
	if o.phase == draining {
		if culprits = m.gate.inUse(o.slots); culprits.Empty() {
			return culprits, nil
		}
		if o.drainLimit != 0 && m.now()-o.phaseAt >= o.drainLimit {
			return culprits, errSlowRequest
		}
	}
	progress := o.report.progress + o.report.received + o.report.consumed
	if o.export != nil {
		progress += o.export.progress.Load()
	}
	switch timeout := m.service.Timeout; {
	case o.watch.stalledFor(progress, m.now()) < timeout:
		return slots.Set{}, nil
	case o.targetBoot == 0:
		return slots.Set{}, errors.New("the target does not answer: it may lack Options.State, or TCP to it may be blocked")
	case silence >= max(timeout/2, 2*probeInterval):
		return slots.Set{}, errors.New("the target does not answer")
	case o.phase == offering:
		return o.slotAtTarget(), fmt.Errorf("the target's Drop has made no progress for %v", timeout)
	case o.phase == draining:
		return culprits, fmt.Errorf("a request for slot %v was not released within %v", culprits, timeout)
	case !o.export.ended.Load() && len(o.queue) < window:
		return o.export.latestCall().slots(), m.errHangs(o.export)
	case o.detail.slot == noSlot && m.service.Sync != nil:
		return slots.Set{}, fmt.Errorf("the target's Sync or Import has made no progress for %v", timeout)
	default:
		return o.slotAtTarget(), fmt.Errorf("the target's Import has made no progress for %v", timeout)
	}
}

// deliver sends the chunks that the window and the pace allow, or else a probe if one is due.
func (m *mover) deliver(o *outgoing) {
	send := func(c *chunk) {
		d := delivery{name: o.name, round: o.round, number: o.sent, chunk: c}
		o.encoded = d.append(o.encoded[:0])
		m.local.node.Send(o.target.ID, wire.KindMigration, o.encoded)
		o.probeAt = m.now() + probeInterval
	}
	windowEnd := o.queued + uint64(min(len(o.queue), window))
	for ; o.sent < min(windowEnd, o.report.received+m.pace.chunks); o.sent++ {
		c := o.queue[o.sent-o.queued]
		send(c)
		o.sentAt[o.sent%window] = m.now()
		m.local.stats.BytesSent += c.size()
	}
	if m.now() >= o.probeAt {
		send(nil)
	}
}

// advanceCommit proposes the commit until the configuration shows the outcome. A refusal does not
// show it, because an earlier proposal whose outcome was unknown may have succeeded.
func (m *mover) advanceCommit(o *outgoing) {
	if _, listed := m.view.state.MigrationNamed(o.name); !listed {
		if first, _ := o.slots.Next(0); m.view.state.Placement(first).Home == o.home {
			m.local.node.Notice(o.target.ID) // requests are waiting for the target to learn of it
			m.endMove(nil)
		} else {
			m.endMove(errOvertaken)
		}
		return
	}
	if o.proposing || m.now() < o.proposeAt {
		return
	}
	var change topology.Command = topology.CommitMigration{Name: o.name, Attempt: 1, TargetBoot: o.targetBoot}
	if o.commitRefused {
		change = topology.EndMigration{Name: o.name, Attempt: 1}
	}
	o.proposing, o.proposeAt = true, m.now()+moveInterval
	done := func(result topology.Result, err error) {
		m.touch()
		o.proposing = false
		o.commitRefused = o.commitRefused || result.Err != nil
		if err != nil {
			m.local.host.Mark("member: the outcome of a commit is unknown")
			m.finishHandover(o.handover, outcome(nil, err))
		}
	}
	if err := m.local.node.Propose(change, done); err != nil {
		done(topology.Result{}, err)
	}
}

// endMove ends the member's move. After an error, the slots open again.
func (m *mover) endMove(err error) {
	o := m.outgoing
	m.outgoing = nil
	if o.export != nil {
		m.abort(o.export, err)
	}
	m.onMoveEnded(o, err)
}

// endAbandonedMigration ends a migration from this member that it does not drive, because the move
// has failed or an earlier boot began it.
func (m *mover) endAbandonedMigration() {
	for _, migration := range m.view.state.Migrations() {
		driven := m.outgoing != nil && m.outgoing.name == migration.Name
		if migration.Source == m.holdings.shard.ID && !driven && !m.ending {
			end := topology.EndMigration{Name: migration.Name, Attempt: migration.Attempt}
			m.ending = m.local.node.Propose(end, func(topology.Result, error) { m.ending = false }) == nil
		}
	}
}

// export is the task of the source.
func (m *mover) export(o *outgoing, t *task) error {
	w := &chunkWriter{mover: m, move: o, task: t}
	err := t.callEach("Export", func(ctx context.Context, slot int) error {
		w.slot = slots.Slot(slot)
		return m.service.Export(ctx, slot, w)
	})
	if err != nil {
		return err
	}
	w.chunk.last = true
	return w.flush()
}

// A chunkWriter is the io.Writer of Export. It belongs to the task.
type chunkWriter struct {
	mover *mover
	move  *outgoing
	task  *task
	// slot is the slot that is being exported.
	slot  slots.Slot
	chunk chunk
	// size is the number of bytes in chunk.
	size int
}

func (w *chunkWriter) Write(data []byte) (written int, err error) {
	for err = context.Cause(w.task.ctx); err == nil && written < len(data); {
		if count := len(w.chunk.pieces); count == 0 || w.chunk.pieces[count-1].slot != w.slot {
			w.chunk.pieces = append(w.chunk.pieces, piece{slot: w.slot})
		}
		last := &w.chunk.pieces[len(w.chunk.pieces)-1]
		fits := min(len(data)-written, w.mover.chunkSize-w.size)
		last.data = append(last.data, data[written:written+fits]...)
		written += fits
		w.size += fits
		w.task.progress.Add(1)
		if w.size == w.mover.chunkSize {
			err = w.flush()
		}
	}
	return written, err
}

// flush queues the chunk, and waits until the window has room for another.
func (w *chunkWriter) flush() error {
	x, o, complete := w.mover.executor, w.move, w.chunk
	w.chunk, w.size = chunk{}, 0
	full := false
	x.update(func() {
		o.queue = append(o.queue, &complete)
		o.size += complete.size()
		full = len(o.queue) >= window
	})
	for full && !complete.last && x.concurrent() {
		if err := w.task.await(); err != nil {
			return err
		}
		x.update(func() { full = len(o.queue) >= window })
	}
	return context.Cause(w.task.ctx)
}
