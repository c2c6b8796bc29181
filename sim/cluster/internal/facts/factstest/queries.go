package factstest

import (
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// ID implements facts.View.
func (n *Node) ID() topology.NodeID { return n.Facts.Run.IDs[n.Facts.Index] }

// Boot implements facts.View.
func (n *Node) Boot() uint64 { return n.Number }

// BootRegistered implements facts.View.
func (n *Node) BootRegistered() bool { return true }

// Wall implements facts.View.
func (n *Node) Wall() int64 { return n.Facts.Host.Wall() }

// Counters implements facts.View.
func (n *Node) Counters() *core.Counters { return &n.Counted }

// Check implements facts.View.
func (n *Node) Check() error { return n.Broken }

// CheckStep implements facts.View.
func (n *Node) CheckStep() error { return nil }

// State implements facts.View.
func (n *Node) State() *topology.State { return n.Config }

// Consensus implements facts.View.
func (n *Node) Consensus() *consensus.Machine { return n.Raft }

// Joining implements facts.View.
func (n *Node) Joining() bool { return n.IsJoining }

// Health implements facts.View.
func (n *Node) Health(topology.NodeID) topology.Health { return topology.Alive }

// Incarnation implements facts.View.
func (n *Node) Incarnation(id topology.NodeID) uint64 { return n.Incarnations[id] }

// Space implements facts.View.
func (n *Node) Space() *keyspace.Space { return n.Data }

// Loading implements facts.View.
func (n *Node) Loading() bool { return false }

// HoldsLease implements facts.View.
func (n *Node) HoldsLease(time.Duration) bool { return n.Lease }

// Owned implements facts.View.
func (n *Node) Owned() slots.Set { return n.Config.SlotsOf(n.Facts.Shard().ID) }

// Undecided implements facts.View.
func (n *Node) Undecided() slots.Set { return slots.Set{} }

// Releasing implements facts.View.
func (n *Node) Releasing() *slots.Set { return &slots.Set{} }

// Imports implements facts.View.
func (n *Node) Imports(slot slots.Slot) bool { return n.Importing.Contains(slot) }

// ScriptSuspended implements facts.View.
func (n *Node) ScriptSuspended() bool { return false }

// ScriptRuns implements facts.View.
func (n *Node) ScriptRuns() bool { return n.InScript }

// AppendIncarnations implements facts.View.
func (n *Node) AppendIncarnations(all []uint64) []uint64 {
	for _, id := range n.Facts.Run.IDs {
		all = append(all, n.Incarnations[id])
	}
	return all
}

// ObservedAddr implements facts.View.
func (n *Node) ObservedAddr(topology.NodeID) (netip.AddrPort, uint64, bool) {
	return netip.AddrPort{}, n.HeardBoot, n.HeardBoot > 0
}

// Replication implements facts.View.
func (n *Node) Replication() facts.Replication {
	if n.Repl == nil {
		return nil
	}
	return n.Repl
}

// Stopping implements facts.Driver.
func (n *Node) Stopping() bool { return false }

// Route implements facts.Driver.
func (n *Node) Route(to netip.AddrPort) netip.Addr { return to.Addr() }

// PrimaryTerm implements facts.Replication.
func (r *Replication) PrimaryTerm() uint64 { return r.Term }

// Withholds implements facts.View.
func (n *Node) Withholds() bool { return false }

// MovesKeys implements facts.View.
func (n *Node) MovesKeys() bool { return false }

// Migration implements facts.View.
func (n *Node) Migration() *migration.Machine { return &migration.Machine{} }

// HeldMemory implements facts.View.
func (n *Node) HeldMemory() int64 { return n.Data.Memory().Total() }

// Loads implements facts.Driver.
func (n *Node) Loads() bool { return false }

// Epoch implements facts.Replication.
func (r *Replication) Epoch() uint64 { return r.InEpoch }

// End implements facts.Replication.
func (r *Replication) End() replication.Position {
	return replication.Position{Epoch: r.Commit.Epoch, Number: r.Commit.Number + r.Tail}
}

// CommittedAt implements facts.Replication.
func (r *Replication) CommittedAt() replication.Position { return r.Commit }

// BootDurable implements facts.View.
func (n *Node) BootDurable() bool { return true }

// Decided implements facts.View.
func (n *Node) Decided() bool { return n.Raft != nil }

// Idle implements facts.View.
func (n *Node) Idle() bool { return true }

// Serving implements facts.View.
func (n *Node) Serving() bool { return true }

// AwaitsProposal implements facts.View.
func (n *Node) AwaitsProposal() bool { return n.Awaits }

// NextDeadline implements facts.View.
func (n *Node) NextDeadline() time.Duration { return n.Deadline }

// LacksKeys implements facts.View.
func (n *Node) LacksKeys() bool { return false }

// DataLog implements facts.View.
func (n *Node) DataLog() facts.DataLog { return &n.Log }

// Outdated implements facts.View.
func (n *Node) Outdated() bool { return n.HasGap }

// Synced implements facts.View.
func (n *Node) Synced() uint64 { return n.Log.Synced }

// Positions implements facts.View.
func (n *Node) Positions() migration.Positions { return migration.Positions{} }

// Sends implements facts.View.
func (n *Node) Sends(_ slots.Slot, key []byte) bool { return n.InTransit[string(key)] }

// HasSent implements facts.View.
func (n *Node) HasSent(key []byte) bool { return n.InTransit[string(key)] }

// Blocks implements facts.View.
func (n *Node) Blocks(slots.Slot, []byte, bool) bool { return false }

// WaitsForKeys implements facts.View.
func (n *Node) WaitsForKeys(core.ClientID, uint64) bool { return true }

// Delays implements facts.View.
func (n *Node) Delays(core.ClientID) bool { return !n.OwesNothing }

// SlotMigrations implements facts.View.
func (n *Node) SlotMigrations() []command.SlotMigration { return nil }

// Fsync implements facts.Driver.
func (n *Node) Fsync() string { return n.run.Policy }

// SavesDumps implements facts.Driver.
func (n *Node) SavesDumps() bool { return n.run.Dumps }

// LogFailed implements facts.Driver.
func (n *Node) LogFailed(core.LogID) bool { return false }

// LastRecord implements facts.Driver.
func (n *Node) LastRecord(log core.LogID) uint64 { return n.Records[log] }

// DataFiles implements facts.Driver.
func (n *Node) DataFiles() facts.DataFiles { return n.Files }

// Closes implements facts.Driver.
func (n *Node) Closes(core.StreamID) bool { return false }

// Shard implements facts.Replication.
func (r *Replication) Shard() *topology.Shard { return &r.node.Config.Shards()[0] }

// Origin implements facts.Replication.
func (r *Replication) Origin() replication.Position { return replication.Position{} }

// Applied implements facts.Replication.
func (r *Replication) Applied() replication.Position { return r.Commit }

// Committed implements facts.Replication.
func (r *Replication) Committed() uint64 { return r.Commit.Number }

// Passed implements facts.Replication.
func (r *Replication) Passed(at replication.Position) bool { return !facts.Precedes(r.End(), at) }

// Incomplete implements facts.Replication.
func (r *Replication) Incomplete() bool { return false }

// IntactSince implements facts.Replication.
func (r *Replication) IntactSince(listed topology.InSyncReplica) bool {
	return listed.Boot >= r.node.Number
}

// BootReused implements facts.Replication.
func (r *Replication) BootReused() bool { return false }

// Serves implements facts.Replication.
func (r *Replication) Serves() bool { return r.Serving }

// TakesOver implements facts.Replication.
func (r *Replication) TakesOver() bool { return false }

// IsOpen implements facts.DataLog.
func (l *DataLog) IsOpen() bool { return l.Open }

// Last implements facts.DataLog.
func (l *DataLog) Last() uint64 { return l.Appended }

// LastWrite implements facts.DataLog.
func (l *DataLog) LastWrite([]byte) uint64 { return l.Pending }

// Whole implements facts.DataLog.
func (l *DataLog) Whole() (uint64, bool) { return 0, true }

// Written implements facts.DataLog.
func (l *DataLog) Written() uint64 { return l.Pending }

// Committed implements facts.DataLog.
func (l *DataLog) Committed() uint64 { return l.Synced }

// MayBeDeparting implements facts.Driver.
func (n *Node) MayBeDeparting() bool { return false }

// KnowsAddress implements facts.Driver.
func (n *Node) KnowsAddress(int) bool { return true }

// HoldsMessages implements facts.View.
func (n *Node) HoldsMessages() bool { return false }
