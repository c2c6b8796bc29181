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

// Invariant: a write that was acknowledged to a client survives every failover.
//
// Each entry in a shard's log has a position, which is an epoch and a number, and each new primary
// continues from some position. That determines for every mutation whether it survived, and thus
// whether an unanswered operation took effect. Not every term counts: a primary that never got the
// in-sync members to match its log served no client, and its successor may have more entries:
//
//	epoch 7   … 98  99  100  101  102      102 was executed, but never acknowledged
//	epoch 8             └─ 101             its primary had 7/100, and failed with no followers
//	epoch 9                  └─ 102  103   the next primary had 7/101, so that entry survived

// primaryTerms has the terms of all shards, sorted by epoch.
type primaryTerms []primaryTerm

// primaryTerm is an epoch of a shard, with the position from which its primary continued.
type primaryTerm struct {
	shard  topology.ShardID
	epoch  uint64
	origin replication.Position
}

// add inserts a term. A short term may be reported after its successor.
func (r *primaryTerms) add(begun primaryTerm) {
	at, _ := slices.BinarySearchFunc(*r, begun.epoch, func(known primaryTerm, epoch uint64) int { return cmp.Compare(known.epoch, epoch) })
	*r = slices.Insert(*r, at, begun)
}

// fate reports whether the shard's newest primary has an entry, by following the chain of origins
// backward.
func (r primaryTerms) fate(shard topology.ShardID, at replication.Position) fate {
	newest := replication.Position{Epoch: math.MaxUint64}
	kept := newest // the last position that survives from the epoch reached so far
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
	return discarded
}

// logPositions maps the mutations of one boot to positions in the shard's log.
type logPositions struct {
	entries []loggedEntry
	// shard and epoch identify the node's latest term as primary.
	shard topology.ShardID
	epoch uint64
	// end is the end of the shard's log when it was last recorded.
	end replication.Position
}

// loggedEntry is the log position of the mutations between the previous entry and the ledger offset
// until.
type loggedEntry struct {
	until int
	shard topology.ShardID
	at    replication.Position
}

// recordReplicated is called before a mutation. It records the position of earlier mutations that
// were replicated in the middle of the step.
func (d *driver) recordReplicated() {
	if repl := d.node.Replication(); repl != nil && repl.End() != d.logged.end {
		d.recordEntry()
	}
}

// recordEntry records the log position of the mutations since the last call.
func (d *driver) recordEntry() {
	repl := d.node.Replication()
	if repl == nil || repl.Epoch() == 0 {
		return
	}
	d.logged.end = repl.End()
	own, _ := d.node.State().ShardOf(d.node.ID())
	if d.logged.shard != own.ID || d.logged.epoch != repl.Epoch() {
		d.logged.shard, d.logged.epoch = own.ID, repl.Epoch()
		d.cluster.terms.add(primaryTerm{own.ID, repl.Epoch(), repl.Origin()})
	}
	if last, size := len(d.logged.entries)-1, len(d.ledger.bytes); last < 0 && size > 0 || last >= 0 && d.logged.entries[last].until < size {
		d.logged.entries = append(d.logged.entries, loggedEntry{size, own.ID, repl.End()})
	}
}

// fate is what became of a mutation. The zero value means unknown.
type fate uint8

const (
	_ fate = iota
	survived
	discarded
)

// entry returns the log entry with the attempt's mutation. Its epoch is 0 if it is unknown.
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

// fate returns what became of an attempt's mutation in its shard.
func (c *Cluster) fate(a *Attempt) fate {
	entry := a.entry()
	if entry.at.Epoch == 0 {
		return 0
	}
	return c.terms.fate(entry.shard, entry.at)
}

// departure records that slots migrated to another shard during a term. They carry the primary's
// data, including writes that its replicas never received.
type departure struct {
	primaryTerm
	slots slots.Set
	at    time.Duration
}

// recordDepartures records the slots whose keys leave a shard by a configuration change: an atomic
// migration commits, or an open slot closes with its keys at either end.
func (c *Cluster) recordDepartures(change topology.Command, before, after *topology.State) {
	if commit, ok := change.(topology.CommitMigration); ok {
		migration, _ := before.MigrationNamed(commit.Name)
		c.depart(migration.Source, migration.Slots)
	}
	for _, open := range before.OpenSlots() {
		if still, _ := after.OpenSlotOf(open.Slot); still != open {
			var slot slots.Set
			slot.Add(open.Slot)
			c.depart(open.Source, slot.Subtract(after.SlotsOf(open.Source)))
			c.depart(open.Target, slot.Subtract(after.SlotsOf(open.Target)))
		}
	}
}

// depart records a departure in a shard's newest term.
func (c *Cluster) depart(shard topology.ShardID, gone slots.Set) {
	for _, r := range slices.Backward(c.terms) {
		if r.shard == shard {
			c.departures = append(c.departures, departure{r, gone, c.World.Now()})
			return
		}
	}
}

// mayHaveLeft reports whether an attempt's mutation may have migrated to another shard, even if its
// own shard discarded it.
func (c *Cluster) mayHaveLeft(a *Attempt, slot slots.Slot) bool {
	entry := a.entry()
	return slices.ContainsFunc(c.departures, func(d departure) bool {
		if d.shard != entry.shard || d.at < a.command().executed || !d.slots.Contains(slot) {
			return false
		}
		// a primary keeps its entries from one epoch to the next
		then := c.terms[:slices.Index(c.terms, d.primaryTerm)+1]
		return then.fate(entry.shard, entry.at) != discarded
	})
}

// checkAcknowledged checks that no failover discarded an acknowledged write.
func (c *Cluster) checkAcknowledged() error {
	for _, op := range c.history.Operations {
		attempt := op.applied()
		if op.Outcome != Answered || op.readOnly || attempt == nil || c.allowed.slots.Contains(op.slot) {
			continue
		}
		// The slot may have migrated away before its shard lost all in-sync members.
		if entry := attempt.entry(); c.fate(attempt) == discarded && entry.at.Epoch > c.allowed.lostEpoch[entry.shard] {
			return fmt.Errorf("operation %d %q was acknowledged with %v, but a failover lost it", op.ID, op.Args, op.Reply)
		}
	}
	return nil
}
