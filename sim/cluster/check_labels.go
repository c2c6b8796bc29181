package cluster

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// Invariants of slot labels:
//
//   - A slot with keys has a label that is not dropped, at every point of the log.
//   - Along one log a slot's epoch never falls, and a dropped epoch never returns. Only a copy that
//     an operator assigns after `recover` is exempt.
//   - No node drops or replaces a copy that the newest committed configuration lists, and none
//     deletes keys by the configuration of a later generation than their label's.
//   - No key outlives its copy: none is left in a slot whose label gets another epoch.
//   - Two members of a shard have the same labels at the same log position.
//   - A copy that has left the configuration never returns to it.
//
// They need no model of the clients, and fail at the faulty step rather than at a later read.

var allSlots = slots.Range{Last: slots.Count - 1}

// labelCheck is what the check remembers of one boot.
type labelCheck struct {
	// labels are the node's labels after its last step.
	labels keyspace.Labels
	// offset is the length of its ledger at that time.
	offset int
	// continuous is set if the next step continues the log that gave those labels.
	continuous bool
	// inherited is set while the labels are those of a dump from the node's previous shard, whose
	// log the node does not continue.
	inherited bool
	// history has the labels of the epochs in which this boot was the primary.
	history map[shardEpoch][]labelSpan
	// agreed is the last pair of a replica's and its primary's labels that were found equal.
	agreed [2]keyspace.Labels
}

// labelSpan says that a primary had the labels at all entries from first to last. The entries
// between two spans belong to the step that changed the labels.
type labelSpan struct {
	first, last uint64
	labels      keyspace.Labels
}

// checkLabels checks a node after its step.
func (d *driver) checkLabels() error {
	l, labels, repl := &d.labels, d.node.Space().Labels(), d.node.Replication()
	before, continuous := l.labels, l.continuous
	defer func() { l.offset = len(d.ledger.bytes) }()
	l.labels, l.continuous = labels, !d.node.Loading() && (repl == nil || !repl.Incomplete())
	if !labels.Same(before) && !d.node.Loading() {
		if continuous && l.inherited {
			continuous, l.inherited = false, false
		}
		if err := d.checkDroppedSlots(); err != nil {
			return err
		}
		// A replica may have had a full sync, and is compared with its primary instead.
		if state := d.newestState(); continuous && !d.isReplica() && labels.Cluster() == state.Cluster && (before.IsZero() || before.Cluster() == state.Cluster) {
			if err := d.checkRelabeled(before, labels, state); err != nil {
				return fmt.Errorf("%s %w", d.host.Name(), err)
			}
		}
	}
	if repl == nil || !l.continuous {
		return nil
	}
	self, _ := d.node.State().Node(d.node.ID())
	switch at := repl.Applied(); {
	case d.isReplica():
		return d.compareLabels(shardEpoch{self.Shard, at.Epoch}, at.Number)
	case repl.PrimaryTerm() > 0 && !d.node.Withholds():
		l.record(shardEpoch{self.Shard, repl.Epoch()}, repl.End().Number)
	}
	return nil
}

func (d *driver) checkDroppedSlots() error {
	occupied := d.node.Space().Occupied()
	for r, label := range d.node.Space().Labels().In(allSlots) {
		if slot, ok := occupied.Next(r.First); ok && slot <= r.Last && label.State == keyspace.Dropped {
			return fmt.Errorf("%s has keys in slot %d, whose label is %v", d.host.Name(), slot, label)
		}
	}
	return nil
}

// checkFlushed checks a FlushSlot that no command has caused, before it is applied.
func (d *driver) checkFlushed(slot slots.Slot) error {
	label, state := d.node.Space().Labels().At(slot), d.node.State()
	switch {
	case d.node.Space().Count(slot) == 0:
	case label.State == keyspace.Dropped:
		return fmt.Errorf("%s has dropped slot %d before its keys, so a crash could separate the two", d.host.Name(), slot)
	case label.Recoveries+1 < state.Generation && d.node.Replication() == nil:
		return fmt.Errorf("%s deletes the keys of slot %d, which is %v, under a configuration of generation %d", d.host.Name(), slot, label, state.Generation)
	}
	return nil
}

// checkRelabeled checks the label changes of one step of a primary.
func (d *driver) checkRelabeled(before, after keyspace.Labels, newest *topology.State) error {
	own, member := newest.ShardOf(d.node.ID())
	for changed, now := range after.In(allSlots) {
		for r, was := range before.In(changed) {
			ended := was.State != keyspace.Dropped && (now.State == keyspace.Dropped || now.Epoch != was.Epoch)
			switch {
			case now == was || now.Recoveries > was.Recoveries:
			case now.Recoveries < was.Recoveries || now.Epoch.Before(was.Epoch) || now.Epoch == was.Epoch && was.State == keyspace.Dropped:
				return fmt.Errorf("has relabeled slots %v from %v to %v", r, was, now)
			case ended && member && lists(newest, r, topology.SlotCopy{Shard: own.ID, Epoch: was.Epoch}):
				return fmt.Errorf("has relabeled slots %v from %v to %v, although version %d lists that copy", r, was, now, newest.Version)
			// a node that joins may bring keys from its own cluster
			case now.Epoch != was.Epoch && (was != keyspace.Label{} || !d.cluster.Config.Nodes[d.index].Empty && !d.cluster.leaving[d.index]):
				if key, found := d.survivor(r); found {
					return fmt.Errorf("has relabeled slots %v from %v to %v, and kept key %q", r, was, now, key)
				}
			}
		}
	}
	return nil
}

