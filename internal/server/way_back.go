package server

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/internal/server/nodedir"
)

// This file keeps the files of Redis current while the node runs. Package nodedir has the rules.

// adoptRedisFiles does nothing in a cluster without slots. It runs before the first write, so this
// once the loop waits for the disk.
func (s *Server) adoptRedisFiles() {
	if s.loop.node.State().AssignedSlots() > 0 {
		s.directory.AdoptRedisFiles()
	}
}

// returnRedisFiles gives Redis an AOF with all keys, after the loop has ended. It returns an error
// if Redis would not find the keys, unless the operator has asked for no dump.
func (s *Server) returnRedisFiles() error {
	if s.hasOtherSlotsThanLayout() {
		s.log.Warn("this node has other slots than the cluster file of Redis gives it, so Redis would lose keys: "+
			"before you go back, restore that layout. To stay with Ember, remove the file", "file", s.config.NodesFile)
		return nil // Redis refuses the AOF
	}
	if !s.directory.SavesForRedis() {
		return nil
	}
	if !s.savedAllKeys() {
		unwanted := s.loop.stopOptions.NoSave || s.directory.DumpPath() == ""
		// The writes of another member go on during this node's last save.
		overtaken := s.saveErr == nil && len(s.loop.node.State().Nodes()) > 1
		if unwanted || overtaken {
			s.log.Warn("stopping without a current dump: " + nodedir.WayBackAdvice)
			return nil
		}
		return fmt.Errorf("the keys are in the data log, but not in the dump: %w. Remove that cause, and %s",
			cmp.Or(s.saveErr, errNoLastSave), nodedir.WayBackAdvice)
	}
	return s.directory.LinkAOF(s.saved)
}

var errNoLastSave = errors.New("no save could begin, because a script was running or the data log had failed")
