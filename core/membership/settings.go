package membership

import (
	"net/netip"
	"time"
)

// Settings are what a Node's owner may change while it runs; see Node.Reconfigure. The comment on each field
// names the store's setting.
type Settings struct {
	// These override the address that the node advertises. A zero value overrides nothing.
	AnnounceIP        string // cluster-announce-ip
	AnnounceHostname  string // cluster-announce-hostname
	AnnounceHumanName string // cluster-announce-human-nodename
	AnnouncePort      int64  // cluster-announce-port
	AnnounceTLSPort   int64  // cluster-announce-tls-port
	AnnounceBusPort   int64  // cluster-announce-bus-port

	AnnounceClientIPv4    string // cluster-announce-client-ipv4
	AnnounceClientIPv6    string // cluster-announce-client-ipv6
	AnnounceClientPort    int64  // cluster-announce-client-port
	AnnounceClientTLSPort int64  // cluster-announce-client-tls-port

	NodeTimeout      int64         // cluster-node-timeout, in milliseconds
	HoldUpgrade      bool          // cluster-hold-upgrade
	ReplacementDelay time.Duration // cluster-replacement-delay
	// ReplacementDelayGiven is set while cluster-replacement-delay is a number that was set explicitly.
	ReplacementDelayGiven bool

	BusUDP         bool   // cluster-bus-udp
	BusTLS         bool   // tls-cluster
	ReplicationTLS bool   // tls-replication
	BusTLSMode     string // tls-cluster-mode
}

// DefaultNodeTimeout is the NodeTimeout at which the failure detector's parameters apply unscaled.
// By default, a node that stops is probed within one ProbeInterval on average and, in a cluster of
// up to ten nodes that confirm the suspicion, is then suspected for α·ProbeInterval: 1 s + 5 · 1 s.
const DefaultNodeTimeout = 6000

// DefaultReplacementDelay is the ReplacementDelay unless one is given.
const DefaultReplacementDelay = time.Minute

// DefaultSettings returns the settings of a node that is given none.
func DefaultSettings() Settings {
	return Settings{NodeTimeout: DefaultNodeTimeout, ReplacementDelay: DefaultReplacementDelay, BusUDP: true, BusTLSMode: "require"}
}

// UsesTLS reports whether the bus runs on TLS. Redis has one setting for its bus and one for
// replication. Ember replicates over the bus, so either one protects both.
func (s *Settings) UsesTLS() bool { return s.BusTLS || s.ReplicationTLS }

// AnnouncedIP returns cluster-announce-ip, or "" if that is a host name, which only clients get.
func (s *Settings) AnnouncedIP() string {
	if s.AnnounceIP == "" { // the node asks in every step, and an error of ParseAddr is allocated
		return ""
	}
	if _, err := netip.ParseAddr(s.AnnounceIP); err != nil {
		return ""
	}
	return s.AnnounceIP
}
