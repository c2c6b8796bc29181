package cluster

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// shardEpoch names an epoch of a shard, which belongs to one boot of one node.
type shardEpoch struct {
	shard topology.ShardID
	epoch uint64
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
	if repl == nil {
		return
	}
	// The node's epoch may have ended in the step that wrote its last entry.
	for _, last := range []replication.Position{repl.Origin(), repl.Applied()} {
		if last.Epoch == d.logged.epoch && last.Epoch != repl.Epoch() && last.Epoch > 0 {
			d.logged.add(len(d.ledger.bytes), last)
		}
	}
	if d.logged.end = repl.End(); repl.Epoch() == 0 {
		return
	}
	self, _ := d.node.State().Node(d.node.ID())
	if d.logged.shard != self.Shard || d.logged.epoch != repl.Epoch() {
		d.logged.shard, d.logged.epoch = self.Shard, repl.Epoch()
		d.cluster.epochs[shardEpoch{self.Shard, repl.Epoch()}] = d
		if err := d.checkPromoted(); err != nil {
			d.cluster.World.Fail(sim.Violation, "replica data", err.Error())
		}
	}
	d.logged.add(len(d.ledger.bytes), repl.End())
}

// add records that the log ended at a position when the ledger had a length, unless that position
// is known.
func (p *logPositions) add(until int, at replication.Position) {
	if last := len(p.entries) - 1; last < 0 || p.entries[last].shard != p.shard || precedes(p.entries[last].at, at) {
		p.entries = append(p.entries, loggedEntry{until, p.shard, at})
	}
}

// offsetAt returns the ledger offset at which the shard's log ended with a position of this boot.
// If the position lies within an entry, it returns the end of that entry and false for exact.
func (p *logPositions) offsetAt(shard topology.ShardID, at replication.Position) (offset int, written, exact bool) {
	for _, entry := range p.entries {
		if entry.shard == shard && entry.at.Epoch == at.Epoch && entry.at.Number >= at.Number {
			return entry.until, true, entry.at == at
		}
	}
	return 0, false, false
}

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
