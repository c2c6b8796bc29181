package membership

import "github.com/ember-cluster/ember/core/wire"

// Counters count messages between nodes, and why any were dropped.
type Counters struct {
	// These count the datagrams and frames (messages on a stream) sent and received.
	DatagramsSent, DatagramsReceived, FramesSent, FramesReceived uint64
	// Sent and Received count messages by MessageType.
	Sent, Received [messageTypes]uint64
	// Damaged counts envelopes that could not be opened, by wire.ErrorKind.
	Damaged [wire.Kinds]uint64
	// ForeignCluster counts messages from another cluster.
	ForeignCluster uint64
	// Strangers counts messages from nodes that are not in the configuration.
	Strangers uint64
	// Unreadable counts messages whose payload did not decode.
	Unreadable uint64
	// UnknownKind counts messages that this version has no handler for.
	UnknownKind uint64
	// Misdirected counts messages meant for a node that had this node's address before, and replies
	// from a node that now has the address of the intended peer.
	Misdirected uint64
	// ConsensusRefused counts raft messages that were stale or inconsistent with this node's state.
	ConsensusRefused uint64
	// PublishesTooLarge counts published messages that do not fit into a frame and were dropped for
	// a peer, because it did not acknowledge their parts.
	PublishesTooLarge uint64
	// PublishesHeldUp counts published messages that were dropped because too many were waiting,
	// for the disk or for a peer.
	PublishesHeldUp uint64
	// PublishesOvertaken counts published messages that were dropped because they arrived on a
	// superseded stream, after a later one.
	PublishesOvertaken uint64
	// StreamsRefused counts streams that would have exceeded Options.Streams.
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
