package cluster

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/check"
	"github.com/ember-cluster/ember/sim/cluster/internal/expectation"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
	"github.com/ember-cluster/ember/transport"
)

// Cluster is one simulated cluster with its clients.
type Cluster struct {
	Config       Config
	World        *sim.World
	plan         sim.Plan
	initial      *topology.State // the configuration that the nodes start with
	initialSlots *slotCache      // the slot map of initial, built on first use
	ids          []wire.NodeID   // by node index, like all per-node slices
	hosts        []*sim.Host     // the nodes' hosts
	nodes        []*driver       // the latest boot of each node
	// startErrors has the reason why each node's latest start failed, or nil.
	startErrors []error
	// reading is set once the final reads have begun.
	reading bool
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
	prober  *caller
	heldFor time.Duration
	// leaving is set for nodes that were named in CLUSTER RESET or CLUSTER FORGET.
	leaving []bool
	// abandoned is set for nodes about which an operator gave up a command, and for new nodes that
	// the plan never joins to the cluster.
	abandoned []bool
	// addresses are the client ports of all nodes.
	addresses []transport.Address
	// oldAddresses are the addresses that nodes have left, oldest first.
	oldAddresses []oldAddress
	// members are the client ports of the initial members, which clients know from the start.
	members  []transport.Address
	history  *History
	marks    marks.Set // coverage counters of all nodes
	features features
	// tracedMarks is marks as of the last line about them in the trace.
	tracedMarks marks.Set
	// milestones are the failovers and migrations so far.
	milestones milestones

	// Customize, if not nil, changes the options of each node when it boots. The checks know only
	// what Config says, so it needs Config.Unchecked.
	Customize func(*core.Options)

	// legs are the streams that clients have opened to a primary port.
	legs []*leg

	// facts is all that the checks get to know.
	facts *facts.Run
	// goals says what the healed nodes must achieve, and liveness whether they have.
	goals    *expectation.Tracker
	liveness *check.Liveness

	oracle *spec.Oracle
	// unblocks are the CLIENT UNBLOCK commands sent so far.
	unblocks []*unblock
	// calledFunction is set once a client has called a function on a slot that was not migrating.
	calledFunction bool
	// usedBoots has the latest boot number under which each node sent a message.
	usedBoots []uint64
	// dumps has the last dump that each node has saved, or nil.
	dumps []*dumpFile
	// syncsEnd is when all started syncs will have ended. A sync on a slow disk outlasts the fault.
	syncsEnd time.Duration

	eavesdropper eavesdropper
	crashChecks  []crashCheck // one for each node
}

