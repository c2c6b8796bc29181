package member

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// seeds are the addresses at which a member looks for its cluster, and for members that have lost
// it.
type seeds struct {
	fixed []netip.AddrPort
	// nextAt is when the member next greets them.
	nextAt time.Duration
}

// seedInterval is how long package membership greets an address that it has been given.
const seedInterval = 1500 * time.Millisecond

func (s *seeds) all() []netip.AddrPort { return s.fixed }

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
		p.node.SetSeeds(p.last.peers)
		return
	}
	absent := slices.DeleteFunc(slices.Clone(p.seeds.all()), func(seed netip.AddrPort) bool {
		return slices.ContainsFunc(state.Nodes(), func(n topology.Node) bool {
			return addressOf(&n) == seed && p.node.Health(n.ID) == topology.Alive
		})
	})
	p.node.SetSeeds(absent)
}
