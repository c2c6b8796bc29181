package node

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/report"
)

// Settings apply to all nodes. They are as in cluster.Config, and the zero value is valid.
type Settings struct {
	Sealed, Rehearse, Rejoins bool
	Data                      Data
	// Trace adds the marks and mutations of each step to the trace.
	Trace           bool
	DiskSize        int64
	ShutdownTimeout time.Duration
	// LogSegment is the size of the log files that the group writes or reads for a node that is not
	// running.
	LogSegment int64
	// These are shares of messages, in parts per million.
	Repeats, RepeatedFrames, LostFrames, LostPages, LateFrames int
}

// Storage says how one boot of a node keeps its keys.
type Storage struct {
	// Fsync is a value of appendfsync, or facts.FsyncOff, or "" if the node can have no data log.
	Fsync string
	// Segment is the size in bytes at which a log starts a new file, or 0 for the default.
	Segment int64
	// SavesDumps is set if the keys survive a restart in a dump.
	SavesDumps bool
}

// Hooks are all that the nodes need from the rest of a run.
type Hooks struct {
	// Storage describes a node's next boot.
	Storage func(index int) Storage
	// Configure completes a node's options, and must set their Settings.
	Configure func(index int, options *core.Options)
	// BeforeStart, if not nil, may change the options of a boot after the driver has added its own.
	BeforeStart func(*core.Options)
	// AfterStep, if not nil, is called when a step's effects have been carried out.
	AfterStep func(*facts.Node)

	// DeletedSlot returns the slot of the DELSLOTS that the operator at an address is sending, if
	// it is. Only a run with operators needs it.
	DeletedSlot func(operator netip.Addr) (slots.Slot, bool)
	// AwaitsShutdown reports whether an operator has sent SHUTDOWN to a node after a time, and has
	// got no reply. Only the checks need it.
	AwaitsShutdown func(index int, since time.Duration) bool
}

// Group is the nodes of a run. Its slices are indexed by node.
type Group struct {
	// configurations has those that any node has decoded.
	configurations topology.Pool

	// Milestones are the failovers and migrations so far. An unchecked run has none.
	Milestones *report.Milestones

	env      *env.Env
	settings Settings
	hooks    Hooks
	// nodes has the latest boot of each node, or nil before the first.
	nodes []*driver
	// backups has the latest copy of a node's directory.
	backups map[int]*backup
	// dumps has the last dump that each node has saved, or nil.
	dumps        []*dumpFile
	crashChecks  []crashCheck
	eavesdropper eavesdropper
	// transfers has all that have begun, in that order.
	transfers []*transfer
	// tracedMarks has the coverage counters as of the last line about them in the trace.
	tracedMarks marks.Set
}

// NewGroup adds the nodes' hosts to the world. Format must follow before the world runs, and End
// when it has stopped.
func NewGroup(e *env.Env, settings Settings, hooks Hooks) *Group {
	count := len(e.Planned)
	g := &Group{
		Milestones: report.NewMilestones(e.Facts), env: e, settings: settings, hooks: hooks,
		nodes: make([]*driver, count), backups: map[int]*backup{}, dumps: make([]*dumpFile, count),
		crashChecks: make([]crashCheck, count),
	}
	e.AddNodes(g.bootNode)
	if settings.Rehearse && !e.Facts.Unchecked {
		for i, host := range e.Hosts {
			host.OnEvent("crash points", func() error { return g.tryCrashPoints(i) })
		}
	}
	return g
}

// Format writes the initial configuration to the disks of its members, as an earlier boot would
// have.
func (g *Group) Format() error {
	for i, node := range g.env.Planned {
		if node.Empty {
			continue
		}
		if err := g.AppendToLog(i, core.FoundingLog(g.env.IDs[i], 0, g.env.Initial)); err != nil {
			return err
		}
	}
	return nil
}

// End releases the resources of nodes that will not run further.
func (g *Group) End() {
	for i := range g.nodes {
		g.abandonSyncs(i)
	}
}

// Options returns a node's options, without its random source.
func (g *Group) Options(index int) core.Options {
	options, host := core.DefaultOptions(), g.env.Hosts[index]
	clients, bus := g.env.Announced(index, layout.ClientPort), g.env.Announced(index, layout.BusPort)
	options.Announce = core.Announce{Host: bus.Addr().String(), ClientPort: clients.Port(), BusPort: bus.Port()}
	if name := g.env.Planned[index].Name; name != 0 {
		options.Announce.Hostname = "name-" + strconv.Itoa(name)
	}
	options.Marks = g.env.Facts.Marks
	options.Databases = g.env.Facts.Databases
	options.Points = func(p marks.Point) bool { return host.Point(p.String()) }
	options.DataLog = g.hooks.Storage(index).Fsync != ""
	options.SeedPeers = g.seedAddresses(index)
	options.ScriptPause = time.Millisecond // with 0, a script would stop virtual time
	g.hooks.Configure(index, &options)
	return options
}

// Step gives an event to a running node, as if its driver had produced it.
func (g *Group) Step(index int, event core.Event) { g.nodes[index].step(event) }

// TornBoot returns a started node's latest earlier boot that ended while its data log had failed,
// or 0.
func (g *Group) TornBoot(index int) uint64 { return g.nodes[index].tornBoot }

// BusBytes returns how many bytes each node has sent and received on the bus, by node index.
func (g *Group) BusBytes() []int64 {
	bytes := make([]int64, len(g.nodes))
	for i, d := range g.nodes {
		if d != nil {
			bytes[i] = d.busBytes
		}
	}
	return bytes
}

// driverOf returns the node with the given ID, or nil if it is down.
func (g *Group) driverOf(id topology.NodeID) *driver {
	for i, d := range g.nodes {
		if g.env.IDs[i] == id && d.isUp() {
			return d
		}
	}
	return nil
}

// Retire makes the checks forget a node whose disk is wiped, and take the next one that starts on
// its host for a new node.
func (g *Group) Retire(index int) {
	g.abandonSyncs(index)
	g.nodes[index] = nil
	g.env.IDs[index] = topology.NodeID{}
	g.env.Goals.Invalidate()
	g.env.Facts.UsedBoots[index] = 0
	g.crashChecks[index] = crashCheck{}
	g.env.Facts.Nodes[index] = nil
	g.env.Facts.Retired.Emit(index)
}

// Dump writes everything that a node knows.
func (g *Group) Dump(b *strings.Builder, index int) {
	h, d := g.env.Hosts[index], g.nodes[index]
	fmt.Fprintf(b, "%s at %v: started %d times, up %v, paused %v, monotonic clock %v, wall clock %d ms\n",
		h.Name(), g.env.Now(), h.Boots(), h.Up(), h.Paused(), h.Now(), h.Wall())
	if !d.hasNode() {
		b.WriteString("no process\n")
		return
	}
	b.WriteString(d.node.String())
	if repl := d.node.Replication(); repl != nil {
		b.WriteString(repl.String())
	}
	if err := d.node.Check(); err != nil {
		fmt.Fprintf(b, "invariant violated: %v\n", err)
	}
}
