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
	"github.com/ember-cluster/ember/internal/bootstrap"
)

// This file tells the operator why a node that takes over from a Redis Cluster still waits.

const (
	takeOverInterval = 4 * time.Second
	// maxAwaited is how many of the missing primaries a message names.
	maxAwaited = 3
)

// awaitedPrimary is a primary of nodes.conf that is not running in this node's cluster.
type awaitedPrimary struct {
	id   wire.NodeID
	peer bootstrap.Peer
	// disagrees is set if it has been heard in another cluster.
	disagrees bool
}

// recordSender notes whether the sender of a datagram has derived the same cluster.
func (t *takeOver) recordSender(datagram []byte) {
	envelope, err := wire.OpenDatagram(datagram)
	if _, listed := t.layout.Peers[envelope.Sender]; err == nil && listed {
		t.agrees[envelope.Sender] = envelope.Cluster == t.layout.State.Cluster
	}
}

// awaited returns the first primaries for which the node waits.
func (t *takeOver) awaited(self *core.Node) (primaries []awaitedPrimary) {
	state := self.State()
	for _, shard := range state.Shards() {
		node, _ := state.Node(shard.Primary)
		peer, isPeer := t.layout.Peers[node.ID]
		agrees, heard := t.agrees[node.ID]
		isStarting := agrees && self.Health(node.ID) != topology.Failed
		if isPeer && !isStarting && node.Host == topology.UnknownHost && !state.SlotsOf(shard.ID).Empty() {
			primaries = append(primaries, awaitedPrimary{id: node.ID, peer: peer, disagrees: heard && !agrees})
		}
	}
	return primaries[:min(len(primaries), maxAwaited)]
}

// watchTakeOver logs each new obstacle. It runs in its own goroutine until the node serves.
func (s *Server) watchTakeOver(ctx context.Context, resolver *seedResolver) {
	type progress struct {
		waits   bool
		awaited []awaitedPrimary
	}
	t := &s.takeOver
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(takeOverInterval):
		}
		now, ok := askLoop(ctx, s.loop, func() progress { return progress{t.waits, t.awaited(s.loop.node)} })
		if !ok || !now.waits {
			return
		}
		obstacle := describeAwaited(ctx, resolver, now.awaited)
		s.loop.mail.post(func() {
			if t.waits && obstacle != "" && obstacle != t.obstacle {
				s.log.Warn("waiting to take over from a Redis Cluster, whose files are unchanged", "reason", obstacle)
			}
			t.obstacle = obstacle
		})
	}
}

// The remedies for the three states in which an awaited primary can be.
const (
	remedyDisagrees = "Start Redis on all nodes again, wait until its redis-cli --cluster check passes, and stop them together. " +
		"If the other nodes serve already, only this node's file is outdated: empty its directory, and add it as a replica"
	remedyRedis   = "Ember cannot join nodes of Redis: stop all of them, and start Ember on each"
	remedyStopped = "Start it, or see its log if it has exited. If it has a new address, send this node CLUSTER MEET with that"
)

// describeAwaited says what each primary does, and how to remove the most serious obstacle.
func describeAwaited(ctx context.Context, resolver *seedResolver, primaries []awaitedPrimary) string {
	var findings []string
	remedy := remedyStopped
	for _, p := range primaries {
		finding := "does not run"
		switch {
		case p.disagrees:
			finding, remedy = "has a cluster file with other nodes, roles or slots", remedyDisagrees
		case acceptsConnections(ctx, resolver, p.peer):
			finding = "answers only on TCP, so it is still Redis, lacks its cluster file, or is behind a firewall for UDP"
			if remedy == remedyStopped {
				remedy = remedyRedis
			}
		}
		at := "no address"
		if len(p.peer.Hosts) > 0 {
			at = "cluster port " + net.JoinHostPort(p.peer.Hosts[0], strconv.Itoa(int(p.peer.BusPort)))
		}
		findings = append(findings, fmt.Sprintf("primary %v (%s) %s", p.id, at, finding))
	}
	if len(findings) == 0 {
		return ""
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
