package nodedir

import (
	"cmp"
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// A directory keeps the mode in which it was first used. A node that is alone and has never had a
// slot has not been used: it was probably started like redis-server, and may start over in
// standalone mode.

// openInMode opens the node log, and resolves a difference between its mode and the configured
// one if it can. Otherwise the node reports that.
func (d *Directory) openInMode(usedBefore bool) (*wal.Log, core.Recovered, error) {
	nodeWAL, recovered, err := wal.OpenNodeLog(d.Logs, d.Config.Dir)
	if err == nil && recovered.Position == 0 && usedBefore {
		d.log.Warn("starting as a new node in a directory that was used before: the state of any earlier node is lost", "dir", d.Config.Dir)
	}
	if err != nil || !d.Config.Standalone {
		return nodeWAL, recovered, err
	}
	state := lastConfiguration(recovered)
	if state != nil && state.Databases() > 0 && state.Databases() < d.Config.Databases() {
		if err := checkMoreDatabases(recovered, d.Config.Databases()); err != nil {
			_ = nodeWAL.Close() // nothing was appended
			return nil, core.Recovered{}, err
		}
	}
	if state == nil || state.Databases() > 0 {
		return nodeWAL, recovered, nil
	}
	if d.isUnused(recovered) {
		if err := cmp.Or(nodeWAL.Close(), wal.SetAside(d.Logs)); err != nil {
			return nil, core.Recovered{}, wal.DescribeError(d.Config.Dir, err)
		}
		d.log.Warn("starting over in standalone mode, because the node was alone and never had a slot: its old logs can be removed",
			"files", wal.SetAsidePrefix+"*")
		return wal.OpenNodeLog(d.Logs, d.Config.Dir)
	}
	if d.Config, err = d.Config.ForClusterDirectory(); err != nil {
		_ = nodeWAL.Close() // nothing was appended
		return nil, core.Recovered{}, err
	}
	if !d.Config.Standalone {
		d.log.Warn("staying in cluster mode, in which this directory has been used: set cluster-enabled yes", "dir", d.Config.Dir)
	}
	return nodeWAL, recovered, nil
}

// checkMoreDatabases refuses more databases to a node that has other members. The node checks only
// its last node record, which may lack them.
func checkMoreDatabases(recovered core.Recovered, count int) error {
	if state, hasPeers := NewestConfiguration(recovered); hasPeers && state.Databases() != count {
		return fmt.Errorf("the number of databases cannot change while the node has other members: set databases %d", state.Databases())
	}
	return nil
}

// isUnused reports whether a node is alone, has never had a slot, and can load any keys again.
func (d *Directory) isUnused(recovered core.Recovered) bool {
	state, hasPeers := NewestConfiguration(recovered)
	if state == nil || hasPeers || state.HasCopies(state.Nodes()[0].Shard) {
		return false
	}
	return d.dumpToLoad() != "" || d.redis.aof.Find() != "" || !wal.HasKeys(d.Logs)
}
