package scenarios

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// builder holds the configuration and plan of a cluster run while a scenario draws them.
type builder struct {
	options  Options
	random   *random.Stream
	config   cluster.Config
	workload cluster.Workload
	plan     sim.Plan
	// speed divides the durations that are passed to scale.
	speed time.Duration
	// keepsPromise is set if the run must be lossless: the guarantees allow it no loss.
	keepsPromise bool
	// removesNodes is set if operators remove initial members. They then send no MEET or ADDSLOTS,
	// which would begin a second cluster if it reached a removed node.
	removesNodes bool
	// idleClients is the number of clients, counted from the last, that get nothing from workload.
	idleClients int
	// aimedOperations has an aim for each operation of workload that waits for a mark.
	aimedOperations []*episode
	// usesMix is set once faults have been drawn from a mix.
	usesMix bool
	// err is an error in the options that was found while drawing.
	err error
}

// A shape is the cluster with which a scenario begins. The user's options override nodes and
// duration. If nodes is 0, the scenario draws them.
type shape struct {
	nodes, clients, operators int
	duration                  time.Duration
	// members is the size of each shard, or 0 if there are no replicas.
	members int
	with    trait
}

// A trait is a property of a shape.
type trait uint8

const (
	// dataLogs gives every node a data log, so that any node may go down.
	dataLogs trait = 1 << iota
	// partialCoverage lets shards serve while others are down.
	partialCoverage
	// longSettle leaves time after the heal for the operators' commands that have queued up.
	longSettle
	// lateDatagrams delays or duplicates datagrams by seconds in half of the runs.
	lateDatagrams
	// sharedSecret seals the bus in half of the runs, and replays its messages.
	sharedSecret

	migrating = dataLogs | longSettle
)

// A recipe is a row of the table of scenarios.
type recipe struct {
	name, summary string
	initial       shape
	episodes      []episodeFunc
	demands       []marks.Mark
}

// clusterScenario returns a recipe that draws the episodes, in order, for a cluster of a shape.
func clusterScenario(name, summary string, initial shape, episodes ...episodeFunc) recipe {
	return recipe{name: name, summary: summary, initial: initial, episodes: episodes}
}

// requiring returns the recipe with the marks that a sweep must hit.
func (r recipe) requiring(demands ...marks.Mark) recipe {
	r.demands = demands
	return r
}

// drawEpisodes returns a run that lacks only the operations of its workload.
func (r recipe) drawEpisodes(options Options) *builder {
	s := newBuilder(r.name, options, r.initial)
	for _, draw := range r.episodes {
		draw(s.firstEpisode())
	}
	return s
}

func (r recipe) scenario() Scenario {
	build := func(options Options) (*builder, error) {
		s := r.drawEpisodes(options)
		s.drawOperations()
		s.keepPromise()
		return s, s.switchFaults()
	}
	return Scenario{
		Name: r.name, Summary: r.summary, Demands: r.demands,
		Run: func(options Options) (*Outcome, error) {
			s, err := build(options)
			if err != nil {
				return nil, err
			}
			return run(r.name, s.config, s.plan)
		},
		Draw: func(options Options) (sim.Script, error) {
			s, err := build(options)
			if err != nil {
				return sim.Script{}, err
			}
			return cluster.NewScript(r.name, s.config, s.plan)
		},
	}
}

func newBuilder(name string, options Options, initial shape) *builder {
	options.Nodes = cmp.Or(options.Nodes, initial.nodes)
	options.Duration = cmp.Or(options.Duration, initial.duration)
	s := &builder{options: options, speed: 1, random: random.Derive(options.Seed, "scenario/"+name)}
	s.config = cluster.DefaultConfig(options.Seed, options.Nodes, initial.clients)
	s.config.Chaos = options.Duration
	s.config.Watch = options.Watch
	s.config.PorcupineOnly = options.PorcupineOnly
	s.config.Operators = initial.operators
	s.workload = cluster.DefaultWorkload()
	if initial.members > 0 {
		s.replicate(initial.members)
	}
	if initial.with&dataLogs != 0 {
		s.enableDataLog()
	}
	if initial.with&partialCoverage != 0 {
		s.config.FullCoverage = false
	}
	if initial.with&longSettle != 0 {
		s.config.Settle = 5 * time.Minute
	}
	if initial.with&lateDatagrams != 0 {
		s.delayDatagrams()
	}
	if initial.with&sharedSecret != 0 {
		s.config.Sealed = s.stream("secret").Chance(500_000)
	}
	return s
}

