package membership

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/internal/errorreply"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// conflict detects that a node with ClusterInit is at the address of a member of another cluster,
// which usually means that it was that member and has lost its disk. The other cluster's clients
// still come to this address. They would find no keys and write into the wrong cluster, so the node
// fences itself: it serves no keys until it joins a cluster with slots or is reset.
//
// A stray datagram must not fence a node, so the evidence has three parts:
//
//	this node                                member of the other cluster
//	   ◄─── a message that only members get ───┤
//	   ├─── hello ─────────────────────────────►
//	   ◄─── party: my cluster has slots ───────┤
//	   ◄─── another message for a member ──────┤
//
// The fence is in the node's log. It does not end when the other cluster falls silent, because that
// cluster may be down, or may have forgotten the member while clients still use the address.
//
// The other cluster may be unable to prove this node's password (see admission), because it
// has changed the password. Its evidence then counts only until foundingTime
// after the node has taken the slots, so that no unknown node can stop an established one.
type conflict struct {
	// watching is set while the node can be fenced: from a start with ClusterInit until its cluster
	// has both slots and other members, or until it is reset.
	watching bool
	// foundingEnd is foundingTime after the slots were assigned, if that was during this boot.
	foundingEnd time.Duration
	suspect     suspect
	// fence is nil unless the node is fenced.
	fence *fence
	// noticeAt is when this node next sends to unreachable members, or 0 if it does not.
	noticeAt time.Duration
}

// suspect is a cluster that may have a member at this node's address.
type suspect struct {
	cluster wire.ClusterID
	// number identifies the hello.
	number uint64
	// askAt is the earliest time for another hello.
	askAt time.Duration
	// hasSlots is set once the cluster has answered that it has slots.
	hasSlots bool
	// until is when the suspicion expires. The node does not take the slots before then.
	until time.Duration
}

// fence names the cluster that has a member at this node's address.
type fence struct {
	cluster wire.ClusterID
	// peer is the bus address of one of its nodes.
	peer netip.AddrPort
}

const (
	// noticeInterval is the time between two notices to an unreachable member. It must be well
	// below ClusterInit.Delay, which the interval of gossip's own attempts to reconnect is not.
	noticeInterval = 500 * time.Millisecond
	// noticeSenders is how many members send them.
	noticeSenders = 3
	// foundingTime outlasts several of gossip's attempts to reconnect.
	foundingTime = time.Minute
)

func (f *fence) reason() string {
	return fmt.Sprintf("This node was started with cluster-init at the address of a member of cluster %v, whose node at %v "+
		"still sends to it. To join that cluster, send CLUSTER MEET to this node or restart it with seed-peers. To begin a "+
		"separate cluster, CLUSTER FORGET the old member there, then CLUSTER RESET and restart this node. "+
		"If this node has keys, SAVE and FLUSHALL first", f.cluster.Public(), f.peer)
}

// Conflict returns the error for commands on keys while the node is fenced because another cluster
// has a member at its address. Otherwise it returns nil.
func (n *Node) Conflict() error {
	if n.conflict.fence == nil {
		return nil
	}
	return errorreply.Error("CLUSTERDOWN " + n.FailReason())
}

// checkUnprovedConflict examines a message whose sender is not admitted. m is its payload if it is
// a meet message.
func (n *Node) checkUnprovedConflict(envelope *wire.Envelope, m *meetMessage, from netip.AddrPort, reliable bool) {
	founding := n.bootstrap.pending || n.at.Now < n.conflict.foundingEnd
	switch {
	case !founding || !n.canSend:
	case envelope.Kind != wire.KindMeet:
		n.checkConflict(envelope, from, reliable, n.sendAnonymousHello)
	case m.kind == meetParty:
		m.party.Cluster = envelope.Cluster
		n.conflict.suspectAnswered(n.at.Now, &n.options, m)
	}
}

