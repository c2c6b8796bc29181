package store

import (
	"math"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// CLUSTER SHARDS shows the replication offsets of all nodes. The members of a shard know each
// other's from replication. To the other nodes, the primary sends its commit point in a datagram,
// to one node after the other. The payload is that number as a uvarint. No decision depends on it.

// offsetInterval is the least time between two such datagrams of a primary. It is shorter than a
// beat, so that an idle primary sends one with each beacon and needs no timer.
const offsetInterval = 100 * time.Millisecond

// offsetExchange owns the offsets of other shards.
type offsetExchange struct {
	// sendAt is the earliest time of the next datagram, and next the index of its receiver.
	sendAt time.Duration
	next   int
	// known holds the latest commit point received for each shard. It is never iterated.
	known map[topology.ShardID]uint64
}

// shareOffset sends the commit point to the next node of another shard, if that is due. Earlier
// releases would count the datagram as dropped, so it waits for labels.
func (s *Store) shareOffset() {
	x := &s.offsets
	if s.at.Now < x.sendAt || !s.options.ShareOffsets {
		return
	}
	x.sendAt = s.at.Now + offsetInterval
	state := s.cluster.State()
	if !s.machine.Serves() || !state.Labeled() || !s.cluster.BootDurable() {
		return
	}
	self, _ := state.Node(s.cluster.ID())
	for range state.Nodes() {
		x.next = (x.next + 1) % len(state.Nodes())
		if to := &state.Nodes()[x.next]; to.Shard != self.Shard {
			for _, datagram := range s.cluster.PrepareDatagrams(nil, to.ID, wire.KindOffset, wire.AppendUvarint(nil, s.machine.Committed())) {
				s.counters.Bus.DatagramsSent++
				s.at.Emit(datagram)
			}
			return
		}
	}
}

// ReceiveOffset handles the commit point of another shard. The error is a *wire.Error.
func (s *Store) ReceiveOffset(envelope *wire.Envelope) error {
	reader := wire.NewReader(envelope.Payload)
	offset := min(reader.Uvarint(), math.MaxInt64)
	if err := reader.Finish(); err != nil {
		return err
	}
	state := s.cluster.State()
	if shard, _ := state.ShardOf(envelope.Sender); shard.Primary == envelope.Sender {
		// most of them are gone
		if s.offsets.known == nil || len(s.offsets.known) > 2*len(state.Shards()) {
			s.offsets.known = map[topology.ShardID]uint64{}
		}
		s.offsets.known[shard.ID] = offset
	}
	return nil
}

// OffsetOf returns a node's replication offset as far as this node knows it. It is 0 for a replica
// that is not in sync, because clients take 0 to mean "loading".
func (s *Store) OffsetOf(id wire.NodeID) int64 {
	shard, _ := s.cluster.State().ShardOf(id)
	self, _ := s.cluster.State().Node(s.cluster.ID())
	_, inSync := shard.InSyncReplica(id)
	switch {
	case !inSync:
		return 0
	case shard.ID != self.Shard:
		return int64(s.offsets.known[shard.ID]) // every in-sync member has at least this
	case s.machine == nil:
		return 0
	case id == self.ID:
		return int64(s.machine.Applied().Number)
	case id == shard.Primary:
		return int64(s.machine.KnownEnd())
	}
	for _, follower := range s.machine.Followers() {
		if follower.Node == id {
			return int64(follower.Has)
		}
	}
	return int64(s.machine.Committed())
}