// nodeAddress returns the address of a node's host.
func nodeAddress(number int) netip.Addr {
	if number < 256 {
		return netip.AddrFrom4([4]byte{10, 0, 0, byte(number)})
	}
	return netip.AddrFrom4([4]byte{10, 1, byte(number / 256), byte(number)})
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
	plan.Faults = betweenSteps(plan.Faults)
	c := &Cluster{Config: config, plan: plan, history: newHistory(len(plan.Inputs))}
	c.World = sim.New(sim.Config{
		Seed: config.Seed, Network: config.Network, Window: -1,
		Trace: config.Trace, Observe: config.Observe, Journal: config.Journal, Until: config.Until,
	})
	c.nodes = make([]*driver, len(config.Nodes))
	c.dumps = make([]*dumpFile, len(config.Nodes))
	c.startErrors = make([]error, len(config.Nodes))
	c.usedBoots = make([]uint64, len(config.Nodes))
	c.clients = make([]*client, len(config.Clients))
	c.operators = make([]*operator, config.Operators)
	c.leaving = make([]bool, len(config.Nodes))
	c.abandoned = make([]bool, len(config.Nodes))
	for i, node := range config.Nodes {
		host := c.World.AddHost(nodeName(node.Number), c.bootNode(i), sim.HostOptions{
			RestartDelay: restartDelay,
			Address:      nodeAddress(node.Number),
			ClockOffset:  node.ClockOffset, ClockDrift: node.ClockDrift, WallOffset: node.WallOffset, DiskLatency: node.DiskLatency,
		})
		c.hosts = append(c.hosts, host)
		c.addresses = append(c.addresses, c.announced(i, ClientPort))
		if !node.Empty {
			c.members = append(c.members, c.addresses[i])
		}
	}
	c.oracle = newOracle(&config, plan)
	c.backups = map[int]*backup{}
	c.crashChecks = make([]crashCheck, len(config.Nodes))
	for i, host := range c.hosts {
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
		c.World.AddHost(name, c.bootOperator(i), sim.HostOptions{Address: operatorAddress(i + 1)})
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
	c.facts = c.newFacts()
	c.goals = &expectation.Tracker{Run: c.facts}
	c.liveness = check.Watch(c.facts, c.goals)
	c.facts.Committed.Subscribe(c.onCommitted)
	for i, host := range c.hosts {
		if config.Nodes[i].Empty {
			c.abandoned[i] = !c.willJoin(i)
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

// betweenSteps returns the faults with each crash at its start time instead of inside a step. A
// node's step does no I/O, and its driver writes and syncs in events of their own, so a crash
// between events already reaches every state.
func betweenSteps(faults []sim.Fault) []sim.Fault {
	faults = slices.Clone(faults)
	for i := range faults {
		if faults[i].Kind == sim.FaultCrash {
			faults[i].Amount = 0
		}
	}
	return faults
}

// Plan returns the run's faults and inputs.
func (c *Cluster) Plan() sim.Plan { return c.plan }

// replicated reports whether some shard has replicas (NodeConfig.Follows), or may get some.
func (c *Cluster) replicated() bool {
	return c.Config.repairs() || slices.ContainsFunc(c.Config.Nodes, func(n NodeConfig) bool { return n.Follows > 0 })
}

// standalone reports whether the run is in standalone mode.
func (c *Cluster) standalone() bool { return c.Config.Databases > 0 }

// reconfigures reports whether operators or failovers can change the configuration in this run.
func (c *Cluster) reconfigures() bool { return len(c.operators) > 0 || c.replicated() }

// reference returns the configuration that the nodes should converge to: the initial one if the run
// never reconfigures, and otherwise the newest one of the dominant cluster.
func (c *Cluster) reference() *topology.State {
	if !c.reconfigures() {
		return c.initial
	}
	best := c.initial
	for i, d := range c.nodes {
		if !d.isUp() || !c.goals.Healed(i) || c.leaving[i] {
			continue
		}
		state := d.node.State()
		switch {
		case best == nil:
			best = state
		case state.Cluster == best.Cluster && state.Stamp().Newer(best.Stamp()):
			best = state
		case state.Cluster != best.Cluster && outweighs(state, best):
			best = state
		}
	}
	return best
}

// outweighs reports whether cluster a dominates b: only a has slots or, failing that, a is larger.
func outweighs(a, b *topology.State) bool {
	if has := a.AssignedSlots() > 0; has != (b.AssignedSlots() > 0) {
		return has
	}
	return len(a.Nodes()) > len(b.Nodes())
}

// driverOf returns the node with the given ID, or nil if it is down.
func (c *Cluster) driverOf(id topology.NodeID) *driver {
	for i, d := range c.nodes {
		if c.ids[i] == id && d.isUp() {
			return d
		}
	}
	return nil
}

// primaryOf returns the latest boot of a shard's primary, or nil.
func (c *Cluster) primaryOf(shard topology.ShardID) *driver {
	state := c.reference()
	if state == nil {
		return nil
	}
	owner, _ := state.Shard(shard)
	if index := slices.Index(c.ids, owner.Primary); index >= 0 && c.nodes[index] != nil && c.nodes[index].node != nil {
		return c.nodes[index]
	}
	return nil
}
