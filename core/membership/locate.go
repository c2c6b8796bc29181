package membership

import (
	"net/netip"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Locator asks the members of a cluster where one of them is, without speaking for that member. It
// sends discovery requests (discovery.go) with boot number 0. Peers answer them, but learn nothing
// from them, because they know a later boot.
type Locator struct {
	// State is an earlier configuration of the cluster.
	State  *topology.State
	Member wire.NodeID
}

// Request returns the datagram for a peer's bus address.
func (l Locator) Request(to netip.AddrPort) []byte {
	payload := wire.AppendUvarint(wire.AppendPrefixed([]byte{byte(discoveryRequest)}, to.Addr().AsSlice()), 0)
	envelope := wire.Envelope{Kind: wire.KindDiscovery, Cluster: l.State.Cluster, Sender: l.Member, Payload: payload}
	return envelope.Append(nil)
}

// Reply decodes a peer's answer. It returns the bus addresses at which the peer has the member,
// without those from before State. It returns false if the datagram is not such an answer.
func (l Locator) Reply(datagram []byte) (addresses []netip.AddrPort, ok bool) {
	envelope, err := wire.OpenDatagram(datagram)
	if err != nil || envelope.Kind != wire.KindDiscovery || envelope.Cluster != l.State.Cluster ||
		envelope.Sender == l.Member {
		return nil, false
	}
	r := wire.NewReader(envelope.Payload)
	kind, _ := discoveryKind(r.Uint8()), r.Prefixed(16)
	known, _ := l.State.Node(l.Member)
	for _, reported := range readObserved(&r) {
		if reported.node == l.Member && reported.boot >= max(known.Boot, 1) { // boot 0 is a Locator
			addresses = append(addresses, reported.at)
		}
	}
	return addresses, kind == discoveryReply && r.Finish() == nil
}
