package membership

import (
	"net/netip"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Holding is the former name of ObjectionCheck.
//
// Deprecated: Use ObjectionCheck.
//
//go:fix inline
const Holding = ObjectionCheck

// Decided is the former name of AppliedFromLog.
//
// Deprecated: Use AppliedFromLog.
//
//go:fix inline
func (n *Node) Decided() bool { return n.AppliedFromLog() }

// MaySpeak is the former name of BootDurable.
//
// Deprecated: Use BootDurable.
//
//go:fix inline
func (n *Node) MaySpeak() bool { return n.BootDurable() }

// Recalled is the former name of BootRegistered.
//
// Deprecated: Use BootRegistered.
//
//go:fix inline
func (n *Node) Recalled() bool { return n.BootRegistered() }

// Recorded is the former name of RecordDurable.
//
// Deprecated: Use RecordDurable.
//
//go:fix inline
func (n *Node) Recorded() bool { return n.RecordDurable() }

// Settled is the former name of Idle.
//
// Deprecated: Use Idle.
//
//go:fix inline
func (n *Node) Settled() bool { return n.Idle() }

// Inquire asks a member whether it is ready to import a slot.
//
// Deprecated: Slot labels make the question unnecessary, and current nodes refuse it.
func (n *Node) Inquire(to wire.NodeID, slot slots.Slot, done Outcome) {
	n.Request(to, SlotRequest{Action: Stabilization, Slot: slot}, done)
}

// KeepHeard is the former name of CloseOtherStreams.
//
// Deprecated: Use CloseOtherStreams.
//
//go:fix inline
func (n *Node) KeepHeard(peer wire.NodeID) { n.CloseOtherStreams(peer) }

// OnceSpread is the former name of AfterPropagation.
//
// Deprecated: Use AfterPropagation.
//
//go:fix inline
func (n *Node) OnceSpread(done func()) { n.AfterPropagation(done) }

// ProposeEnd is the former name of ProposeWithOutcome.
//
// Deprecated: Use ProposeWithOutcome.
//
//go:fix inline
func (n *Node) ProposeEnd(change topology.Command, done Outcome) { n.ProposeWithOutcome(change, done) }

// TakeSeeds is the former name of SetSeeds.
//
// Deprecated: Use SetSeeds.
//
//go:fix inline
func (n *Node) TakeSeeds(at []netip.AddrPort) { n.SetSeeds(at) }
