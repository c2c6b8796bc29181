package cluster

import (
	"errors"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/shrink"
)

// errOutsideModel rejects a smaller run.
var errOutsideModel = errors.New("cluster: the smaller plan is outside the fault model, but the original is not")

// limits are the properties of a script that shrinking must preserve.
type limits struct{ tolerated, rediscoverable, lowersMinimum bool }

func limitsOf(config *Config, plan sim.Plan) limits {
	return limits{tolerated: config.toleratesAll(plan), rediscoverable: config.canRediscover(plan), lowersMinimum: config.lowersMinimum(plan)}
}

// exceededBy reports whether a smaller script has lost one of the properties.
func (b limits) exceededBy(smaller limits) bool {
	lost := func(had, has bool) bool { return had && !has }
	return lost(b.tolerated, smaller.tolerated) || lost(b.rediscoverable, smaller.rediscoverable) ||
		lost(b.lowersMinimum, smaller.lowersMinimum)
}

// Shrink reduces a failing run. It overrides the options Run, Same, Reductions and Defaults. If the
// script is within the fault model, so is the result.
func Shrink(script sim.Script, options shrink.Options) (shrink.Result, error) {
	config, plan, err := FromScript(script)
	if err != nil {
		return shrink.Result{}, err
	}
	original := limitsOf(&config, plan)
	options.Reductions = Reductions()
	options.Defaults = Defaults
	options.Same = sameFailure
	options.Run = func(script sim.Script, most uint64) (sim.Report, error) { return runUntil(script, most, original) }
	return shrink.Shrink(script, options)
}

// runUntil runs a script, and stops without the final checks after most events, unless most is 0.
// It returns an error if the script exceeds the original's limits.
func runUntil(script sim.Script, most uint64, original limits) (sim.Report, error) {
	config, plan, err := FromScript(script)
	if err == nil && original.exceededBy(limitsOf(&config, plan)) {
		err = errOutsideModel
	}
	if err != nil {
		return sim.Report{}, err
	}
	config.Until = most
	result, err := Run(script.Scenario, config, plan)
	if err != nil {
		return sim.Report{}, err
	}
	return result.Report, nil
}
