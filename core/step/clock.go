package step

import "time"

// Clock is the time of a step. The driver reads it after reading the event's input.
type Clock struct {
	// Now is the node's monotonic clock, measured from an arbitrary start. It never decreases.
	Now time.Duration
	// Wall is the Unix time in milliseconds. It may jump in either direction, and only key expiry
	// depends on it.
	Wall int64
}

// Never is the deadline that means no deadline.
const Never = time.Duration(1<<63 - 1)

// ClientID identifies a client connection. A driver should assign small numbers and reuse those of
// closed connections, because the node keeps its clients in a slice.
type ClientID uint32

// StreamID identifies a stream of the cluster bus. The node numbers the streams that it opens. The
// driver numbers incoming streams, and sets InboundStream in their IDs.
type StreamID uint64

// InboundStream is the bit that marks the ID of an incoming stream.
const InboundStream StreamID = 1 << 63

// LogID identifies one of the logs that a driver stores for a node. Each log numbers its records
// independently.
type LogID uint8

const (
	// NodeLog holds the node's identity, the cluster configuration and the raft state. Every node
	// has one.
	NodeLog LogID = iota
	// DataLog is the write-ahead log of the keyspace. A node has one if Options.DataLog is set.
	DataLog
)
