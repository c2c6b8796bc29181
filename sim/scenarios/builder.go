package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// builder holds the configuration and plan of a cluster run while a scenario draws them.
type builder struct {
	options  Options
	random   *random.Stream
	config   cluster.Config
	workload cluster.Workload
	plan     sim.Plan
	// withOperators allows drawSwarm to add operators, which change the configuration.
	withOperators bool
	// alwaysRepairs makes drawPlacement draw a policy whenever the run allows one.
	alwaysRepairs bool
	// skewsClocks enables drawClockSkew.
	skewsClocks bool
	// speed divides the durations that are passed to scale.
	speed time.Duration
	// focus is what a dense run concentrates on.
	focus focus
	side  side
	// idleClients is the number of clients, counted from the last, that get nothing from workload.
	idleClients int
	// usesMix is set once faults have been drawn from a mix.
	usesMix bool
	// err is an error in the options that was found while drawing.
	err error
}

// defaults are a scenario's sizes, for the options that the user leaves at zero.
type defaults struct {
	nodes, clients int
	duration       time.Duration
}

// clusterScenario returns a scenario that runs a whole cluster. The function draw completes the
// configuration and adds the faults.
func clusterScenario(name, summary string, sizes defaults, draw func(*builder)) Scenario {
	build := func(options Options) (*builder, error) {
		s := newBuilder(name, options, sizes)
		draw(s)
		s.drawOperations()
		s.keepPromise()
		return s, s.switchFaults()
	}
	return Scenario{
		Name: name, Summary: summary,
		Run: func(options Options) (*Outcome, error) {
			s, err := build(options)
			if err != nil {
				return nil, err
			}
			return run(name, s.config, s.plan)
		},
		Draw: func(options Options) (sim.Script, error) {
			s, err := build(options)
			if err != nil {
				return sim.Script{}, err
			}
			return cluster.NewScript(name, s.config, s.plan)
		},
	}
}

func newBuilder(name string, options Options, sizes defaults) *builder {
	if options.Nodes == 0 && sizes.nodes > 0 {
		options.Nodes = sizes.nodes
	}
	if options.Duration == 0 {
		options.Duration = sizes.duration
	}
	s := &builder{options: options, speed: 1, random: random.Derive(options.Seed, "scenario/"+name)}
	// swarm draws its own hosts
	s.config = cluster.DefaultConfig(options.Seed, options.Nodes, sizes.clients)
	s.config.Chaos = options.Duration
	s.config.Watch = options.Watch
	s.workload = cluster.DefaultWorkload()
	return s
}

// drawFaults draws faults from mix, with the user's switches applied.
func (s *builder) drawFaults(mix sim.FaultMix, targets sim.FaultTargets) {
	switched, err := mix.Switched(s.options.Faults...)
	if err != nil {
		s.err = err
		return
	}
	s.usesMix = true
	s.plan.Faults = append(s.plan.Faults, switched.Draw(s.options.Seed, targets)...)
}

// switchFaults removes the faults that the user switched off, and returns any error in the options.
func (s *builder) switchFaults() error {
	for _, choice := range s.options.Faults {
		if !choice.Off && !s.usesMix && s.err == nil {
			return fmt.Errorf("this scenario has a fixed fault mix, so %v can only be switched off", choice.Kind)
		}
		s.plan.Faults = slices.DeleteFunc(s.plan.Faults, func(f sim.Fault) bool { return choice.Off && f.Kind == choice.Kind })
	}
	return s.err
}

// scale shortens a duration for a dense run.
func (s *builder) scale(d time.Duration) time.Duration { return d / s.speed }

// fault adds a fault to the plan.
func (s *builder) fault(f sim.Fault) { s.plan.Faults = append(s.plan.Faults, f) }

// repeat calls f at random times within the run's duration, with the given mean pause before each
// call.
func (s *builder) repeat(pause time.Duration, f func(at time.Duration)) {
	for at := s.random.Exponential(pause); at < s.options.Duration; at += s.random.Exponential(pause) {
		f(at)
	}
}

// pick returns between low and high distinct elements of all, in their original order.
func (s *builder) pick(all []string, low, high int) []string {
	count := min(low+s.random.IntN(max(high-low, 0)+1), len(all))
	order := make([]int, len(all))
	for i := range order {
		order[i] = i
	}
	s.random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	chosen := make([]bool, len(all))
	for _, i := range order[:count] {
		chosen[i] = true
	}
	var some []string
	for i, name := range all {
		if chosen[i] {
			some = append(some, name)
		}
	}
	return some
}

// oneOf returns one of the choices.
func oneOf[T any](source *random.Stream, choices ...T) T { return choices[source.IntN(len(choices))] }

// makeSpares takes the slots from the last count nodes, which can then crash even if keys are only
// in memory.
func (s *builder) makeSpares(count int) {
	for i := range s.config.Nodes {
		if i >= len(s.config.Nodes)-count && i > 0 {
			s.config.Nodes[i].Share = 0
		}
	}
}

// drawOperations draws the client operations.
func (s *builder) drawOperations() {
	operations := random.Derive(s.options.Seed, "operations")
	drawn := s.workload.Draw(operations, len(s.config.Clients)-s.idleClients, s.config.Chaos)
	if len(s.plan.Inputs) > 0 {
		drawn = append(s.plan.Inputs, drawn...)
	}
	s.plan.Inputs = drawn
}

// run runs a cluster and returns its outcome.
func run(name string, config cluster.Config, plan sim.Plan) (*Outcome, error) {
	result, err := cluster.Run(name, config, plan)
	if err != nil {
		return nil, err
	}
	return &Outcome{
		Report: result.Report, Operations: result.Operations, Redirects: result.Redirects, Changes: result.Changes, Audit: result.Audit,
		Setting: describe(&config), Marks: result.Marks, Result: result,
	}, nil
}
