package engine

import (
	"errors"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// A mover keeps the service's state where the configuration says that it belongs. A move is an
// atomic migration in the configuration, which the source drives:
//
//	source (move_source.go)                            target (move_target.go)
//	commits BeginMigration
//	probes ──────────────────────────────────────────► Drop, and saves the labels
//	closes the slots, waits for their requests ◄────── reports that it is ready
//	Export ───────────── chunks, in a window ────────► Import, and then Sync
//	commits CommitMigration ◄───────────────────────── reports that it has imported
//	Drop, and then Sync                                opens the slots
//
// Only the commit changes the owner, and raft refuses it if either end has restarted or the
// migration has been ended. Until the source has proposed it, it may therefore open the slots again
// at any time. Afterwards it keeps them closed until its configuration no longer has the migration.
// The target need not wait for the source's lease for that reason.
//
// The target's first Drop needs no Sync of its own, because the commit follows the Sync after Import.
//
// Neither end records the progress of a move. After a crash, each compares its labels with the
// configuration, drops what its moves have left, and serves the copies that are listed.
type mover struct {
	*taskRunner
	gate *gate
	// shard is nil without Options.Replicas.
	shard replicatedShard
	// plan returns to which member this one should give slots next, and how many. The avoided ones get none.
	plan func(avoided []topology.NodeID) (target topology.Node, count int)
	// balances is set if the member follows that plan without a call of Leave.
	balances bool

	labels labels
	// mustSave is set if the file lacks a label. maySave is set if it has labels of dropped slots,
	// which only cause another Drop after a restart.
	mustSave, maySave bool
	holdings          holdings
	// hasSetWhole is set once setWhole has appended a record in this term.
	hasSetWhole bool

	// dropping and emptying are the two kinds of work that no move waits for.
	dropping, emptying chore
	// missing are the slots that had yet to start empty at the last advance.
	missing slots.Set
	// endingLoad is set while the removal of loadSetting is pending.
	endingLoad bool

	// outgoing is the move of which the member is the source, or nil.
	outgoing *outgoing
	// pace is kept from one move to the next, because most moves have few chunks.
	pace     pace
	incoming []*incoming
	// ending is set while the end of an abandoned migration is pending.
	ending bool
	// unpaced counts the bytes that appendFromTask has not waited for.
	unpaced int
	giving  giving

	// The mover advances when dirty is set, when view or lease is outdated, and at nextAt.
	dirty  bool
	view   *View
	lease  *lease
	nextAt time.Duration
}

// holdings compare the labels with a configuration.
type holdings struct {
	// state is that configuration. It is nil if the labels have changed since.
	state           *topology.State
	shard           topology.Shard
	homes, incoming copies
	// owned are the member's slots, and current those of them whose copy the service has.
	owned, current slots.Set
	// stale are the slots of which the service has a copy that the configuration does not list.
	stale slots.Set
}

// moveInterval is the time between two looks at the timeouts of moves and tasks.
const moveInterval = 100 * time.Millisecond

var errNoCluster = errors.New("the member is no longer in the cluster")

func newMover(runner *taskRunner, balances bool) (*mover, error) {
	m := &mover{taskRunner: runner, gate: newGate(runner.clock, runner.executor.wake), balances: balances}
	m.plan = m.surplus
	m.giving.batch = firstBatch
	var err error
	if m.labels, err = readLabels(m.local.host.Disk()); err != nil {
		return nil, err
	}
	if m.service.InMemory {
		m.label(m.labels.copies.slots(), nil)
	}
	return m, nil
}

// touch makes the mover advance in this step.
func (m *mover) touch() { m.dirty = true }

// deadline returns when advance must run next. The mover acts only on a view. That is no older than
// any configuration that an earlier boot has acted on, because it has this boot.
func (m *mover) deadline() time.Duration {
	switch {
	case m == nil || m.local.view == nil || m.local.view.state != m.local.node.State():
		return sim.Never
	case m.dirty || m.view != m.local.view || m.lease != m.local.leasing.current:
		return m.now()
	}
	return m.nextAt
}

// advance does the work that is due. The error is that of the disk.
func (m *mover) advance() error {
	if m == nil || m.now() < m.deadline() {
		return nil
	}
	m.dirty, m.view, m.lease = false, m.local.view, m.local.leasing.current
	m.nextAt = m.now() + balanceInterval
	m.collectTasks()
	if !isFormed(m.view.state) {
		m.abandon(errNoCluster, false)
		return nil
	}
	if !m.isActive() {
		m.gate.publish(&rules{view: m.view})
		return nil
	}
	m.watchRuns(&m.dropping)
	m.watchRuns(&m.emptying)
	m.compareLabels()
	m.setWhole(m.labels.served.Union(m.holdings.current), m.labels.imported.Subtract(m.holdings.current))
	if err := m.saveLabels(); err != nil {
		return err
	}
	m.publishRules() // what follows relies on the slots that it closes
	m.advanceIncoming()
	m.advanceOutgoing()
	m.endAbandonedMigration()
	m.beginMove()
	m.dropStale()
	m.startEmpty()
	m.endFirstLoad()
	m.publishRules()
	if len(m.tasks)+len(m.incoming)+len(m.giving.handovers) > 0 || m.outgoing != nil || m.servable() != m.holdings.owned {
		m.nextAt = m.now() + moveInterval
	}
	return nil
}

// saveLabels saves the labels if that is due. Replicated labels are part of the state, and need no file.
func (m *mover) saveLabels() error {
	idle := len(m.tasks) == 0 && m.outgoing == nil
	if isDue := m.mustSave || m.maySave && idle; !isDue || m.shard != nil {
		return nil
	}
	m.mustSave, m.maySave = false, false
	return m.labels.save(m.local.host.Disk())
}

// compareLabels brings the holdings up to date.
func (m *mover) compareLabels() {
	h, state := &m.holdings, m.view.state
	if h.state == state {
		return
	}
	h.state = state
	h.shard, _ = state.ShardOf(m.local.node.ID())
	h.homes, h.incoming = copiesOf(state, h.shard.ID)
	h.owned = state.SlotsOf(h.shard.ID)
	if m.labels.cluster != state.Cluster {
		// The member has founded the cluster, or has not had State before. What the service has in
		// its slots is their state, unless it starts with none and loads them.
		m.labels = labels{cluster: state.Cluster, copies: copies{}}
		if loads := m.service.InMemory && m.service.StartEmpty != nil; !loads && !isInFirstLoad(state) {
			m.labels.copies.replace(h.owned, h.homes)
		}
		m.mustSave = true
	}
	own := m.labels.copies
	h.current = own.shared(h.homes)
	h.stale = own.slots().Subtract(h.current).Subtract(own.shared(h.incoming))
	m.keepTakenSlots()
	m.beginTransit(h.owned.Subtract(h.current))
	if m.outgoing == nil {
		m.endTransit(h.current)
	} else {
		m.endTransit(h.current.Subtract(m.outgoing.slots))
	}
}

// keepTakenSlots leaves the service its data in the slots that another member has taken without a
// move, unless the service has chosen to lose it. Without a label, the data is dropped only if the
// slot returns.
func (m *mover) keepTakenSlots() {
	h := &m.holdings
	taken := h.stale.Subtract(m.labels.transit).Subtract(h.owned)
	if taken.Empty() || m.service.StartEmpty != nil || m.shard != nil {
		return
	}
	m.labels.copies.replace(taken, nil)
	h.stale, m.mustSave = h.stale.Subtract(taken), true
	m.local.logger.Warn("another member has taken slots without their state, which stays here until they return", "slots", taken.String())
}

func (m *mover) beginTransit(set slots.Set) {
	if !set.Subtract(m.labels.transit).Empty() {
		m.labels.transit, m.mustSave = m.labels.transit.Union(set), true
	}
}

func (m *mover) endTransit(set slots.Set) {
	if set.Overlaps(m.labels.transit) {
		m.labels.transit, m.maySave = m.labels.transit.Subtract(set), true
	}
}

// recordClaim saves that the member is about to get slots without their state.
func (m *mover) recordClaim(set slots.Set) error {
	if m == nil || m.labels.cluster.IsZero() {
		return nil
	}
	m.beginTransit(set)
	return m.labels.save(m.local.host.Disk())
}

// checkLabels returns an error if a starting member owns slots that its labels know nothing of. The
// service may have their only copy, which starting them empty would delete.
func (m *mover) checkLabels(state *topology.State) error {
	if m == nil || m.service.StartEmpty != nil || m.service.InMemory || m.labels.cluster != state.Cluster {
		return nil
	}
	unknown := m.local.owned().Subtract(m.imported(state)).Subtract(m.labels.transit)
	if unknown.Empty() {
		return nil
	}
	return fmt.Errorf("the directory has no record of how this member got the slots %v, as after a restore from a backup "+
		"or a run of release 0.5.0: to serve the data that the service has in its slots, delete the file %s", unknown, labelsFile)
}

// label records which copies of some slots the service has from now on, or with nil that it has none.
func (m *mover) label(set slots.Set, from copies) {
	if m.shard != nil {
		m.shard.appendLabels(set, from)
	}
	m.labels.copies.replace(set, from)
	m.holdings.state = nil
	m.maySave = true
	m.mustSave = m.mustSave || from != nil
}

// imported returns the member's slots in a configuration whose copies the service has.
func (m *mover) imported(state *topology.State) (set slots.Set) {
	if m == nil || m.labels.cluster != state.Cluster {
		return set
	}
	shard, _ := state.ShardOf(m.local.node.ID())
	homes, _ := copiesOf(state, shard.ID)
	return m.labels.copies.shared(homes)
}

// servable returns the slots that the member may serve or move: it has their state, and no earlier
// owner holds them.
func (m *mover) servable() slots.Set { return m.holdings.current.Subtract(m.lease.gaining(m.now())) }

func (m *mover) publishRules() {
	next := rules{view: m.view, lease: m.lease, gaining: m.lease.gaining(m.now()), leaseObstacle: m.local.leaseObstacle()}
	if o := m.outgoing; o != nil && o.phase >= draining {
		next.moving = o.slots.Intersect(m.holdings.owned)
	}
	next.open = m.holdings.current.Subtract(next.gaining).Subtract(next.moving)
	for _, in := range m.incoming {
		// The source may already name this member as the owner.
		if in.phase == imported {
			next.moving = next.moving.Union(in.slots.Subtract(m.holdings.owned))
		}
	}
	m.gate.publish(&next)
}

// abandon closes all slots, and ends all moves and tasks.
func (m *mover) abandon(cause error, stopped bool) {
	m.gate.publish(&rules{view: m.gate.rules.Load().view, stopped: stopped})
	for _, t := range m.tasks {
		t.cancel(cause)
	}
	m.outgoing, m.incoming = nil, nil
	for len(m.giving.handovers) > 0 {
		m.finishHandover(m.giving.handovers[0], outcome(nil, cause))
	}
}
