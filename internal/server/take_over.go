package server

import (
	"cmp"
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/nodedir"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// takeOver is the state of a node that takes over from a Redis Cluster, which package nodedir
// describes. Once the node runs, it belongs to the loop.
type takeOver struct {
	*nodedir.TakeOver
	// agrees has the nodes of the layout that have sent a datagram, and whether the last one came
	// from this node's cluster.
	agrees map[wire.NodeID]bool
	// obstacle is what the node has last found to keep it waiting, or "".
	obstacle string
}

// advanceTakeOver implements loop.beforeEffects while the node waits. The step that makes the node
// ready may already acknowledge a write, so its effects must follow the record.
func (s *Server) advanceTakeOver(event core.Event) (proceed bool) {
	l := s.loop
	if datagram, ok := event.(*core.Datagram); ok {
		s.takeOver.recordSender(datagram.Bytes, l.node.State())
	}
	if err := s.directory.CheckSoleFounder(l.node.State(), l.node.ID(), l.node.Boot()); err != nil {
		l.fatal, l.stopping = cmp.Or(l.fatal, err), true
		return false
	}
	if !l.node.Ready() {
		return true
	}
	if l.fatal != nil {
		return false
	}
	if err := s.directory.FinishTakeOver(); err != nil {
		l.fatal = fmt.Errorf("cannot finish taking over from %s: %w", s.config.NodesFile, wal.DescribeError(s.config.Dir, err))
		l.stopping = true
		return false
	}
	l.beforeEffects = nil
	return true
}

// hasOtherSlotsThanLayout reports whether Redis would give this node's shard other slots than it
// has now. Redis then hides or deletes the keys of the dump that are in no slot of its own. Without
// a leader, the node cannot tell whether the end of its raft log is committed, so both cases count.
func (s *Server) hasOtherSlotsThanLayout() bool {
	node := s.loop.node
	differs := func(state *topology.State) bool {
		own, _ := state.ShardOf(node.ID())
		return state.SlotsOf(own.ID) != s.takeOver.Layout.Slots()
	}
	return s.directory.KeepsWayBackToCluster() && (differs(node.State()) || differs(loggedState(node)))
}
