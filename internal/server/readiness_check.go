package server

import (
	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/command"
)

// readinessCheck is the state of whyNotReady.
type readinessCheck struct {
	// stop is closed when the node has been asked to stop.
	stop <-chan struct{}
}

// whyNotReady adds what only the server knows to core.Node.WhyNotReady. It must run on the loop.
//
// A node at its disk reserve stays ready. All members of a shard reach it together, and clients can
// free space only if a load balancer still leads them there.
func (s *Server) whyNotReady() string {
	node := s.loop.node
	select {
	case <-s.readiness.stop:
		return "the node is stopping"
	default:
	}
	switch {
	case node.Loading():
	case s.loop.logs[core.NodeLog].failure != nil || s.loop.logs[core.DataLog].failure != nil || node.DataLog().Failure() != "":
		return "the disk has failed"
	case s.takeOver.Waits && s.takeOver.obstacle != "":
		return s.takeOver.obstacle
	case node.Ready() && !s.ready():
		return "the node has not joined a cluster that has slots"
	}
	reason := node.WhyNotReady()
	if reason == "" && s.loop.primary.unreachable {
		return "the primary port is closed: the node reaches no primary, or cannot listen"
	}
	return reason
}

// readinessFields returns the fields of INFO server that show the readiness.
func (s *Server) readinessFields() []command.Field {
	if reason := s.whyNotReady(); reason != "" {
		return []command.Field{{Name: "ember_ready", Value: "0"}, {Name: "ember_not_ready_reason", Value: reason}}
	}
	return []command.Field{{Name: "ember_ready", Value: "1"}}
}
