package membership

import (
	"cmp"

	"github.com/ember-cluster/ember/core/topology"
)

// Announce holds the addresses that a node advertises to clients and peers.
type Announce struct {
	// Host is an IP address, or empty while the node doesn't know its own.
	Host string
	// Hostname is an optional DNS name (cluster-announce-hostname).
	Hostname string
	// Zone is an optional failure domain.
	Zone string
	// ClientPort and BusPort are TCP ports; the bus uses UDP on the same number too.
	ClientPort, BusPort uint16
	// TLSPort is the TCP port for clients that use TLS, 0 if there is none.
	TLSPort uint16
}

// Override returns a with the cluster-announce-* settings applied.
func (a Announce) Override(s *Settings) Announce {
	a.Host = cmp.Or(s.AnnouncedIP(), a.Host)
	a.Hostname = cmp.Or(s.AnnounceHostname, a.Hostname)
	a.ClientPort = cmp.Or(uint16(s.AnnouncePort), a.ClientPort)
	a.TLSPort = cmp.Or(uint16(s.AnnounceTLSPort), a.TLSPort)
	a.BusPort = cmp.Or(uint16(s.AnnounceBusPort), a.BusPort)
	return a
}

// clientAddress returns what the settings announce only to clients. A node registers it
// after it has joined.
func clientAddress(s *Settings) topology.ClientAddress {
	a := topology.ClientAddress{
		IPv4: s.AnnounceClientIPv4, IPv6: s.AnnounceClientIPv6,
		Port: uint16(s.AnnounceClientPort), TLSPort: uint16(s.AnnounceClientTLSPort),
	}
	if s.AnnouncedIP() == "" {
		a.Name = s.AnnounceIP
	}
	return a
}
