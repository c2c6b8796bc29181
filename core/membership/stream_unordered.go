package membership

import (
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// Datagrams pass as soon as a partition ends, but a stream that it has cut waits for its next retransmission,
// which can take as long again. A voter could store no entry until then, so the failure of another one would
// hold up every change. Raft therefore avoids such a stream. Other messages stay on it, because a PUBLISH that
// has been overtaken is lost, until a primary fails; see AbandonDoubted.

// doubtStreams is called when a peer may have returned: it is no longer suspected, or has opened a new stream.
// It is also called when the peer misses a ping, because a partition between only two nodes causes no suspicion.
func (n *Node) doubtStreams(peer wire.NodeID) {
	for _, s := range n.streams.open {
		if s.peer == peer {
			n.doubt(s)
		}
	}
}

// doubtAllStreams is called when this node may have returned: it has refuted a suspicion. Its own view of the
// peers does not show that, because it may never have suspected one, or may go on doing so for seconds.
func (n *Node) doubtAllStreams() {
	for _, s := range n.streams.open {
		n.doubt(s)
	}
}

// doubt marks a stream unless it is new. The mark is for good, because each direction of a stream recovers by
// itself, so a frame that arrives says nothing about those that this node has sent.
func (n *Node) doubt(s *busStream) {
	if n.at.Now >= s.created+n.options.Consensus.ElectionTimeout {
		s.doubted = true
	}
}

// AbandonDoubted makes the next message to a member avoid the streams that a partition may have cut. It opens a
// new stream if no other is left. The message can overtake earlier ones, so call it only before an exchange begins.
func (n *Node) AbandonDoubted(to wire.NodeID) {
	for _, s := range n.streams.open {
		if s.peer == to && s.doubted && !s.apart {
			s.stale = true
		}
	}
}

// sendUnordered is Send for a message that may overtake the earlier ones, and arrive twice.
func (n *Node) sendUnordered(to wire.NodeID, kind wire.Kind, payload []byte) {
	since := n.at.Now - n.options.StreamIdle/2
	if usual := n.streams.toPeer(to, since); usual == nil || !usual.doubted {
		n.Send(to, kind, payload)
		return
	}
	isTrusted := func(s *busStream) bool { return s.isUsable(to, since) && !s.doubted }
	var s *busStream
	if i := slices.IndexFunc(n.streams.open, isTrusted); i >= 0 {
		s = n.streams.open[i]
	} else {
		s = n.openStream(to)
	}
	if s != nil {
		n.streams.write(s, n.Seal(kind, payload))
	}
	// Until the peer has answered on the new stream, the old one may be faster, as on a link that was only slow.
	if s == nil || s.boot == 0 {
		n.Send(to, kind, payload)
	}
}

// repeatIfDoubted follows Send, and sends a small message again as a datagram if the stream is doubted. A replica
// that is no voter learns of its own promotion by a pull, which would otherwise wait for that stream. A pull
// cannot use sendUnordered, because the peer would then move its replies to the other stream; see SendBack.
func (n *Node) repeatIfDoubted(to wire.NodeID, kind wire.Kind, payload []byte) {
	usual := n.streams.toPeer(to, n.at.Now-n.options.StreamIdle/2)
	if usual != nil && usual.doubted && len(payload) <= n.options.datagramRoom() {
		n.sendDatagram(to, kind, payload)
	}
}
