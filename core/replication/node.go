package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Node is what a Machine needs from the node that runs it.
type Node interface {
	// Propose proposes a configuration change. It calls done once, when the outcome has been
	// applied on this node or cannot be learned. If it returns an error, nothing was proposed.
	Propose(change topology.Command, done func(topology.Result, error)) error
	// Send sends a message to a member. The message may be lost, duplicated or delayed.
	Send(to wire.NodeID, payload []byte)
	// Keep writes an entry that follows the position after to the data log, without applying it.
	// The entry is borrowed for the call.
	Keep(after Position, e Entry)
	// Apply applies an entry to the data. The entry is borrowed for the call; see Machine.MayKeep.
	Apply(e Entry)
	// Copy returns a cursor over the whole dataset, for a full sync.
	Copy() Cursor
	// Load applies a page of a full sync. The page is borrowed for the call.
	Load(p Page)
}

// Page is a part of a full sync.
type Page struct {
	// After is the position of the data, which the page does not change.
	After Position
	// Data is the output of the primary's Cursor.
	Data []byte
	// First tells the node to discard its data and its log. Last means that the data are complete
	// again. A restart between the two recovers no usable data.
	First, Last bool
}

// Cursor copies the dataset a page at a time while it keeps changing, as keyspace.CopyCursor does.
// A receiver that applies the pages and the entries in their original order ends up with the same
// data.
//
// A cursor whose data are produced elsewhere may also have the method Ready() bool. After the first
// page, the full sync then waits while that returns false.
type Cursor interface {
	// Page appends a page of about the given size to dst.
	Page(dst []byte, bytes int) []byte
	Done() bool
	Close()
}

// Healths reports the node's view of the health of the cluster's members.
type Healths interface {
	Health(id wire.NodeID) topology.Health
}

// Start is the state with which a Machine starts.
type Start struct {
	Now time.Duration
	// Uptime is how long the process has run by then, without a machine. It may be 0.
	Uptime time.Duration
	// Self is the node's ID.
	Self wire.NodeID
	// Boot is its boot number, as the configuration will record it.
	Boot uint64
	// Since is the earliest boot since which the node's log has lost no acknowledged entry. It
	// equals Boot unless the node synced every entry, or shut down cleanly.
	Since uint64
	// Applied is the position of the node's data.
	Applied Position
	// Dumped is the position of the data if they come from a dump, and Applied is then zero. A dump
	// is no exact copy, for example of expired keys, so no entry may be applied to it. The position
	// only counts in the choice of the longest log.
	Dumped Position
	// Void is set if the data are incomplete, because a full sync did not finish.
	Void bool
	// Appointable is set if another node may make this one the primary before it has sent anything.
	// Only its first configuration can then show that an earlier run had its boot number.
	Appointable bool
	// Base is the position before Log. It is ignored if Log is empty.
	Base Position
	// Log is as much of the end of the node's log as fits in memory. Entries after Applied are not
	// in the data yet. The machine keeps the data of large entries without copying them.
	Log []Entry
	// Healths reports which members have failed. If it is nil, none has.
	Healths Healths
	// MayDiscard is called before a full sync erases committed data that the primary may lack. The
	// full sync waits, and calls it again, until it returns true. If it is nil, the data are
	// erased.
	MayDiscard func() bool
	// HasOldCopy reports whether a restart would load the data that the node had before its
	// unfinished full sync. It may be nil.
	HasOldCopy func() bool
	// SyncLog reports whether a power loss would keep the whole log, and otherwise begins an fsync.
	// A node without a data log returns true. It may be nil.
	SyncLog func() bool
	// AwaitsBootRecord reports whether the node has yet to sync the record by which its next boot
	// would know that the log is intact. The shard's first in-sync set waits for that, because a
	// primary with an empty log that may be short must hear every member. It may be nil.
	AwaitsBootRecord func() bool
	// ReadLog returns a cursor over the entries after a position, from the node's data log. If it
	// is nil, a replica that needs older entries than the backlog has gets a full sync.
	ReadLog func(after Position) EntryCursor
	// Call sends a node a datagram that it answers at once; see Machine.ReceiveReport. If it is nil,
	// the machine blames every silence on the silent member.
	Call func(to wire.NodeID, number uint64)
	// Echoes reports whether a member promptly echoes large messages on a stream. If it is nil, a
	// primary that hears no replica stands aside for a fixed time.
	Echoes func(member wire.NodeID) bool
	// Report is called with each promotion, change of the in-sync set and sync. It may be nil.
	Report func(step.LogEvent)
}
