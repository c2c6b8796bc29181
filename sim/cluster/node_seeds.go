package cluster

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
)

// seedPause is the time between two looks at where the seed peers are, as in production.
const seedPause = 3 * time.Second

// seedAddresses returns the seed peers that a node has by address: where they were at the start, whatever has become of them since.
func (c *Cluster) seedAddresses(index int) []netip.AddrPort {
	node := &c.Config.Nodes[index]
	if node.SeedNames {
		return nil
	}
	var at []netip.AddrPort
	for _, seed := range node.Seeds {
		at = append(at, netip.AddrPortFrom(nodeAddress(seed), BusPort))
	}
	return at
}

// lookUpSeeds tells the node where the seed peers are that it has by name, again and again, as long as it would go there.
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
		if i := d.cluster.indexOf(nodeName(seed)); i >= 0 && i != d.index {
			at = append(at, netip.AddrPortFrom(d.cluster.hosts[i].Address(), BusPort))
		}
	}
	slices.SortFunc(at, netip.AddrPort.Compare)
	d.step(&core.Seeds{At: at})
}
