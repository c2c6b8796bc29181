package shard

import (
	"math"
	"time"

	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// CLUSTER SHARDS shows the replication offsets of all nodes. The members of a shard know each
// other's from replication. To the other nodes, the primary sends its commit point in a datagram,
// to one node after the other. The payload is that number as a uvarint. No decision depends on it.

// offsetInterval is the least time between two such datagrams of a primary. It is shorter than a
// beat, so that an idle primary sends one with each beacon and needs no timer.
const offsetInterval = 100 * time.Millisecond

// Offsets owns the offsets of other shards.
type Offsets struct {
	// sendAt is the earliest time of the next datagram, and next the index of its receiver.
	sendAt time.Duration
	next   int
	// known holds the latest commit point received for each shard. It is never iterated.
	known map[topology.ShardID]uint64
	// shares is Options.ShareOffsets.
	shares bool

	*member
	counters *env.Counters
}

// share sends the commit point to the next node of another shard, if that is due. Earlier
// releases would count the datagram as dropped, so it waits for labels.
func (o *Offsets) share() {
	if o.at.Now < o.sendAt || !o.shares {
		return
	}
	o.sendAt = o.at.Now + offsetInterval
	state := o.cluster.State()
	if !o.machine.Serves() || !o.cluster.BootDurable() {
		return
	}
	self, _ := state.Node(o.cluster.ID())
	for range state.Nodes() {
		o.next = (o.next + 1) % len(state.Nodes())
		if to := &state.Nodes()[o.next]; to.Shard != self.Shard {
			payload := wire.AppendUvarint(nil, o.machine.Committed())
			for _, datagram := range o.cluster.PrepareDatagrams(nil, to.ID, wire.KindOffset, payload) {
				o.counters.Bus.DatagramsSent++
				o.at.Emit(datagram)
			}
			return
		}
	}
}

// Receive handles the commit point of another shard. The error is a *wire.Error.
func (o *Offsets) Receive(envelope *wire.Envelope) error {
	reader := wire.NewReader(envelope.Payload)
	offset := min(reader.Uvarint(), math.MaxInt64)
	if err := reader.Finish(); err != nil {
		return err
	}
	state := o.cluster.State()
	if shard, _ := state.ShardOf(envelope.Sender); shard.Primary == envelope.Sender {
		mostAreGone := len(o.known) > 2*len(state.Shards())
		if o.known == nil || mostAreGone {
			o.known = map[topology.ShardID]uint64{}
		}
		o.known[shard.ID] = offset
	}
	return nil
}

// Of returns a node's replication offset as far as this node knows it. It is 0 for a replica
// that is not in sync, because clients take 0 to mean "loading".
func (o *Offsets) Of(id wire.NodeID) int64 {
	shard, _ := o.cluster.State().ShardOf(id)
	self, _ := o.cluster.State().Node(o.cluster.ID())
	_, inSync := shard.InSyncReplica(id)
	switch {
	case !inSync:
		return 0
	case shard.ID != self.Shard:
		return int64(o.known[shard.ID]) // every in-sync member has at least this
	case o.machine == nil:
		return 0
	case id == self.ID:
		return int64(o.machine.Applied().Number)
	case id == shard.Primary:
		return int64(o.machine.Status().KnownEnd)
	}
	for _, member := range o.machine.Members() {
		if member.Node == id && member.Answers {
			return int64(member.Has)
		}
	}
	return int64(o.machine.Committed())
}
