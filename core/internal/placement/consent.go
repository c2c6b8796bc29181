package placement

import (
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
)

// The objections to a change of the planner.
const (
	errDiskFailed  command.Error = "ERR the node's disk has failed, or it is being reset"
	errStarting    command.Error = "ERR the node has not loaded its data yet"
	errHasKeys     command.Error = "ERR the node has keys that the configuration does not list"
	errNotServing  command.Error = "ERR the shard's primary does not serve"
	errBelowMin    command.Error = "ERR min-in-sync or min-replicas-to-write needs the replica"
	errNeedsRepair command.Error = "ERR the node has orphaned or missing slots"
	errManualSlots command.Error = "ERR the cluster has CLUSTER PLACEMENT SLOTS manual, which the raft leader's release does not know"
	errNoMemory    command.Error = "ERR the keys of the slots would probably exceed the node's memory limit"
)

// Objection returns why this node objects to a change of the planner, or nil. A guarded batch
// without a change asks only whether the node's disk works. A primary that consents to a Promote
// begins that handover.
func (m *Manager) Objection(change topology.Command) error {
	batch, _ := change.(topology.Batch)
	// The planner guards one change at most. A longer batch is a client's transaction.
	if !batch.Guarded() || len(batch.Commands) > 2 {
		return nil
	}
	failed := m.store.Status.LogFailed || m.cluster.MayReset() != nil
	var leaver topology.NodeID
	switch c := batch.Commands[len(batch.Commands)-1].(type) {
	case topology.Promote:
		return m.handOverTo(c)
	case topology.AddMember:
		failed = failed && c.Node == m.cluster.ID()
		leaver = c.Node
	case topology.Detach:
		leaver = c.Node
		failed = false
	case topology.Forget:
		leaver = c.Node
		failed = false
	case topology.BeginMigration:
		if !m.store.Copies.Orphans().Empty() || !m.store.Copies.Missing().Empty() {
			return errNeedsRepair
		}
		if m.cluster.State().ManualSlots() && m.layout().Evens(&c) {
			return errManualSlots
		}
		if m.lacksMemoryFor(&c) {
			m.lackedMemoryIn = m.cluster.State()
			return errNoMemory
		}
	}
	if failed {
		return errDiskFailed
	}
	return m.objectionTo(leaver)
}

// cacheMargin divides a cache's limit into the part that it keeps free for the error of the estimate. A
// store needs none, because it can abort the migration without a loss.
const cacheMargin = 20

// lacksMemoryFor reports whether this node is the target of a migration, and would then exceed its
// limit. The attempt would make it refuse its own clients' writes, or evict their keys. A cache accepts
// that if the operator has allowed it. The node does not know the
// source's keys, so it assumes that their slots are as large as its own.
func (m *Manager) lacksMemoryFor(move *topology.BeginMigration) bool {
	state, memory := m.cluster.State(), m.options.Memory
	own, _ := state.ShardOf(m.cluster.ID())
	if own.ID != move.Target || memory.Limit == 0 {
		return false
	}
	usable := memory.Limit
	if isCache := memory.Evictable() > 0; isCache {
		if state.EvictsForSlots() {
			return false
		}
		usable -= memory.Limit / cacheMargin
	}
	return memory.Used()+m.usualSlotBytes(state.SlotsOf(own.ID))*int64(move.Slots.Len()) > usable
}

// usualSlotBytes returns the mean size of some slots. It leaves out the largest 64th, because a few
// large keys or popular hash tags say nothing about other slots.
func (m *Manager) usualSlotBytes(set slots.Set) int64 {
	var sizes []int64
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		sizes = append(sizes, m.space.SlotBytes(slot))
	}
	slices.Sort(sizes)
	usual := sizes[:len(sizes)*63/64]
	var sum int64
	for _, size := range usual {
		sum += size
	}
	return sum / int64(max(len(usual), 1))
}

// objectionTo checks that no data depend on a node that is to leave its shard, if any.
func (m *Manager) objectionTo(leaver topology.NodeID) error {
	state, status := m.cluster.State(), &m.store.Status
	own, _ := state.ShardOf(m.cluster.ID())
	switch {
	case status.Loading:
		return errStarting
	case !state.HasCopies(own.ID):
		if !m.space.Occupied().Empty() {
			return errHasKeys
		}
	case own.Primary != m.cluster.ID() || !slices.Contains(own.Members, leaver):
	// A primary that has restarted may be waiting for that very node's log.
	case status.LacksKeys() || status.LeaseLost || !m.cluster.BootRegistered():
		return errNotServing
	case slices.Contains(own.InSync, leaver) &&
		int64(len(own.InSync)) <= max(m.settings.MinInSync, m.settings.MinReplicas+1):
		return errBelowMin
	}
	return nil
}
