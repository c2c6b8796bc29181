package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// incoming is a move at its target. It is kept for as long as the configuration has the migration,
// so that a repeated offer does not begin it again.
type incoming struct {
	// report is the state that the source is told.
	report
	source wire.NodeID
	// version is that of a configuration that has the migration, unless it has ended.
	version uint64
	// slots is empty in the phase offered.
	slots slots.Set
	// task calls Drop or Import. It may be nil.
	task *task
	// queue has the chunks that Import has not begun to read, and complete is set once the last has
	// arrived.
	queue    []*chunk
	complete bool
	// replicating is set once all is imported here, while the replicas may still lack it.
	replicating bool
	// reported is the last report that was sent. asked is set if the source awaits another.
	reported report
	asked    bool
	watch    stallWatch
	// detail is sent with the next report, if it differs from sentDetail.
	detail, sentDetail detail
}

var (
	errMoveEnded = errors.New("member: the move has ended")
	errLeaving   = errors.New("it is leaving")
)

func (m *mover) onDelivery(envelope *wire.Envelope, d *delivery) {
	m.touch()
	i := slices.IndexFunc(m.incoming, func(in *incoming) bool { return in.name == d.name && in.source == envelope.Sender })
	if i < 0 {
		if isOffer := d.number == 0 && d.chunk == nil; !isOffer || len(m.incoming) == topology.MaxMigrations {
			m.local.refuseMove(envelope.Sender, d.name, "it does not know the move")
			return
		}
		i = len(m.incoming)
		none := detail{name: d.name, slot: noSlot}
		m.incoming = append(m.incoming, &incoming{
			report: report{name: d.name}, source: envelope.Sender, version: envelope.Stamp.Version, detail: none, sentDetail: none,
		})
	}
	in := m.incoming[i]
	in.asked = true
	switch {
	case in.phase != ready || in.complete:
	case d.number > in.received:
		in.gapRound = max(in.gapRound, d.round)
	case d.number == in.received && d.chunk != nil && in.received-in.consumed < window:
		in.queue = append(in.queue, d.chunk)
		in.complete = d.chunk.last
		in.received++
		m.local.stats.BytesReceived += d.chunk.size()
		if !m.executor.concurrent() {
			in.consumed++ // Import cannot begin before the last chunk
		} else if in.task != nil {
			in.task.wake()
		}
	}
}

// advanceIncoming takes the next steps of the moves to this member, and forgets those that have ended.
func (m *mover) advanceIncoming() {
	state := m.view.state
	m.incoming = slices.DeleteFunc(m.incoming, func(in *incoming) bool {
		migration, listed := state.MigrationNamed(in.name)
		if listed {
			m.advanceImport(in, &migration)
		} else if state.Version >= in.version {
			m.local.stats.SlotsReceived += uint64(in.slots.Intersect(m.holdings.current).Len())
			m.refuse(in, errMoveEnded)
			return true
		}
		if in.asked || in.report != in.reported {
			m.sendReport(in)
		}
		return false
	})
}

func (m *mover) sendReport(in *incoming) {
	if in.task != nil && in.phase != refused {
		in.detail.slot = in.task.latestCall().slot
	}
	if in.detail != in.sentDetail {
		in.sentDetail = in.detail
		m.local.node.SendBack(in.source, wire.KindMigration, in.detail.append(nil))
	}
	in.asked, in.reported = false, in.report
	m.local.node.SendBack(in.source, wire.KindMigration, in.append(nil))
}

func (m *mover) advanceImport(in *incoming, migration *topology.Migration) {
	source, _ := m.view.state.Shard(migration.Source)
	// Slots stay with a shard when its primary goes. That primary may even need them to arrive first, because
	// only the source's members can replace it.
	isAlone := len(m.holdings.shard.Members) <= 1
	switch {
	case in.phase >= imported: // the source may have proposed the commit
	case migration.Target != m.holdings.shard.ID || source.Primary != in.source:
		m.refuse(in, errors.New("the move is between other members"))
	case isAlone && m.local.leaving > 0:
		m.refuse(in, errLeaving)
	case isAlone && m.local.weight == 0:
		m.refuse(in, errWeightless)
	case m.shard != nil && !m.shard.hasEnoughInSync():
		m.refuse(in, errFewInSync)
	case in.replicating:
	case in.phase == offered:
		occupied := migration.Slots.Intersect(m.busy).Union(m.gate.inUse(migration.Slots))
		if slot, found := occupied.Next(0); found {
			in.detail.slot = slot
		} else {
			m.prepare(in, migration.Slots)
		}
	case in.task == nil:
		if in.complete || in.received > 0 && m.executor.concurrent() {
			m.startImport(in)
		}
	default:
		m.watchImport(in)
	}
}

