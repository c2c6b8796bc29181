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
// applies a large entry. A primary also tells the voters, which would find it slow. The signal extends no lease.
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
func (l *Links) BusySignal() *BusySignal {
	if l.machine == nil || !l.cluster.BootDurable() {
		return nil
	}
	c, limit := &l.busy, time.Duration(l.settings.NodeTimeout)*time.Millisecond
	if c.state == l.cluster.State() && l.at.Now < c.expires && (c.signal == nil || c.signal.Limit == limit) {
		return c.signal
	}
	*c = busyCache{state: l.cluster.State(), expires: l.at.Now + l.timing.Lease}
	own := l.ownShard()
	var datagrams []step.Effect
	for _, id := range own.Members {
		if id != l.cluster.ID() {
			datagrams = l.cluster.PrepareDatagrams(datagrams, id, wire.KindReplication, []byte{memberBusy})
		}
	}
	if len(datagrams) > 0 && own.Primary == l.cluster.ID() {
		for _, id := range c.state.Voters() {
			if !slices.Contains(own.Members, id) {
				datagrams = l.cluster.PrepareDatagrams(datagrams, id, wire.KindReplication, []byte{memberBusy})
			}
		}
	}
	if len(datagrams) > 0 {
		c.signal = &BusySignal{Datagrams: datagrams, Interval: l.machine.BusyInterval(), Limit: limit}
	}
	return c.signal
}

// OnBusySignalSent tells the replication machine that this node was in a long step.
func (l *Links) OnBusySignalSent() {
	if l.machine != nil {
		l.machine.Busy(l.at.Now, l.cluster.ID(), 0)
	}
}

// receiveBusy handles the BusySignal of another member, and reports whether the replication machine
// has accepted it. The error is a *wire.Error.
func (l *Links) receiveBusy(envelope *wire.Envelope) (busy bool, err error) {
	if !slices.Equal(envelope.Payload, []byte{memberBusy}) {
		return false, &wire.Error{Kind: wire.Malformed}
	}
	l.witness.Excuse(envelope.Sender)
	if l.machine == nil || !l.machine.Busy(l.at.Now, envelope.Sender, envelope.Boot) {
		return false, nil
	}
	l.linkTo(envelope.Sender).heardAt = l.at.Now // its silence is no reason to dial again
	return true, nil
}
