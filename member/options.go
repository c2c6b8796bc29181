package member

import (
	"cmp"
	"encoding/base64"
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

// Options configures a member.
type Options struct {
	// Address is the host and port on which the member listens, for both TCP and UDP. With an empty
	// host, as in ":7946", it listens on all interfaces. Port 0 selects a free port. Start resolves
	// a host name once, and Boot uses only the port.
	Address string
	// Advertise is the host and port at which the other members reach this one, if that is not
	// Address, as behind NAT. An empty host or port 0 stands for that of Address. A member that
	// listens on all interfaces and advertises no host uses the one that its peers see. Start
	// resolves a host name once.
	Advertise string
	// Seeds are the addresses of other members. A new member joins the first cluster that it finds
	// there. If all seeds answer and none has a cluster, they form one together, so all members may
	// be given the same list. Without seeds, a new member forms a cluster of its own. Start
	// resolves host names every few seconds, and each address of a name is a seed.
	Seeds []string
	// Cluster, if not empty, is the only cluster that the member joins, and the member never forms
	// one. Set it to [View.Cluster] once the cluster exists: a member that has lost its directory
	// and can reach no other cannot tell by itself that it is not the first.
	Cluster ClusterID
	// Dir holds the member's identity and raft log, and with Durable its shard's state. Start requires it,
	// and Boot uses the host's disk instead. A member that has lost its directory joins as a new member. A
	// directory that has been in a cluster never forms another.
	Dir string
	// Metadata is shown to all members, for example the address of your service.
	Metadata string
	// Zone names the member's failure domain, such as a cloud zone or a rack. The cluster spreads its
	// voters over the zones, so that with three or more it survives the loss of any one. A zone has at
	// most 64 letters, digits and characters of ".-_:/". By default each IP address is a domain.
	// With Replicas, a shard spreads over the zones, and then over the IP addresses in them.
	Zone string
	// Weight is the member's share of the slots under Balance and Leave, relative to the others. It
	// is between 0 and 10,000, and nil stands for 1. With new(0) the member is a gateway: it gets no
	// slots, never forms a cluster, and can call [Member.Acquire] without State to find a key's owner.
	Weight *int
	// FailureTimeout is roughly how long a member must be silent to be declared failed. The default
	// is 6 seconds.
	FailureTimeout time.Duration
	// Secret, of at least 16 bytes, encrypts and authenticates the members' traffic. Without one,
	// any host that can reach Address can change the cluster. Boot ignores it.
	Secret string
	// Balance makes the member claim its share of the slots, including those of failed members. The
	// shares are equal unless Weight is set. Set it on all members. It undoes the effect of Claim and
	// HandOver on the shares.
	Balance bool
	// Lease enables [Member.Holds]. It is how long an owner that is cut off goes on holding its
	// slots, so a slot that moves has no holder for a little longer than that. Each owner commits a
	// raft entry three times in a Lease. The default of 0 means no leases, or 3 seconds with State.
	Lease time.Duration
	// State enables [Member.Acquire], and makes Balance, HandOver and Leave move your service's state
	// with its slots. Set it on all members, because one without it takes slots without their state.
	State *State
	// Replicas, from 1 to 15, makes that many other members keep a copy of each slot's state, and enables
	// [Member.Write] and [Member.Read]. It needs [State.Apply], and implies Balance. The members form shards
	// of a primary and its replicas, and the rest are spares. The state is in memory: without Durable, it is
	// lost if all in-sync members of a shard stop.
	//
	// A write needs two members of its shard, unless Replicas is 1. All members must have the same number,
	// and a cluster cannot change it.
	Replicas int
	// Durable makes each member keep a log of its shard's state in Dir. A write is then acknowledged once all
	// in-sync members have synced it, and survives a power loss of all of them. A restart replays the log with
	// [State.Import] and [State.Apply], and [State.Export] keeps it short. An error of the disk stops the member.
	//
	// It needs Replicas. All members must agree on it, and a cluster cannot change it.
	Durable bool
	// Version is your service's own number for what it understands, such as the kinds of entries of
	// [Member.Write]. [View.LowestVersion] shows when all members have reached one.
	Version uint16
	// ForgetAfter makes the member remove others that have been failed for this long and own no
	// slots or, with Replicas, are out of sync. The default of 0 leaves that to [Member.Remove].
	ForgetAfter time.Duration
	// Logger receives changes of the members and their health, failed moves, and what the member
	// waits for. Its handler must not call the member. The default logs nothing.
	Logger *slog.Logger
}

// metadataEncoding stores metadata in the hostname of the member's entry in the configuration. It
// is then committed, kept and removed together with the member.
var metadataEncoding = base64.NewEncoding("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-.").WithPadding(base64.NoPadding)

func encodeMetadata(metadata string) (string, error) {
	if len(metadata) > MaxMetadata {
		return "", fmt.Errorf("member: %d bytes of metadata exceed the limit of %d", len(metadata), MaxMetadata)
	}
	return metadataEncoding.EncodeToString([]byte(metadata)), nil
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
	s.AnnounceClientPort = int64(o.Version) // members have no other use for that field of their entry
	s.AnnounceHostname, err = encodeMetadata(o.Metadata)
	return s, err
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
