package member

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// A cursor copies the shard's state for a full sync, while writes go on. It implements
// replication.Cursor. Each slot passes through these phases:
//
//	phase       writes at the primary            the replica
//	remaining   run                              ignores the slot's entries
//	exporting   wait for Export, in a task       ignores them
//	captured    run, and follow the export       ignores them, and applies the pages
//	            in the pages too
//	arrived     run                              applies the entries
//
// The page that empties the queue ends with an arrivedRecord. The replica gets pages and entries in
// their original order, so it applies each write exactly once. The labels are in the first page,
// and the replica applies all later ones from the entries.
//
// If the replica takes no pages while the writes go on, the captured slots return to remaining.
type cursor struct {
	replicator *replicator
	// remaining includes the slots that are being exported.
	remaining, captured slots.Set
	// queue has the records for the next pages.
	queue []record
	// surplus is by how many bytes the writes to the captured slots exceed their exports.
	surplus int
	// task calls Export, or is nil. retryAt is when the next may begin.
	task    *task
	retryAt time.Duration
}

// exportSlots and exportBytes bound a task of a cursor, for which the writes to its slots wait. It
// ends with the slot that passes exportBytes.
const exportSlots, exportBytes = 64, 1 << 20

var errSyncEnded = errors.New("the full sync has ended")

func newCursor(r *replicator) *cursor {
	labels := newLabelRecord(slots.All(), r.mover.labels.copies)
	return &cursor{replicator: r, remaining: slots.All(), queue: []record{labels}}
}

// Ready reports whether the next page would have anything.
func (c *cursor) Ready() bool { return len(c.queue) > 0 || !c.captured.Empty() }

func (c *cursor) Done() bool { return c.remaining.Empty() && !c.Ready() }

func (c *cursor) Page(dst []byte, size int) []byte {
	for end := len(dst) + size; len(dst) < end && len(c.queue) > 0; c.queue = c.queue[1:] {
		dst = c.queue[0].append(dst)
		c.queue[0] = record{}
	}
	if len(c.queue) > 0 {
		return dst
	}
	arrived := record{kind: arrivedRecord, data: appendSet(nil, c.captured)}
	c.captured, c.surplus = slots.Set{}, 0
	c.replicator.dirty = true // for the next export
	return arrived.append(dst)
}

func (c *cursor) Close() {
	r := c.replicator
	r.cursors = slices.DeleteFunc(r.cursors, func(other *cursor) bool { return other == c })
	c.stopExport(errSyncEnded)
}

func (c *cursor) stopExport(cause error) {
	if c.task != nil {
		c.replicator.mover.abort(c.task, cause)
		c.task = nil
	}
}

// onAppended is called for each record of a slot that the primary appends. Its data are borrowed.
func (c *cursor) onAppended(r record) {
	if !c.captured.Contains(r.slot) {
		return
	}
	r.data = slices.Clone(r.data)
	c.queue = append(c.queue, r)
	if c.surplus += changeOverhead + len(r.data); c.surplus > c.replicator.fullBytes {
		c.release()
	}
}

// release gives up the captured slots, which are exported again later. The replica drops what it
// has got of them.
func (c *cursor) release() {
	c.replicator.p.host.Mark("member: a full sync releases its captured slots")
	c.queue = slices.DeleteFunc(c.queue, func(r record) bool { return c.captured.Contains(r.slot) })
	c.queue = append(c.queue, newDropRecords(c.captured)...)
	c.remaining = c.remaining.Union(c.captured)
	c.captured, c.surplus = slots.Set{}, 0
}

// advance captures the next slots once the last have arrived.
func (c *cursor) advance() {
	r, m := c.replicator, c.replicator.mover
	if c.task != nil && m.hangs(c.task) {
		err := m.errHangs(c.task)
		c.stopExport(err)
		c.fail(err)
	}
	if c.task != nil || c.Ready() || !r.applier.idle() || m.now() < c.retryAt {
		return
	}
	// An import is either wholly in the export, or wholly in later records.
	free := c.remaining.Subtract(m.busy).Subtract(m.movingSlots())
	c.capture(free.Subtract(r.used), nil)
	if batch := lowest(free.Intersect(r.used), exportSlots); !batch.Empty() {
		c.startExport(batch)
	}
}

func (c *cursor) capture(set slots.Set, exports []record) {
	c.remaining = c.remaining.Subtract(set)
	c.captured = c.captured.Union(set)
	c.queue = append(c.queue, exports...)
}

func (c *cursor) startExport(batch slots.Set) {
	m := c.replicator.mover
	var result exports
	var started *task
	started = m.startTask(batch, func(t *task) error { return result.fill(m, t) }, func(err error) {
		if c.task != started {
			return
		}
		c.task = nil
		if err != nil {
			c.fail(err)
			return
		}
		c.capture(result.slots, result.records)
		c.surplus -= result.size
	})
	c.task = started
}

func (c *cursor) fail(cause error) {
	m := c.replicator.mover
	c.retryAt = m.now() + choreRetry
	m.p.recordFailure("a function of the service has failed, so a full sync waits", cause)
}

// exports is the result of a cursor's task.
type exports struct {
	slots   slots.Set
	records []record
	size    int
}

func (e *exports) fill(m *mover, t *task) error {
	emit := func(records ...record) error {
		e.records = append(e.records, records...)
		e.size += len(records[0].data)
		return context.Cause(t.ctx)
	}
	return t.forEach(func(t *task, slot slots.Slot) error {
		if e.size >= exportBytes {
			return nil
		}
		e.slots.Add(slot)
		w := &partWriter{slot: slot, size: m.chunkSize, emit: emit, onWrite: func() { t.progress.Add(1) }}
		if err := t.call("Export", slot, func(ctx context.Context, slot int) error { return m.service.Export(ctx, slot, w) }); err != nil {
			return err
		}
		return w.finish()
	})
}
