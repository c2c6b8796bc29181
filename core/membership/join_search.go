package membership

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// hostSearch finds a host that has moved during a join. The joining node never gives up on its own,
// so it looks for the host or any other member of the host's cluster. It tries its seed peers, the
// addresses that the host reported, and the addresses that any of those nodes report, because the
// host may have joined their cluster.
//
//	node                              host, until it moved      another member
//	  ├─── hello ─────────────────────►│
//	  ◄─── others, party ──────────────┤
//	  ├─── join, join, join … ────────► (no answer)
//	  ├─── hello ──────────────────────────────────────────────►│
//	  ◄─── party, of the same cluster ──────────────────────────┤
//	  ├─── join ───────────────────────────────────────────────►│
type hostSearch struct {
	// cluster is the cluster ID in the host's last message.
	cluster wire.ClusterID
	// others are the sorted addresses of other members of that cluster.
	others []netip.AddrPort
	// heardAt is when the host's last message arrived during this boot.
	heardAt time.Duration
	// number identifies the search's hellos.
	number uint64
	// earlyAt is when the node may next search although its host is not silent.
	earlyAt time.Duration
}

const (
	// hostSilence is how long the host may be silent before the search starts.
	hostSilence = 3 * joinInterval
	// maxOthers is the most member addresses that one message carries.
	maxOthers = 8
)

// sendOthers sends the addresses of other live members to a node that may be about to join.
func (n *Node) sendOthers(to netip.AddrPort, asker *party) {
	if asker.Cluster == n.state.Cluster || n.join.attempt != nil {
		return
	}
	var others []netip.AddrPort
	for _, id := range n.view().livePeers() {
		if at, known := n.busAddress(id); known && len(others) < maxOthers {
			others = append(others, at)
		}
	}
	if len(others) > 0 {
		slices.SortFunc(others, netip.AddrPort.Compare)
		n.sendMeet(to, &meetMessage{kind: meetOthers, others: others})
	}
}

// adoptHints makes the hints part of the attempt if they are new and from its host, and reports
// whether it did. They must then be logged, because a restarted node has no other way to find a
// cluster whose host has moved.
func (j *joining) adoptHints() bool {
	a := j.attempt
	if a == nil || a.ended || j.hintsFrom != a.host || slices.Equal(a.search.others, j.hints) {
		return false
	}
	a.search.others = j.hints
	return true
}

// heardHost records the time and source of a message if it is from the attempt's host.
func (j *joining) heardHost(now time.Duration, envelope *wire.Envelope, from netip.AddrPort, reliable bool) {
	a := j.attempt
	if a == nil || a.host != envelope.Sender {
		return
	}
	a.search.heardAt = now
	a.search.cluster = envelope.Cluster
	j.locateHost(envelope.Sender, from, reliable)
}

// locateHost records the source of a datagram from the attempt's host, which may have moved.
func (j *joining) locateHost(sender wire.NodeID, from netip.AddrPort, reliable bool) {
	if a := j.attempt; a != nil && a.host == sender && !reliable {
		a.at = from
	}
}

// searchHost sends the search's hellos if the host has been silent for too long. It also sends them
// before the last pull, because a host that has left its cluster would admit the node to another
// one, and the first would keep a member that never arrives. It does that at most once in a
// joinInterval, because each answer makes the next request due, so the hellos would multiply.
func (n *Node) searchHost() {
	a := n.join.attempt
	if n.at.Now-a.search.heardAt < hostSilence {
		if lastPull := a.joined && a.pulls == maxPulls-1; !lastPull || n.at.Now < a.search.earlyAt {
			return
		}
		a.search.earlyAt = n.at.Now + joinInterval
	}
	others := a.search.others
	if len(others) == 0 {
		// The addresses may have been lost. A host that cannot commit the join still repeats them.
		others = []netip.AddrPort{a.at}
	}
	for _, at := range slices.Concat(n.discovery.seedPeers(n.options.SeedPeers), others, n.join.hints) {
		n.sendSearchHello(at)
	}
}

// sendSearchHello sends a hello whose answer goes to searchAnswered.
func (n *Node) sendSearchHello(to netip.AddrPort) {
	search := &n.join.attempt.search
	if search.number == 0 {
		search.number = n.options.Random.Uint64() | 1
	}
	n.sendMeet(to, &meetMessage{kind: meetHello, number: search.number, party: n.join.party(n.view())})
}

// searchAnswered resumes the attempt if the answer is from the host or a member of its cluster.
func (j *joining) searchAnswered(now time.Duration, hits *marks.Set, found *party, from netip.AddrPort) {
	a := j.attempt
	cluster := a.search.cluster
	if a.joined {
		cluster = a.cluster // whichever cluster the host is in now
	}
	if found.Node != a.host && (found.Cluster != cluster || found.Joining) {
		return
	}
	if found.Node != a.host {
		hits.Hit(marks.HostReplaced)
		a.host = found.Node
		a.at = from
	}
	a.search.heardAt = now
	a.requestAt = now
}
