package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// A cursor copies the shard's state for a full sync or a rewrite, while writes go on. It implements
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
// their original order, so it applies each write exactly once. The provenance and the labels are
// in the first page, and the replica applies all later ones from the entries.
//
// If the replica takes no pages while the writes go on, the captured slots return to remaining.
type cursor struct {
	replicator *replicator
	runner     *taskRunner
	// purpose names the copy for the logger.
	purpose string
	// hasBegun is set from the first page on.
	hasBegun bool
	// remaining includes the slots that are being exported.
	remaining, captured slots.Set
	// queue has the records for the next pages.
	queue []record
	// surplus is by how many bytes the writes to the captured slots exceed their exports.
	surplus int
	// task calls Export, or is nil. retryAt is when the next may begin.
	task    *task
	retryAt time.Duration
	// late has the records for the task's slots that the service gets only after the task. Only a
	// replica has any.
	late []record
	// appended is the size of all records since the last task began, and batchScale that task's factor
	// for exportSlots and exportBytes. Only a rewrite raises the factor, so that it outruns any writes.
	appended, batchScale int
	isRewrite            bool
}

// exportSlots and exportBytes bound a task of a cursor, for which the writes to its slots wait. It
// ends with the slot that passes exportBytes.
const exportSlots, exportBytes = 64, 1 << 20

// maxBatchScale bounds cursor.batchScale.
const maxBatchScale = 256

var errSyncEnded = errors.New("the copy has ended")

func (r *replicator) newCursor(purpose string) *cursor {
	c := &cursor{replicator: r, runner: r.runner, purpose: purpose, remaining: allSlots, batchScale: 1}
	r.cursors = append(r.cursors, c)
	return c
}

// Ready reports whether the next page would have anything.
func (c *cursor) Ready() bool { return !c.hasBegun || len(c.queue) > 0 || !c.captured.Empty() }

func (c *cursor) Done() bool { return c.remaining.Empty() && !c.Ready() }

func (c *cursor) Page(dst []byte, size int) []byte {
	if !c.hasBegun {
		c.hasBegun = true
		dst = c.appendLabels(dst)
	}
	for end := len(dst) + size; len(dst) < end && len(c.queue) > 0; c.queue = c.queue[1:] {
		dst = c.queue[0].append(dst)
		c.queue[0] = record{}
	}
	if len(c.queue) > 0 {
		return dst
	}
	dst = appendArrived(dst, c.captured)
	c.captured, c.surplus = slots.Set{}, 0
	c.replicator.dirty = true // for the next export
	return dst
}

// appendLabels reads the labels only now, because a page must not undo the entries before it.
func (c *cursor) appendLabels(dst []byte) []byte {
	origin := c.replicator.provenance.record()
	dst = origin.append(dst)
	all, whole := c.replicator.mover.labelRecords()
	if dst = all.append(dst); c.runner.local.isDurable {
		dst = whole.append(dst)
	}
	return dst
}

func (c *cursor) Close() {
	r := c.replicator
	r.cursors = slices.DeleteFunc(r.cursors, func(other *cursor) bool { return other == c })
	c.stopExport(errSyncEnded)
}

func (c *cursor) stopExport(cause error) {
	if c.task != nil {
		c.runner.abort(c.task, cause)
		c.task = nil
	}
}

// onChange is called for each record of a slot that the member appends or applies. Its data are borrowed.
func (c *cursor) onChange(r record) {
	c.appended += len(r.data)
	isExporting := c.task != nil && c.task.slots.Contains(r.slot)
	if !isExporting && !c.captured.Contains(r.slot) {
		return
	}
	r.data = slices.Clone(r.data)
	if isExporting {
		c.late = append(c.late, r)
		return
	}
	c.queue = append(c.queue, r)
	if c.surplus += changeOverhead + len(r.data); c.surplus > c.replicator.fullBytes {
		c.release()
	}
}

// release gives up the captured slots, which are exported again later. The replica drops what it
// has got of them.
func (c *cursor) release() {
	c.runner.local.host.Mark("member: a full sync releases its captured slots")
	c.queue = slices.DeleteFunc(c.queue, func(r record) bool { return c.captured.Contains(r.slot) })
	c.queue = append(c.queue, newDropRecords(c.captured)...)
	c.remaining = c.remaining.Union(c.captured)
	c.captured, c.surplus = slots.Set{}, 0
}

// advance captures the next slots once the last have arrived.
func (c *cursor) advance() {
	r := c.replicator
	if c.task != nil && c.runner.hangs(c.task) {
		err := c.runner.errHangs(c.task)
		c.stopExport(err)
		c.fail(err)
	}
	// The queue of a slow replica is never empty, so a rewrite exports between the applier's attempts.
	isBetweenAttempts := c.isRewrite && r.applier.attempt == nil && !r.applier.failing
	if c.task != nil || c.Ready() || c.runner.now() < c.retryAt || !r.applier.idle() && !isBetweenAttempts {
		return
	}
	free := c.remaining.Subtract(c.runner.busy)
	c.capture(free.Subtract(r.used), nil)
	// An import is either wholly in the export, or wholly in later records.
	free = free.Intersect(r.used).Subtract(r.mover.movingSlots()).Subtract(r.applier.replacedSlots())
	if c.isRewrite {
		c.batchScale = min(1+2*c.appended/exportBytes, maxBatchScale)
	}
	if batch := lowest(free, c.batchScale*exportSlots); !batch.Empty() {
		c.startExport(batch)
	}
}

func (c *cursor) capture(set slots.Set, exports []record) {
	c.remaining = c.remaining.Subtract(set)
	c.captured = c.captured.Union(set)
	c.queue = append(c.queue, exports...)
}

func (c *cursor) startExport(batch slots.Set) {
	result := exports{limit: c.batchScale * exportBytes}
	c.late, c.appended = nil, 0
	if c.isRewrite {
		c.late = c.replicator.applier.queuedRecords(batch)
	}
	var started *task
	started = c.runner.startTask(batch, func(t *task) error { return result.fill(c.runner, t) }, func(err error) {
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
		c.queue = append(c.queue, slices.DeleteFunc(c.late, func(r record) bool { return !result.slots.Contains(r.slot) })...)
		c.late = nil
	})
	c.task = started
}

func (c *cursor) fail(cause error) {
	c.retryAt = c.runner.now() + choreRetry
	c.runner.local.recordFailure("a function of the service has failed, so "+c.purpose+" waits", cause)
}

// exports is the result of a cursor's task.
type exports struct {
	slots   slots.Set
	records []record
	// No further slot is exported once size has reached limit.
	size, limit int
}

func (e *exports) fill(runner *taskRunner, t *task) error {
	emit := func(records ...record) error {
		e.records = append(e.records, records...)
		e.size += len(records[0].data)
		return context.Cause(t.ctx)
	}
	return t.forEach(func(t *task, slot slots.Slot) error {
		if e.size >= e.limit {
			return nil
		}
		e.slots.Add(slot)
		w := &partWriter{slot: slot, size: runner.chunkSize, emit: emit, onWrite: func() { t.progress.Add(1) }}
		export := func(ctx context.Context, slot int) error { return runner.service.Export(ctx, slot, w) }
		if err := t.call("Export", slot, export); err != nil {
			return err
		}
		return w.finish()
	})
}
