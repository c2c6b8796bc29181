package scenarios

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/internal/spelling"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// Options configures a run. A zero field means the scenario's default.
type Options struct {
	Seed uint64
	// Nodes is the number of nodes.
	Nodes int
	// Duration is the virtual time during which faults and operations start.
	Duration time.Duration
	// Faults override the seed's choices for kinds of fault. A scenario that does not draw from a
	// sim.FaultMix supports only switching kinds off.
	Faults []sim.FaultSwitch
	// PorcupineOnly is that of cluster.Config. A scenario without clients ignores it.
	PorcupineOnly bool
	// Watch observes the run without affecting it. Its Observe function is used only by scenarios
	// that consist of one world.
	cluster.Watch
}

// Scenario is a named family of simulated runs, one for each seed.
type Scenario struct {
	Name string
	// Summary is one line on what happens and what is checked.
	Summary string
	// Demands lists the marks that a sweep with the default options must hit at least once, which
	// shows that the scenario exercises what it is meant to.
	Demands []marks.Mark
	// Run draws, runs and checks one run. It returns an error if the options are invalid.
	Run func(Options) (*Outcome, error)
	// Draw returns the Script of the run, which [Replay] can execute. It is nil if the scenario
	// cannot be written as one Script.
	Draw func(Options) (sim.Script, error)
}

// Outcome is the result of a run.
type Outcome struct {
	sim.Report
	Operations cluster.Operations `json:"operations"`
	Redirects  cluster.Redirects  `json:"redirects"`
	Changes    cluster.Changes    `json:"changes"`
	Service    cluster.Service    `json:"service,omitzero"`
	Audit      cluster.Audit      `json:"audit"`
	// Marks holds the number of hits of each mark in package marks. It is nil for a scenario
	// without nodes.
	Marks map[string]uint64 `json:"-"`
	// Setting describes the cluster and its clients, as lines of text.
	Setting []string `json:"-"`
	// Findings holds the scenario's measurements, as lines of text.
	Findings []string `json:"-"`
	// Result is the final state of the cluster, or nil if the scenario does not provide one.
	Result *cluster.Result `json:"-"`
}

// Replay runs a Script. It returns an error if the Script is invalid.
func Replay(script sim.Script, watch cluster.Watch) (*Outcome, error) {
	config, plan, err := cluster.FromScript(script)
	if err != nil {
		return nil, err
	}
	config.Watch = watch
	return run(script.Scenario, config, plan)
}

// All returns all scenarios, in a suggested reading order. The first is the default.
func All() []Scenario {
	all := []Scenario{swarm}
	for _, r := range table {
		all = append(all, r.scenario())
	}
	return append(all, scale, detectionScenario)
}

// beyondSwarm lists the marks that the swarm scenario hits in fewer than one run in a hundred, with
// the reason. CI's sweep must hit all others.
var beyondSwarm = map[marks.Mark]string{
	marks.HostBusy:    fewMeetings,
	marks.RingBroken:  fewMeetings,
	marks.ClusterLeft: fewMeetings,

	marks.IdentityTaken:    "no directory is copied",
	marks.MigrationDiffers: "only a bug can cause it",
}

const fewMeetings = "in most runs, new nodes only join existing members"

// Reachable returns the marks that a large enough sweep of the scenario is known to hit: nearly all
// marks for swarm, and Demands for the others.
func (s Scenario) Reachable() []marks.Mark {
	if s.Name != swarm.Name {
		return s.Demands
	}
	var reachable []marks.Mark
	for mark := range marks.Count {
		if _, not := beyondSwarm[mark]; !not {
			reachable = append(reachable, mark)
		}
	}
	return reachable
}

// Find returns the scenario with the given name. Besides those of [All] it finds "async-failover",
// whose runs are meant to fail.
func Find(name string) (Scenario, error) {
	var names []string
	for _, scenario := range append(All(), asyncFailover.scenario()) {
		if scenario.Name == name {
			return scenario, nil
		}
		names = append(names, scenario.Name)
	}
	advice := cmp.Or(spelling.Hint(name, "%q", names), "; embersim list describes them all")
	return Scenario{}, fmt.Errorf("there is no scenario %q%s", name, advice)
}
