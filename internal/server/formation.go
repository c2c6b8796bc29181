package server

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// clusterInitDelay is how long a node with cluster-init listens for an existing cluster before it
// takes the slots. A cluster sends to a member that it cannot reach twice a second.
const clusterInitDelay = 1500 * time.Millisecond

// mayFound reports whether the node takes all slots if it finds no cluster that has any.
func (s *Server) mayFound() bool {
	return !s.config.IsStandby() && (s.directory.HasFounderFile || bool(s.config.ClusterInit || s.config.Standalone))
}

// removeFounderFile is called once the node has founded a cluster, or has joined one instead.
func (s *Server) removeFounderFile() {
	if !s.directory.HasFounderFile {
		return
	}
	if err := cmp.Or(s.directory.Remove(wal.FounderFile), s.directory.Sync()); err != nil {
		s.log.Warn("cannot remove the file of embernode init", "file", wal.FounderFile, "error", err)
	}
}

// clusterInit returns the node's option for founding a cluster, or nil if it may not.
func (s *Server) clusterInit() *core.ClusterInit {
	if !s.mayFound() {
		return nil
	}
	c := s.config
	option := &core.ClusterInit{Delay: clusterInitDelay}
	// If the system chooses the port, no cluster expects a member there.
	if c.ClusterPort == 0 || s.options.NoOtherNodes {
		option.Delay = 0
	}
	for _, peer := range c.SeedPeers.Hostnames() {
		option.SeedNames = append(option.SeedNames, peer.String())
	}
	return option
}

// seedResolver looks up the seed peers that are given by name and passes their addresses to the
// node. It repeats that for as long as the node looks for peers, because the addresses change, and
// after all nodes have moved the names may be the only way back to the cluster.
type seedResolver struct {
	server *Server
	// announce is the address that the node announces to its peers.
	announce core.Announce
	// bound are the addresses on which the bus listens.
	bound []netip.Addr
	// lastError is the last error logged, so that it is not logged on every attempt.
	lastError string
	// nextMember is the index of the member whose turn is next. It belongs to the loop.
	nextMember int
}

// seedPause is the time between two attempts to resolve the seed peers.
const seedPause = 3 * time.Second

// newSeedResolver must be called by the loop, which owns the changeable settings and the bus.
func (s *Server) newSeedResolver() *seedResolver {
	r := &seedResolver{server: s, announce: s.config.Announce(s.clientPort, s.busPort).Override(&s.settings.BusSettings)}
	for _, port := range s.loop.bus.ports {
		r.bound = append(r.bound, port.LocalAddress().Addr().Unmap())
	}
	return r
}

// search is what the node is looking for.
type search struct {
	seeking bool
	cluster topology.ClusterID
	members []config.SeedPeer
}

// run runs in its own goroutine until ctx ends.
func (r *seedResolver) run(ctx context.Context) {
	l, peers := r.server.loop, r.server.config.SeedPeers.Hostnames()
	for hadMembers := false; ; {
		wanted, _ := askLoop(ctx, l, r.currentSearch)
		if wanted.seeking && (len(peers) > 0 || len(wanted.members) > 0 || hadMembers) {
			seeds, members := r.lookUpSeeds(ctx, peers), r.lookUpMembers(ctx, wanted.members)
			hadMembers = len(members) > 0
			l.mail.post(func() {
				if l.node.State().Cluster == wanted.cluster { // a node that has left must not meet them
					seeds.At = append(seeds.At, members...)
				}
				l.step(seeds)
			})
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(seedPause):
		}
	}
}

// currentSearch must be called by the loop.
func (r *seedResolver) currentSearch() search {
	node := r.server.loop.node
	if !node.Seeking() {
		return search{}
	}
	return search{seeking: true, cluster: node.State().Cluster, members: r.missingMembers()}
}

func (r *seedResolver) lookUpSeeds(ctx context.Context, peers []config.SeedPeer) *core.Seeds {
	seeds := &core.Seeds{}
	for _, peer := range peers {
		found := r.lookUp(ctx, peer)
		if len(found) == 0 {
			seeds.Unresolved = append(seeds.Unresolved, peer.String())
		}
		seeds.At = append(seeds.At, slices.DeleteFunc(found, r.isSelf)...)
	}
	return seeds
}

// lookUp is resolve for a seed peer, whose failure it logs.
func (r *seedResolver) lookUp(ctx context.Context, peer config.SeedPeer) []netip.AddrPort {
	found, err := r.resolve(ctx, peer.Host, peer.BusPort)
	if err != nil && err.Error() != r.lastError {
		r.lastError = err.Error()
		r.server.log.Warn("cannot resolve a seed peer", "peer", peer.String(), "error", err)
	}
	return found
}

// resolve returns the addresses of a host to which the bus can send. Any goroutine may call it.
func (r *seedResolver) resolve(ctx context.Context, host string, busPort uint16) (found []netip.AddrPort, err error) {
	addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for _, address := range addresses {
		address = address.Unmap()
		if slices.ContainsFunc(r.bound, func(own netip.Addr) bool { return sameFamily(own, address) }) {
			found = append(found, netip.AddrPortFrom(address, busPort))
		}
	}
	slices.SortFunc(found, netip.AddrPort.Compare) // so that all nodes try the same address first
	return found, err
}

// sameFamily reports whether a socket bound to own handles the IP version of other.
func sameFamily(own, other netip.Addr) bool {
	return own.Is4() == other.Is4() || own == netip.IPv6Unspecified()
}

// isSelf reports whether an address is this node's own, which happens when all nodes share one seed
// list.
func (r *seedResolver) isSelf(at netip.AddrPort) bool {
	if at.Port() == r.announce.BusPort && at.Addr().String() == r.announce.Host {
		return true
	}
	return at.Port() == r.server.busPort && slices.ContainsFunc(r.bound, func(own netip.Addr) bool {
		return own == at.Addr() || own.IsUnspecified() && sameFamily(own, at.Addr()) && isLocal(at.Addr())
	})
}

// isLocal reports whether an address belongs to this host.
func isLocal(address netip.Addr) bool {
	all, _ := net.InterfaceAddrs() // on error the node may meet itself, which is harmless
	return address.IsLoopback() || slices.ContainsFunc(all, func(a net.Addr) bool {
		prefix, ok := a.(*net.IPNet)
		return ok && prefix.IP.Equal(address.AsSlice())
	})
}
