package engine

import (
	"context"
	"errors"
	"io"

	"github.com/ember-cluster/ember/core/slots"
)

// With Replicas, the mover runs only at a primary that serves, and what it does to the state
// becomes records. A slot gets a copy that counts by these steps, all within one term:
//
//	dropRecord, Drop ─► Import or StartEmpty, with parts and an importRecord ─► served
//	                 └─ a move's labelRecord                  StartEmpty's ─┘
//
// A task that is interrupted may leave the members with different states for a slot. That slot has
// no label that the configuration lists as its home, so it is dropped again before anyone serves
// it.

// A replicatedShard is what the mover needs from the replicator.
type replicatedShard interface {
	// isServing reports whether the member is a primary whose service has the whole state.
	isServing() bool
	// hasEnoughInSync reports whether enough members are in sync to acknowledge a write.
	hasEnoughInSync() bool
	append(records ...record)
	appendLabels(set slots.Set, from copies)
	// awaitEnd calls done once all entries so far are committed; see waiter.
	awaitEnd(acknowledges bool, done func(error))
}

// unpacedBytes is how much of the imports a primary appends before it waits for its replicas.
const unpacedBytes = 1 << 20

var (
	errNotServing = errors.New("it is not a primary that serves")
	errFewInSync  = errors.New("too few members of its shard are in sync")
)

// isActive reports whether the mover may change the state.
func (m *mover) isActive() bool { return m.shard == nil || m.shard.isServing() }

// movingSlots returns the slots for which a move may start a task at any time.
func (m *mover) movingSlots() (set slots.Set) {
	if m.outgoing != nil {
		set = m.outgoing.slots
	}
	for _, in := range m.incoming {
		if in.phase < imported {
			set = set.Union(in.slots)
		}
	}
	return set
}

// endTerm abandons the work of a primary. The outcomes of its tasks no longer count.
func (m *mover) endTerm() {
	m.abandon(errNotServing, false)
	for _, t := range m.tasks {
		t.done = func(error) {}
		t.watch = stallWatch{t.progress.Load(), m.now()} // the applier watches it from now on
	}
	m.dropping, m.emptying = chore{}, chore{}
	m.hasSetWhole = false
	m.touch()
}

// appendDrops makes the replicas drop some slots that a task is about to drop here.
func (m *mover) appendDrops(set slots.Set) {
	if m.shard != nil {
		m.setWhole(m.labels.served.Subtract(set), m.labels.imported.Subtract(set))
		m.shard.append(newDropRecords(set)...)
	}
}

// setWhole changes labels.wholeCopies at all members of the shard, if this one has a data log. A
// primary without one neither maintains them nor sends them in a full sync. So each term begins by
// correcting them, and by appending them even if they have not changed here.
func (m *mover) setWhole(served, imported slots.Set) {
	if !m.local.isDurable {
		return
	}
	whole := wholeCopies{served, imported}
	if !m.hasSetWhole {
		labeled := m.labels.copies.slots()
		whole = wholeCopies{served.Intersect(labeled), imported.Intersect(labeled)}
	}
	if !m.hasSetWhole || whole != m.labels.wholeCopies {
		m.hasSetWhole = true
		m.labels.wholeCopies = whole
		m.shard.append(newWholeRecord(whole))
	}
}

// callImport calls Import within a task, and gives the replicas the same bytes.
func (m *mover) callImport(t *task, slot slots.Slot, r io.Reader) error {
	var parts *partWriter
	if m.shard != nil {
		parts = m.newAppender(t, slot)
		r = io.TeeReader(r, parts)
	}
	if err := t.call("Import", slot, func(ctx context.Context, slot int) error { return m.service.Import(ctx, slot, r) }); err != nil {
		return err
	}
	// A decoder may leave its last delimiter unread.
	if _, err := io.Copy(io.Discard, r); err != nil || parts == nil {
		return err
	}
	return parts.finish()
}

// callStartEmpty calls StartEmpty within a task. The replicas get an export of the result, because
// another call might load something else.
func (m *mover) callStartEmpty(t *task, slot slots.Slot) error {
	if err := t.call("StartEmpty", slot, m.service.StartEmpty); err != nil || m.shard == nil {
		return err
	}
	parts := m.newAppender(t, slot)
	if err := t.call("Export", slot, func(ctx context.Context, slot int) error { return m.service.Export(ctx, slot, parts) }); err != nil {
		return err
	}
	return parts.finish()
}

// newAppender returns a writer with which a task appends a slot's export to the log.
func (m *mover) newAppender(t *task, slot slots.Slot) *partWriter {
	emit := func(records ...record) error { return m.appendFromTask(t, records) }
	return &partWriter{slot: slot, size: m.chunkSize, emit: emit, onWrite: func() { t.progress.Add(1) }}
}

// appendFromTask appends records unless the task is cancelled. It waits for the replicas now and
// then, because one that lags too far would leave the in-sync set.
func (m *mover) appendFromTask(t *task, records []record) error {
	var committed chan struct{}
	m.executor.update(func() {
		if t.ctx.Err() != nil {
			return
		}
		m.shard.append(records...)
		m.unpaced += len(records[0].data)
		if m.unpaced >= unpacedBytes && m.executor.concurrent() {
			m.unpaced = 0
			committed = make(chan struct{})
			m.shard.awaitEnd(false, func(error) { close(committed) })
		}
	})
	if committed != nil {
		select {
		case <-committed:
		case <-t.ctx.Done():
		}
	}
	return context.Cause(t.ctx)
}

// onImported lets the source commit a move, once no failover of the target can lose the slots.
func (m *mover) onImported(in *incoming) {
	if m.shard == nil {
		in.phase = imported
		return
	}
	in.replicating = true
	m.setWhole(m.labels.served, m.labels.imported.Union(in.slots))
	began := m.now()
	m.shard.awaitEnd(true, func(err error) {
		if m.local.isDurable { // the source would otherwise shrink its moves to make up for the disks
			in.detail.syncTime = m.now() - began
		}
		if err == nil && in.phase == ready {
			in.phase = imported
			m.touch()
		}
	})
}

// servedSlots returns labels.served.
func (m *mover) servedSlots() slots.Set { return m.labels.served }

// labelRecords returns the records that give another member the same labels.
func (m *mover) labelRecords() (all, whole record) {
	return newLabelRecord(allSlots, m.labels.copies), newWholeRecord(m.labels.wholeCopies)
}

// takeLabels applies a record that has no slot.
func (m *mover) takeLabels(next record) error {
	m.holdings.state = nil
	return m.labels.take(next)
}

// keepLabels makes the labels that a replay has found count in the member's cluster.
func (m *mover) keepLabels() { m.labels.cluster = m.local.node.State().Cluster }

func (m *mover) forgetLabels() {
	m.labels = labels{cluster: m.local.node.State().Cluster, copies: copies{}}
	m.holdings.state = nil
}
