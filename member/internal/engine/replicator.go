package engine

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
)

// A replicator keeps the service's state identical within a shard. It runs the protocol of Ember's
// store, a replication.Machine:
//
//	primary   Write (write.go), moves (replicated_move.go) ─► records ─► entries ─► committed: reply
//	          cursor (full_sync.go) ─────────────────────────► records ─► pages
//	replica   committed entries, and pages ─► records ─► applier (applier.go) ─► the service
//
// The labels are part of that state. A shard that has lost it has no labels, so the mover starts
// its slots empty. With Options.Durable, the entries and pages also go to a log (data_log.go).
type replicator struct {
	local  *local
	runner *taskRunner
	gate   *gate
	mover  slotMover
	// congestedBytes is the size of the applier's queue from which a full sync waits for it. fullBytes
	// bounds that queue and a cursor's. Tests lower both.
	congestedBytes, fullBytes int
	// machine is nil until the member has a view.
	machine *replication.Machine
	// shard is the member's own in the configuration that the machine follows.
	shard topology.Shard
	// dirty is set if the replicator must advance in this step.
	dirty bool
	// stopping is set once Close has been called.
	stopping bool
	// isComplete is set once the service of a stopped member has all entries that the member has acknowledged.
	isComplete bool
	// used are the slots that the records may have given a state.
	used slots.Set

	intake
	applier applier
	// log is nil without Options.Durable.
	log *dataLog
	// isReceiving is set while the machine handles a message.
	isReceiving bool

	divergence divergence
	provenance provenance
	// datedTerm is the last term whose first entry has set provenance.writtenAt.
	datedTerm uint64

	// term is the machine's PrimaryTerm. serving is set for the rest of a term once the machine
	// serves and the applier is idle.
	term    uint64
	serving bool
	// lastChange has the number of each slot's last entry in this term.
	lastChange [Slots]uint64
	// lastLabels is the number of the last entry with labels in this term.
	lastLabels uint64
	// waiters are sorted by until.
	waiters []waiter
	cursors []*cursor
	// entry is reused for each entry.
	entry []byte
	// writes counts the writes.
	writes uint64
	retry  retry
}

// A slotMover is what the replicator needs from the mover, which keeps the labels.
type slotMover interface {
	touch()
	endTerm()
	movingSlots() slots.Set
	lacksSlots() bool
	servedSlots() slots.Set
	labelRecords() (all, whole record)
	takeLabels(record) error
	keepLabels()
	forgetLabels()
}

// A waiter waits until an entry is committed. It gets an error if the term ends first.
type waiter struct {
	until uint64
	// acknowledges makes it wait until enough members are in sync too, because a sole one commits
	// alone.
	acknowledges bool
	done         func(error)
}

var errTermEnded = fmt.Errorf("%w: the member is no longer the primary", ErrUnknown)

func newReplicator(runner *taskRunner, g *gate, m slotMover) *replicator {
	r := &replicator{local: runner.local, runner: runner, gate: g, mover: m}
	r.congestedBytes, r.fullBytes = 4<<20, 64<<20
	r.take = r.takeRecord
	r.applier = applier{runner: runner, onDiverged: r.onDiverged, parts: map[slots.Slot][][]byte{}}
	return r
}

// follow gives the machine the current configuration, and handles a change of shard or of term.
func (r *replicator) follow() {
	if r == nil || r.machine == nil {
		return
	}
	node, before := r.local.node, r.shard
	r.dirty = true
	r.shard, _ = node.State().ShardOf(node.ID())
	r.configureMachine()
	r.machine.Follow(r.local.at.Now, node.State())
	if r.machine.Status().BootReused {
		r.local.fatal = errors.New("the directory is an older copy of this member's: start it with an empty one")
	}
	isPrimary, staysInShard := r.machine.PrimaryTerm() != 0, r.shard.ID == before.ID
	lacksState := isPrimary && r.machine.Incomplete()
	if lacksState && r.isDurable() {
		if staysInShard && r.log.hasOldCopy() {
			r.local.fatal = errNeedsOldCopy
			return
		}
		lacksState = r.machine.HasNoLogToChoose() // another member's disk may have a state
	}
	if lacksState || isPrimary && !r.isDurable() && hasLostAllCopies(node.State(), &r.shard) {
		_ = r.machine.TakeOver() // no other member has anything to wait for
	}
	term := r.machine.PrimaryTerm()
	beginsTerm := term != 0 && term != r.term
	if term != r.term && r.term != 0 {
		r.endTerm(errTermEnded)
	}
	r.term = term
	beginsEpoch := beginsTerm && r.machine.Epoch() != 0
	switch {
	case !r.isDurable():
		// A member that was not in sync may lack any write. The service must learn of such a loss.
		if inheritsLoss := beginsEpoch && !isListed(&before, node.ID(), node.Boot()); inheritsLoss || !staysInShard {
			r.discard()
			r.log.reset()
		}
	case lacksState || !staysInShard:
		r.discard()
		r.log.reset()
	case beginsEpoch && !slices.Contains(before.InSync, node.ID()):
		r.local.logger.Warn("the shard goes on from the state of this member, which was not in sync and may lack acknowledged writes")
	}
}

