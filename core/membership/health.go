package membership

import (
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Health returns the failure detector's view of a member.
func (n *Node) Health(id wire.NodeID) topology.Health { return n.view().health(id) }

// PingSent returns when a member was last pinged, in Unix milliseconds, or 0 if never.
func (n *Node) PingSent(id wire.NodeID) int64 {
	return n.view().wallOf(n.at, id, (*gossip.Machine).PingSent)
}

// PongReceived returns when a member last answered, in Unix milliseconds, or 0 if never.
func (n *Node) PongReceived(id wire.NodeID) int64 {
	return n.view().wallOf(n.at, id, (*gossip.Machine).PongReceived)
}

// wallOf converts a failure detector timestamp to Unix milliseconds. It returns 0 if there is none.
func (v clusterView) wallOf(clock *step.Current, id wire.NodeID, instant func(*gossip.Machine, wire.NodeID) (time.Duration, bool)) int64 {
	if v.gossip == nil {
		return 0
	}
	at, ok := instant(v.gossip, id)
	if !ok {
		return 0
	}
	return clock.Wall - int64((clock.Now-at)/time.Millisecond)
}

// FailureReports returns how many other nodes are known to suspect a node.
func (n *Node) FailureReports(id wire.NodeID) int {
	if n.gossip == nil {
		return 0
	}
	return n.gossip.Accusers(id)
}

// Links returns an inbound and an outbound link for each reachable member, for CLUSTER LINKS. Redis
// has a connection for each link. Here most messages are datagrams, and streams are opened on
// demand.
func (n *Node) Links() []topology.Link {
	var links []topology.Link
	for _, id := range n.MemberIDs() {
		if created := n.monitor.linkedAt[id]; id != n.self && created != 0 {
			links = append(links, topology.Link{Node: id, CreatedWall: created}, topology.Link{
				Node: id, Inbound: true, CreatedWall: created,
			})
		}
	}
	return links
}

// These estimate the bytes used by an idle stream and by a member's table entries.
const streamMemory, memberMemory = 128, 256

// LinkMemory estimates the memory used for the other nodes, in bytes.
func (n *Node) LinkMemory() int64 {
	bytes := memberMemory * int64(len(n.state.Nodes())-1)
	for _, s := range n.streams.open {
		bytes += streamMemory + int64(cap(s.partial))
	}
	return bytes
}

// Incarnation returns the highest known incarnation of a member or of this node, or 0 if none.
func (n *Node) Incarnation(id wire.NodeID) uint64 {
	if n.gossip == nil {
		return 0
	}
	return n.gossip.Incarnation(id)
}

// Quiet reports whether the failure detector has no updates left to spread; see
// gossip.Machine.Quiet.
func (n *Node) Quiet() bool { return n.gossip == nil || n.gossip.Quiet() }

// bootBits is the position of the boot number within an incarnation.
const bootBits = 32

// startGossip starts the failure detector. The boot number must be durable.
func (n *Node) startGossip() {
	// Every incarnation of a later boot is higher than those of earlier boots, so a restarted node
	// overrides reports of its failure without having to hear them first. This leaves room for
	// fewer than 2^32 refutations per boot.
	n.gossip = gossip.New(n.options.gossipConfig(n.settings), n.self, n.boot<<bootBits, n.options.Random)
	n.gossip.SetMarks(n.options.Marks)
	n.gossip.SetVersion(n.state.Version)
	n.gossip.SetMembers(n.at.Now, n.MemberIDs())
}

// Leave announces a clean shutdown, so that the peers need not suspect the node first.
func (n *Node) Leave() {
	if n.gossip != nil && !n.identity.original.IsValid() { // a copy must not speak for the original
		n.gossip.Leave(n.at.Now)
	}
}

// Suspects reports whether the failure detector suspects any member.
func (n *Node) Suspects() bool { return n.gossip != nil && n.gossip.Suspects() }

// Woken reports when the coming step was due and when it actually runs; see gossip.Machine.Woken.
// Call it only while Suspects is true.
func (n *Node) Woken(now, wanted time.Duration) { n.gossip.Woken(now, wanted) }

// gossipConfig returns the failure detector's settings, scaled to the node timeout.
func (o *Options) gossipConfig(s *Settings) gossip.Config {
	config := o.Gossip.Scaled(s.NodeTimeout, DefaultNodeTimeout)
	config.MaxPayload = min(config.MaxPayload, o.datagramRoom())
	return config
}

// Reconfigure applies changed settings.
func (n *Node) Reconfigure() {
	n.registration.accurateIn = nil // the announced addresses may have changed
	n.voting.reviewAt = n.at.Now    // and so may the replacement delay
	if n.gossip != nil {
		n.gossip.Reconfigure(n.options.gossipConfig(n.settings))
	}
}
