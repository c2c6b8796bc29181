package store

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/ownership"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

// copies owns the result of comparing the slots' labels with the configuration. Package ownership
// has the rules.
type copies struct {
	// unusable are the slots whose keys here are not the copy that the configuration lists.
	unusable slots.Set
	// orphans are the slots whose keys are kept only because `recover` may have lost their owner.
	orphans slots.Set
	// compared is the input of the last comparison.
	compared comparison
	// logged is what logRecovery has logged last.
	logged []step.LogField
	// flushedAt is the data log position of the last deletion of stale keys.
	flushedAt uint64
	// record names the data log and the cluster to which its keys belong.
	record shard.Ownership
	// recordAt is the position of the last such record in the log.
	recordAt uint64
	// recordDeferred is set while a suspended script delays writeOwnership.
	recordDeferred bool
}

// comparison is what the result of Reconcile depends on, besides the keys of orphans.
type comparison struct {
	state  *topology.State
	labels keyspace.Labels
	acts   bool
}

// UnusableSlots returns the slots in which the node must neither serve, send nor receive keys.
// Unless the node is starting or a script is suspended, there are such slots only after `recover`.
func (s *Store) UnusableSlots() *slots.Set { return &s.copies.unusable }

// Missing returns the slots that the configuration gives this primary, although it lacks their
// keys.
func (s *Store) Missing() slots.Set {
	if !s.copies.compared.acts {
		return slots.Set{}
	}
	return s.copies.unusable
}

// Orphans returns the slots whose keys are hidden and kept until an operator adopts or drops them.
func (s *Store) Orphans() slots.Set { return s.copies.orphans.Intersect(s.space.Occupied()) }

// mayReconcile reports whether the node may act on its configuration. A primary that serves in its
// current boot has a configuration at least as new as any under which its keys were written.
func (s *Store) mayReconcile(own *topology.Shard) bool {
	return s.cluster.BootRegistered() && own.Primary == s.cluster.ID() && s.Status.Primary && !s.Status.LacksKeys() && !s.held
}

// Reconcile compares the labels with the configuration if either has changed. A primary that serves
// also deletes stale keys and writes new labels.
func (s *Store) Reconcile() {
	state, c := s.cluster.State(), &s.copies
	own, _ := state.ShardOf(s.cluster.ID())
	acts := s.mayReconcile(&own)
	if s.Status.Loading || c.compared.state == state && c.compared.acts == acts && c.compared.labels.Same(s.space.Labels()) &&
		(c.orphans.Empty() || c.orphans == s.Orphans()) {
		return
	}
	plan, foreign := s.plan(&own)
	if acts {
		s.carryOut(&plan)
	}
	if acts || !foreign && (s.space.Len() == 0 || s.Status.Replica() && s.cluster.BootRegistered()) {
		s.advanceRecord(&own)
	}
	c.compared, c.unusable = comparison{state, s.space.Labels(), acts}, plan.Missing
	if !acts {
		c.unusable = plan.Missing.Union(plan.Pending)
	}
	c.orphans = plan.Orphans
	s.hide(&plan, own.Primary == s.cluster.ID())
	s.logRecovery(&plan, acts)
	s.host.CopiesChanged()
}

// plan returns what a primary would have to do, and whether the keys are from outside the cluster.
func (s *Store) plan(own *topology.Shard) (plan ownership.Plan, foreign bool) {
	state, labels := s.cluster.State(), s.space.Labels()
	if foreign = labels.Cluster() != state.Cluster; labels.IsZero() {
		foreign = s.copies.record.Cluster != state.Cluster && s.space.Len() > 0
	}
	plan = ownership.Reconcile(state, &ownership.Holdings{Shard: own.ID, Labels: labels, Occupied: s.space.Occupied(), Foreign: foreign})
	if !state.Labeled() {
		stale := ownership.StaleByRecord(&s.copies.record, state, own)
		plan.Flush, plan.Pending = plan.Flush.Union(stale.Intersect(s.space.Occupied())), plan.Pending.Union(stale)
	}
	return plan, foreign
}

// carryOut applies a plan. The deletions come first, so that no stale key ever has a new label.
func (s *Store) carryOut(plan *ownership.Plan) {
	var flush keyspace.Mutation // allocated once, because clients wait for this at a handover
	for slot, ok := plan.Flush.Next(0); ok; slot, ok = plan.Flush.Next(slot + 1) {
		flush = keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: slot}
		s.host.Apply(&flush)
		s.copies.flushedAt = s.log.Last()
	}
	if !plan.Labels.Empty() {
		labels := plan.Labels.Mutation()
		s.host.Apply(&labels)
	}
}

