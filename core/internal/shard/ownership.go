package shard

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/fragments"
	"github.com/ember-cluster/ember/core/internal/ownership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// Copies compares the slots' labels with the configuration, and owns the result. Package ownership
// has the rules.
type Copies struct {
	// unusable are the slots whose keys here are not the copy that the configuration lists.
	unusable slots.Set
	// orphans are the slots whose keys are kept only because `recover` may have lost their owner.
	orphans slots.Set
	// compared is the input of the last comparison.
	compared comparison
	// served is set once this boot has carried out a plan.
	served bool
	// logged is what logRecovery has logged last.
	logged []step.LogField
	// record names the data log and the cluster to which its keys belong.
	record datalog.Ownership
	// recordAt is the position of the last such record in the log.
	recordAt uint64
	// recordDeferred is set while a suspended script delays writeRecord.
	recordDeferred bool
	// awaitsSave is set while a plan waits until the keys that it deletes are saved. They are
	// hidden meanwhile, and can only expire.
	awaitsSave bool
	// waitingSince is the node's change count when that wait began.
	waitingSince uint64

	*member
	host     Host
	log      *datalog.Log
	space    *keyspace.Space
	discards *DiscardGuard
	counters *env.Counters
}

// comparison is what the result of Reconcile depends on, besides the keys of orphans.
type comparison struct {
	state  *topology.State
	labels keyspace.Labels
	acts   bool
}

// Unusable returns the slots in which the node must neither serve, send nor receive keys.
// Unless the node is starting or a script is suspended, there are such slots only after `recover`.
func (c *Copies) Unusable() *slots.Set { return &c.unusable }

// Missing returns the slots that the configuration gives this primary, although it lacks their
// keys. It leaves out an import that an orphan blocks, which Orphans reports instead.
func (c *Copies) Missing() slots.Set {
	if !c.compared.acts || c.unusable.Empty() {
		return slots.Set{}
	}
	own, _ := c.compared.state.ShardOf(c.cluster.ID())
	orphansOfOthers := c.orphans.Subtract(c.compared.state.SlotsOf(own.ID))
	return c.unusable.Subtract(orphansOfOthers)
}

// Orphans returns the slots whose keys are hidden and kept until an operator adopts or drops them.
func (c *Copies) Orphans() slots.Set { return c.orphans.Intersect(c.space.Occupied()) }

// mayReconcile reports whether the node may act on its configuration. A primary that serves in its
// current boot has a configuration at least as new as any under which its keys were written.
func (c *Copies) mayReconcile(own *topology.Shard) bool {
	isPrimary := c.cluster.BootRegistered() && own.Primary == c.cluster.ID() && c.Status.Primary
	return isPrimary && !c.Status.LacksKeys() && !c.held
}

// Reconcile compares the labels with the configuration if either has changed. A primary that serves
// also deletes stale keys and writes new labels.
func (c *Copies) Reconcile() {
	state := c.cluster.State()
	own, _ := state.ShardOf(c.cluster.ID())
	c.awaitsSave = c.awaitsSave && own.Primary == c.cluster.ID()
	acts := c.mayReconcile(&own) && (!c.awaitsSave || c.allowsDeletion())
	sameInput := c.compared.state == state && c.compared.acts == acts && c.compared.labels.Same(c.space.Labels())
	sameOrphans := c.orphans.Empty() || c.orphans == c.Orphans()
	if c.Status.Loading || (sameInput && sameOrphans) {
		return
	}
	plan, foreign := c.plan(&own)
	if acts && !c.awaitsSave && c.deletesLastCopy(&plan, &own) {
		c.awaitsSave = true
		c.waitingSince = c.counters.Changes
		acts = c.allowsDeletion()
	}
	if acts && (!c.served || foreign || c.awaitsSave) {
		c.served = true
		c.awaitsSave = false
		c.logStaleKeys(&plan)
	}
	if acts {
		c.carryOut(&plan)
		fragments.New(fragments.FullSync, c.space, c.host.Apply).DeleteAll()
	}
	// The record advances once no stale key depends on it. A replica's primary deletes them there.
	followsPrimary := c.Status.Replica() && c.cluster.BootRegistered()
	if acts || (!foreign && (c.space.Len() == 0 || followsPrimary)) {
		c.advanceRecord(&own)
	}
	c.compared = comparison{state, c.space.Labels(), acts}
	c.unusable = plan.Missing
	if !acts {
		c.unusable = plan.Missing.Union(plan.Pending)
	}
	c.orphans = plan.Orphans
	c.hide(&plan, own.Primary == c.cluster.ID())
	c.logRecovery(&plan, acts)
	c.host.CopiesChanged()
}

// deletesLastCopy reports whether a plan takes the keys of a shard that has no slots, although no
// migration has moved them. The node was then forgotten and has joined again, or an operator has
// given its slots away while it was down.
func (c *Copies) deletesLastCopy(plan *ownership.Plan, own *topology.Shard) bool {
	if plan.Flush.Empty() || c.cluster.State().HasCopies(own.ID) {
		return false
	}
	before := c.compared.state
	if before == nil {
		return true
	}
	for slot, ok := plan.Flush.Next(0); ok; slot, ok = plan.Flush.Next(slot + 1) {
		if before.Placement(slot).Incoming.Shard.IsZero() {
			return true
		}
	}
	return false
}

func (c *Copies) allowsDeletion() bool {
	return c.discards.allows("their slots belong to other shards", c.waitingSince)
}