// isDurable reports whether the member's data log counts after a restart.
func (r *replicator) isDurable() bool { return r.log != nil && isDurable(r.local.node.State()) }

// isListed reports whether a boot of a member is in a shard's in-sync set.
func isListed(shard *topology.Shard, id topology.NodeID, boot uint64) bool {
	listed, ok := shard.InSyncReplica(id)
	return ok && (listed.Boot == boot || shard.Revision == 0)
}

// hasCopy reports whether a member is in sync, and has not restarted since.
func hasCopy(state *topology.State, shard *topology.Shard, id topology.NodeID) bool {
	n, _ := state.Node(id)
	return isListed(shard, id, n.Boot)
}

func hasLostAllCopies(state *topology.State, shard *topology.Shard) bool {
	return !slices.ContainsFunc(shard.InSync, func(id topology.NodeID) bool { return hasCopy(state, shard, id) })
}

func (r *replicator) endTerm(cause error) {
	r.serving = false
	for _, c := range r.cursors { // that of a rewrite goes on
		c.stopExport(cause)
	}
	r.mover.endTerm()
	clear(r.lastChange[:])
	r.lastLabels = 0
	waiters := r.waiters
	r.waiters = nil
	for _, w := range waiters {
		w.done(cause)
	}
}

// discard forgets the whole state.
func (r *replicator) discard() {
	r.divergence.isRepairing = false
	r.forgetState()
	r.applier.dropStale(allSlots)
}

// forgetState marks all slots as stale. The service keeps each value until it is replaced or dropped.
func (r *replicator) forgetState() {
	r.used, r.awaited = slots.Set{}, slots.Set{}
	r.provenance, r.datedTerm = provenance{}, 0
	r.divergence.clear()
	r.mover.forgetLabels()
	r.applier.reset()
}

func (r *replicator) deadline() time.Duration {
	switch {
	case r == nil || r.local.view == nil:
		return sim.Never
	case r.dirty || r.machine == nil:
		return r.local.at.Now
	case !r.applier.idle() || len(r.cursors) > 0:
		return min(r.machine.NextDeadline(), r.local.at.Now+moveInterval)
	}
	return r.machine.NextDeadline()
}

// advance does the work that is due. It runs in every step.
func (r *replicator) advance() {
	if r == nil || r.local.view == nil {
		return
	}
	if r.machine == nil {
		if r.local.fatal = r.start(); r.local.fatal != nil {
			return
		}
	}
	r.dirty = false
	r.applier.checkAttempt()
	for _, c := range r.cursors {
		c.advance()
	}
	r.applier.beginAttempt()
	if r.machine.HasNoLogToChoose() {
		r.follow()
	}
	r.reportCondition()
	r.repair()
	r.watchClock(r.local.at.Now, r.local.at.Wall)
	r.machine.AnswerUrgentSync(false)
	r.machine.Advance(r.local.at.Now)
	r.advanceRewrite()
	if !r.serving && r.machine.Serves() && r.applier.idle() {
		r.serving = true
		clear(r.applier.parts) // of the imports that the last primary has not finished
		r.mover.touch()
	}
	r.releaseWaiters()
	r.wakeRetries()
}

// start creates the machine. The member's view shows that the configuration has this boot.
func (r *replicator) start() error {
	node := r.local.node
	report := func(event step.LogEvent) { r.local.logEvent(&event) }
	start := replication.Start{
		Now: r.local.at.Now, Self: node.ID(), Boot: node.Boot(), Healths: node, Report: report,
		Call: r.local.duties.Call, Echoes: r.local.duties.Echoes,
		Since:       node.Boot(), // without a log, a restart loses everything
		Appointable: true,        // by Remove
	}
	if r.log != nil {
		if err := r.resume(&start); err != nil {
			return err
		}
	}
	var err error
	if r.machine, err = replication.New(r, r.local.timing, start); err != nil {
		panic("member: " + err.Error())
	}
	r.local.duties.Attach(r.machine)
	r.log.attach(r.machine)
	r.follow()
	return r.local.fatal
}

