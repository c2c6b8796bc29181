package engine

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// An applier gives a replica's records to the service, in their order. It applies a write at once
// if nothing is before it. Import and Drop may block, so they run in a task, and later records
// queue. The replica goes on acknowledging entries meanwhile. If it is promoted, it serves once the
// queue is empty.
//
// A function that fails is called again until it succeeds, because the queue may by then be the
// only copy of a write.
type applier struct {
	runner *taskRunner
	// onDiverged is called for a write whose result differs from the primary's.
	onDiverged func(slots.Slot)
	// parts has the exports that are arriving.
	parts map[slots.Slot][][]byte
	queue []change
	// stale are the slots whose value is from before a full sync, and that no change has replaced yet.
	stale slots.Set
	// size is about the number of bytes in queue, and exportSize those of them that are exports.
	size, exportSize int
	// attempt works on the first changes of the queue, or is nil.
	attempt *attempt
	// failing is set from a failure until an attempt succeeds, and retryAt is when the next may
	// begin.
	failing bool
	retryAt time.Duration
}

// A change is a write, a drop or an import that waits for the service.
type change struct {
	record
	// parts is the export of an import.
	parts [][]byte
	// dropped is set in a drop of several slots, whose slot is noSlot.
	dropped *slots.Set
}

// changeOverhead is about the size of a change without its data.
const changeOverhead = 64

func (c *change) size() int { return changeOverhead + len(c.data) + c.exportSize() }

func (c *change) exportSize() (size int) {
	for _, part := range c.parts {
		size += len(part)
	}
	return size
}

// An attempt is a task of an applier.
type attempt struct {
	*task
	beganAt time.Duration
	// obsolete is set if the queue has been replaced.
	obsolete bool
	// done counts the changes that have succeeded, and diverged has the slots of the writes among
	// them with an unexpected result. Both belong to the task until it has ended.
	done     int
	diverged []slots.Slot
}

// maxAttempt bounds the changes of an attempt, so that the queue shrinks while it is worked off.
const maxAttempt = 4096

var errReplaced = errors.New("the member's state is being replaced")

// idle reports whether the service has been given all records.
func (a *applier) idle() bool { return len(a.queue) == 0 }

// lags reports whether the service has been working on the same changes for a while.
func (a *applier) lags() bool {
	return a.attempt != nil && a.runner.now() >= a.attempt.beganAt+moveInterval
}

// reset forgets whatever waits, and marks all slots as stale.
func (a *applier) reset() {
	if a.attempt != nil {
		a.attempt.obsolete = true
		a.runner.abort(a.attempt.task, errReplaced)
	}
	a.parts, a.queue = map[slots.Slot][][]byte{}, nil
	a.size, a.exportSize = 0, 0
	a.stale = allSlots
}

// dropStale drops the stale ones of some slots.
func (a *applier) dropStale(set slots.Set) {
	dropped := set.Intersect(a.stale)
	if dropped.Empty() {
		return
	}
	a.stale = a.stale.Subtract(dropped)
	a.enqueue(change{record: record{kind: dropRecord, slot: noSlot}, dropped: &dropped})
}

// add takes a record of a slot, whose data are borrowed.
func (a *applier) add(r record) {
	r.data = bytes.Clone(r.data)
	if r.kind != partRecord && a.stale.Contains(r.slot) {
		a.stale.Remove(r.slot)
		if r.kind == writeRecord { // the slot's export was empty
			a.enqueue(change{record: record{kind: dropRecord, slot: r.slot}})
		}
	}
	switch {
	case r.kind == partRecord:
		a.parts[r.slot] = append(a.parts[r.slot], r.data)
	case r.kind != writeRecord:
		a.enqueue(change{record: r, parts: a.parts[r.slot]})
		delete(a.parts, r.slot)
	case !a.idle() || len(a.runner.tasks) > 0:
		a.enqueue(change{record: r})
	default:
		same := false
		a.runner.local.callService(serviceCall{"Apply", r.slot}, func() { same = a.write(&r) })
		if !same {
			a.onDiverged(r.slot)
		}
	}
}

func (a *applier) enqueue(c change) {
	a.queue = append(a.queue, c)
	a.size += c.size()
	a.exportSize += c.exportSize()
}

// write applies a write, and reports whether the primary has had the same result.
func (a *applier) write(r *record) (same bool) {
	return checksumOf(a.runner.service.Apply(int(r.slot), r.data)) == r.checksum
}

// replacedSlots returns the slots for which the queue has a drop or an import.
func (a *applier) replacedSlots() (set slots.Set) {
	for i := range a.queue {
		switch c := &a.queue[i]; {
		case c.slot == noSlot:
			set = set.Union(*c.dropped)
		case c.kind != writeRecord:
			set.Add(c.slot)
		}
	}
	return set
}