// plan returns what a primary would have to do, and whether the keys are from outside the cluster.
func (c *Copies) plan(own *topology.Shard) (plan ownership.Plan, foreign bool) {
	state, labels := c.cluster.State(), c.space.Labels()
	foreign = labels.Cluster() != state.Cluster
	if labels.IsZero() {
		foreign = c.record.Cluster != state.Cluster && c.space.Len() > 0
	}
	plan = ownership.Reconcile(state, &ownership.Holdings{
		Shard: own.ID, Labels: labels, Occupied: c.space.Occupied(), Foreign: foreign,
	})
	if stale := ownership.StaleByRecord(&c.record, state, own); !stale.Empty() {
		plan.Flush = plan.Flush.Union(stale.Intersect(c.space.Occupied()))
		plan.Pending = plan.Pending.Union(stale)
	}
	return plan, foreign
}

// carryOut applies a plan. The deletions come first, so that no stale key ever has a new label.
func (c *Copies) carryOut(plan *ownership.Plan) {
	var flush keyspace.Mutation // allocated once, because clients wait for this at a handover
	for slot, ok := plan.Flush.Next(0); ok; slot, ok = plan.Flush.Next(slot + 1) {
		flush = keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: slot}
		c.host.Apply(&flush)
	}
	if !plan.Labels.Empty() {
		labels := plan.Labels.Mutation()
		c.host.Apply(&labels)
	}
}

// logStaleKeys logs what a plan deletes, for the plans whose keys an operator may have brought here
// on purpose.
func (c *Copies) logStaleKeys(plan *ownership.Plan) {
	if keys := c.keysIn(&plan.Flush); keys > 0 {
		details := []step.LogField{
			{Name: "keys", Value: strconv.Itoa(keys)}, {Name: "slots", Value: plan.Flush.String()},
		}
		c.at.Log(step.LogEvent{Event: step.StaleKeysDeleted, Details: details})
	}
}

// hide hides the staged keys and the orphans from clients.
func (c *Copies) hide(plan *ownership.Plan, primary bool) {
	hidden := plan.Orphans
	if c.awaitsSave {
		hidden = hidden.Union(plan.Flush)
	}
	for r, label := range c.space.Labels().In(slots.Range{Last: slots.Count - 1}) {
		if label.State == keyspace.Staged {
			hidden.AddRange(r)
		}
	}
	if primary { // it may not have written those labels
		hidden = hidden.Union(plan.Staged)
	}
	c.space.Hide(hidden)
}

// logRecovery logs the slots that need an operator, whenever they change.
func (c *Copies) logRecovery(plan *ownership.Plan, acts bool) {
	if !acts {
		return
	}
	var details []step.LogField
	if !plan.Orphans.Empty() || !plan.Missing.Empty() {
		details = []step.LogField{
			{Name: "orphaned_slots", Value: plan.Orphans.String()},
			{Name: "orphaned_keys", Value: strconv.Itoa(c.OrphanedKeys())},
			{Name: "missing_slots", Value: plan.Missing.String()},
		}
	}
	if details != nil && !slices.Equal(details, c.logged) {
		c.at.Log(step.LogEvent{Event: step.SlotsNeedOperator, Details: details})
	}
	c.logged = details
}

// OrphanedKeys returns the number of keys in Orphans.
func (c *Copies) OrphanedKeys() int { return c.keysIn(&c.orphans) }

func (c *Copies) keysIn(set *slots.Set) (keys int) {
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		keys += c.space.Count(slot)
	}
	return keys
}

// advanceRecord moves the ownership record to the current configuration.
func (c *Copies) advanceRecord(own *topology.Shard) {
	var changed bool
	c.record, changed = ownership.NextRecord(&c.record, c.cluster.State(), own.ID)
	if changed {
		c.writeRecord()
	}
}

// writeRecord appends the ownership record to the data log. While a script is suspended, the
// write is deferred until the script ends.
func (c *Copies) writeRecord() {
	c.recordDeferred = c.held
	if !c.held && c.log.IsOpen() {
		c.recordAt = c.log.Add(datalog.KindOwnership, 0, c.record.Append)
	}
}

// check checks that no dropped copy has keys, and that a primary has nothing to reconcile.
func (c *Copies) check() error {
	if c.Status.Loading {
		return nil
	}
	occupied := c.space.Occupied()
	for r, label := range c.space.Labels().In(slots.Range{Last: slots.Count - 1}) {
		if slot, ok := occupied.Next(r.First); ok && slot <= r.Last && label.State == keyspace.Dropped {
			return fmt.Errorf("core: slot %d has keys, but its label is %v", slot, label)
		}
	}
	own := c.ownShard()
	if !c.mayReconcile(&own) || c.compared.state == nil || c.awaitsSave {
		return nil
	}
	switch plan, _ := c.plan(&own); {
	case !plan.Flush.Empty():
		return fmt.Errorf("core: there are stale keys of slots %v", plan.Flush)
	case c.orphans != c.Orphans(): // they were just deleted, and Reconcile has yet to run
	case !plan.Labels.Empty():
		return fmt.Errorf("core: the labels are outdated: %v", plan.Labels.Mutation())
	case plan.Missing != c.unusable:
		return fmt.Errorf("core: slots %v are cached as unusable, but %v are", c.unusable, plan.Missing)
	case !plan.Missing.Empty() && c.cluster.State().Generation == 1:
		return fmt.Errorf("core: the copies of slots %v are missing", plan.Missing)
	}
	return nil
}
