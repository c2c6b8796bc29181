package engine

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// seeds are the addresses at which a member looks for its cluster, and for members that have lost
// it.
type seeds struct {
	// fixed are the seeds that are given as IP addresses.
	fixed []netip.AddrPort
	named resolution
	// nextAt is when the member next greets them.
	nextAt time.Duration
	// heard are the seeds and former peers from which a datagram has arrived before the first view.
	heard []netip.AddrPort
}

// A resolution is the result of looking up the seeds that are given by name.
type resolution struct {
	found []netip.AddrPort
	// unresolved are the names without an address. They keep a member from forming a cluster.
	unresolved []string
}

// seedInterval is how long package membership greets an address that it has been given.
const seedInterval = 1500 * time.Millisecond

func (s *seeds) all() []netip.AddrPort { return slices.Concat(s.fixed, s.named.found) }

func (s *seeds) heardFrom(from netip.AddrPort, peers []netip.AddrPort, started bool) {
	if !started && !slices.Contains(s.heard, from) && slices.Contains(slices.Concat(s.all(), peers), from) {
		s.heard = append(s.heard, from)
	}
}

// silentSeeds returns the seeds and former peers of a starting member that have not answered it.
func (p *Process) silentSeeds() []netip.AddrPort {
	self, _ := p.node.State().Node(p.node.ID())
	all := slices.Concat(p.seeds.all(), p.last.peers)
	slices.SortFunc(all, netip.AddrPort.Compare)
	return slices.DeleteFunc(slices.Compact(all), func(at netip.AddrPort) bool {
		return at == addressOf(&self) || slices.Contains(p.seeds.heard, at)
	})
}

// greetSeeds tells the node which addresses to greet besides the fixed seeds of a new member.
//
// A member of a cluster keeps greeting the seeds at which it sees no live member. A seed that has
// lost its directory may know of no other member, and would otherwise form a second cluster.
func (p *Process) greetSeeds() {
	if p.at.Now < p.seeds.nextAt {
		return
	}
	p.seeds.nextAt = p.at.Now + seedInterval
	state := p.node.State()
	if !isFormed(state) {
		p.node.SetUnresolvedSeeds(p.seeds.named.unresolved)
		p.node.SetSeeds(slices.Concat(p.seeds.named.found, p.last.peers))
		return
	}
	absent := slices.DeleteFunc(p.seeds.all(), func(seed netip.AddrPort) bool {
		return slices.ContainsFunc(state.Nodes(), func(n topology.Node) bool {
			return addressOf(&n) == seed && p.node.Health(n.ID) == topology.Alive
		})
	})
	p.node.SetSeeds(absent)
}
