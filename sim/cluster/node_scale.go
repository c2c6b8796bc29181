package cluster

import (
	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/points"
)

// defaultUnpersisted is the default of core.Limits.Unpersisted.
const defaultUnpersisted = 256 << 20

// applyScale makes a node's size thresholds small (Config.Scale): the constants that the core
// scales itself, and the sizes among its options.
func applyScale(options *core.Options, scale points.Scale) {
	if scale == 0 {
		return
	}
	options.Scale = scale
	limits, raft, repl := &options.Limits, &options.Consensus, &options.Replication
	limits.Unpersisted = defaultUnpersisted
	for _, size := range []*int{
		&limits.Unpersisted, &limits.ParkedReplies, &repl.Window, &repl.Frame,
		&raft.MaxAppend, &raft.MaxInFlight, &raft.ChunkBytes, &raft.CheckpointEntries, &raft.KeepEntries,
	} {
		*size = scale.Of(*size)
	}
	repl.Backlog = uint64(scale.Of(int(repl.Backlog)))
	repl.Lag = uint64(scale.Of(int(repl.Lag)))
}
