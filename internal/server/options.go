package server

import (
	"context"
	"log/slog"
	"net/netip"
	"sync/atomic"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/logging"
)

// Options connect a server to the program that runs it. Only Log is required.
type Options struct {
	// Log receives the server's messages. The server limits their rate.
	Log *slog.Logger
	// Output is the destination of Log, if CONFIG SET may change its file, level and format.
	Output *logging.Output
	// WallOffset, if not nil, holds the milliseconds by which the node's wall clock is ahead of the
	// system's. Tests raise it to expire keys.
	WallOffset *atomic.Int64
	// Unsynced turns off all syncs of the logs, for a node that lives only as long as a test.
	Unsynced bool
	// NoOtherNodes says that no other node exists, as in a simulation. A new node then takes its
	// slots without first listening for a cluster.
	NoOtherNodes bool
	// NoClusterHint is core.Options.NoClusterHint.
	NoClusterHint string
	Host          Host
	Hooks         Hooks
	// Inspector, if not nil, can read the state of the server while it runs.
	Inspector *Inspector
}

// Host gives the server what only the owner of the process may know or do.
type Host struct {
	// SystemMemory is the memory available to the process in bytes, for INFO. 0 is unknown.
	SystemMemory uint64
	// MemoryLimit bounds the node's data in bytes, in addition to maxmemory. 0 is no limit.
	MemoryLimit int64
	// QueueLimit is core.Limits.Unpersisted, and LagLimit is replication.Options.Lag. Both bound
	// memory that MemoryLimit does not count. 0 selects the default.
	QueueLimit int
	LagLimit   uint64
	// MeasureMemory returns the current values of MemoryLimit and SystemMemory. The server calls it
	// periodically, because a container can be resized.
	MeasureMemory func() core.MemoryMeasured
	// Processors is how many of Go's processors the server has to itself. It is 0 if it shares them.
	Processors int
	// Supervisor names the service manager for INFO. It is empty if there is none.
	Supervisor string
	// Allocated is called with each large block of memory that the keyspace allocates.
	Allocated func([]byte)
	// PurgeMemory implements MEMORY PURGE. It must not block.
	PurgeMemory func()
	// CollectGarbage is core.Options.CollectGarbage.
	CollectGarbage func()
	// MeasureResident is core.Options.MeasureResident.
	MeasureResident func() (bytes int64, ok bool)
	// WatchMemory runs in its own goroutine until ctx ends. held returns how many bytes the node
	// holds, and whether it is loading its keys. ok is false if its context ends first.
	WatchMemory func(ctx context.Context, held func(context.Context) (bytes uint64, loading, ok bool))
}

// Hooks report the stages of a server's life. Each may be nil. If Run restarts the node, all stages
// but Stopped are reported again. Listening and Serving run on the event loop, so they must be
// quick.
type Hooks struct {
	// Loading is called every ProgressInterval while the keys are loaded.
	Loading func(read, size int64)
	// Listening is called when the keys are loaded and the node answers commands.
	Listening func(Status)
	// Serving is called when the node no longer refuses commands because of its own start.
	Serving func(Status)
	// Configured is called on the event loop with the node's first configuration and with each
	// later one.
	Configured func(self topology.NodeID, state *topology.State)
	// StopCancelled is called on the event loop if the save at shutdown has failed, and the node keeps
	// running, as Redis does. Any goroutine may call stopAgain. Without this hook, Run returns the error.
	StopCancelled func(stopAgain func())
	// Stopped is called once, when the last event loop has ended. The directory is still locked,
	// unless a restart has failed to reopen it.
	Stopped func()
}

// Status describes a server that has started.
type Status struct {
	// ClientAddr is where clients connect. It has the TLS port if there is no other.
	ClientAddr netip.AddrPort
	// BusAddr is where other nodes connect.
	BusAddr netip.AddrPort
	// HasPeers is set if the node has seed peers or is in a cluster with other nodes.
	HasPeers bool
	// HasSlots is set if the node's cluster has assigned any slot.
	HasSlots bool
	// NoClusterHint says how the node gets slots if it has neither peers nor slots. It may be "".
	NoClusterHint string
}
