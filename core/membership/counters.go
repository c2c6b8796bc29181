package membership

import "github.com/ember-cluster/ember/core/wire"

// Counters count messages between nodes, and why any were dropped.
type Counters struct {
	// Datagrams and frames (messages on a stream) that were sent and that arrived.
	DatagramsSent, DatagramsReceived, FramesSent, FramesReceived uint64
	// Sent and Received count the messages of members by MessageType.
	Sent, Received [messageTypes]uint64
	// Damaged counts envelopes that could not be opened, by wire.ErrorKind.
	Damaged [wire.Kinds]uint64
	// ForeignCluster counts messages of another cluster, Strangers those of nodes that the configuration doesn't have,
	// Unreadable those whose payload did not decode, UnknownKind those that this version has no handler for.
	ForeignCluster, Strangers, Unreadable, UnknownKind uint64
	// Misdirected counts messages for another node, whose address this one has now, and answers of one that has the address of the node
	// which was asked.
	Misdirected uint64
	// ConsensusRefused counts messages of the consensus group that did not fit what this node knew of the group, or not any more.
	ConsensusRefused uint64
	// PublishesTooLarge counts published messages that do not fit into a frame and were dropped for a
	// peer, because it did not acknowledge their parts.
	PublishesTooLarge uint64
	// PublishesHeldUp counts published messages that were dropped because too many were waiting,
	// for the disk or for a peer.
	PublishesHeldUp uint64
	// StreamsRefused counts streams beyond the bound.
	StreamsRefused uint64
}

// Dropped returns how many messages were dropped, for whatever reason.
func (c *Counters) Dropped() uint64 {
	dropped := c.ForeignCluster + c.Strangers + c.Unreadable + c.UnknownKind
	for _, count := range c.Damaged {
		dropped += count
	}
	return dropped
}
