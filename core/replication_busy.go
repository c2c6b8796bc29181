package core

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// BusySignal tells the other members of a shard that a node is alive while one of its Steps takes
// long. Without it they would replace a primary that runs a slow command, or drop a replica that
// applies a large entry. The signal extends no lease.
//
// A driver sends the datagrams from another thread, every Interval, once a Step and its effects
// have taken longer than Interval. It stops when they have taken Limit, so that a node that hangs
// is still replaced. A BusySignal never changes.
type BusySignal struct {
	// Datagrams are effects of kind SendDatagram.
	Datagrams []Effect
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
func (n *Node) BusySignal() *BusySignal {
	if n.repl.machine == nil || !n.BootDurable() {
		return nil
	}
	c, limit := &n.links.busy, time.Duration(n.settings.NodeTimeout)*time.Millisecond
	if c.state == n.State() && n.at.Now < c.expires && (c.signal == nil || c.signal.Limit == limit) {
		return c.signal
	}
	*c = busyCache{state: n.State(), expires: n.at.Now + n.options.Replication.Lease}
	own, _ := n.State().ShardOf(n.ID())
	var datagrams []Effect
	for _, id := range own.Members {
		if id != n.ID() {
			datagrams = n.cluster.PrepareDatagrams(datagrams, id, wire.KindReplication, []byte{memberBusy})
		}
	}
	if len(datagrams) > 0 {
		c.signal = &BusySignal{Datagrams: datagrams, Interval: n.repl.machine.BusyInterval(), Limit: limit}
	}
	return c.signal
}

// receiveBusy handles the BusySignal of another member. The error is a *wire.Error.
func (n *Node) receiveBusy(envelope *wire.Envelope) error {
	if !slices.Equal(envelope.Payload, []byte{memberBusy}) {
		return &wire.Error{Kind: wire.Malformed}
	}
	if n.repl.machine == nil || !n.repl.machine.Busy(n.at.Now, envelope.Sender, envelope.Boot) {
		return nil
	}
	// The member's silence says nothing about the stream to it, or about a partition: the node
	// neither dials again nor counts the time toward CLUSTERDOWN.
	n.links.to(envelope.Sender).heardAt, n.repl.leaseLostAt = n.at.Now, n.at.Now
	return nil
}
