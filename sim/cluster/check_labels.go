package cluster

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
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
//
// They need no model of the clients, and fail at the faulty step rather than at a later read.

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
	history map[facts.ShardEpoch][]labelSpan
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
	defer func() { l.offset = d.ledger.Len() }()
	l.labels = labels
	l.continuous = !d.node.Loading() && (repl == nil || !repl.Incomplete())
	if !labels.Same(before) && !d.node.Loading() {
		if continuous && l.inherited {
			continuous = false
			l.inherited = false
		}
		if err := d.checkDroppedSlots(); err != nil {
			return err
		}
		state := d.facts.Newest()
		sameCluster := labels.Cluster() == state.Cluster && (before.IsZero() || before.Cluster() == state.Cluster)
		// Only a primary's changes are checked here. A replica may have had a full sync, so
		// compareLabels compares it with its primary instead.
		if continuous && !d.facts.IsReplica() && sameCluster {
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
	case d.facts.IsReplica():
		return d.compareLabels(facts.ShardEpoch{Shard: self.Shard, Epoch: at.Epoch}, at.Number)
	case repl.PrimaryTerm() > 0 && !d.node.Withholds():
		l.record(facts.ShardEpoch{Shard: self.Shard, Epoch: repl.Epoch()}, repl.End().Number)
	}
	return nil
}

func (d *driver) checkDroppedSlots() error {
	occupied := d.node.Space().Occupied()
	for r, label := range d.node.Space().Labels().In(facts.AllSlots) {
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
		return fmt.Errorf("%s has dropped slot %d before its keys, so a crash could separate the two",
			d.host.Name(), slot)
	case label.Recoveries+1 < state.Generation && d.node.Replication() == nil:
		return fmt.Errorf("%s deletes the keys of slot %d, which is %v, under a configuration of generation %d",
			d.host.Name(), slot, label, state.Generation)
	}
	return nil
}

// checkRelabeled checks the label changes of one step of a primary.
func (d *driver) checkRelabeled(before, after keyspace.Labels, newest *topology.State) error {
	own, member := newest.ShardOf(d.node.ID())
	for changed, now := range after.In(facts.AllSlots) {
		for r, was := range before.In(changed) {
			ended := was.State != keyspace.Dropped && (now.State == keyspace.Dropped || now.Epoch != was.Epoch)
			switch {
			case now == was || now.Recoveries > was.Recoveries:
			case now.Recoveries < was.Recoveries || now.Epoch.Before(was.Epoch) ||
				(now.Epoch == was.Epoch && was.State == keyspace.Dropped):
				return fmt.Errorf("has relabeled slots %v from %v to %v", r, was, now)
			case ended && member && lists(newest, r, topology.SlotCopy{Shard: own.ID, Epoch: was.Epoch}):
				return fmt.Errorf("has relabeled slots %v from %v to %v, although version %d lists that copy",
					r, was, now, newest.Version)
			// a node that joins may bring keys from its own cluster
			case now.Epoch != was.Epoch &&
				(was != keyspace.Label{} || (!d.cluster.Config.Nodes[d.index].Empty && !d.cluster.leaving[d.index])):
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
	held := d.ledger.At(d.labels.offset).Clone()
	keys := slices.Sorted(maps.Keys(held))
	for _, mutation := range d.ledger.Mutations(d.labels.offset, d.ledger.Len()) {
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
func (l *labelCheck) record(epoch facts.ShardEpoch, end uint64) {
	if l.history == nil {
		l.history = map[facts.ShardEpoch][]labelSpan{}
	}
	if spans := l.history[epoch]; len(spans) > 0 && spans[len(spans)-1].labels.Same(l.labels) {
		spans[len(spans)-1].last = end
	} else {
		l.history[epoch] = append(spans, labelSpan{end, end, l.labels})
	}
}

// compareLabels compares a replica's labels with those of the primary that wrote its position.
func (d *driver) compareLabels(epoch facts.ShardEpoch, number uint64) error {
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
		return fmt.Errorf("at entry %d of epoch %d, %s has the labels (%v), but %s had (%v)",
			number, epoch.Epoch, d.host.Name(), a, primary.host.Name(), b)
	}
	return nil
}
