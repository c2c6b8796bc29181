package consensus

import "github.com/ember-cluster/ember/core/wire"

// RaftIDsOf returns the raft IDs of a message's sender and receiver. It returns false for the kinds
// of message that any node may send to any other.
//
// A leader may know a node under a newer raft ID than the node has, and Receive then adopts that
// ID. Before passing on a message for an ID other than the machine's, the caller must therefore
// make sure that it is meant for this node.
func RaftIDsOf(payload []byte) (from, to uint64, ok bool) {
	r := wire.NewReader(payload)
	kind := packetKind(r.Uint8())
	r.Uvarint() // generation
	from = r.Uvarint()
	to = r.Uvarint()
	return from, to, r.Err() == nil && (kind == packetRaft || kind == packetChunk || kind == packetChunkAck)
}

// ID returns the machine's raft ID, or 0 if it has none.
func (m *Machine) ID() uint64 { return m.durable.id }
