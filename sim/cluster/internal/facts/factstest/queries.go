package factstest

import (
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// idle has the answers of an idle and healthy node. The embedded interface is nil: a test that
// needs one of its queries embeds the Node in a type of its own.
type idle struct{ facts.View }

func (idle) Blocks(slots.Slot, []byte, bool) bool    { return false }
func (idle) BootDurable() bool                       { return true }
func (idle) BootRegistered() bool                    { return true }
func (idle) CheckStep() error                        { return nil }
func (idle) Closes(core.StreamID) bool               { return false }
func (idle) Health(topology.NodeID) topology.Health  { return topology.Alive }
func (idle) HoldsMessages() bool                     { return false }
func (idle) Idle() bool                              { return true }
func (idle) Incarnation(topology.NodeID) uint64      { return 0 }
func (idle) KnowsAddress(int) bool                   { return true }
func (idle) LacksKeys() bool                         { return false }
func (idle) DataLogSize() int64                      { return 0 }
func (idle) Loads() bool                             { return false }
func (idle) LogFailed(core.LogID) bool               { return false }
func (idle) MayBeDeparting() bool                    { return false }
func (idle) MovesKeys() bool                         { return false }
func (idle) Positions() migration.Positions          { return migration.Positions{} }
func (idle) Releasing() *slots.Set                   { return &slots.Set{} }
func (idle) ReturnsKeys(slots.Slot) bool             { return false }
func (idle) Route(to netip.AddrPort) netip.Addr      { return to.Addr() }
func (idle) ScriptSuspended() bool                   { return false }
func (idle) Serving() bool                           { return true }
func (idle) SlotMigrations() []command.SlotMigration { return nil }
func (idle) Stopping() bool                          { return false }
func (idle) Undecided() slots.Set                    { return slots.Set{} }
func (idle) WaitsForKeys(core.ClientID, uint64) bool { return true }
func (idle) Withholds() bool                         { return false }

// Migration implements facts.View.
func (n *Node) Migration() *migration.Machine { return &n.Migrating }

// ID implements facts.View.
func (n *Node) ID() topology.NodeID { return n.Facts.Run.IDs[n.Facts.Index] }

// Boot implements facts.View.
func (n *Node) Boot() uint64 { return n.Number }

// Wall implements facts.View.
func (n *Node) Wall() int64 { return n.Facts.Host.Wall() }

// Counters implements facts.View.
func (n *Node) Counters() *core.Counters { return &n.Counted }

// Check implements facts.View.
func (n *Node) Check() error { return n.Broken }

// State implements facts.View.
func (n *Node) State() *topology.State { return n.Config }

// Consensus implements facts.View.
func (n *Node) Consensus() *consensus.Machine { return n.Raft }

// Joining implements facts.View.
func (n *Node) Joining() bool { return n.IsJoining }

// AwaitsReadmission implements facts.View.
func (n *Node) AwaitsReadmission() bool { return n.Restored }

// Space implements facts.View.
func (n *Node) Space() *keyspace.Space { return n.Data }

// HoldsLease implements facts.View.
func (n *Node) HoldsLease(time.Duration) bool { return n.Lease }

// Owned implements facts.View.
func (n *Node) Owned() slots.Set { return n.Config.SlotsOf(n.Facts.Shard().ID) }

// Imports implements facts.View.
func (n *Node) Imports(slot slots.Slot) bool { return n.Importing.Contains(slot) }

// Loading implements facts.View.
func (n *Node) Loading() bool { return n.IsLoading }

// ScriptRuns implements facts.View.
func (n *Node) ScriptRuns() bool { return n.InScript }

// Replication implements facts.View.
func (n *Node) Replication() facts.Replication {
	if n.Repl == nil {
		return nil
	}
	return n.Repl
}

// PrimaryTerm implements facts.Replication.
func (r *Replication) PrimaryTerm() uint64 { return r.Term }

// HeldMemory implements facts.View.
func (n *Node) HeldMemory() int64 { return n.Data.Memory().Total() }

// Epoch implements facts.Replication.
func (r *Replication) Epoch() uint64 { return r.InEpoch }

// End implements facts.Replication.
func (r *Replication) End() replication.Position {
	return replication.Position{Epoch: r.Commit.Epoch, Number: r.Commit.Number + r.Tail}
}

// Decided implements facts.View.
func (n *Node) Decided() bool { return n.Raft != nil }

// AwaitsProposal implements facts.View.
func (n *Node) AwaitsProposal() bool { return n.Awaits }

// NextDeadline implements facts.View.
func (n *Node) NextDeadline() time.Duration { return n.Deadline }

// DataLog implements facts.View.
func (n *Node) DataLog() facts.DataLog { return &n.Log }

// Outdated implements facts.View.
func (n *Node) Outdated() bool { return n.HasGap }

// Synced implements facts.View.
func (n *Node) Synced() uint64 { return n.Log.Synced }

// Sends implements facts.View.
func (n *Node) Sends(_ slots.Slot, key []byte) bool { return n.InTransit[string(key)] }

// HasSent implements facts.View.
func (n *Node) HasSent(key []byte) bool { return n.InTransit[string(key)] }

// Delays implements facts.View.
func (n *Node) Delays(core.ClientID) bool { return !n.OwesNothing }

// Fsync implements facts.Driver.
func (n *Node) Fsync() string { return n.run.Policy }

// SavesDumps implements facts.Driver.
func (n *Node) SavesDumps() bool { return n.run.Dumps }

// LastRecord implements facts.Driver.
func (n *Node) LastRecord(log core.LogID) uint64 { return n.Records[log] }

// DataFiles implements facts.Driver.
func (n *Node) DataFiles() facts.DataFiles { return n.Files }

// Shard implements facts.Replication.
func (r *Replication) Shard() *topology.Shard { return &r.node.Config.Shards()[0] }

// Status implements facts.Replication.
func (r *Replication) Status() replication.Status {
	return replication.Status{Since: r.node.Number, CommittedAt: r.Commit, Minimum: r.Needs, Origin: r.Inherited}
}

// Applied implements facts.Replication.
func (r *Replication) Applied() replication.Position { return r.Commit }

// Committed implements facts.Replication.
func (r *Replication) Committed() uint64 { return r.Commit.Number }

// Passed implements facts.Replication.
func (r *Replication) Passed(at replication.Position) bool { return !facts.Precedes(r.End(), at) }

// Incomplete implements facts.Replication.
func (r *Replication) Incomplete() bool { return r.InFullSync }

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
