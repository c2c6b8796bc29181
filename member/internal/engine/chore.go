package engine

import (
	"errors"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// A chore is work for each of many slots that no move waits for. The mover does it in runs, and
// repeats it for each slot until it succeeds.
//
// A run is a task that takes its slots in ascending order and ends at the first error, so its latest
// call shows which slots it has finished. The mover cuts a run short after moveInterval. A slot that
// is slow or fails thus delays no other for longer than that.
type chore struct {
	// runs does not include the tasks that hang.
	runs []*run
	// resting are the slots that have failed, and that are not tried again before restUntil.
	resting   slots.Set
	restUntil time.Duration
	// failures counts the runs that have failed since a slot last succeeded.
	failures int
	// pausedUntil is when the next run may start, after too many failures.
	pausedUntil time.Duration
}

// A run is a task of a chore.
type run struct {
	*task
	// rest are the slots that the run is still responsible for.
	rest slots.Set
	// cutAt is when the run is cut short. It is 0 if it has a single slot left, or only calls Sync.
	cutAt time.Duration
	// finish is called for the slots that have succeeded, once their changes are durable.
	finish func(slots.Set)
}

const (
	// choreRetry is the delay after a chore has failed.
	choreRetry = time.Second
	// maxChoreSlots bounds a run, so that the first slots need not wait for the last.
	maxChoreSlots = 1024
	// maxChoreFailures is the number of failures in a row after which a chore pauses.
	maxChoreFailures = 3
	// maxRuns bounds the runs of a chore, and maxUrgentRuns does so if requests are waiting.
	maxRuns, maxUrgentRuns = 8, 32
)

// dropStale drops the copies that the configuration does not list.
func (m *mover) dropStale() {
	drop := func(t *task, slot slots.Slot) error { return t.call("Drop", slot, m.service.Drop) }
	m.startRuns(&m.dropping, m.holdings.stale.Subtract(m.holdings.owned), slots.Set{}, drop, func(set slots.Set) {
		m.label(set, nil)
		m.endTransit(set)
	})
}

// startEmpty prepares the slots that the member has got without their state.
func (m *mover) startEmpty() {
	missing := m.holdings.owned.Subtract(m.holdings.current)
	fresh := missing.Subtract(m.missing)
	m.missing = missing
	if m.lacksLoader() {
		if !fresh.Empty() {
			m.local.logger.Error("slots wait, because the cluster's founder has not loaded them: restart the members with Options.Load",
				"slots", fresh.String())
		}
		return
	}
	if !fresh.Empty() {
		m.local.logger.Warn("slots start empty, without the state of their last owner", "slots", fresh.String())
	}
	prepare := func(t *task, slot slots.Slot) error {
		if err := t.call("Drop", slot, m.service.Drop); err != nil || m.service.StartEmpty == nil {
			return err
		}
		return m.callStartEmpty(t, slot)
	}
	// StartEmpty may load what the last holder has written elsewhere, so it waits for that lease.
	wanted, homes := missing.Subtract(m.lease.gaining(m.now())), m.holdings.homes
	m.startRuns(&m.emptying, wanted, m.gate.awaitedAmong(missing), prepare, func(set slots.Set) {
		m.label(set, homes)
		m.local.stats.SlotsStartedEmpty += uint64(set.Len())
	})
}

// lacksSlots reports whether some slots had yet to start empty at the last advance.
func (m *mover) lacksSlots() bool { return !m.missing.Empty() }

// startRuns starts a run for each of the wanted slots that is urgent, and one for many others.
func (m *mover) startRuns(c *chore, wanted, urgent slots.Set, work func(*task, slots.Slot) error, finish func(slots.Set)) {
	if wanted.Empty() {
		return
	}
	if m.now() >= c.restUntil {
		c.resting = slots.Set{}
	}
	if c.hasLongRun() { // inUse visits each slot, which is too slow to repeat for all in each step of that run
		wanted = wanted.Intersect(urgent)
	}
	wanted = wanted.Subtract(m.busy).Subtract(c.resting)
	wanted = wanted.Subtract(m.gate.inUse(wanted))
	start := func(set slots.Set, cutAt time.Duration) {
		wanted = wanted.Subtract(set)
		m.appendDrops(set)
		r := &run{rest: set, cutAt: cutAt, finish: finish}
		m.startRun(c, r, func(t *task) error { return t.forEach(work) }, func(done slots.Set) { m.syncRun(c, done, finish) })
	}
	for wanted.Overlaps(urgent) && len(c.runs) < maxUrgentRuns {
		start(lowest(wanted.Intersect(urgent), 1), 0)
	}
	if wanted.Empty() || c.hasLongRun() || len(c.runs) >= maxRuns || m.now() < c.pausedUntil {
		return
	}
	if c.failures > 0 { // the neighbours of a bad slot may be bad too
		wanted = wanted.Subtract(lowest(wanted, m.local.host.Random("member").IntN(wanted.Len())))
	}
	start(lowest(wanted, maxChoreSlots), m.now()+moveInterval)
}

// startRun starts the task of a run. When that ends, succeeded gets the slots that it has finished.
func (m *mover) startRun(c *chore, r *run, work func(*task) error, succeeded func(slots.Set)) {
	c.runs = append(c.runs, r)
	r.task = m.startTask(r.rest, work, func(err error) {
		switch {
		case !c.remove(r): // it has been given up
		case err == nil || errors.Is(err, errCutShort):
			succeeded(r.rest)
		default:
			m.failRun(c, r, err)
		}
	})
}

// hasLongRun reports whether a run for many slots is under way.
func (c *chore) hasLongRun() bool {
	return slices.ContainsFunc(c.runs, func(r *run) bool { return r.cutAt != 0 })
}

func (c *chore) remove(r *run) (found bool) {
	count := len(c.runs)
	c.runs = slices.DeleteFunc(c.runs, func(other *run) bool { return other == r })
	return len(c.runs) < count
}

// syncRun makes the work for some slots durable, and then calls finish.
func (m *mover) syncRun(c *chore, set slots.Set, finish func(slots.Set)) {
	succeeded := func(set slots.Set) {
		c.failures = 0
		finish(set)
	}
	switch {
	case set.Empty():
	case m.service.Sync == nil:
		succeeded(set)
	default:
		m.startRun(c, &run{rest: set, finish: finish}, m.sync, succeeded)
	}
}

// failRun lets the slot rest at which a run has failed, and completes the slots before it.
func (m *mover) failRun(c *chore, r *run, err error) {
	m.local.recordFailure("a function of the service has failed", err)
	failed := r.rest // if Sync has failed
	if call := r.latestCall(); call.hasSlot() {
		failed = call.slots()
		m.syncRun(c, below(r.rest, call.slot), r.finish)
	}
	if c.resting.Empty() {
		c.restUntil = m.now() + choreRetry
	}
	c.resting = c.resting.Union(failed)
	if c.failures++; c.failures >= maxChoreFailures {
		c.pausedUntil = m.now() + choreRetry
	}
}

// watchRuns cuts the long runs short, and gives up on those that hang. It may change the labels.
func (m *mover) watchRuns(c *chore) {
	for _, r := range slices.Clone(c.runs) {
		switch {
		case r.cutAt != 0 && m.now() >= r.cutAt && r.latestCall().hasSlot():
			call := m.cutShort(r.task)
			finished := below(r.rest, call.slot)
			r.rest, r.cutAt = call.slots(), 0
			m.syncRun(c, finished, r.finish)
		case m.hangs(r.task):
			err := m.errHangs(r.task)
			m.abort(r.task, err)
			c.remove(r)
			m.failRun(c, r, err)
		}
	}
}

// below returns the slots of a set that are lower than limit.
func below(set slots.Set, limit slots.Slot) slots.Set {
	set.RemoveRange(slots.Range{First: limit, Last: Slots - 1})
	return set
}