// queuedRecords returns what the service has yet to get for some slots that are not being replaced: writes,
// and the parts of exports that are still arriving.
func (a *applier) queuedRecords(set slots.Set) (records []record) {
	for i := range a.queue {
		if c := &a.queue[i]; set.Contains(c.slot) {
			records = append(records, c.record)
		}
	}
	for _, slot := range slices.Sorted(maps.Keys(a.parts)) {
		for i := 0; i < len(a.parts[slot]) && set.Contains(slot); i++ {
			records = append(records, record{kind: partRecord, slot: slot, data: a.parts[slot][i]})
		}
	}
	return records
}

// checkAttempt ends the attempt, or gives up on it.
func (a *applier) checkAttempt() {
	if a.attempt != nil && a.attempt.ended.Load() {
		a.finish(a.attempt)
	}
	if !a.idle() {
		a.watchTasks()
	}
}

// beginAttempt begins the next attempt if one is due. The tasks of a former primary or of a rewrite must
// end first.
func (a *applier) beginAttempt() {
	runner := a.runner
	if a.attempt != nil || a.idle() || len(runner.tasks) > 0 || runner.now() < a.retryAt {
		return
	}
	next, changes := &attempt{beganAt: runner.now()}, a.queue[:min(len(a.queue), maxAttempt)]
	a.attempt = next
	next.task = runner.startTask(slots.All(), func(t *task) error { return a.work(t, next, changes) }, func(error) {})
}

// watchTasks fails if the queue waits for a task that hangs: the attempt, or a task that was
// cancelled and ignores that.
func (a *applier) watchTasks() {
	runner := a.runner
	for _, t := range runner.tasks {
		isReported := a.failing && t.ctx.Err() != nil
		if !isReported && !t.ended.Load() && runner.hangs(t) {
			err := runner.errHangs(t)
			runner.abort(t, err)
			a.fail(err)
		}
	}
}

func (a *applier) finish(t *attempt) {
	a.attempt = nil
	if t.obsolete {
		return
	}
	for i := range t.done {
		a.size -= a.queue[i].size()
		a.exportSize -= a.queue[i].exportSize()
		a.queue[i] = change{}
	}
	a.queue = a.queue[t.done:]
	for _, slot := range t.diverged {
		a.onDiverged(slot)
	}
	if t.err != nil {
		a.fail(t.err)
	} else if a.failing {
		a.failing = false
		a.runner.local.logger.Info("the service takes the shard's changes again")
	}
}

func (a *applier) fail(cause error) {
	a.failing = true
	a.retryAt = a.runner.now() + choreRetry
	a.runner.local.recordFailure("a function of the service has failed, so the member leaves the in-sync set", cause)
}

// workOff gives the service the whole queue, while the member makes no steps.
func (a *applier) workOff(ctx context.Context) error {
	if a.idle() {
		return nil
	}
	var progress attempt
	err := a.work(&task{ctx: ctx, slots: allSlots}, &progress, a.queue)
	a.queue, a.size, a.exportSize = nil, 0, 0
	for _, slot := range progress.diverged {
		a.onDiverged(slot)
	}
	return err
}

// work is the task of an attempt.
func (a *applier) work(t *task, progress *attempt, changes []change) error {
	service := &a.runner.service
	for i := range changes {
		var err error
		switch c := &changes[i]; {
		case c.kind == writeRecord:
			err = t.call("Apply", c.slot, func(context.Context, int) error {
				if !a.write(&c.record) {
					progress.diverged = append(progress.diverged, c.slot)
				}
				return nil
			})
		case c.slot == noSlot:
			for slot, ok := c.dropped.Next(0); ok && err == nil; slot, ok = c.dropped.Next(slot + 1) {
				err = t.call("Drop", slot, service.Drop)
			}
		case c.kind == dropRecord:
			err = t.call("Drop", c.slot, service.Drop)
		default:
			err = a.replace(t, c)
		}
		if err != nil {
			return err
		}
		progress.done++
	}
	return nil
}

// replace imports a slot. The service keeps the old value unless that succeeds.
func (a *applier) replace(t *task, c *change) error {
	service := &a.runner.service
	export := &partReader{task: t, parts: slices.Clone(c.parts)}
	return t.call("Import", c.slot, func(ctx context.Context, slot int) error { return service.Import(ctx, slot, export) })
}

// A partReader is the io.Reader of Import at a replica.
type partReader struct {
	task  *task
	parts [][]byte
}

func (r *partReader) Read(buffer []byte) (int, error) {
	for len(r.parts) > 0 && len(r.parts[0]) == 0 {
		r.parts = r.parts[1:]
	}
	if len(r.parts) == 0 {
		return 0, io.EOF
	}
	count := copy(buffer, r.parts[0])
	r.parts[0] = r.parts[0][count:]
	r.task.progress.Add(1)
	return count, nil
}
