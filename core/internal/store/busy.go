package store

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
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
func (s *Store) BusySignal() *BusySignal {
	if s.machine == nil || !s.cluster.BootDurable() {
		return nil
	}
	c, limit := &s.links.busy, time.Duration(s.settings.NodeTimeout)*time.Millisecond
	if c.state == s.cluster.State() && s.at.Now < c.expires && (c.signal == nil || c.signal.Limit == limit) {
		return c.signal
	}
	*c = busyCache{state: s.cluster.State(), expires: s.at.Now + s.options.Replication.Lease}
	own, _ := s.cluster.State().ShardOf(s.cluster.ID())
	var datagrams []step.Effect
	for _, id := range own.Members {
		if id != s.cluster.ID() {
			datagrams = s.cluster.PrepareDatagrams(datagrams, id, wire.KindReplication, []byte{memberBusy})
		}
	}
	if len(datagrams) > 0 {
		c.signal = &BusySignal{Datagrams: datagrams, Interval: s.machine.BusyInterval(), Limit: limit}
	}
	return c.signal
}

// ReceiveBusy handles the BusySignal of another member. The error is a *wire.Error.
func (s *Store) ReceiveBusy(envelope *wire.Envelope) error {
	if !slices.Equal(envelope.Payload, []byte{memberBusy}) {
		return &wire.Error{Kind: wire.Malformed}
	}
	if s.machine == nil || !s.machine.Busy(s.at.Now, envelope.Sender, envelope.Boot) {
		return nil
	}
	// The member's silence says nothing about the stream to it, or about a partition: the node
	// neither dials again nor counts the time toward CLUSTERDOWN.
	s.linkTo(envelope.Sender).heardAt, s.leaseLostAt = s.at.Now, s.at.Now
	return nil
}
