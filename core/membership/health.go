package membership

import (
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Health translates failure detection's belief into the flags of the cluster's views.
func (n *Node) Health(id wire.NodeID) topology.Health {
	if n.gossip == nil || id == n.self {
		return topology.Alive
	}
	switch n.gossip.Health(id) {
	case gossip.Suspect:
		return topology.Suspected
	case gossip.Dead, gossip.Left:
		return topology.Failed
	}
	return topology.Alive
}

// PingSent returns when a member was asked last for a sign of life, in Unix milliseconds; 0 if never.
func (n *Node) PingSent(id wire.NodeID) int64 { return n.wallOf(id, (*gossip.Machine).PingSent) }

// PongReceived returns when a member gave its last sign of life, in Unix milliseconds; 0 if never.
func (n *Node) PongReceived(id wire.NodeID) int64 {
	return n.wallOf(id, (*gossip.Machine).PongReceived)
}

// wallOf translates an instant of failure detection into Unix milliseconds, 0 if there is none.
func (n *Node) wallOf(id wire.NodeID, instant func(*gossip.Machine, wire.NodeID) (time.Duration, bool)) int64 {
	if n.gossip == nil {
		return 0
	}
	at, ok := instant(n.gossip, id)
	if !ok {
		return 0
	}
	return n.at.Wall - int64((n.at.Now-at)/time.Millisecond)
}

// FailureReports returns how many other nodes are known to suspect a node.
func (n *Node) FailureReports(id wire.NodeID) int {
	if n.gossip == nil {
		return 0
	}
	return n.gossip.Accusers(id)
}

// Links lists the two ways between this node and each member that it hears of, as CLUSTER LINKS shows them. Redis has a stream for each;
// here most messages are datagrams, and streams come and go.
func (n *Node) Links() []topology.Link {
	var links []topology.Link
	for _, id := range n.MemberIDs() {
		if created := n.watch.linkedAt[id]; id != n.self && created != 0 {
			links = append(links, topology.Link{Node: id, CreatedWall: created}, topology.Link{Node: id, Inbound: true, CreatedWall: created})
		}
	}
	return links
}

// streamMemory is about what a stream takes that nothing comes on, and memberMemory what a member takes in the tables for it.
const streamMemory, memberMemory = 128, 256

// LinkMemory returns the bytes that are kept for the other nodes.
func (n *Node) LinkMemory() int64 {
	bytes := memberMemory * int64(len(n.state.Nodes())-1)
	for _, s := range n.streams.open {
		bytes += streamMemory + int64(cap(s.partial))
	}
	return bytes
}

// Incarnation returns the highest incarnation that this node has heard of a member, 0 if none; of itself it is its own.
func (n *Node) Incarnation(id wire.NodeID) uint64 {
	if n.gossip == nil {
		return 0
	}
	return n.gossip.Incarnation(id)
}

// Accuses reports whether failure detection suspects a member since this node itself has not reached it.
func (n *Node) Accuses(id wire.NodeID) bool { return n.gossip != nil && n.gossip.Accuses(id) }

// AppendIncarnations appends the incarnations of all members, in an order that stays the same as long as the configuration does. It
// shows at little cost whether Incarnation would say anything new.
func (n *Node) AppendIncarnations(dst []uint64) []uint64 {
	if n.gossip == nil {
		return dst
	}
	return n.gossip.AppendIncarnations(dst)
}

// Quiet reports whether failure detection has nothing to tell that the peers may not know; see gossip.Machine.Quiet.
func (n *Node) Quiet() bool { return n.gossip == nil || n.gossip.Quiet() }

// bootBits is by how much the boot number of a node is shifted in its incarnations.
const bootBits = 32

// startGossip begins failure detection, once the boot number is durable.
func (n *Node) startGossip() {
	// An incarnation of a later boot beats every one of an earlier boot, so a restarted node overrides rumours of
	// its death without waiting to hear them. Fewer than 2^32 refutations fit into one life.
	n.gossip = gossip.New(n.gossipConfig(), n.self, n.boot<<bootBits, n.options.Random)
	n.gossip.SetMarks(n.options.Marks)
	n.gossip.SetVersion(n.state.Version)
	n.gossip.SetMembers(n.at.Now, n.MemberIDs())
}

// Leave tells the peers that this node goes by its own will, so that nobody has to suspect it first.
func (n *Node) Leave() {
	if n.gossip != nil && !n.original.IsValid() { // a copy says nothing in the name of the true one
		n.gossip.Leave(n.at.Now)
	}
}

// Suspects reports whether failure detection suspects anybody.
func (n *Node) Suspects() bool { return n.gossip != nil && n.gossip.Suspects() }

// Woken tells it, while it does, when the node wanted the Step that is about to begin: see gossip.Machine.Woken.
func (n *Node) Woken(now, wanted time.Duration) { n.gossip.Woken(now, wanted) }

// gossipConfig is how failure detection is to go on.
func (n *Node) gossipConfig() gossip.Config {
	config := n.options.Gossip.Scaled(n.settings.NodeTimeout, settings.DefaultNodeTimeout)
	config.MaxPayload = min(config.MaxPayload, n.datagramRoom())
	return config
}

// Reconfigure follows a change of the settings.
func (n *Node) Reconfigure() {
	n.trueIn = nil // what is announced may have changed
	if n.gossip != nil {
		n.gossip.Reconfigure(n.gossipConfig())
	}
}
