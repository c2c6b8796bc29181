package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/aim"
	"github.com/ember-cluster/ember/sim/cluster/internal/check"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/drill"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/node"
	"github.com/ember-cluster/ember/sim/cluster/internal/operator"
	"github.com/ember-cluster/ember/sim/cluster/internal/service"
)

// Ports of every simulated node.
const (
	ClientPort = layout.ClientPort
	BusPort    = layout.BusPort
)

// Cluster is one simulated cluster with its clients.
type Cluster struct {
	Config Config
	World  *sim.World
	env    *env.Env
	nodes  *node.Group
	// aims are the operators' inputs that wait for a mark.
	aims      *aim.List
	clients   *client.Group
	operators *operator.Group
	// drills is nil unless the run is a lifetime, or Config.HoldFaults is set.
	drills     *drill.Runner
	isLifetime bool
	probes     probes
	meter      *service.Meter
	// stepped is the node that has made a step in the current event, or nil.
	stepped *facts.Node
	// unserved has the slots that the final reads leave out, because the cluster cannot serve them.
	unserved slots.Set
	// heldFor is how long the prober has delayed the heal.
	heldFor time.Duration
	// progressAt is when Config.Progress is due.
	progressAt time.Duration
	features   features

	// Customize, if not nil, changes the options of each node when it boots. The checks know only
	// what Config says, so it needs Config.Unchecked.
	Customize func(*core.Options)

	// facts is all that the checks get to know.
	facts *facts.Run
	// liveness says whether the healed nodes have met their goals.
	liveness *check.Liveness
}

// BusBytes returns how many bytes each node has sent and received on the bus, by node index.
func (c *Cluster) BusBytes() []int64 { return c.nodes.BusBytes() }

// Outdated reports whether some node has applied no configuration, or one older than version. It
// starts at the node index *from and updates it. Because versions only increase, callers should
// keep that index between calls for the same version.
func (c *Cluster) Outdated(version uint64, from *int) bool {
	for ; *from < len(c.facts.Nodes); *from++ {
		if n := c.facts.Nodes[*from]; n == nil || n.State().Version < version {
			return true
		}
	}
	return false
}

// HighestVersion returns the highest configuration version that any node has applied.
func (c *Cluster) HighestVersion() uint64 {
	highest := uint64(0)
	for _, n := range c.facts.Nodes {
		if n != nil {
			highest = max(highest, n.State().Version)
		}
	}
	return highest
}

// New builds a cluster in a new world and schedules the plan. It returns an error if the
// configuration or the plan is invalid.
func New(config Config, plan sim.Plan) (*Cluster, error) {
	config.number()
	if err := config.validate(); err != nil {
		return nil, err
	}
	if err := validatePlan(plan); err != nil {
		return nil, err
	}
	if err := cmp.Or(config.validateLifetime(plan), config.validateMoves(plan)); err != nil {
		return nil, err
	}
	plan.Faults = env.BetweenSteps(plan.Faults)
	config.Unchecked = config.Unchecked || config.PorcupineOnly
	c := &Cluster{Config: config}
	c.World = sim.New(sim.Config{
		Seed: config.Seed, Network: config.Network, Window: -1,
		Trace: config.Trace, Observe: config.Observe, Journal: config.Journal, Until: config.Until,
	})
	c.env = env.New(c.World, config.layout(), config.setup(plan), newOracle(&config, plan), plan)
	c.env.Tolerates = c.Config.Tolerates
	c.env.Strict = config.Strict
	c.facts = c.env.Facts
	c.aims = aim.NewList(c.env)
	c.nodes = c.newNodes()
	c.clients = c.newClients()
	c.operators = operator.NewGroup(c.env, c.aims, c.nodes, config.Operators, cmp.Or(config.ElectionTimeout, time.Second)/2)
	c.addDrills()
	c.addProbes()
	c.addDistances()
	if err := c.layOut(); err != nil {
		return nil, err
	}
	c.meter = service.NewMeter(c.facts)
	c.meter.CountsStart = config.Strict
	c.World.AfterFault(c.meter.WatchAll)
	c.World.OnEvent("service", c.afterEvent)
	c.liveness = check.Watch(c.facts, c.env.Goals)
	c.facts.Committed.Subscribe(c.onCommitted)
	c.facts.Booted.Subscribe(c.features.watch)
	for i := range config.Nodes {
		c.facts.Abandoned[i] = config.Nodes[i].Empty && !c.operators.WillJoin(i)
	}
	if err := c.nodes.Format(); err != nil {
		return nil, err
	}
	if err := c.World.Load(sim.Plan{Faults: c.env.WithProbes(plan.Faults), Inputs: plan.Inputs}); err != nil {
		return nil, err
	}
	c.env.WatchOutsideFaults()
	return c, nil
}

// Plan returns the run's faults and inputs.
func (c *Cluster) Plan() sim.Plan { return *c.facts.Plan }

// addDrills adds the hosts of the drills that the run needs to the world.
func (c *Cluster) addDrills() {
	config := &c.Config
	settings := drill.Settings{
		Progress: config.Progress, AppendFsync: config.AppendFsync, ShutdownTimeout: config.ShutdownTimeout,
		LogSegment: config.LogSegment, Placement: config.Placement, Clients: config.ClientNames(),
	}
	c.isLifetime = slices.ContainsFunc(c.facts.Plan.Inputs, drill.IsStep)
	if c.isLifetime || config.HoldFaults {
		c.drills = drill.NewRunner(c.env, c.nodes, settings)
	}
}

// layOut builds the initial configuration.
func (c *Cluster) layOut() error {
	config := &c.Config
	founding := layout.Founding{
		Policy: config.Placement, Format: topology.NewestFormat(), Databases: config.Databases, Described: config.Described,
	}
	if config.HoldUpgrade > 0 {
		founding.Format = topology.Format(config.HeldFormat)
	}
	if err := c.env.Found(c.World, founding); err != nil {
		return err
	}
	if config.HoldUpgrade > 0 && c.env.Initial != nil {
		c.env.Initial = config.inheritMigrations(c.env.Initial)
	}
	return nil
}

// onCommitted follows a configuration change that the first node applies.
func (c *Cluster) onCommitted(change *facts.Change) {
	if batch, _ := change.Command.(topology.Batch); batch.Guarded() { // self-repair
		forget, ok := batch.Commands[len(batch.Commands)-1].(topology.Forget)
		if i := slices.Index(c.env.IDs, forget.Node); ok && i >= 0 {
			c.facts.Leaving[i] = true
			c.env.Goals.Invalidate()
		}
	}
	opensSlot := len(change.After.OpenSlots()) > len(change.Before.OpenSlots())
	if opensSlot || isFailover(change.Command, change.Before) {
		c.facts.Stable = false
	}
}

// isFailover reports whether a change gives a shard another primary.
func isFailover(change topology.Command, before *topology.State) bool {
	changed, ok := change.(topology.Reconfigure)
	shard, _ := before.Shard(changed.Shard)
	return ok && changed.Primary != shard.Primary
}

// afterStep lets the inputs and the operators that wait for a node react to its step.
func (c *Cluster) afterStep(n *facts.Node) {
	c.stepped = n
	c.aims.Fire(n)
	c.operators.StopReplacedPrimary(n)
}

// afterEvent shows the meter a node that has made a step. Only now is it down if the step has ended it.
func (c *Cluster) afterEvent() error {
	if c.stepped != nil {
		c.meter.Watch(c.stepped)
		c.stepped = nil
	}
	return nil
}
