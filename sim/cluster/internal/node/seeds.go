package node

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// seedPause is the interval between lookups of the seed peers, as in production.
const seedPause = 3 * time.Second

// seedAddresses returns the initial addresses of a node's seed peers, unless it resolves them by
// name.
func (g *Group) seedAddresses(index int) []netip.AddrPort {
	node := &g.env.Planned[index]
	if node.SeedNames {
		return nil
	}
	var at []netip.AddrPort
	for _, seed := range node.Seeds {
		at = append(at, netip.AddrPortFrom(layout.NodeAddress(seed), layout.BusPort))
	}
	return at
}

// replaceIfWiped makes the next boot of a node whose disk was wiped that of a new node, with all
// others as its seed peers (Settings.Rejoins). It need not join, because the wipe may have left no
// quorum to admit it.
func (g *Group) replaceIfWiped(index int) {
	if !g.settings.Rejoins {
		return
	}
	var lastBoot time.Duration
	if d := g.nodes[index]; d != nil {
		lastBoot = d.began
	}
	hasWiped := func(f sim.Fault) bool {
		sinceLastBoot := lastBoot <= f.At && f.At < g.env.Now()
		return f.Kind == sim.FaultWipe && sinceLastBoot && slices.Contains(f.Hosts, g.env.Hosts[index].Name())
	}
	if !slices.ContainsFunc(g.env.Facts.Plan.Faults, hasWiped) {
		return
	}
	g.env.Facts.FormerIDs[g.env.IDs[index]] = index
	g.Retire(index)
	g.env.Facts.Members[index].Empty = true
	g.env.Facts.Members[index].HasSeeds = true
	g.env.Facts.Abandoned[index] = true
	g.env.Facts.Leaving[index] = false
	node := &g.env.Planned[index]
	node.SeedNames = true
	node.Seeds = nil
	for _, other := range g.env.Planned {
		if !other.Empty {
			node.Seeds = append(node.Seeds, other.Number)
		}
	}
}

// lookUpSeeds periodically resolves the names of the seed peers, while the node is looking for a
// cluster.
func (d *driver) lookUpSeeds() {
	node := &d.env.Planned[d.index]
	if !node.SeedNames || len(node.Seeds) == 0 {
		return
	}
	d.host.After(seedPause, tokenSeeds)
	if !d.node.Seeking() {
		return
	}
	var at []netip.AddrPort
	for _, seed := range node.Seeds {
		if i := d.env.Numbered(seed); i >= 0 && i != d.index {
			at = append(at, d.env.Announced(i, layout.BusPort))
		}
	}
	slices.SortFunc(at, netip.AddrPort.Compare)
	d.step(&core.Seeds{At: at})
}

// KnowsAddress reports whether the node has another's current address: as that of a seed peer, or as
// the configured or observed address of any member.
func (d *driver) KnowsAddress(other int) bool {
	node, config, at := d.group.nodes[d.index].node, &d.env.Planned[d.index], d.env.Hosts[other].Address()
	for _, seed := range config.Seeds {
		if (config.SeedNames && d.env.Numbered(seed) == other) || (!config.SeedNames && layout.NodeAddress(seed) == at) {
			return true
		}
	}
	for _, peer := range node.State().Nodes() {
		observed, _, elsewhere := node.ObservedAddr(peer.ID)
		if at.String() == peer.Host || (elsewhere && at == observed.Addr()) {
			return true
		}
	}
	return false
}
