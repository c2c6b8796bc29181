package cluster

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// seedPause is the interval between lookups of the seed peers, as in production.
const seedPause = 3 * time.Second

// seedAddresses returns the initial addresses of a node's seed peers, unless it resolves them by
// name.
func (c *Cluster) seedAddresses(index int) []netip.AddrPort {
	node := &c.Config.Nodes[index]
	if node.SeedNames {
		return nil
	}
	var at []netip.AddrPort
	for _, seed := range node.Seeds {
		at = append(at, netip.AddrPortFrom(layout.NodeAddress(seed), BusPort))
	}
	return at
}

// lookUpSeeds periodically resolves the names of the seed peers, while the node is looking for a
// cluster.
func (d *driver) lookUpSeeds() {
	node := &d.cluster.Config.Nodes[d.index]
	if !node.SeedNames || len(node.Seeds) == 0 {
		return
	}
	d.host.After(seedPause, tokenSeeds)
	if !d.node.Seeking() {
		return
	}
	var at []netip.AddrPort
	for _, seed := range node.Seeds {
		if i := d.cluster.env.IndexOf(layout.NodeName(seed)); i >= 0 && i != d.index {
			at = append(at, d.cluster.env.Announced(i, BusPort))
		}
	}
	slices.SortFunc(at, netip.AddrPort.Compare)
	d.step(&core.Seeds{At: at})
}