// reportCondition tells the machine whether the service keeps up and agrees with the primary, and
// hands over if the member should not be the primary.
func (r *replicator) reportCondition() {
	a, isPrimary := &r.applier, r.term != 0
	backlog := a.size + r.log.unsynced()
	queued := backlog
	if r.machine.Incomplete() {
		queued -= a.exportSize // Congested bounds the exports, of which one may exceed fullBytes
	}
	isFull := queued >= r.fullBytes && !isPrimary
	fitness := r.fitness()
	r.configureMachine()
	r.machine.Observe(replication.Observation{
		Fitness:       fitness,
		Sync:          replication.SyncLag{Overdue: isFull, Full: isFull},
		Congested:     backlog >= r.congestedBytes || r.log.awaitsFullSync(),
		TakeoverDelay: r.takeoverDelay(),
		Commands:      r.writes,
	})
	if fitness == replication.Impaired {
		_ = r.local.duties.Resign("its service has failed") // the next step tries again
	}
}

// configureMachine keeps a replica whose state differs from taking over.
func (r *replicator) configureMachine() {
	timing := &r.local.timing
	isPassive := r.divergence.differs && !r.local.acceptsDivergence
	r.machine.Configure(replication.Settings{Always: timing.Always, Backlog: timing.Backlog, Minimum: timing.Minimum, Passive: isPassive})
}

// fitness rates the member by its service. Only a primary is Impaired.
func (r *replicator) fitness() replication.Fitness {
	isPrimary := r.term != 0
	// A replica that the shard needs for its writes goes on storing them. It cannot take over meanwhile.
	needsRepair := !isPrimary && r.wantsRepair() && len(r.shard.InSync) > r.local.timing.Minimum
	switch {
	case r.stopping:
		return replication.Stopping
	case !r.applier.failing && !needsRepair:
		return replication.Fit
	case isPrimary:
		return replication.Impaired
	}
	return replication.Stalled
}

// takeoverDelay returns the number of beats for which the member lets another replica go first.
func (r *replicator) takeoverDelay() int {
	switch {
	case r.divergence.differs:
		return divergedDelay
	case r.applier.lags():
		return 1 // another replica would serve sooner
	}
	return 0
}

func (r *replicator) watchClock(now time.Duration, wall int64) {
	if r.local.duties.WatchClock(now, wall) {
		r.dirty = true
	}
}

// isLeased reports whether the member serves, and no other member of its shard has done so until
// now.
func (r *replicator) isLeased() bool {
	if !r.serving {
		return false
	}
	now, wall := r.runner.clock()
	r.watchClock(now, wall)
	return r.machine.Leased(r.local.host.Now())
}

// append adds an entry to the log. The primary has applied its records, or is about to drop their
// slots.
func (r *replicator) append(records ...record) {
	r.entry = r.appendProvenance(r.entry[:0])
	for i := range records {
		r.entry = records[i].append(r.entry)
	}
	after := r.machine.End()
	at := r.machine.Append(r.local.host.Now(), r.entry, 1)
	r.log.appendEntry(after, replication.Entry{Position: at, Data: r.entry})
	r.dirty = true
	for _, next := range records {
		if next.kind.hasSlot() {
			r.lastChange[next.slot] = at.Number
			r.onChange(next)
		}
	}
}

// appendLabels adds an entry with new labels. A read of their slots waits for it, because another
// primary would start a slot without a label empty again.
func (r *replicator) appendLabels(set slots.Set, from copies) {
	r.append(newLabelRecord(set, from))
	r.lastLabels = r.machine.End().Number
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		r.lastChange[slot] = r.lastLabels
	}
}

// isLoading reports whether a primary has yet to start some slots empty, or to commit them.
func (r *replicator) isLoading() bool {
	if r.term == 0 {
		return false
	}
	return !r.serving || r.mover.lacksSlots() || r.lastLabels > r.committed()
}

// onChange is called for each record of a slot that the member appends or applies.
func (r *replicator) onChange(next record) {
	if next.kind == dropRecord {
		r.used.Remove(next.slot)
	} else {
		r.used.Add(next.slot)
	}
	for _, c := range r.cursors {
		c.onChange(next)
	}
}

