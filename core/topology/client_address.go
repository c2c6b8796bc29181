package topology

import (
	"cmp"

	"github.com/ember-cluster/ember/core/wire"
)

// ClientAddress is where clients reach a node, if that is not where its peers do, as outside
// Kubernetes or NAT. A zero field leaves the node's own value. All are zero below Format7.
type ClientAddress struct {
	// IPv4 and IPv6 are for clients that have connected with that protocol, and Name is for any
	// other.
	IPv4, IPv6, Name string
	Port, TLSPort    uint16
}

// ForClient returns the node with the host and ports at which a client reaches it.
func (n Node) ForClient(ipv6 bool) Node {
	a := n.Clients
	host := a.IPv4
	if ipv6 {
		host = a.IPv6
	}
	n.Host = cmp.Or(host, a.Name, n.Host)
	n.ClientPort = cmp.Or(a.Port, n.ClientPort)
	n.TLSPort = cmp.Or(a.TLSPort, n.TLSPort)
	n.Clients = ClientAddress{}
	return n
}

// clientAddressFollows takes the place of the length of a node's host, which is never that long. It
// is followed by a ClientAddress that is not zero, and then by the host.
const clientAddressFollows = MaxHost + 1

func (a ClientAddress) append(dst []byte) []byte {
	if a == (ClientAddress{}) {
		return dst
	}
	dst = wire.AppendUvarint(dst, clientAddressFollows)
	for _, host := range []string{a.IPv4, a.IPv6, a.Name} {
		dst = wire.AppendPrefixed(dst, []byte(host))
	}
	return wire.AppendUint16(wire.AppendUint16(dst, a.Port), a.TLSPort)
}

// hosts reads a node's client address, if it has one, and its host.
func (d *decoder) hosts(n *Node) {
	if ahead := d.Reader; ahead.Uvarint() == clientAddressFollows {
		d.Reader = ahead
		a := &n.Clients
		for _, host := range []*string{&a.IPv4, &a.IPv6, &a.Name} {
			*host = string(d.Prefixed(MaxHost))
		}
		a.Port = d.Uint16()
		a.TLSPort = d.Uint16()
		if *a == (ClientAddress{}) {
			d.Fail(wire.Malformed)
		}
	}
	n.Host = string(d.Prefixed(MaxHost))
}

// invalidClientAddress returns why a node cannot have its client address, or "" if it can. That
// shares the room of the host in the encoding.
func (s *State) invalidClientAddress(n *Node) string {
	switch a := n.Clients; {
	case a == ClientAddress{}:
	case s.format < Format7:
		return "an address for clients needs format level 7"
	case !onlyNameBytes(a.IPv4+a.IPv6+a.Name, ".-_:%") || len(a.append(nil))+len(n.Host) > MaxHost:
		return "a malformed address for clients"
	}
	return ""
}
