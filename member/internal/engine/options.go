package engine

import (
	"cmp"
	"fmt"
	"log/slog" //nolint:depguard // it logs only to Options.Logger
	"net/netip"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// MaxMetadata is the size limit of a member's metadata, in bytes.
const MaxMetadata = topology.MaxHost * 3 / 4

// Options has the fields of member.Options and replicated.Options. Replicas is 0 for the former.
type Options struct {
	Address          string
	Advertise        string
	Seeds            []string
	Cluster          ClusterID
	Dir              string
	Metadata         string
	Zone             string
	Weight           *int
	FailureTimeout   time.Duration
	Secret           string
	Insecure         bool
	Balance          bool
	Lease            time.Duration
	State            *State
	Replicas         int
	Durable          bool
	Version          uint16
	ForgetAfter      time.Duration
	AcceptDivergence bool
	Logger           *slog.Logger
}

const zoneCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.-_:/"

// cluster returns Cluster, or zero if that is empty.
func (o *Options) cluster() (id wire.ClusterID, err error) {
	if o.Cluster == "" {
		return id, nil
	}
	if id, err = wire.ParseClusterID(string(o.Cluster)); err != nil || id.IsZero() {
		return id, fmt.Errorf("member: Cluster %q is not the ID of a cluster", o.Cluster)
	}
	return id, nil
}

// port returns the port of Address.
func (o *Options) port() (uint16, error) {
	parsed, err := parseHostPort(o.Address)
	if err != nil {
		return 0, fmt.Errorf("member: Address: %w", err)
	}
	return parsed.port, nil
}

// advertised returns Advertise. Its IP address is unspecified and its port 0 if they are not given.
func (o *Options) advertised() (netip.AddrPort, error) {
	address := cmp.Or(o.Advertise, ":0")
	if address[0] == ':' {
		address = "0.0.0.0" + address
	}
	parsed, err := netip.ParseAddrPort(address)
	if err != nil {
		return parsed, fmt.Errorf("member: Advertise %q is not an IP address and a port", o.Advertise)
	}
	return parsed, nil
}

// hostOf returns the host to announce for an address, or "" if that is unspecified.
func hostOf(at netip.AddrPort) string {
	if at.Addr().IsUnspecified() {
		return ""
	}
	return at.Addr().String()
}

func (o *Options) settings() (s membership.Settings, err error) {
	s = membership.DefaultSettings()
	s.HoldUpgrade = true // members use nothing of a higher format level, and the last release can join at this one
	if o.FailureTimeout != 0 {
		if o.FailureTimeout < 100*time.Millisecond || o.FailureTimeout > time.Hour {
			return s, fmt.Errorf("member: FailureTimeout %v is not between 100ms and 1h", o.FailureTimeout)
		}
		s.NodeTimeout = o.FailureTimeout.Milliseconds()
	}
	if o.Lease != 0 && (o.Lease < 100*time.Millisecond || o.Lease > time.Hour) {
		return s, fmt.Errorf("member: Lease %v is not between 100ms and 1h", o.Lease)
	}
	if o.ForgetAfter < 0 {
		return s, fmt.Errorf("member: ForgetAfter %v is negative", o.ForgetAfter)
	}
	if len(o.Zone) > topology.MaxZone || strings.Trim(o.Zone, zoneCharacters) != "" {
		return s, fmt.Errorf("member: Zone %q may have only %d letters, digits and characters of %q", o.Zone, topology.MaxZone, ".-_:/")
	}
	advertised, err := o.advertised()
	if err != nil {
		return s, err
	}
	s.AnnounceIP, s.AnnounceBusPort = hostOf(advertised), int64(advertised.Port())
	weight, err := o.weight()
	if err != nil {
		return s, err
	}
	own := entry{weight: weight, version: o.Version, isDurable: o.Durable}
	if o.Replicas > 0 {
		own.role = replicates
	} else if o.State != nil {
		own.role = movesSlots
	}
	own.announce(&s)
	return s, announceMetadata(&s, o.Metadata)
}

// listenTime is how long a new member listens before it forms a cluster. If it has lost its
// directory, the members of its old cluster still send to its address.
const listenTime = 1500 * time.Millisecond

// membership returns the options for a member that is reached at an address.
func (o *Options) membership(at netip.AddrPort, maxDatagram int, source *random.Stream) (membership.Options, error) {
	options := membership.Options{
		Announce: membership.Announce{Host: hostOf(at), Zone: o.Zone, ClientPort: at.Port(), BusPort: at.Port()},
		Gossip:   gossip.DefaultConfig(), Consensus: membership.DefaultConsensus(), MaxDatagram: maxDatagram,
		VoterReplacement: time.Minute, Streams: 4096, StreamIdle: 15 * time.Second, Random: source,
		ClusterInit: &membership.ClusterInit{Delay: listenTime, Settings: o.policySettings()},
		Recruits:    true,
		Logs:        o.Logger != nil,
	}
	if port, _ := o.port(); port == 0 {
		options.ClusterInit.Delay = 0 // no cluster expects a member at this port
	}
	for _, seed := range o.Seeds {
		parsed, err := netip.ParseAddrPort(seed)
		if err != nil {
			return options, fmt.Errorf("member: the seed %q is not an IP address and a port", seed)
		}
		options.SeedPeers = append(options.SeedPeers, parsed)
	}
	return options, nil
}
