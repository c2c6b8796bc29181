package server

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/bootstrap"
)

// This file tells the operator why a node that takes over from a Redis Cluster still waits.

const (
	takeOverInterval = 4 * time.Second
	// maxAwaited is how many of the missing nodes a message names.
	maxAwaited = 3
)

// awaitedNode is a primary or a witness of nodes.conf that is not running in this node's cluster.
type awaitedNode struct {
	// role is "primary" or "replica".
	role string
	id   wire.NodeID
	peer bootstrap.Peer
	// disagrees is set if it has been heard in another cluster.
	disagrees bool
	// mayIgnore is set while it has no reason to answer, because no primary has added this node.
	mayIgnore bool
}

// recordSender notes whether the sender of a datagram has derived the same cluster. One with a newer
// configuration counts only once this node has that, because it may show an earlier take-over.
func (t *takeOver) recordSender(datagram []byte, own *topology.State) {
	envelope, err := wire.OpenDatagram(datagram)
	agrees := envelope.Cluster == own.Cluster
	isAhead := agrees && envelope.Stamp.Newer(wire.Stamp{Generation: own.Generation, Version: own.Version})
	if _, listed := t.Layout.Peers[envelope.Sender]; err == nil && listed && !isAhead {
		t.agrees[envelope.Sender] = agrees
	}
}

// awaitsReplicas implements core.Options.AwaitsReplicas.
func (t *takeOver) awaitsReplicas() bool {
	return slices.ContainsFunc(t.Layout.Witnesses, func(id wire.NodeID) bool { return !t.agrees[id] })
}

// awaited returns the first nodes for which this one waits.
func (t *takeOver) awaited(self *core.Node) (nodes []awaitedNode) {
	for _, id := range t.Layout.Witnesses {
		if agrees, heard := t.agrees[id]; !agrees {
			nodes = append(nodes, awaitedNode{role: "replica", id: id, peer: t.Layout.Peers[id], disagrees: heard})
		}
	}
	state := self.State()
	for _, shard := range state.Shards() {
		node, _ := state.Node(shard.Primary)
		peer, isPeer := t.Layout.Peers[node.ID]
		agrees, heard := t.agrees[node.ID]
		isStarting := agrees && self.Health(node.ID) != topology.Failed
		if isPeer && !isStarting && node.Host == topology.UnknownHost && !state.SlotsOf(shard.ID).Empty() {
			nodes = append(nodes, awaitedNode{
				role: "primary", id: node.ID, peer: peer, disagrees: heard && !agrees, mayIgnore: state.Version == bootstrap.StandInVersion,
			})
		}
	}
	return nodes[:min(len(nodes), maxAwaited)]
}

// watchTakeOver logs each new obstacle. It runs in its own goroutine until the node serves.
func (s *Server) watchTakeOver(ctx context.Context, resolver *seedResolver) {
	type progress struct {
		waits   bool
		awaited []awaitedNode
	}
	t := &s.takeOver
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(takeOverInterval):
		}
		now, ok := askLoop(ctx, s.loop, func() progress { return progress{t.Waits, t.awaited(s.loop.node)} })
		if !ok || !now.waits {
			return
		}
		obstacle := describeAwaited(ctx, resolver, now.awaited)
		s.loop.mail.post(func() {
			if t.Waits && obstacle != "" && obstacle != t.obstacle {
				s.log.Warn("waiting to take over from a Redis Cluster, whose files are unchanged", "reason", obstacle)
			}
			t.obstacle = obstacle
		})
	}
}

// The remedies for the three states in which an awaited node can be.
const (
	remedyDisagrees = "Give all nodes the same password or cluster secret. " +
		"If they have that, start Redis on all nodes again, wait until its redis-cli --cluster check passes, and stop them together. " +
		"If the other nodes serve already, only this node's file is outdated: empty its directory, and add it as a replica"
	remedyRedis    = "Ember cannot join nodes of Redis: stop all of them, and start Ember on each"
	remedyStopped  = "Start it, or see its log if it has exited. If it has a new address, send this node CLUSTER MEET with that"
	remedyNotAdded = "Start all primaries with Ember, and see their logs. If they serve already, their files do not fit this node's: " +
		"empty its directory, and add it as a replica"
	// remedyLostReplica follows remedyStopped for a witness.
	remedyLostReplica = ". If it is gone for good, remove its line from the cluster file of every node, and restart them"
)

// describeAwaited says what each node does, and how to remove the most serious obstacle.
func describeAwaited(ctx context.Context, resolver *seedResolver, nodes []awaitedNode) string {
	var findings []string
	remedy := remedyStopped
	for _, p := range nodes {
		finding := "does not run"
		switch {
		case p.disagrees:
			finding, remedy = "has a cluster file with other nodes, roles or slots, or another password", remedyDisagrees
		case !acceptsConnections(ctx, resolver, p.peer):
		case p.mayIgnore:
			finding = "runs, but is still Redis or has not added this node"
			if remedy == remedyStopped {
				remedy = remedyNotAdded
			}
		default:
			finding = "accepts connections but does not answer, so it is still Redis, or lacks its cluster file"
			if remedy == remedyStopped {
				remedy = remedyRedis
			}
		}
		at := "no address"
		if len(p.peer.Hosts) > 0 {
			at = "cluster port " + net.JoinHostPort(p.peer.Hosts[0], strconv.Itoa(int(p.peer.BusPort)))
		}
		findings = append(findings, fmt.Sprintf("%s %v (%s) %s", p.role, p.id, at, finding))
	}
	if len(findings) == 0 {
		return ""
	}
	if remedy == remedyStopped && nodes[0].role == "replica" {
		remedy += remedyLostReplica
	}
	return strings.Join(findings, "; ") + ". " + remedy
}

func acceptsConnections(ctx context.Context, resolver *seedResolver, peer bootstrap.Peer) bool {
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	return slices.ContainsFunc(peer.Hosts, func(host string) bool {
		addresses, _ := resolver.resolve(ctx, host, peer.BusPort) // a name without an address has no server
		for _, at := range addresses {
			if conn, err := new(net.Dialer).DialContext(ctx, "tcp", at.String()); err == nil {
				_ = conn.Close() // nothing was sent
				return true
			}
		}
		return false
	})
}
