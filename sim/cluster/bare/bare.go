// Package bare runs Ember's nodes in a simulated world, without clients, operators or checks. It is
// an implementation package and no API: its names can change in any release.
//
// It exists for package embertest, which cannot import the packages under sim/cluster/internal, and
// whose users should not have to compile the checks.
package bare

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/node"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Config describes a cluster whose shards share the slots equally. The first nodes are the
// primaries, and the others follow them in turn.
type Config struct {
	Nodes, Shards int
	// Databases, if not 0, selects standalone mode with that many databases.
	Databases int
	// WallOffset is added to each node's wall clock.
	WallOffset time.Duration
	// Settings are those of each node when it boots.
	Settings settings.Settings
	// Customize, if not nil, changes the other options of each node when it boots.
	Customize func(*core.Options)
}

// diskLatency is the minimum duration of a sync.
const diskLatency = 200 * time.Microsecond

// Start adds the hosts node-1, node-2 and so on to a world, and returns their client ports. The
// caller must call end when the world will not run further.
func Start(world *sim.World, config Config) (addresses []netip.AddrPort, end func(), err error) {
	if config.Shards < 1 || config.Nodes < config.Shards || config.Nodes > layout.MaxHosts {
		return nil, nil, fmt.Errorf("bare: %d nodes cannot form %d shards", config.Nodes, config.Shards)
	}
	setup := facts.Setup{Unchecked: true, Databases: config.Databases}
	e := env.New(world, config.layout(), setup, spec.New(spec.Setup{}), sim.Plan{})
	nodes := node.NewGroup(e, node.Settings{}, node.Hooks{Storage: config.storage, Configure: config.configure})
	founding := layout.Founding{Format: topology.NewestFormat(), Databases: config.Databases, Described: true}
	if err := e.Found(world, founding); err != nil {
		return nil, nil, err
	}
	if err := nodes.Format(); err != nil {
		return nil, nil, err
	}
	return slices.Clone(e.Addresses), nodes.End, nil
}

func (c *Config) layout() []layout.Node {
	nodes := make([]layout.Node, c.Nodes)
	for i := range nodes {
		nodes[i] = layout.Node{Number: i + 1, Host: sim.HostOptions{WallOffset: c.WallOffset, DiskLatency: diskLatency}}
		if i < c.Shards {
			nodes[i].Share = 1
		} else {
			nodes[i].Follows = i%c.Shards + 1
		}
	}
	return nodes
}

func (c *Config) storage(int) node.Storage {
	if !c.Settings.AppendOnly {
		return node.Storage{Fsync: facts.FsyncOff}
	}
	return node.Storage{Fsync: c.Settings.AppendFsync}
}

func (c *Config) configure(_ int, options *core.Options) {
	options.Settings = new(c.Settings)
	if c.Customize != nil {
		c.Customize(options)
	}
}
