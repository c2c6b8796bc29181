package migration

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Invariants of slot labels:
//
//   - A slot with keys has a label that is not dropped, at every point of the log.
//   - Along one log a slot's epoch never falls, and a dropped epoch never returns. Only a copy that
//     an operator assigns after `recover` is exempt. A replica that changes shards and takes over
//     before its full sync begins another log, so it may open a copy with a lower epoch.
//   - No node drops or replaces a copy that the newest committed configuration lists, and none
//     deletes keys by the configuration of a later generation than their label's.
//   - No key outlives its copy: none is left in a slot whose label gets another epoch. The keys
//     of a dump that names no origin belong to no copy yet. They become the home copy of the node's
//     own slots and of unassigned ones when it begins to serve.
//   - A replica hides the keys whose label is staged from the commands that name no key, such as
//     SCAN.
//
// They need no model of the clients, and fail at the faulty step rather than at a later read.
// The check "replica data" compares a replica's labels with its primary's.

// labelCheck checks the labels of one boot.
type labelCheck struct {
	*monitor.Monitor
	// labels are the node's labels after its last step.
	labels keyspace.Labels
	// offset is the length of its ledger at that time.
	offset int
	// continuous is set if the next step continues the log that gave those labels.
	continuous bool
	// inherited is set while the labels are those of a dump from the node's previous shard, whose
	// log the node does not continue.
	inherited bool
	// shard is the shard whose log gave the labels, or zero if that is unknown.
	shard topology.ShardID
}

func watchLabels(m *monitor.Monitor) {
	b := &labelCheck{Monitor: m}
	m.Loaded.Call(func() {
		b.inherited = m.Dump != nil && m.Dump.Shard != m.NewestShard().ID
		if m.Dump != nil {
			b.shard = m.Dump.Shard
		}
	})
	m.LogLoaded.Call(func() { b.shard = m.Disk.Log.Written.Shard })
	m.Applies.Subscribe(func(mutation *facts.Mutation) {
		if mutation.Ordinal == 0 && mutation.Kind == keyspace.FlushSlot {
			m.Violates("labels", b.checkFlushed(mutation.Slot))
		}
	})
	m.StepEnds.Subscribe(func(*facts.Step) {
		m.Violates("labels", b.checkLabels())
		b.checkHidden()
		b.offset = m.Ledger.Len()
	})
}

// checkLabels checks a node after its step.
func (b *labelCheck) checkLabels() error {
	labels, repl := b.Space().Labels(), b.Replication()
	before, continuous := b.labels, b.continuous
	b.labels = labels
	b.continuous = !b.Loading() && (repl == nil || !repl.Incomplete())
	fromOtherShard := b.shard != topology.ShardID{} && b.shard != b.Shard().ID
	relabeled := continuous && !labels.Same(before)
	if relabeled || b.Hit(marks.FullSyncErased) {
		b.shard = b.Shard().ID
	}
	if labels.Same(before) || b.Loading() {
		return nil
	}
	if continuous && b.inherited {
		continuous = false
		b.inherited = false
	}
	if slot, found := firstLabeled(labels, keyspace.Dropped, b.Space().Occupied()); found {
		return fmt.Errorf("%s has keys in slot %d, whose label is %v", b.Name, slot, labels.At(slot))
	}
	state := b.Newest()
	sameCluster := labels.Cluster() == state.Cluster && (before.IsZero() || before.Cluster() == state.Cluster)
	if !continuous || b.IsReplica() || !sameCluster { // a replica may have had a full sync
		return nil
	}
	if err := b.checkRelabeled(before, labels, state, fromOtherShard); err != nil {
		return fmt.Errorf("%s %w", b.Name, err)
	}
	return nil
}

// checkHidden checks a replica after each step, so that no client has to ask in time.
func (b *labelCheck) checkHidden() {
	if len(b.State().Migrations()) == 0 || !b.IsReplica() {
		return
	}
	if b.Replication().Incomplete() || b.Loading() || b.ScriptSuspended() {
		return // it answers no such command
	}
	shown := b.Space().Occupied().Subtract(b.Space().Hidden())
	if slot, found := firstLabeled(b.labels, keyspace.Staged, shown); found {
		b.Failf("staged keys", "shows its keys in slot %d, whose label is %v", slot, b.labels.At(slot))
	}
}