// stream returns the run's random stream with this name. A draw that has its own stream does not
// change the other draws.
func (s *builder) stream(name string) *random.Stream { return random.Derive(s.options.Seed, name) }

// scale shortens a duration for a dense run.
func (s *builder) scale(d time.Duration) time.Duration { return d / s.speed }

// fault adds a fault to the plan.
func (s *builder) fault(f sim.Fault) { s.plan.Faults = append(s.plan.Faults, f) }

// limitTo sets the run's duration, unless it has one already.
func (s *builder) limitTo(length time.Duration) {
	if s.options.Duration == 0 {
		s.options.Duration = length
		s.config.Chaos = length
	}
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

// switchFaults removes the faults that the user switched off, also those that operators inject, and
// returns any error in the options.
func (s *builder) switchFaults() error {
	for _, choice := range s.options.Faults {
		if !choice.Off {
			if !s.usesMix && s.err == nil {
				return fmt.Errorf("this scenario has a fixed fault mix, so %v can only be switched off", choice.Kind)
			}
			continue
		}
		s.plan.Faults = slices.DeleteFunc(s.plan.Faults, func(f sim.Fault) bool { return f.Kind == choice.Kind })
		s.plan.Inputs = slices.DeleteFunc(s.plan.Inputs, func(in sim.Input) bool {
			at := slices.Index(in.Args, faultWord)
			return at >= 0 && in.Args[at+1] == choice.Kind.String()
		})
	}
	return s.err
}

// keepPromise removes the inputs that would allow a loss, if the run is meant to be lossless. The
// rest of their episodes still happens.
func (s *builder) keepPromise() {
	if !s.keepsPromise {
		return
	}
	s.plan.Inputs = slices.DeleteFunc(s.plan.Inputs, func(in sim.Input) bool { return spec.GivesUpData(in) != "" })
	if s.config.Eviction != "" {
		s.config.Eviction = "noeviction"
	}
}

// drawOperations draws the client operations.
func (s *builder) drawOperations() {
	drawn := s.workload.Draw(s.stream("operations"), len(s.config.Clients)-s.idleClients, s.config.Chaos)
	for _, e := range s.aimedOperations {
		if len(drawn) == 0 {
			break
		}
		if in := &drawn[e.source.IntN(len(drawn))]; in.Args[0] != afterWord {
			in.At, in.Args = e.at, slices.Concat(e.aim, in.Args)
		}
	}
	s.plan.Inputs = append(s.plan.Inputs, drawn...)
}

// replicate arranges the nodes in shards with the given number of members, the first of which is
// the initial primary. Nodes are assigned round-robin: with 6 nodes in shards of 2, nodes 1 and 4
// form a shard. In some runs the nodes keep a data log.
func (s *builder) replicate(members int) {
	s.config.FullCoverage = false
	shards := max(len(s.config.Nodes)/members, 1)
	for i := shards; i < len(s.config.Nodes); i++ {
		s.config.Nodes[i].Share, s.config.Nodes[i].Follows = 0, 1+i%shards
	}
	if s.stream("replicated logs").Chance(600_000) {
		s.enableDataLog()
	}
	// Keep writes in flight to the replicas at all times, so that faults hit them.
	s.config.Network.Latency = s.random.Duration(200*time.Microsecond, 5*time.Millisecond)
	s.workload.Tags, s.workload.Burst = 8, 4
	for i := range s.config.Clients {
		s.config.Clients[i].Depth = 1 + s.random.IntN(4)
	}
}

// replicated reports whether some node starts as a replica.
func (s *builder) replicated() bool {
	return slices.ContainsFunc(s.config.Nodes, func(n cluster.NodeConfig) bool { return n.Follows > 0 })
}

// enableDataLog gives all nodes a data log, with a random fsync policy.
func (s *builder) enableDataLog() {
	source := s.stream("durability")
	s.config.AppendFsync = oneOf(source, cluster.FsyncAlways, cluster.FsyncAlways, cluster.FsyncEverySecond, cluster.FsyncNever)
	s.config.LogSegment = source.Between(1_000, 30_000)
	s.drawRewriting(source)
	for i := range s.config.Nodes { // Slow syncs let crashes hit records that are not yet durable.
		s.config.Nodes[i].DiskLatency = source.Duration(50*time.Microsecond, 10*time.Millisecond)
	}
}

// drawRewriting draws the thresholds for rewriting the data log. Most seeds rewrite often.
func (s *builder) drawRewriting(source *random.Stream) {
	if source.Chance(700_000) {
		s.config.RewriteMinSize = 500 << source.IntN(8)
		s.config.RewritePercentage = source.Between(10, 100)
	}
	if source.Chance(600_000) {
		s.config.RecordBytes = 50 << source.IntN(8)
	}
}

// keepsLog reports whether the nodes start with a data log.
func (s *builder) keepsLog() bool {
	return s.config.AppendFsync != "" && s.config.AppendFsync != cluster.FsyncOff
}

// makeSpares takes the slots from the last count nodes, which can then crash even if keys are only
// in memory.
func (s *builder) makeSpares(count int) {
	for i := max(len(s.config.Nodes)-count, 1); i < len(s.config.Nodes); i++ {
		s.config.Nodes[i].Share = 0
	}
}

// delayDatagrams, in some runs, delays or duplicates datagrams by seconds, so that they arrive
// after the receiver has left the cluster or the sender has changed address.
func (s *builder) delayDatagrams() {
	source := s.stream("late")
	if source.Chance(500_000) {
		s.config.Network.Reorder, s.config.Network.Duplicate = source.IntN(30_000), source.IntN(600_000)
		s.config.Network.ReorderDelay = source.Duration(time.Second, 20*time.Second)
		s.config.Repeats = source.IntN(300_000)
	}
}

// shrinkThresholds makes the size thresholds small, unless they are.
func (s *builder) shrinkThresholds(source *random.Stream) {
	s.config.Scale = cmp.Or(s.config.Scale, 35+source.IntN(31))
	// A megabyte would take longer than the run to pass through such small windows.
	s.workload.Largest = 2<<10 + 1
}

// usedSlots returns the slots that the workload uses.
func (s *builder) usedSlots() []slots.Slot { return slices.Concat(s.workload.Slots()) }

// run runs a cluster and returns its outcome.
func run(name string, config cluster.Config, plan sim.Plan) (*Outcome, error) {
	result, err := cluster.Run(name, config, plan)
	if err != nil {
		return nil, err
	}
	return &Outcome{
		Report: result.Report, Operations: result.Operations, Redirects: result.Redirects, Changes: result.Changes, Audit: result.Audit,
		Service: result.Service,
		Setting: describe(&config), Marks: result.Marks, Result: result,
	}, nil
}

// oneOf returns one of the choices.
func oneOf[T any](source *random.Stream, choices ...T) T { return choices[source.IntN(len(choices))] }

// maybeSet gives a setting a value from low to high with the given chance, and otherwise leaves it.
func maybeSet[T int | int64 | time.Duration](source *random.Stream, chance int, setting *T, low, high T) {
	if source.Chance(chance) {
		*setting = T(source.Between(int64(low), int64(high)))
	}
}

// The steps of evenly are the fractions of the golden ratio and of the square root of two. Choices
// with different steps are independent of each other.
const kindStep, variantStep = 0x9E3779B97F4A7C15, 0x6A09E667F3BCC909

// evenly is like oneOf, but any range of seeds has each choice almost equally often. A random
// choice would leave some kinds of run out of a sweep of a few hundred seeds.
func evenly[T any](seed, step uint64, choices ...T) T {
	index, _ := bits.Mul64(seed*step, uint64(len(choices)))
	return choices[index]
}

// onlyIf returns share if the condition holds, and otherwise 0.
func onlyIf(condition bool, share int) int {
	if condition {
		return share
	}
	return 0
}

// without returns the elements of all that are not in others.
func without(all, others []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(others, name) })
}
