package monitor

import (
	"slices"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Write is a mutation with its place in the logs.
type Write struct {
	*facts.Mutation
	Time WriteTime
}

// WriteTime locates a mutation in the data log and in the shard's log, so that a check can tell
// whether the mutation is synced and whether it is committed.
type WriteTime struct {
	// Count numbers the boot's mutations from 1. It is 0 for no mutation.
	Count uint64
	// Record is the earliest record of the data log that can hold the mutation. It is 0 on a
	// replica, and if the log is off. Gaps is the log's number of gaps at that time: each later gap
	// renumbers the records, and makes Record meaningless.
	Record uint64
	Gaps   int
	// Entry is a position within the entry that replicates the mutation, and Term is the primary
	// term in which the node wrote that entry. Both are zero if it wrote none, as on a replica.
	Entry replication.Position
	Term  uint64
	// Moved is set if the mutation belongs to a transfer of keys, and Expired if it removes what
	// has expired.
	Moved, Expired bool
	// Arrived is set if a transfer made the key's last change, not counting the removal of expired
	// fields.
	Arrived bool
}

// Later returns the later of two mutations.
func Later(a, b WriteTime) WriteTime {
	if b.Count > a.Count {
		return b
	}
	return a
}

// WriteTimes has the last mutation of each key.
type WriteTimes struct {
	keys map[string]*WriteTime
	// flushed has the last flush of each slot, and flushedAll the last flush of all slots or swap
	// of two databases.
	flushed    map[slots.Slot]WriteTime
	flushedAll WriteTime
	Last       WriteTime
	// BeforeStep is Last.Count at the start of the current step.
	BeforeStep uint64
}

// Of returns the last mutation that has changed or deleted a key.
func (w *WriteTimes) Of(slot slots.Slot, key string) WriteTime {
	last := Later(w.flushedAll, w.flushed[slot])
	if own := w.keys[key]; own != nil {
		return Later(last, *own)
	}
	return last
}

func (w *WriteTimes) add(mutation *keyspace.Mutation, at WriteTime) {
	w.Last = at
	switch mutation.Kind {
	case keyspace.FlushAll, keyspace.SwapDatabases:
		w.flushedAll = at
	case keyspace.FlushSlot:
		w.flushed[mutation.Slot] = at
	case keyspace.Copy:
		w.set(mutation.Value)
	case keyspace.Rename:
		w.set(mutation.Key)
		w.set(mutation.Value)
	default:
		w.set(mutation.Key)
	}
}

func (w *WriteTimes) set(key []byte) {
	if known := w.keys[string(key)]; known != nil {
		*known = w.Last
		return
	}
	w.keys[string(key)] = new(w.Last)
}

// nextWrite locates the mutation that the node is about to apply.
func (m *Monitor) nextWrite() WriteTime {
	at := WriteTime{Count: m.Writes.Last.Count + 1, Moved: m.MovesKeys()}
	repl := m.Replication()
	own := repl == nil || repl.PrimaryTerm() > 0
	if own && m.LogOpen() {
		at.Record = m.Disk.Log.Written.Record + 1
		at.Gaps = m.Disk.Log.Gaps
	}
	if repl != nil && repl.Epoch() > 0 {
		at.Entry = replication.Position{Epoch: repl.Epoch(), Number: repl.End().Number + 1}
		at.Term = repl.PrimaryTerm()
	}
	return at
}

// appliedMetadata records a swap of databases, which may change what any key name stands for.
func (m *Monitor) appliedMetadata(mutation *keyspace.Mutation) {
	if mutation.Kind == keyspace.SwapDatabases {
		at := m.nextWrite()
		m.Swaps.Emit(at)
		m.Writes.add(mutation, at)
	}
}

// applied records a mutation that the node is about to apply.
func (m *Monitor) applied(mutation *facts.Mutation) {
	at := m.nextWrite()
	if mutation.Kind == keyspace.Delete || mutation.Kind == keyspace.Remove {
		value, _ := m.Space().Peek(mutation.Slot, mutation.Key)
		at.Expired = value.AnyExpired(m.Wall())
	}
	at.Arrived = at.Moved ||
		(mutation.Kind == keyspace.Remove && at.Expired && m.Writes.Of(mutation.Slot, string(mutation.Key)).Arrived)
	m.Mutates.Emit(Write{mutation, at})
	m.Writes.add(mutation.Mutation, at)
}

// OnDisk reports whether a power loss would keep a mutation and all before it. That is trivially so
// for a node that keeps no data log.
func (m *Monitor) OnDisk(w WriteTime) bool {
	if !m.LogOpen() {
		return true
	}
	log := m.Disk.Log
	return log.Synced.Record >= log.Whole && (w.Gaps != log.Gaps || log.Synced.Record >= w.Record)
}

// Durable reports whether a mutation survives both a power loss and a failover.
func (m *Monitor) Durable(w WriteTime) bool { return m.OnDisk(w) && m.replicasHave(w) }

// replicasHave reports whether all in-sync replicas have a mutation. It accepts one of an earlier
// term, because package replication checks that a primary commits those before it serves.
func (m *Monitor) replicasHave(w WriteTime) bool {
	return m.Alone() || w.Term != m.Now.Term || m.History.Committed(w.Entry) || m.replicasStored(&m.Now.Shard, w.Entry)
}

// replicasStored reports whether all in-sync replicas of a shard have acknowledged an entry.
func (m *Monitor) replicasStored(shard *topology.Shard, entry replication.Position) bool {
	lacks := func(id wire.NodeID) bool { return id != m.ID() && m.Peer(id, shard.Epoch).Durable < entry.Number }
	return !slices.ContainsFunc(shard.InSync, lacks)
}

// DurableRemoval is like Durable, but ignores the disk if the data log was off or has had a gap
// since the removal. The node may rightly have found the removal durable before that.
func (m *Monitor) DurableRemoval(w WriteTime) bool {
	hadGap := m.LogOpen() && (w.Record == 0 || w.Gaps != m.Disk.Log.Gaps || m.Disk.Log.Written.Gap)
	if m.ExcusesUnder(spec.MigratedKeys, spec.LogGap.If(hadGap)) {
		return m.replicasHave(w)
	}
	return m.Durable(w)
}

// WhyNotDurable explains why Durable is false.
func (m *Monitor) WhyNotDurable(w WriteTime) string {
	if !m.OnDisk(w) {
		return "its disk has not synced the last change"
	}
	return "its in-sync replicas have not acknowledged entry " + w.Entry.String()
}