// firstLabeled returns the first slot of a set whose label has a state.
func firstLabeled(labels keyspace.Labels, state keyspace.LabelState, among slots.Set) (slots.Slot, bool) {
	for r, label := range labels.In(facts.AllSlots) {
		if label.State != state {
			continue
		}
		if slot, ok := among.Next(r.First); ok && slot <= r.Last {
			return slot, true
		}
	}
	return 0, false
}

// checkFlushed checks a FlushSlot that no command has caused, before it is applied.
func (b *labelCheck) checkFlushed(slot slots.Slot) error {
	label, state := b.Space().Labels().At(slot), b.State()
	switch {
	case b.Space().Count(slot) == 0:
	case label.State == keyspace.Dropped:
		return fmt.Errorf("%s has dropped slot %d before its keys, so a crash could separate the two",
			b.Name, slot)
	case label.Recoveries+1 < state.Generation && b.Replication() == nil:
		return fmt.Errorf("%s deletes the keys of slot %d, which is %v, under a configuration of generation %d",
			b.Name, slot, label, state.Generation)
	}
	return nil
}

// checkRelabeled checks the label changes of one step of a primary. fromOtherShard is set if the
// labels before the step were those of the node's previous shard.
func (b *labelCheck) checkRelabeled(before, after keyspace.Labels, newest *topology.State, fromOtherShard bool) error {
	own, member := newest.ShardOf(b.ID())
	for changed, now := range after.In(facts.AllSlots) {
		for r, was := range before.In(changed) {
			ended := was.State != keyspace.Dropped && (now.State == keyspace.Dropped || now.Epoch != was.Epoch)
			opensOwnCopy := fromOtherShard && now.State != keyspace.Dropped
			epochFell := now.Epoch.Before(was.Epoch) && !opensOwnCopy
			droppedReturned := now.Epoch == was.Epoch && was.State == keyspace.Dropped
			switch {
			case now == was || now.Recoveries > was.Recoveries:
			case now.Recoveries < was.Recoveries || epochFell || droppedReturned:
				return fmt.Errorf("has relabeled slots %v from %v to %v", r, was, now)
			case ended && member && lists(newest, r, topology.SlotCopy{Shard: own.ID, Epoch: was.Epoch}):
				return fmt.Errorf("has relabeled slots %v from %v to %v, although version %d lists that copy",
					r, was, now, newest.Version)
			// a node that joins may bring keys from its own cluster
			case now.Epoch != was.Epoch &&
				(was != keyspace.Label{} || (!b.Run.Members[b.Index].Empty && !b.Run.Leaving[b.Index])):
				if key, found := b.survivor(r); found {
					return fmt.Errorf("has relabeled slots %v from %v to %v, and kept key %q", r, was, now, key)
				}
			}
		}
	}
	return nil
}

// survivor returns a key in a range of slots that the node has had throughout its last step.
func (b *labelCheck) survivor(r slots.Range) (key string, found bool) {
	occupied := b.Space().Occupied()
	if slot, ok := occupied.Next(r.First); !ok || slot > r.Last {
		return "", false
	}
	held := b.Ledger.At(b.offset).Clone()
	keys := slices.Sorted(maps.Keys(held))
	for _, mutation := range b.Ledger.Mutations(b.offset, b.Ledger.Len()) {
		held.Apply(mutation)
		keys = slices.DeleteFunc(keys, func(key string) bool { return held[key] == nil })
	}
	for _, key := range keys {
		if slot := slots.Of([]byte(key)); r.First <= slot && slot <= r.Last {
			return key, true
		}
	}
	return "", false
}

// lists reports whether a configuration lists a copy for any slot of a range.
func lists(state *topology.State, r slots.Range, c topology.SlotCopy) bool {
	for placed, p := range state.Placements() {
		if placed.First <= r.Last && r.First <= placed.Last && (p.Home == c || p.Incoming == c) {
			return true
		}
	}
	return false
}
