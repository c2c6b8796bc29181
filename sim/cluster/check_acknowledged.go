package cluster

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// What a primary has executed can come to nothing: another one takes its place without it. Each
// entry of a shard's log has a position, an epoch and a number, and each new primary goes on from
// one. So it is known of every effect whether it has survived, and of every operation without an
// answer whether it has come about. Not every reign counts: a primary that has never got those in
// sync to agree has served nobody, and the next one may go on from more than it had:
//
//	epoch 7   … 98  99  100  101  102        102 was executed, and nobody was told of it
//	epoch 8             └─ 101               its primary had 7/100, and failed before anybody followed it
//	epoch 9                  └─ 102  103 …   the next one had 7/101: that has survived

// reigns is how the epochs of the shards follow each other. They ascend by epoch.
type reigns []reign

// reign is an epoch of a shard, and the position from which its primary went on.
type reign struct {
	shard  topology.ShardID
	epoch  uint64
	origin replication.Position
}

// add notes a reign. One that has just ended may come to be known behind the next.
func (r *reigns) add(begun reign) {
	at, _ := slices.BinarySearchFunc(*r, begun.epoch, func(known reign, epoch uint64) int { return cmp.Compare(known.epoch, epoch) })
	*r = slices.Insert(*r, at, begun)
}

// fate returns what has become of an entry: whether the newest primary of the shard has it, which
// went on from a position of an earlier one, and so on.
func (r reigns) fate(shard topology.ShardID, at replication.Position) fate {
	newest := replication.Position{Epoch: math.MaxUint64}
	kept := newest // the latest position up to which the shard has what was done in that epoch
	for _, next := range slices.Backward(r) {
		if next.shard == shard && next.epoch > at.Epoch && (kept == newest || next.epoch == kept.Epoch) {
			kept = next.origin
		}
	}
	switch {
	case kept == newest || kept.Epoch == at.Epoch && kept.Number >= at.Number:
		return survived
	case kept.Epoch == 0 || kept.Epoch > at.Epoch:
		return 0
	}
	return forgotten
}

// logged are the positions of what a node has done to its data in one life.
type logged struct {
	entries []loggedEntry
	// shard and epoch are those in which the node was the primary last.
	shard topology.ShardID
	epoch uint64
	// end is where the shard's log ended at the last look.
	end replication.Position
}

// loggedEntry is the position of the effects in the node's ledger up to an offset, from that of the
// entry before.
type loggedEntry struct {
	until int
	shard topology.ShardID
	at    replication.Position
}

// noteShared notes, before an effect, the position of those that the other members of the shard
// were given in the midst of the step.
func (d *driver) noteShared() {
	if copies := d.node.Replication(); copies != nil && copies.End() != d.logged.end {
		d.noteEntry()
	}
}

// noteEntry notes the position of what a step has done.
func (d *driver) noteEntry() {
	copies := d.node.Replication()
	if copies == nil || copies.Epoch() == 0 {
		return
	}
	d.logged.end = copies.End()
	own, _ := d.node.State().ShardOf(d.node.ID())
	if d.logged.shard != own.ID || d.logged.epoch != copies.Epoch() {
		d.logged.shard, d.logged.epoch = own.ID, copies.Epoch()
		d.cluster.reigns.add(reign{own.ID, copies.Epoch(), copies.Origin()})
	}
	if last, size := len(d.logged.entries)-1, len(d.ledger.bytes); last < 0 && size > 0 || last >= 0 && d.logged.entries[last].until < size {
		d.logged.entries = append(d.logged.entries, loggedEntry{size, own.ID, copies.End()})
	}
}

// fate says what has become of an effect. The zero value says that it is not known.
type fate uint8

const (
	_ fate = iota
	survived
	forgotten
)

// entry returns the one that has an attempt's effect. Its epoch is 0 if that is not known.
func (a *Attempt) entry() loggedEntry {
	if a.log.by == nil {
		return loggedEntry{}
	}
	entries, effect := a.log.by.logged.entries, int(a.command().effect)
	i, _ := slices.BinarySearchFunc(entries, effect+1, func(e loggedEntry, until int) int { return cmp.Compare(e.until, until) })
	if i == len(entries) {
		return loggedEntry{}
	}
	return entries[i]
}

// fate returns what has become of an attempt's effect in its shard.
func (c *Cluster) fate(a *Attempt) fate {
	entry := a.entry()
	if entry.at.Epoch == 0 {
		return 0
	}
	return c.reigns.fate(entry.shard, entry.at)
}

// departure says that the keys of some slots have gone to another shard during a reign. They go as
// the primary has them, also with writes that its replicas never get.
type departure struct {
	reign
	slots slots.Set
	at    time.Duration
}

// decidedMove notes the slots whose keys a decision has taken from a shard: by a move, or by the
// end of a mark, for which they have gone on or back.
func (c *Cluster) decidedMove(change topology.Command, before, after *topology.State) {
	if commit, ok := change.(topology.CommitMigration); ok {
		move, _ := before.MigrationNamed(commit.Name)
		c.depart(move.Source, move.Slots)
	}
	for _, mark := range before.Marks() {
		if still, _ := after.MarkOf(mark.Slot); still != mark {
			var slot slots.Set
			slot.Add(mark.Slot)
			c.depart(mark.Source, slot.Subtract(after.SlotsOf(mark.Source)))
			c.depart(mark.Target, slot.Subtract(after.SlotsOf(mark.Target)))
		}
	}
}

// depart notes slots for the newest reign of a shard.
func (c *Cluster) depart(shard topology.ShardID, gone slots.Set) {
	for _, r := range slices.Backward(c.reigns) {
		if r.shard == shard {
			c.departures = append(c.departures, departure{r, gone, c.World.Now()})
			return
		}
	}
}

// mayHaveLeft reports whether an attempt's effect on a slot may have gone to another shard,
// whatever its own has kept.
func (c *Cluster) mayHaveLeft(a *Attempt, slot slots.Slot) bool {
	entry := a.entry()
	return slices.ContainsFunc(c.departures, func(d departure) bool {
		if d.shard != entry.shard || d.at < a.command().executed || !d.slots.Contains(slot) {
			return false
		}
		// a primary keeps its entries from one epoch to the next
		then := c.reigns[:slices.Index(c.reigns, d.reign)+1]
		return then.fate(entry.shard, entry.at) != forgotten
	})
}

// checkAcknowledged checks that every write has survived that a client was told of.
func (c *Cluster) checkAcknowledged() error {
	for _, op := range c.history.Operations {
		attempt := op.applied()
		if op.Outcome != Answered || op.readOnly || attempt == nil || c.allowed.forfeited.Contains(op.slot) {
			continue
		}
		// The slot may have left its shard before that lost all its copies.
		if entry := attempt.entry(); c.fate(attempt) == forgotten && entry.at.Epoch > c.allowed.worthless[entry.shard] {
			return fmt.Errorf("operation %d %q was answered %v, and a failover has forgotten it", op.ID, op.Args, op.Reply)
		}
	}
	return nil
}