// prepare drops whatever the service has in the slots, and labels them with the incoming copy.
func (m *mover) prepare(in *incoming, set slots.Set) {
	in.phase, in.slots = preparing, set
	listed := m.holdings.incoming
	m.appendDrops(set)
	m.startImportTask(in, func(t *task) error { return t.callEach("Drop", m.service.Drop) }, func() {
		m.label(set, listed)
		m.beginTransit(set)
		in.phase = ready
	})
}

// startImport imports the slots and syncs. It syncs even if all are empty, for the Drop before.
func (m *mover) startImport(in *incoming) {
	work := func(t *task) error {
		if err := m.importSlots(in, t); err != nil {
			return err
		}
		return m.sync(t)
	}
	m.startImportTask(in, work, func() {
		in.detail.syncTime = in.task.syncTime
		m.onImported(in)
	})
}

func (m *mover) startImportTask(in *incoming, work func(*task) error, succeeded func()) {
	in.watch.changedAt = m.now()
	in.task = m.startTask(in.slots, work, func(err error) {
		switch {
		case in.phase == refused:
		case err != nil:
			m.failImport(in, err)
		default:
			in.detail.slot = noSlot
			succeeded()
		}
		in.task = nil
	})
}

// watchImport reports the progress of the task, and ends the move if there is none. The source
// usually notices that first. The target waits twice as long, in case the source has failed.
func (m *mover) watchImport(in *incoming) {
	if progress := in.task.progress.Load(); progress != in.task.watch.count {
		in.task.watch.count = progress
		in.progress++
		in.reported.progress = in.progress // it is not worth a message of its own
	}
	if in.watch.stalledFor(in.progress+in.received, m.now()) >= 2*m.service.Timeout {
		m.failImport(in, fmt.Errorf("the source or %w", m.errHangs(in.task)))
	}
}

func (m *mover) failImport(in *incoming, err error) {
	m.refuse(in, err)
	in.detail.slot = in.task.latestCall().slot
	m.local.recordFailure("a move to this member has failed", err, "slots", in.slots.String(), "source", in.source.String())
}

func (m *mover) refuse(in *incoming, cause error) {
	in.phase, in.cause, in.queue = refused, cause.Error(), nil
	in.detail.slot = noSlot
	if in.task != nil {
		m.abort(in.task, cause)
	}
}

// importSlots is the task of the target.
func (m *mover) importSlots(in *incoming, t *task) error {
	r := &chunkReader{mover: m, move: in, task: t}
	for lowest := slots.Slot(0); ; lowest = r.slot + 1 {
		next, err := r.peek()
		if next == nil {
			return err
		}
		if next.slot < lowest || !t.slots.Contains(next.slot) {
			return fmt.Errorf("the source has sent slot %d out of turn", next.slot)
		}
		r.slot = next.slot
		if err := m.callImport(t, r.slot, r); err != nil {
			return err
		}
	}
}

// A chunkReader is the io.Reader of Import. It belongs to the task.
type chunkReader struct {
	mover *mover
	move  *incoming
	task  *task
	// slot is the slot that is being imported.
	slot slots.Slot
	// chunk is what is left of the chunk that is being read.
	chunk chunk
}

// Read returns io.EOF only when it has seen what follows the slot, so that a move that breaks off
// never looks like a shorter state.
func (r *chunkReader) Read(buffer []byte) (int, error) {
	next, err := r.peek()
	if err != nil {
		return 0, err
	}
	if next == nil || next.slot != r.slot {
		return 0, io.EOF
	}
	count := copy(buffer, next.data)
	if next.data = next.data[count:]; len(next.data) == 0 {
		r.chunk.pieces = r.chunk.pieces[1:]
	}
	r.task.progress.Add(1)
	return count, nil
}

// peek waits for the next piece, and returns nil after the last.
func (r *chunkReader) peek() (*piece, error) {
	x, in := r.mover.executor, r.move
	for len(r.chunk.pieces) == 0 && !r.chunk.last {
		if err := context.Cause(r.task.ctx); err != nil {
			return nil, err
		}
		arrived := false
		x.update(func() {
			if arrived = len(in.queue) > 0; arrived {
				r.chunk = *in.queue[0]
				in.queue[0], in.queue = nil, in.queue[1:]
				in.consumed = max(in.consumed, in.received-uint64(len(in.queue)))
			}
		})
		if arrived {
			continue
		}
		if err := r.task.await(); err != nil {
			return nil, err
		}
	}
	if len(r.chunk.pieces) == 0 {
		return nil, nil
	}
	return &r.chunk.pieces[0], nil
}
