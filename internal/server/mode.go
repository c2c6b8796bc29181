package server

import (
	"cmp"
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// A directory keeps the mode in which it was first used. A node that is alone and has never had a
// slot has not been used: it was probably started like redis-server, and may start over in
// standalone mode.

// openNodeLog opens the node log, and resolves a difference between its mode and the configured
// one if it can. Otherwise the node reports that.
func (s *Server) openNodeLog(logs storage.Directory, usedBefore bool) (*wal.Log, core.Recovered, error) {
	nodeWAL, recovered, err := wal.OpenNodeLog(logs, s.config.Dir)
	if err == nil && recovered.Position == 0 && usedBefore {
		s.log.Warn("starting as a new node in a directory that was used before: the state of any earlier node is lost", "dir", s.config.Dir)
	}
	if err != nil || !s.config.Standalone {
		return nodeWAL, recovered, err
	}
	state := lastConfiguration(recovered)
	if state != nil && state.Databases() > 0 && state.Databases() < s.config.Databases() {
		if err := checkMoreDatabases(recovered, s.config.Databases()); err != nil {
			_ = nodeWAL.Close() // nothing was appended
			return nil, core.Recovered{}, err
		}
	}
	if state == nil || state.Databases() > 0 {
		return nodeWAL, recovered, nil
	}
	if s.isUnused(recovered, logs) {
		if err := cmp.Or(nodeWAL.Close(), wal.SetAside(logs)); err != nil {
			return nil, core.Recovered{}, wal.DescribeError(s.config.Dir, err)
		}
		s.log.Warn("starting over in standalone mode, because the node was alone and never had a slot: its old logs can be removed",
			"files", wal.SetAsidePrefix+"*")
		return wal.OpenNodeLog(logs, s.config.Dir)
	}
	if s.config, err = s.config.ForClusterDirectory(); err != nil {
		_ = nodeWAL.Close() // nothing was appended
		return nil, core.Recovered{}, err
	}
	if !s.config.Standalone {
		s.log.Warn("staying in cluster mode, in which this directory has been used: set cluster-enabled yes", "dir", s.config.Dir)
	}
	return nodeWAL, recovered, nil
}

// checkMoreDatabases refuses more databases to a node that has other members. The node checks only
// its last node record, which may lack them.
func checkMoreDatabases(recovered core.Recovered, count int) error {
	if state, hasPeers := newestConfiguration(recovered); hasPeers && state.Databases() != count {
		return fmt.Errorf("the number of databases cannot change while the node has other members: set databases %d", state.Databases())
	}
	return nil
}

// isUnused reports whether a node is alone, has never had a slot, and can load any keys again.
func (s *Server) isUnused(recovered core.Recovered, logs storage.Directory) bool {
	state, hasPeers := newestConfiguration(recovered)
	if state == nil || hasPeers || state.HasCopies(state.Nodes()[0].Shard) {
		return false
	}
	return s.dumpToLoad() != "" || s.redis.aof.Find() != "" || !wal.HasKeys(logs)
}
