package membership

import (
	"net/netip"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// PrepareDatagrams appends the effects that would send a datagram to a member, without emitting
// them. Their bytes stay valid, so that a driver can send them outside a step.
func (n *Node) PrepareDatagrams(dst []step.Effect, to wire.NodeID, kind wire.Kind, payload []byte) []step.Effect {
	envelope := wire.Envelope{
		Kind: kind, Cluster: n.state.Cluster, Sender: n.self, Boot: n.boot, Stamp: n.stamp, Payload: payload,
	}
	first, second := n.busAddresses(to)
	for _, at := range [...]netip.AddrPort{first, second} {
		if at.IsValid() {
			dst = append(dst, step.Effect{Kind: step.SendDatagram, To: at, Bytes: envelope.Append(nil), Kept: true})
		}
	}
	return dst
}