// hide hides the staged keys and the orphans from clients.
func (s *Store) hide(plan *ownership.Plan, primary bool) {
	hidden := plan.Orphans
	for r, label := range s.space.Labels().In(slots.Range{Last: slots.Count - 1}) {
		if label.State == keyspace.Staged {
			hidden.AddRange(r)
		}
	}
	if primary { // it may not have written those labels
		hidden = hidden.Union(plan.Staged)
	}
	s.space.Hide(hidden)
}

// logRecovery logs the slots that need an operator, whenever they change.
func (s *Store) logRecovery(plan *ownership.Plan, acts bool) {
	if !acts {
		return
	}
	var details []step.LogField
	if !plan.Orphans.Empty() || !plan.Missing.Empty() {
		details = []step.LogField{
			{Name: "orphaned_slots", Value: plan.Orphans.String()}, {Name: "orphaned_keys", Value: strconv.Itoa(s.OrphanedKeys())},
			{Name: "missing_slots", Value: plan.Missing.String()},
		}
	}
	if details != nil && !slices.Equal(details, s.copies.logged) {
		s.at.Log(step.LogEvent{Event: step.SlotsNeedOperator, Details: details})
	}
	s.copies.logged = details
}

// OrphanedKeys returns the number of keys in Orphans.
func (s *Store) OrphanedKeys() (keys int) {
	orphans := &s.copies.orphans
	for slot, ok := orphans.Next(0); ok; slot, ok = orphans.Next(slot + 1) {
		keys += s.space.Count(slot)
	}
	return keys
}

// dropLabels is called when a full sync has deleted all keys. Those that follow are this cluster's.
func (s *Store) dropLabels() {
	if !s.space.Labels().IsZero() {
		none := keyspace.Labels{}.Restore()
		s.applyReplicated(&none)
	}
	own, _ := s.cluster.State().ShardOf(s.cluster.ID())
	s.advanceRecord(&own)
}

// advanceRecord moves the ownership record to the current configuration.
func (s *Store) advanceRecord(own *topology.Shard) {
	var changed bool
	if s.copies.record, changed = ownership.NextRecord(&s.copies.record, s.cluster.State(), own.ID); changed {
		s.writeOwnership()
	}
}

// writeOwnership appends the ownership record to the data log. While a script is suspended, the
// write is deferred until the script ends.
func (s *Store) writeOwnership() {
	if s.copies.recordDeferred = s.held; !s.held && s.log.IsOpen() {
		s.copies.recordAt = s.log.Add(shard.KindOwnership, 0, s.copies.record.Append)
	}
}

// ReadyForLabels returns why labels cannot be enabled yet, or nil. A crash must not bring back keys
// that were deleted without a tombstone, because they would have the epoch of the first copy.
func (s *Store) ReadyForLabels() error {
	if s.Status.Replica() {
		return nil
	}
	if s.Reconcile(); !s.copies.compared.acts {
		return command.Error("is starting or running a script")
	}
	logged := s.Positions()
	if s.copies.flushedAt = min(s.copies.flushedAt, logged.Newest); logged.Durable < s.copies.flushedAt {
		s.marks.Hit(marks.VacancyAwaited)
		s.Securer.Secure()
		return command.Error("has deleted stale keys, and waits for its disk or its replicas")
	}
	return nil
}

// checkOwnership checks that no dropped copy has keys, and that a primary has nothing to reconcile.
func (s *Store) checkOwnership() error {
	if s.Status.Loading {
		return nil
	}
	occupied := s.space.Occupied()
	for r, label := range s.space.Labels().In(slots.Range{Last: slots.Count - 1}) {
		if slot, ok := occupied.Next(r.First); ok && slot <= r.Last && label.State == keyspace.Dropped {
			return fmt.Errorf("core: slot %d has keys, but its label is %v", slot, label)
		}
	}
	own, _ := s.cluster.State().ShardOf(s.cluster.ID())
	if !s.mayReconcile(&own) || s.copies.compared.state == nil {
		return nil
	}
	switch plan, _ := s.plan(&own); {
	case !plan.Flush.Empty():
		return fmt.Errorf("core: there are stale keys of slots %v", plan.Flush)
	case s.copies.orphans != s.Orphans(): // they were just deleted, and Reconcile has yet to run
	case !plan.Labels.Empty():
		return fmt.Errorf("core: the labels are outdated: %v", plan.Labels.Mutation())
	case plan.Missing != s.copies.unusable:
		return fmt.Errorf("core: slots %v are cached as unusable, but %v are", s.copies.unusable, plan.Missing)
	case !plan.Missing.Empty() && s.cluster.State().Generation == 1:
		return fmt.Errorf("core: the copies of slots %v are missing", plan.Missing)
	}
	return nil
}
