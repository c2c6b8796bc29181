package core

import (
	"net/netip"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// beginCluster makes the node the member of a cluster that its log says it is.
func (n *Node) beginCluster(log Recovered) (err error) {
	o := &n.options
	options := membership.Options{
		Announce: o.Announce, Gossip: o.Gossip, MaxDatagram: o.MaxDatagram, Consensus: o.Consensus, VoterReplacement: o.VoterReplacement,
		SeedPeers: o.SeedPeers, Random: o.Random, Marks: o.Marks, News: o.News, Streams: o.Limits.Streams, StreamIdle: o.Limits.StreamIdle,
		Points: o.Points, ClusterInit: o.ClusterInit, Consult: n.consult,
	}
	if o.Observer != nil {
		options.Observer = o.Observer
	}
	n.cluster, err = membership.New(options, &n.settings, &n.at, &n.counters.Bus, clusterHost{n}, log)
	n.publisher = publisher{cluster: n.cluster, at: &n.at, counters: &n.counters.Bus, deadline: Never}
	return err
}

// clusterHost is the node as package membership sees it.
type clusterHost struct{ node *Node }

// Installed implements membership.Host.
func (h clusterHost) Installed(before *topology.State) {
	n := h.node
	migrating, importing, owned, makes := n.migrating, n.importing, n.owned, n.makesKeysOf()
	n.followCopies()
	n.followSlots(n.State())
	n.refreshView()
	if left := makes.Subtract(n.makesKeysOf()); !left.Empty() {
		n.sessions.Disowned(func(key string) bool { return left.Contains(slots.Of([]byte(key))) })
	}
	if n.sessions.CachesKeys() && !n.hearsOfNewKeys(before).Subtract(n.hearsOfNewKeys(n.State())).Empty() {
		n.sessions.ForgetCaches() // who has read that a key is missing would not be told once another shard makes it
	}
	n.followMigrations()
	if n.started && before.Cluster == n.State().Cluster {
		n.tellPartners(before, migrating, importing, owned)
		n.offerLibraries(owned)
	}
	n.sessions.DropShardChannels(func(name string) bool { return n.inShardOf(slots.Of([]byte(name))) })
}

// ServingChanged implements membership.Host.
func (h clusterHost) ServingChanged() {
	h.node.refreshServing()
	if h.node.replicated && h.node.copies == nil {
		h.node.followCopies() // the node may know enough of the configuration now
	}
}

// Release implements membership.Host.
func (h clusterHost) Release() { h.node.releaseReplies() }

// Receive implements membership.Host.
func (h clusterHost) Receive(message *wire.Envelope, reliable bool) (known bool, err error) {
	switch {
	case message.Kind == wire.KindPublish && reliable:
		return true, h.node.receivePublished(message)
	case message.Kind == wire.KindMigration && reliable:
		return true, h.node.receiveMigration(message)
	case message.Kind == wire.KindLibrary && reliable:
		h.node.receiveLibrary(message.Payload)
		return true, nil
	case message.Kind == wire.KindReplication && reliable:
		return true, h.node.receiveFromMember(message)
	case message.Kind == wire.KindReplication:
		return true, h.node.receiveBusy(message)
	}
	return false, nil
}

// Heard implements membership.Host.
func (h clusterHost) Heard(peer wire.NodeID, stamp topology.Stamp) { h.node.ownerKnows(peer, stamp) }

// Held implements membership.Host.
func (h clusterHost) Held() (held slots.Set, loaded bool) {
	return h.node.space.Occupied(), !h.node.lacksKeys()
}

// EndWay implements membership.Host.
func (h clusterHost) EndWay(request membership.SlotRequest, done membership.Outcome) {
	h.node.endWay(request, done)
}

// Objection implements membership.Host.
func (h clusterHost) Objection(change topology.Command) error { return h.node.objection(change) }

// ID returns the node's identity.
func (n *Node) ID() wire.NodeID { return n.cluster.ID() }

// Boot returns the number of this start of the node, from 1.
func (n *Node) Boot() uint64 { return n.cluster.Boot() }

// State returns the configuration in force.
func (n *Node) State() *topology.State { return n.cluster.State() }

// Recalled reports whether the configuration in force has this start of the node. Until it does, others may have taken the node's slots over, and it serves
// nothing.
func (n *Node) Recalled() bool { return n.cluster.Recalled() }

// Health returns what this node believes of a member.
func (n *Node) Health(id wire.NodeID) topology.Health { return n.cluster.Health(id) }

// Open reports whether this start of the node is durable, so that others may hear of it. One who is alone, and so can say at once what
// the configuration has to say of it, has it say that first: its first client finds it at its present address.
func (n *Node) Open() bool { return n.cluster.MaySpeak() }

// Joining reports whether the node is about to join another cluster. Until that is decided it serves nothing.
func (n *Node) Joining() bool { return n.cluster.Joining() }

// Ready reports whether the node has finished starting: its keys are loaded, the configuration has
// this boot, and it is neither fenced nor waiting to take the slots (Options.ClusterInit).
func (n *Node) Ready() bool { return n.cluster.Ready() && !n.Loading() }

// Settled reports whether the node has nothing to change about the configuration, and nothing that is to come into force. Without a
// log it can change nothing.
func (n *Node) Settled() bool { return n.cluster.Settled() }

// Decided reports whether the configuration in force is one that the node has applied itself, as a member of the group: its entries are
// in the node's own log. Any other one is in a record about the node.
func (n *Node) Decided() bool { return n.cluster.Decided() }

// Consensus returns the node's part in the group that decides on the configuration, for reading only.
func (n *Node) Consensus() *consensus.Machine { return n.cluster.Consensus() }

// CopyOf returns the bus address of the node that was there first, if this one was found to be a copy of it: to have its identity by a
// copied log. Such a node stops.
func (n *Node) CopyOf() (first netip.AddrPort, copied bool) { return n.cluster.CopyOf() }

// HeardAt returns where a member was heard that was not heard where the configuration has it, and in which of its starts; false if there is
// no such place.
func (n *Node) HeardAt(id wire.NodeID) (at netip.AddrPort, boot uint64, elsewhere bool) {
	return n.cluster.HeardAt(id)
}

// Seeking reports whether the node would use a Seeds event: it looks for nodes to be one cluster with, for its own cluster, or for a member.
func (n *Node) Seeking() bool { return n.cluster.Seeking() }

// Incarnation returns the highest incarnation that this node has heard of a member, 0 if none; of itself it is its own.
func (n *Node) Incarnation(id wire.NodeID) uint64 { return n.cluster.Incarnation(id) }

// Accuses reports whether failure detection suspects a member since this node itself has not reached it.
func (n *Node) Accuses(id wire.NodeID) bool { return n.cluster.Accuses(id) }

// AppendIncarnations appends the incarnations of all members, in an order that stays the same as long as the configuration does. It
// shows at little cost whether Incarnation would say anything new.
func (n *Node) AppendIncarnations(dst []uint64) []uint64 { return n.cluster.AppendIncarnations(dst) }

// Quiet reports whether failure detection has nothing to tell that the peers may not know; see gossip.Machine.Quiet.
func (n *Node) Quiet() bool { return n.cluster.Quiet() }

// What a log holds about a node is package membership's.
type (
	Record    = membership.Record
	Recovered = membership.Recovered
	Memory    = membership.Memory
)

// ErrIdentityLost is the cause of New's refusal of a log that has had records and has lost them; see membership.ErrIdentityLost.
var ErrIdentityLost = membership.ErrIdentityLost

// DecodeRecord reads one record about a node; see membership.DecodeRecord.
func DecodeRecord(data []byte) (Record, error) { return membership.DecodeRecord(data) }

// FoundingLog returns the records of a node that was always in a cluster with this configuration; see membership.FoundingLog.
func FoundingLog(node wire.NodeID, boot uint64, state *topology.State) [][]byte {
	return membership.FoundingLog(node, boot, state)
}

// GroupMessage returns the message of the consensus group that an envelope carries; see membership.GroupMessage.
func GroupMessage(envelope []byte) ([]byte, bool) { return membership.GroupMessage(envelope) }

// MessageType is a type of message between nodes, as CLUSTER INFO tells them apart.
type MessageType = membership.MessageType

// The types of messages between nodes.
const (
	PingMessage         = membership.PingMessage
	PongMessage         = membership.PongMessage
	GossipMessage       = membership.GossipMessage
	MeetMessage         = membership.MeetMessage
	PublishMessage      = membership.PublishMessage
	PublishShardMessage = membership.PublishShardMessage
	UpdateMessage       = membership.UpdateMessage
	ConsensusMessage    = membership.ConsensusMessage
	SlotMessage         = membership.SlotMessage
	OtherMessage        = membership.OtherMessage
)