// survivor returns a key in a range of slots that the node has had throughout its last step.
func (d *driver) survivor(r slots.Range) (key string, found bool) {
	occupied := d.node.Space().Occupied()
	if slot, ok := occupied.Next(r.First); !ok || slot > r.Last {
		return "", false
	}
	held := d.ledger.at(d.labels.offset).Clone()
	keys := slices.Sorted(maps.Keys(held))
	for mutation := range d.ledger.mutations(d.labels.offset, len(d.ledger.bytes)) {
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

// record records a primary's labels at the end of its log.
func (l *labelCheck) record(epoch shardEpoch, end uint64) {
	if l.history == nil {
		l.history = map[shardEpoch][]labelSpan{}
	}
	if spans := l.history[epoch]; len(spans) > 0 && spans[len(spans)-1].labels.Same(l.labels) {
		spans[len(spans)-1].last = end
	} else {
		l.history[epoch] = append(spans, labelSpan{end, end, l.labels})
	}
}

// compareLabels compares a replica's labels with those of the primary that wrote its position.
func (d *driver) compareLabels(epoch shardEpoch, number uint64) error {
	primary := d.cluster.epochs[epoch]
	if primary == nil {
		return nil
	}
	spans := primary.labels.history[epoch]
	i := slices.IndexFunc(spans, func(s labelSpan) bool { return s.first <= number && number <= s.last })
	if i < 0 {
		return nil
	}
	own, want := d.labels.labels, spans[i].labels
	if own.Same(d.labels.agreed[0]) && want.Same(d.labels.agreed[1]) {
		return nil
	}
	d.labels.agreed = [2]keyspace.Labels{own, want}
	if a, b := own.Restore(), want.Restore(); string(a.Value) != string(b.Value) {
		return fmt.Errorf("at entry %d of epoch %d, %s has the labels (%v), but %s had (%v)", number, epoch.epoch, d.host.Name(), a, primary.host.Name(), b)
	}
	return nil
}

// checkPlacements checks what a committed change has done to the copies of the slots.
func checkPlacements(change topology.Command, before, after *topology.State) error {
	if !before.Labeled() {
		return nil
	}
	for a, now := range after.Placements() {
		for b, was := range before.Placements() {
			if now != was && a.First <= b.Last && b.First <= a.Last {
				if err := checkPlacement(change, &was, &now); err != nil {
					return fmt.Errorf("slot %d: %w", max(a.First, b.First), err)
				}
			}
		}
	}
	return checkLateCommits(after)
}

func checkPlacement(change topology.Command, was, now *topology.Placement) error {
	for _, c := range [...]topology.SlotCopy{now.Home, now.Incoming} {
		known := c.Shard.IsZero() || c == was.Home || c == was.Incoming || was.Home == topology.SlotCopy{Epoch: c.Epoch}
		if !known && c.Epoch.Number <= was.Latest || now.Latest < was.Latest {
			return fmt.Errorf("%v lists a copy at shard %v under the used epoch %v", change, c.Shard, c.Epoch)
		}
	}
	if now.Home == was.Home || was.Home.Shard.IsZero() {
		return nil
	}
	switch c := change.(type) {
	case topology.DeleteSlots:
		return fmt.Errorf("%v makes the keys stale", change)
	case topology.AddSlots:
		if was.ReleasedAt > c.Version {
			return fmt.Errorf("%v makes the keys stale, although their shard has served them since it was asked", change)
		}
	}
	return nil
}

// checkLateCommits checks that no migration can be committed once its source has restarted, because
// the source then serves the slots again. Its earlier boot may have proposed the commit.
func checkLateCommits(state *topology.State) error {
	for _, m := range state.Migrations() {
		source, _ := state.Shard(m.Source)
		target, _ := state.Shard(m.Target)
		from, _ := state.Node(source.Primary)
		to, _ := state.Node(target.Primary)
		if from.Boot == m.SourceBoot {
			continue
		}
		if _, result := state.Apply(topology.CommitMigration{Name: m.Name, Attempt: m.Attempt, TargetBoot: to.Boot}); result.Changed {
			return fmt.Errorf("migration %v can be committed although its source has restarted", m.Name)
		}
	}
	return nil
}
