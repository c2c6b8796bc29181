package shard

import (
	"strconv"

	"github.com/ember-cluster/ember/core/step"
)

// report counts and logs an event of the replication machine. The counters are Redis's, where a
// full sync to a replica that has data also counts as a refused partial sync.
func (s *Store) report(event step.LogEvent) {
	counts := &s.counters.Replication
	switch event.Event {
	case step.FullSyncBegun:
		counts.FullSyncs++
	case step.FullSyncReplaces:
		counts.FullSyncs++
		counts.RefusedPartialSyncs++
	case step.PartialSync:
		counts.PartialSyncs++
	case step.Promoted:
		counts.Promotions++
	case step.InSyncLeft:
		if s.placement.primary {
			counts.InSyncRemovals++
			s.Commits.LastStored = event.Node
		}
	}
	s.at.Log(event)
}

// logKeys logs an event of a full sync with the number of keys that the node has.
func (s *Store) logKeys(kind step.LogEventKind, name string) {
	own := s.ownShard()
	s.at.Log(step.LogEvent{
		Event: kind, Node: own.Primary, Details: []step.LogField{{Name: name, Value: strconv.Itoa(s.space.Len())}},
	})
}

// BacklogSize returns how many bytes of committed entries a member keeps for replicas.
func (s *Store) BacklogSize() uint64 { return uint64(s.settings.BacklogSize) }
