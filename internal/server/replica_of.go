package server

import (
	"context"
	"net"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/internal/server/bootstrap"
	"github.com/ember-cluster/ember/internal/server/nodedir"
)

// This file tells the operator of a primary and its replicaof replicas where they differ from
// Redis's, which need neither a cluster port nor each other's votes.

// replicaOfInterval is how long a node waits before it looks for the reason that it does not serve.
const replicaOfInterval = 5 * time.Second

// mayUseReplicaOf reports whether the node is such a replica, or may be the primary of some.
func (s *Server) mayUseReplicaOf() bool {
	return bool(s.config.Standalone) && (s.config.IsStandby() || len(s.config.SeedPeers) == 0)
}

// primaryBusAddress returns the host and the cluster port that replicaof leads to.
func (s *Server) primaryBusAddress() string {
	primary := s.config.SeedPeers[0]
	return net.JoinHostPort(primary.Host, strconv.Itoa(int(primary.BusPort)))
}

// standbyHint returns what a replica adds to LOADING until it has joined.
func (s *Server) standbyHint() string {
	if !s.config.HasRedisName() {
		return ""
	}
	return "this replica has not joined its primary, whose cluster port " + s.primaryBusAddress() + " must be open. The log says more"
}

const (
	remedyClosedPort = "the primary's cluster port accepts no connection. Start the primary, or open that port: " +
		"unlike Redis, the nodes need each other's cluster ports"
	remedyNotAdmitted = "the primary runs, but has not admitted this node, and its log says why. Its protected mode must " +
		"allow this host, and the user whose password is masterauth needs the right +cluster|meet. " +
		"If the primary waits for voters, because the replicas have lost their volumes, " +
		"stop it, run the command on its directory, and start it again"
	remedyLostVoters = "waiting for a majority of the voters, which include the replicas. Start them with their volumes. " +
		"If those are gone for good, stop the primary, run the command on its directory, and start it again"
)

// watchReplicaOf logs each new reason why the node does not serve. It runs in its own goroutine
// until the node does.
func (s *Server) watchReplicaOf(ctx context.Context, resolver *seedResolver) {
	type progress struct{ ready, alone, hasLeader bool }
	for logged := ""; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(replicaOfInterval):
		}
		now, ok := askLoop(ctx, s.loop, func() progress {
			node := s.loop.node
			return progress{s.ready(), len(node.State().Nodes()) == 1, !node.Consensus().Leader().IsZero()}
		})
		if !ok || now.ready {
			return
		}
		if reason, details := s.explainWait(ctx, resolver, now.alone, now.hasLeader); reason != logged && reason != "" {
			logged = reason
			s.log.Warn(reason, details...)
		}
	}
}

// explainWait returns a message for the log and its attributes, or "".
func (s *Server) explainWait(ctx context.Context, resolver *seedResolver, alone, hasLeader bool) (reason string, details []any) {
	directory := "DIRECTORY"
	if !s.config.IsStandby() {
		directory = nodedir.ShellPath(s.config.Dir)
	}
	command := []any{"command", "embernode recover --yes " + directory}
	switch {
	case !alone && !hasLeader:
		return remedyLostVoters, command
	case !alone || !s.config.IsStandby():
		return "", nil
	}
	primary := s.config.SeedPeers[0]
	if acceptsConnections(ctx, resolver, bootstrap.Peer{Hosts: []string{primary.Host}, BusPort: primary.BusPort}) {
		return remedyNotAdmitted, command
	}
	return remedyClosedPort, []any{"cluster_port", s.primaryBusAddress()}
}
