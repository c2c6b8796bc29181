package cluster

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/check"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// Ports of every simulated node.
const (
	ClientPort = layout.ClientPort
	BusPort    = layout.BusPort
)

// Cluster is one simulated cluster with its clients.
type Cluster struct {
	Config       Config
	World        *sim.World
	env          *env.Env
	initialSlots *slotCache // the slot map of initial, built on first use
	nodes        []*driver  // the latest boot of each node
	// backups has the latest copy of a node's directory, by node index.
	backups map[int]*backup
	// aims are the operators' inputs that wait for a mark.
	aims      []aim
	clients   []*client
	operators []*operator
	// lifetime is nil unless the plan has its steps.
	lifetime *lifetime
	// prober is nil unless Config.HoldFaults or Config.Exercises is set. It has delayed the heal by
	// heldFor.
	prober   *caller
	heldFor  time.Duration
	history  *History
	features features
	// tracedMarks is marks as of the last line about them in the trace.
	tracedMarks marks.Set
	// milestones are the failovers and migrations so far.
	milestones milestones

	// Customize, if not nil, changes the options of each node when it boots. The checks know only
	// what Config says, so it needs Config.Unchecked.
	Customize func(*core.Options)

	// facts is all that the checks get to know.
	facts *facts.Run
	// liveness says whether the healed nodes have met their goals.
	liveness *check.Liveness

	// unblocks are the CLIENT UNBLOCK commands sent so far.
	unblocks []*unblock
	// calledFunction is set once a client has called a function on a slot that was not migrating.
	calledFunction bool
	// dumps has the last dump that each node has saved, or nil.
	dumps []*dumpFile

	eavesdropper eavesdropper
	crashChecks  []crashCheck // one for each node
}

// BusBytes returns how many bytes each node has sent and received on the bus, by node index.
func (c *Cluster) BusBytes() []int64 {
	bytes := make([]int64, len(c.nodes))
	for i, d := range c.nodes {
		if d != nil {
			bytes[i] = d.busBytes
		}
	}
	return bytes
}

// Outdated reports whether some node has applied no configuration, or one older than version. It
// starts at the node index *from and updates it. Because versions only increase, callers should
// keep that index between calls for the same version.
func (c *Cluster) Outdated(version uint64, from *int) bool {
	for ; *from < len(c.nodes); *from++ {
		if d := c.nodes[*from]; !d.hasNode() || d.node.State().Version < version {
			return true
		}
	}
	return false
}

// HighestVersion returns the highest configuration version that any node has applied.
func (c *Cluster) HighestVersion() uint64 {
	highest := uint64(0)
	for _, d := range c.nodes {
		if d.hasNode() {
			highest = max(highest, d.node.State().Version)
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
	if err := config.validateLifetime(plan); err != nil {
		return nil, err
	}
	plan.Faults = env.BetweenSteps(plan.Faults)
	c := &Cluster{Config: config, history: newHistory(len(plan.Inputs))}
	c.World = sim.New(sim.Config{
		Seed: config.Seed, Network: config.Network, Window: -1,
		Trace: config.Trace, Observe: config.Observe, Journal: config.Journal, Until: config.Until,
	})
	c.env = env.New(c.World, config.layout(), config.setup(plan), newOracle(&config, plan), plan)
	c.env.Tolerates = c.Config.Tolerates
	c.facts = c.env.Facts
	c.nodes = make([]*driver, len(config.Nodes))
	c.dumps = make([]*dumpFile, len(config.Nodes))
	c.clients = make([]*client, len(config.Clients))
	c.operators = make([]*operator, config.Operators)
	c.env.AddNodes(c.bootNode)
	c.backups = map[int]*backup{}
	c.crashChecks = make([]crashCheck, len(config.Nodes))
	for i, host := range c.env.Hosts {
		if config.Rehearse && !config.Unchecked {
			host.OnEvent("crash points", func() error { return c.tryCrashPoints(i) })
		}
	}
	for i, client := range config.Clients {
		c.World.AddHost(clientName(client.Number), c.bootClient(i), sim.HostOptions{
			Address: netip.AddrFrom4([4]byte{10, 0, 1 + 8*byte(client.Number/256), byte(client.Number)}),
		})
	}
	for i, name := range config.OperatorNames() {
		c.World.AddHost(name, c.bootOperator(i), sim.HostOptions{Address: layout.OperatorAddress(i + 1)})
	}
	if slices.ContainsFunc(plan.Inputs, isLifetimeStep) {
		c.lifetime = &lifetime{Cluster: c, caller: newCaller(c, lifetimeHost, 1), policy: config.Placement}
		c.lifetime.session = newCaller(c, sessionHost, 2)
	} else if config.HoldFaults || config.Exercises {
		c.prober = newCaller(c, proberHost, 1)
	}
	if err := c.layOut(); err != nil {
		return nil, err
	}
	c.liveness = check.Watch(c.facts, c.env.Goals)
	c.facts.Committed.Subscribe(c.onCommitted)
	for i, host := range c.env.Hosts {
		if config.Nodes[i].Empty {
			c.facts.Abandoned[i] = !c.willJoin(i)
			continue
		}
		if err := c.format(i, host); err != nil {
			return nil, err
		}
	}
	if err := c.World.Load(plan); err != nil {
		return nil, err
	}
	return c, nil
}

// Plan returns the run's faults and inputs.
func (c *Cluster) Plan() sim.Plan { return *c.facts.Plan }

// driverOf returns the node with the given ID, or nil if it is down.
func (c *Cluster) driverOf(id topology.NodeID) *driver {
	for i, d := range c.nodes {
		if c.env.IDs[i] == id && d.isUp() {
			return d
		}
	}
	return nil
}

// primaryOf returns the latest boot of a shard's primary, or nil.
func (c *Cluster) primaryOf(shard topology.ShardID) *driver {
	state := c.env.Reference()
	if state == nil {
		return nil
	}
	owner, _ := state.Shard(shard)
	if index := slices.Index(c.env.IDs, owner.Primary); index >= 0 && c.nodes[index] != nil && c.nodes[index].node != nil {
		return c.nodes[index]
	}
	return nil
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
