package membership

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A host may move to another address while a node joins by it. The node never gives its attempt up by itself, so it looks for the host, or
// for another member of the host's cluster, who can have it decided as well: at its seed peers, where the host has said that others are, and among the members of which
// any of these tells, since the host may be in their cluster by now.
//
//	node                              host, until it moved      another member
//	  ├─── hello ─────────────────────►│
//	  ◄─── others, party ──────────────┤
//	  ├─── join, join, join … ────────► (nobody)
//	  ├─── hello ──────────────────────────────────────────────►│
//	  ◄─── party, of the same cluster ──────────────────────────┤
//	  ├─── join ───────────────────────────────────────────────►│
type search struct {
	// cluster is that of the host, as it has said last.
	cluster wire.ClusterID
	// others are where members of that cluster were, sorted.
	others []netip.AddrPort
	// heardAt is when the host has spoken last in this start, number what is told with each hello of the search.
	heardAt time.Duration
	number  uint64
}

const (
	// hostSilence is how long a host may be silent before it is looked for.
	hostSilence = 3 * joinInterval
	// maxOthers is of how many members a host tells.
	maxOthers = 8
)

// tellOthers tells a node that may be about to join where members of the cluster are, beside this one.
func (n *Node) tellOthers(to netip.AddrPort, asker *party) {
	if asker.Cluster == n.state.Cluster || n.attempt != nil {
		return
	}
	var others []netip.AddrPort
	for _, id := range n.MemberIDs() {
		if at, known := n.busAddress(id); known && id != n.self && len(others) < maxOthers && n.Health(id) == topology.Alive {
			others = append(others, at)
		}
	}
	if len(others) > 0 {
		slices.SortFunc(others, netip.AddrPort.Compare)
		n.sendMeet(to, &meetMessage{kind: meetOthers, others: others})
	}
}

// heardHost notes that the host of the attempt has spoken, and from where.
func (n *Node) heardHost(envelope *wire.Envelope, from netip.AddrPort, reliable bool) {
	a := n.attempt
	if a == nil || a.host != envelope.Sender {
		return
	}
	a.heardAt, a.search.cluster = n.at.Now, envelope.Cluster
	if !reliable {
		a.at = from // it may have moved since
	}
}

// seekHost looks for a host that has been silent for long.
func (n *Node) seekHost() {
	a := n.attempt
	if n.at.Now-a.heardAt < hostSilence {
		return
	}
	if a.search.number == 0 {
		a.search.number = n.options.Random.Uint64() | 1
	}
	for _, at := range slices.Concat(n.seedPeers(), a.others, n.informed) {
		n.sendMeet(at, &meetMessage{kind: meetHello, number: a.search.number, party: n.party()})
	}
}

// hostSought goes on with who has answered: the host, whose address is known by that, or a member of its cluster.
func (n *Node) hostSought(found *party, from netip.AddrPort) {
	a := n.attempt
	if found.Node != a.host && (found.Cluster != a.search.cluster || found.Joining) {
		return
	}
	if found.Node != a.host {
		n.options.Marks.Hit(marks.HostReplaced)
		a.host, a.at = found.Node, from
	}
	a.heardAt, a.askAt = n.at.Now, n.at.Now
}