// checkConflict examines a message from another cluster, and may send its sender a hello.
func (n *Node) checkConflict(envelope *wire.Envelope, from netip.AddrPort, reliable bool, send func(netip.AddrPort, *meetMessage)) {
	c, now := &n.conflict, n.at.Now
	if !c.watching || c.fence != nil || n.join.attempt != nil {
		return
	}
	// Discovery messages also go to addresses of non-members, and a stream's source port is not the
	// sender's bus port. A cluster that this node has left may have members that do not know yet.
	if envelope.Kind == wire.KindDiscovery || reliable || n.retired.hasCluster(envelope.Cluster) {
		return
	}
	s := &c.suspect
	switch confirmed := s.hasSlots && now < s.until; {
	case confirmed && s.cluster == envelope.Cluster:
		c.fence = &fence{cluster: envelope.Cluster, peer: from}
		if n.log.err == nil {
			n.WriteRecord()
		}
		n.conflict.logFence(n.at)
		n.host.ServingChanged()
	case !confirmed && now >= s.askAt:
		if s.cluster != envelope.Cluster || now >= s.until {
			*s = suspect{cluster: envelope.Cluster, number: n.options.Random.Uint64() | 1}
		}
		s.askAt = now + helloInterval/2
		s.until = now + 4*helloInterval
		send(from, &meetMessage{kind: meetHello, number: s.number, party: n.join.party(n.view())})
	}
}

// suspectAnswered handles the answer to the hello of checkConflict, and reports whether it was one.
func (c *conflict) suspectAnswered(now time.Duration, options *Options, m *meetMessage) bool {
	s := &c.suspect
	if s.number == 0 || m.number != s.number {
		return false
	}
	s.number = 0
	s.until = 0
	s.hasSlots = m.party.Cluster == s.cluster && m.party.Slots
	if s.hasSlots {
		// If a notice is lost, the next evidence is gossip's attempt to reconnect.
		s.until = now + 2*options.Gossip.ReconnectInterval
	}
	return true
}

func (c *conflict) logFence(at *step.Current) {
	if f := c.fence; f != nil {
		at.Log(step.LogEvent{
			Event: step.AddressConflict, Details: []step.LogField{{Name: "reason", Value: f.reason()}},
		})
	}
}

// fenceIn returns the fence that holds once the node has adopted next.
func (c *conflict) fenceIn(current, next *topology.State, resetting bool) *fence {
	if next.Cluster != current.Cluster && (next.AssignedSlots() > 0 || resetting) {
		return nil
	}
	return c.fence
}

// scheduleNotices is called when the members or their health have changed.
func (c *conflict) scheduleNotices(now time.Duration, view clusterView) {
	if c.noticeAt == 0 && view.sendsNotices() && view.hasUnreachable() {
		c.noticeAt = now + noticeInterval
	}
}

// sendsNotices reports whether this node is among the first noticeSenders live members.
func (v clusterView) sendsNotices() bool {
	nodes, ahead := v.state.Nodes(), 0
	for i := 0; i < len(nodes) && nodes[i].ID != v.self && ahead < noticeSenders; i++ {
		if v.health(nodes[i].ID) == topology.Alive {
			ahead++
		}
	}
	return ahead < noticeSenders
}

func (v clusterView) hasUnreachable() bool {
	nodes := v.state.Nodes()
	for i := range nodes {
		if v.health(nodes[i].ID) != topology.Alive {
			return true
		}
	}
	return false
}

// advanceNotices sends an empty message to each unreachable member, so that a new node at its
// address hears of this cluster before it takes the slots.
func (n *Node) advanceNotices() {
	if n.at.Now < n.conflict.noticeDeadline() {
		return
	}
	for _, id := range n.MemberIDs() {
		if n.Health(id) != topology.Alive {
			n.sendDatagram(id, wire.KindConfiguration, []byte{configurationNotice})
		}
	}
	n.conflict.noticeAt = 0
	n.conflict.scheduleNotices(n.at.Now, n.view())
}

func (c *conflict) noticeDeadline() time.Duration {
	if c.noticeAt == 0 {
		return step.Never
	}
	return c.noticeAt
}