// committed returns the last entry that neither a failover nor a power loss can undo. The machine
// counts all entries as committed when a shard gets its first replica, even those that are not synced.
func (r *replicator) committed() uint64 {
	if r.log == nil {
		return r.machine.Committed()
	}
	return min(r.machine.Committed(), r.log.syncedEnd().Number)
}

func (r *replicator) await(w waiter) {
	r.addWaiter(w)
	r.dirty = true
}

func (r *replicator) awaitEnd(acknowledges bool, done func(error)) {
	r.await(waiter{until: r.machine.End().Number, acknowledges: acknowledges, done: done})
}

// isServing reports whether the member is a primary that serves. r may be nil.
func (r *replicator) isServing() bool { return r != nil && r.serving }

func (r *replicator) hasEnoughInSync() bool { return r.machine.Enough(1) }

func (r *replicator) shardID() topology.ShardID { return r.shard.ID }

func (r *replicator) newRewrite() pageSource {
	c := r.newCursor("a rewrite of the data log")
	c.isRewrite = true
	return c
}

func (r *replicator) addWaiter(w waiter) {
	i := sort.Search(len(r.waiters), func(i int) bool { return r.waiters[i].until > w.until })
	r.waiters = slices.Insert(r.waiters, i, w)
}

// releaseWaiters looks only at the waiters whose entries are committed, because it runs in every step.
func (r *replicator) releaseWaiters() {
	if len(r.waiters) == 0 {
		return
	}
	committed, enough := r.committed(), r.machine.Enough(1)
	due := sort.Search(len(r.waiters), func(i int) bool { return r.waiters[i].until > committed })
	kept := slices.DeleteFunc(r.waiters[:due], func(w waiter) bool {
		ends := enough || !w.acknowledges
		if ends {
			w.done(nil)
		}
		return ends
	})
	r.waiters = r.waiters[due-len(kept):]
	copy(r.waiters, kept)
}

// receive handles a message of the protocol. The error is a *wire.Error.
func (r *replicator) receive(envelope *wire.Envelope) error {
	if r.machine == nil || !slices.Contains(r.shard.Members, envelope.Sender) {
		return nil // one of the two has an older configuration
	}
	r.local.duties.OnReceived(envelope.Sender)
	r.isReceiving = true
	err := r.machine.Receive(r.local.at.Now, envelope.Sender, envelope.Boot, envelope.Payload)
	if _, needed := r.machine.NeedsOldCopy(); needed { // the primary has lost its log
		r.local.fatal = errNeedsOldCopy
	}
	r.isReceiving = false
	return err
}

// Send implements replication.Node.
func (r *replicator) Send(to wire.NodeID, payload []byte) {
	r.local.duties.Send(to, payload, r.term != 0)
}

// Propose implements replication.Node.
func (r *replicator) Propose(change topology.Command, done func(topology.Result, error)) error {
	return r.local.node.ProposeOwn(change, done)
}

// Keep implements replication.Node.
func (r *replicator) Keep(after replication.Position, e replication.Entry) {
	r.log.appendEntry(after, e)
}

// Apply implements replication.Node.
func (r *replicator) Apply(e replication.Entry) { r.stopIfUnreadable(r.takeEntry(e.Data)) }

// Copy implements replication.Node.
func (r *replicator) Copy() replication.Cursor { return r.newCursor("a full sync") }

// Load implements replication.Node.
func (r *replicator) Load(page replication.Page) {
	r.log.appendPage(page)
	if page.First {
		r.onFullSync()
		r.forgetState()
		r.awaited = allSlots
	}
	r.stopIfUnreadable(r.takePage(page.Data))
	r.applier.dropStale(allSlots.Subtract(r.awaited)) // they have arrived empty
	if page.Last {
		r.divergence.isRepairing = false
	}
}

// stopIfUnreadable stops the member after an error of the intake, because it would otherwise count as
// in sync without those records.
func (r *replicator) stopIfUnreadable(err error) {
	if _, isTooOld := errors.AsType[*versionError](err); isTooOld {
		r.local.fatal = err
	} else if err != nil {
		r.local.fatal = fmt.Errorf("the primary has sent a record that this member cannot read: %w", err)
	}
}

// takeRecord applies a record of an entry or a page.
func (r *replicator) takeRecord(next record) error {
	if next.isProvenance() {
		return r.takeProvenance(next)
	}
	if !next.kind.hasSlot() {
		return r.mover.takeLabels(next)
	}
	r.onChange(next)
	r.applier.add(next)
	return nil
}
