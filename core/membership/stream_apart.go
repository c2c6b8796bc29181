package membership

import (
	"slices"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// A message that tests the network needs a stream of its own. If the network cannot carry it, it would
// otherwise hold up the small messages behind it, such as raft's proposal to replace the sick node.

// SendApart is Send on a stream that other messages do not use.
func (n *Node) SendApart(to wire.NodeID, kind wire.Kind, payload []byte) {
	if !n.canSend {
		return
	}
	isUsable := func(s *busStream) bool {
		isOwn := s.apart && s.id&step.InboundStream == 0
		return isOwn && s.peer == to && !s.stale && s.active >= n.at.Now-n.options.StreamIdle/2
	}
	if i := slices.IndexFunc(n.streams.open, isUsable); i >= 0 {
		n.streams.write(n.streams.open[i], n.Seal(kind, payload))
	} else if s := n.openStream(to); s != nil {
		s.apart = true
		n.streams.write(s, n.Seal(kind, payload))
	}
}

// ReplyApart must be called while the node handles a message of SendApart. It sends the reply on the same
// stream, unless that is empty.
func (n *Node) ReplyApart(kind wire.Kind, reply []byte) {
	for _, s := range n.streams.open {
		if s.heard != n.counters.FramesReceived {
			continue
		}
		s.apart = true
		if len(reply) > 0 {
			n.streams.write(s, n.Seal(kind, reply))
		}
	}
}

// RedialApart is Redial for SendApart.
func (n *Node) RedialApart(to wire.NodeID) { n.redial(to, true) }
