package shardhost

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// BusySignal tells the other members of a shard that a node is alive while one of its Steps takes
// long. Without it they would replace a primary that runs a slow command, or drop a replica that
// applies a large entry. A primary also tells the voters, which would find it slow. The signal extends no lease.
//
// A driver sends the datagrams from another thread, every Interval, once a Step and its effects
// have taken longer than Interval. It stops when they have taken Limit, so that a node that hangs
// is still replaced. A BusySignal never changes. Its payload is the byte 3.
type BusySignal struct {
	// Datagrams are effects of kind SendDatagram.
	Datagrams []step.Effect
	Interval  time.Duration
	// Limit is cluster-node-timeout.
	Limit time.Duration
}

// busyCache holds the node's BusySignal, because a driver asks for it after every Step.
type busyCache struct {
	signal *BusySignal
	// state is the configuration for which the signal was made.
	state *topology.State
	// expires is when the signal is made again, because members may be seen at new addresses.
	expires time.Duration
}

// BusySignal returns what the driver sends if the next Step takes long, or nil if the shard has no
// other member. It returns the same pointer until the signal may have changed.
func (h *Host) BusySignal() *BusySignal {
	if h.machine == nil || !h.node.Cluster.BootDurable() {
		return nil
	}
	c, limit := &h.busy, time.Duration(h.node.Settings.NodeTimeout)*time.Millisecond
	if c.state == h.node.Cluster.State() && h.node.At.Now < c.expires && (c.signal == nil || c.signal.Limit == limit) {
		return c.signal
	}
	*c = busyCache{state: h.node.Cluster.State(), expires: h.node.At.Now + h.node.Timing.Lease}
	own, _ := c.state.ShardOf(h.node.Cluster.ID())
	var datagrams []step.Effect
	for _, id := range own.Members {
		if id != h.node.Cluster.ID() {
			datagrams = h.node.Cluster.PrepareDatagrams(datagrams, id, wire.KindReplication, []byte{busyMessage})
		}
	}
	if len(datagrams) > 0 && own.Primary == h.node.Cluster.ID() {
		for _, id := range c.state.Voters() {
			if !slices.Contains(own.Members, id) {
				datagrams = h.node.Cluster.PrepareDatagrams(datagrams, id, wire.KindReplication, []byte{busyMessage})
			}
		}
	}
	if len(datagrams) > 0 {
		beat := h.node.Timing.Lease / beatsPerLease
		c.signal = &BusySignal{Datagrams: datagrams, Interval: beat / 2, Limit: limit}
	}
	return c.signal
}

// OnBusySignalSent tells the replication machine that this node was in a long step.
func (h *Host) OnBusySignalSent() {
	if h.machine != nil {
		h.machine.Busy(h.node.At.Now, h.node.Cluster.ID(), 0)
	}
}

// ReceiveBusy handles the BusySignal of another member, and reports whether the replication machine
// has accepted it. The error is a *wire.Error.
func (h *Host) ReceiveBusy(envelope *wire.Envelope) (busy bool, err error) {
	if !slices.Equal(envelope.Payload, []byte{busyMessage}) {
		return false, &wire.Error{Kind: wire.Malformed}
	}
	h.witness.Excuse(envelope.Sender)
	if h.machine == nil || !h.machine.Busy(h.node.At.Now, envelope.Sender, envelope.Boot) {
		return false, nil
	}
	h.peer(envelope.Sender).heardAt = h.node.At.Now // its silence is no reason to dial again
	return true, nil
}
