package env

import (
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/expectation"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Env is the state of a run that no single actor owns.
type Env struct {
	*layout.Layout
	World *sim.World
	Facts *facts.Run
	// Goals says what the healed nodes must achieve.
	Goals *expectation.Tracker
	// Tolerates reports whether a fault is within the fault model. Only Inject needs it.
	Tolerates func(sim.Fault) bool

	// Strict is set if the run answers a user's question, so that each input must do what it says.
	Strict bool
	// Probes has, for some clients, the host of a probe that shares their network faults. It is
	// never iterated.
	Probes map[string]string

	// Chaos is the time at which the faults end. A lifetime moves it, unlike Facts.Chaos.
	Chaos time.Duration
	// Reading is set once the final reads have begun.
	Reading bool
	// SyncsEnd is when all started syncs will have ended. A sync on a slow disk outlasts the fault.
	SyncsEnd time.Duration

	// Downtimes has how long a node stays down after its next shutdown, by index, if an operator has
	// said so. It is never iterated.
	Downtimes map[int]time.Duration

	// ownFaults counts the faults that the run itself is passing to the world, until the world has reported them.
	ownFaults int

	// Unplayed has a sentence for each input of an operator that has had no effect.
	Unplayed []string

	// Legs are the streams that clients have opened to a primary port.
	Legs []*Leg
	// connections has the log of each client connection, by name. It is never iterated.
	connections map[string]*facts.Connection
}

// New returns the state of a run whose nodes have no hosts yet. It fills in setup.Members if that
// is nil.
func New(world *sim.World, nodes []layout.Node, setup facts.Setup, oracle *spec.Oracle, plan sim.Plan) *Env {
	e := &Env{Layout: layout.New(nodes), World: world, Chaos: setup.Chaos, connections: map[string]*facts.Connection{}}
	e.Downtimes = map[int]time.Duration{}
	count := len(nodes)
	if setup.Members == nil {
		setup.Members = make([]facts.Member, count)
	}
	e.Facts = &facts.Run{
		Setup: setup, World: world, Oracle: oracle, Plan: &plan, Marks: &marks.Set{}, IDs: e.IDs,
		Nodes: make([]*facts.Node, count), UsedBoots: make([]uint64, count), StartErrors: make([]error, count),
		Leaving: make([]bool, count), Abandoned: make([]bool, count), RestoredVoters: make([]bool, count),
		Reference: e.Reference, FormerIDs: map[topology.NodeID]int{},
	}
	e.Facts.Announced = func(index int) (netip.Addr, bool) {
		return e.Announced(index, layout.BusPort).Addr(), e.MustLearnAddress(index)
	}
	e.Goals = &expectation.Tracker{Run: e.Facts}
	return e
}

// AddNodes adds the nodes' hosts to the world.
func (e *Env) AddNodes(program func(index int) sim.Program) {
	e.AddHosts(e.World, program)
	for _, host := range e.Hosts {
		e.Facts.Hosts = append(e.Facts.Hosts, host)
	}
}

// Now returns the true time.
func (e *Env) Now() time.Duration { return e.World.Now() }

// InChaos reports whether faults and inputs may still begin.
func (e *Env) InChaos() bool { return e.World.Now() < e.Chaos }

// Standalone reports whether the run is in standalone mode.
func (e *Env) Standalone() bool { return e.Facts.Databases > 0 }

// DropsBacklog reports whether clients and operators now skip the inputs that they have not
// started.
func (e *Env) DropsBacklog() bool { return e.Facts.DropBacklog && !e.InChaos() && !e.Reading }

// MustLearnAddress reports whether a node must learn its own address from peers. That applies to
// every second node in runs in which nodes move.
func (e *Env) MustLearnAddress(index int) bool {
	return e.Planned[index].Number%2 == 0 && e.Facts.HasFault(sim.FaultMove)
}

// Connection returns the log of the client connection with a name, and creates it if necessary.
func (e *Env) Connection(name string) *facts.Connection {
	log := e.connections[name]
	if log == nil {
		log = &facts.Connection{Name: name}
		e.connections[name] = log
	}
	return log
}
