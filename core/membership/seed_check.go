package membership

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// seedCheck keeps a node from joining the wrong cluster through a stale seed peer, such as a name
// that still resolves to an address that another cluster has reused. Before the node follows a seed
// peer into a cluster with slots, it asks all its seed peers. If one is in another cluster with
// slots and members, the node joins neither. CLUSTER MEET is not checked, so it decides.
//
// A seed peer that is down must not keep the node out, so the check ends after seedCheckTime.
type seedCheck struct {
	// peers are the seed peers, and answers[i] is the answer of peers[i] or zero.
	peers   []netip.AddrPort
	answers []topology.Party
	// number + i identifies the hello to peers[i].
	number uint64
	began  time.Duration
	// askAt is when the peers that have not answered may be asked again.
	askAt time.Duration
	// disagreement describes the two clusters that the last check has found, or is "".
	disagreement string
}

const (
	seedCheckTime = 500 * time.Millisecond
	// seedCheckInterval is the time between two hellos to a seed peer that has not answered.
	seedCheckInterval = seedCheckTime / 5
)

// seedsAllow reports whether a meeting with a seed peer may lead the node into the target's
// cluster. While the check runs, it makes the meeting ask again soon.
func (n *Node) seedsAllow(m *meeting, target *party, from netip.AddrPort) bool {
	self, _ := n.state.Node(n.self)
	own, _ := listensAt(&self)
	peers := slices.DeleteFunc(slices.Clone(n.discovery.seedPeers(n.options.SeedPeers)),
		func(at netip.AddrPort) bool { return at == own })
	if !target.Slots || len(peers) < 2 {
		n.seedCheck.disagreement = ""
		return true
	}
	c, now := &n.seedCheck, n.at.Now
	if now >= c.began+seedInterval || !slices.Equal(c.peers, peers) {
		c.answers = make([]topology.Party, len(peers))
		c.peers = peers
		c.number = m.number + 1
		c.began = now
	}
	if i := slices.IndexFunc(c.answers, func(p topology.Party) bool {
		return hasClusterBesides(p, target.Cluster)
	}); i >= 0 {
		if !target.Solo() { // a single node with slots may still join the other cluster
			n.reportDisagreement(c.peers[i], c.answers[i].Cluster, from, target.Cluster)
		}
		return false
	}
	if c.complete() || now >= c.began+seedCheckTime {
		c.disagreement = ""
		return true
	}
	if now >= c.askAt {
		c.askAt = now + seedCheckInterval
		for i, at := range c.peers {
			if c.answers[i].Node.IsZero() {
				n.sendMeet(at, &meetMessage{
					kind: meetHello, number: c.number + uint64(i), party: n.join.party(n.view()),
				})
			}
		}
	}
	m.helloAt = c.askAt
	m.checksSeeds = true
	return false
}

// hasClusterBesides reports whether a node is in a cluster with slots and members, other than this.
func hasClusterBesides(p topology.Party, cluster topology.ClusterID) bool {
	return p.Slots && !p.Solo() && p.Cluster != cluster
}

func (c *seedCheck) complete() bool {
	return !slices.ContainsFunc(c.answers, func(p topology.Party) bool { return p.Node.IsZero() })
}

// seedChecked handles the answer to a hello of seedsAllow, and reports whether it was one.
func (n *Node) seedChecked(answer *meetMessage) bool {
	c := &n.seedCheck
	i := answer.number - c.number
	if i >= uint64(len(c.answers)) {
		return false
	}
	isNew := c.answers[i].Node.IsZero()
	c.answers[i] = answer.party.Party
	if isNew && c.complete() {
		for _, m := range n.meetings.active {
			if m.checksSeeds {
				m.helloAt = n.at.Now
			}
		}
	}
	return true
}

// reportDisagreement records that two addresses lead to different clusters. It logs that once,
// because each meeting may find another pair.
func (n *Node) reportDisagreement(a netip.AddrPort, clusterA topology.ClusterID, b netip.AddrPort, clusterB topology.ClusterID) {
	isNew := n.seedCheck.disagreement == ""
	n.seedCheck.disagreement = fmt.Sprintf("the seed peers lead to two clusters, %v at %v and %v at %v: "+
		"correct them, or send this node CLUSTER MEET with a member of the right one", clusterA.Public(), a, clusterB.Public(), b)
	if isNew {
		n.logJoinObstacle()
	}
}
