package factstest

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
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

// Accuses implements facts.View.
func (n *Node) Accuses(id topology.NodeID) bool { return slices.Contains(n.Accused, id) }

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

// Imports implements facts.View.
func (n *Node) Imports(slot slots.Slot) bool { return n.Importing.Contains(slot) }

// ScriptSuspended implements facts.View.
func (n *Node) ScriptSuspended() bool { return false }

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

// AfterPowerLoss implements facts.Driver.
func (n *Node) AfterPowerLoss() (*keyspace.Space, error) { return n.Data, nil }

// Epoch implements facts.Replication.
func (r *Replication) Epoch() uint64 { return r.InEpoch }

// End implements facts.Replication.
func (r *Replication) End() replication.Position { return r.Commit }

// CommittedAt implements facts.Replication.
func (r *Replication) CommittedAt() replication.Position { return r.Commit }
