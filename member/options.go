package member

import (
	"encoding/base64"
	"fmt"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// MaxMetadata is the size limit of a member's metadata, in bytes.
const MaxMetadata = topology.MaxHost * 3 / 4

// Options configures a member.
type Options struct {
	// Address is the IP address and port at which the other members reach this one, by both TCP and
	// UDP. Port 0 selects a free port. Boot uses only the port, and accepts ":7946".
	Address string
	// Seeds are the addresses of other members. A new member joins the first cluster that it finds
	// there. If all seeds answer and none has a cluster, they form one together, so all members may
	// be given the same list. Without seeds, a new member forms a cluster of its own. Start
	// resolves host names once.
	Seeds []string
	// Cluster, if not empty, is the only cluster that the member joins, and the member never forms
	// one. Set it to [View.Cluster] once the cluster exists: a member that has lost its directory
	// and can reach no other cannot tell by itself that it is not the first.
	Cluster ClusterID
	// Dir holds the member's identity and raft log. Start requires it, and Boot uses the host's
	// disk instead. A member that has lost its directory joins as a new member. A directory that
	// has been in a cluster never forms another.
	Dir string
	// Metadata is shown to all members, for example the address of your service.
	Metadata string
	// FailureTimeout is roughly how long a member must be silent to be declared failed. The default
	// is 6 seconds.
	FailureTimeout time.Duration
	// Secret, of at least 16 bytes, encrypts and authenticates the members' traffic. Without one,
	// any host that can reach Address can change the cluster. Boot ignores it.
	Secret string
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
	address := o.Address
	if address != "" && address[0] == ':' {
		address = "0.0.0.0" + address
	}
	parsed, err := netip.ParseAddrPort(address)
	if err != nil {
		return 0, fmt.Errorf("member: Address %q is not an IP address and a port", o.Address)
	}
	return parsed.Port(), nil
}

func (o *Options) settings() (s settings.Settings, err error) {
	s = settings.Default()
	if o.FailureTimeout != 0 {
		if o.FailureTimeout < 100*time.Millisecond || o.FailureTimeout > time.Hour {
			return s, fmt.Errorf("member: FailureTimeout %v is not between 100ms and 1h", o.FailureTimeout)
		}
		s.NodeTimeout = o.FailureTimeout.Milliseconds()
	}
	s.AnnounceHostname, err = encodeMetadata(o.Metadata)
	return s, err
}

// listenTime is how long a new member listens before it forms a cluster. If it has lost its
// directory, the members of its old cluster still send to its address.
const listenTime = 1500 * time.Millisecond

// membership returns the options for a member that is reached at an address.
func (o *Options) membership(at netip.AddrPort, maxDatagram int, source *random.Stream) (membership.Options, error) {
	options := membership.Options{
		Announce: membership.Announce{Host: at.Addr().String(), ClientPort: at.Port(), BusPort: at.Port()},
		Gossip:   gossip.DefaultConfig(), Consensus: membership.DefaultConsensus(), MaxDatagram: maxDatagram,
		VoterReplacement: time.Minute, Streams: 4096, StreamIdle: 15 * time.Second, Random: source,
		ClusterInit: &membership.ClusterInit{Delay: listenTime},
		Recruits:    true,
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
