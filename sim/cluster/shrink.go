package cluster

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/aim"
	"github.com/ember-cluster/ember/sim/shrink"
)

// errOutsideModel rejects a smaller run.
var errOutsideModel = errors.New("cluster: the smaller plan is outside the fault model, but the original is not")

// A limit is a property of a Script that shrinking must preserve.
type limit = func(*Config, sim.Plan) bool

// Shrink reduces a failing run. It overrides the options Run, Same, Reductions, IsFault, Retime and
// Defaults. If the Script is within the fault model, so is the result.
func Shrink(script sim.Script, options shrink.Options) (shrink.Result, error) {
	config, plan, err := FromScript(script)
	if err != nil {
		return shrink.Result{}, err
	}
	limits := []limit{(*Config).toleratesAll, (*Config).canRediscover, (*Config).lowersMinimum}
	limits = slices.DeleteFunc(limits, func(holds limit) bool { return !holds(&config, plan) })
	limits = append(limits, noNewLateLines(&config, plan))
	if len(config.Expect) > 0 {
		limits = append(limits, sameCluster(&config), notEarlier(plan))
	}
	options.Reductions = Reductions()
	options.IsFault = injectsFault
	options.Retime = retime
	options.Defaults = Defaults
	options.Same = sameFailure
	failsInChaos := false
	options.Run = func(script sim.Script, most uint64) (sim.Report, error) {
		report, err := runUntil(script, most, limits, failsInChaos && len(script.Plan.Inputs) > manyInputs)
		if most == 0 { // the original, which runs before all others
			failsInChaos = report.VirtualTime < config.Chaos
		}
		return report, err
	}
	return shrink.Shrink(script, options)
}

// manyInputs is the size of a plan from which the final checks are too costly for a failure that has
// not needed them.
const manyInputs = 100

func injectsFault(in sim.Input) bool {
	return strings.HasPrefix(in.Host, "operator-") && slices.Contains(in.Args, aim.Fault)
}

// noNewLateLines returns the limit that no further line comes after the chaos phase, because the replay
// of a saved run warns of those.
func noNewLateLines(original *Config, plan sim.Plan) limit {
	lateLines := func(config *Config, plan sim.Plan) (lines []string) {
		for _, f := range plan.Faults {
			if f.At >= config.Chaos {
				lines = append(lines, f.Kind.String())
			}
		}
		for _, in := range plan.Inputs {
			if in.At >= config.Chaos {
				lines = append(lines, in.Host+" "+strings.Join(in.Args, " "))
			}
		}
		return lines
	}
	known := lateLines(original, plan)
	return func(config *Config, plan sim.Plan) bool {
		return !slices.ContainsFunc(lateLines(config, plan), func(line string) bool { return !slices.Contains(known, line) })
	}
}

// sameCluster returns the limit that the nodes, their settings and the network stay as they are. An
// expectation is about one cluster, and a cluster without replicas would miss nearly any.
func sameCluster(original *Config) limit {
	describe := func(config Config) string {
		config.Clients = nil
		config.Chaos = original.Chaos
		script := config.script("", sim.Plan{})
		return script.String()
	}
	want := describe(*original)
	return func(config *Config, _ sim.Plan) bool { return describe(*config) == want }
}

// notEarlier returns the limit that the first fault or command comes no earlier than it does. A
// cluster that is still starting would miss other expectations than a running one.
func notEarlier(original sim.Plan) limit {
	first := func(plan sim.Plan) time.Duration {
		at := sim.Never
		for _, f := range plan.Faults {
			at = min(at, f.At)
		}
		for _, in := range plan.Inputs {
			if strings.HasPrefix(in.Host, "operator-") {
				at = min(at, in.At)
			}
		}
		return at
	}
	earliest := first(original)
	return func(_ *Config, plan sim.Plan) bool { return first(plan) >= earliest }
}

// runUntil runs a Script, and stops without the final checks after most events, unless most is 0,
// or after the chaos phase if that is all that matters. It returns an error if the Script exceeds one of
// the limits.
func runUntil(script sim.Script, most uint64, limits []limit, onlyChaos bool) (sim.Report, error) {
	config, plan, err := FromScript(script)
	if err == nil && slices.ContainsFunc(limits, func(holds limit) bool { return !holds(&config, plan) }) {
		err = errOutsideModel
	}
	if err != nil {
		return sim.Report{}, err
	}
	config.Until = most
	if onlyChaos {
		c, err := New(config, plan)
		if err != nil {
			return sim.Report{}, err
		}
		defer c.End()
		c.chaos()
		return c.World.Report(script.Scenario), nil
	}
	result, err := Run(script.Scenario, config, plan)
	if err != nil {
		return sim.Report{}, err
	}
	return result.Report, nil
}
