package goroutines

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/shrink"
)

// Shrink shrinks the faults and inputs, and then the switches that remain. The second part also
// goes on with the first, if that has used its share of the limits.
func (d *driver) Shrink(script sim.Script, limits search.Limits) (shrink.Result, error) {
	const shareOfSwitches = 0.25
	small, err := d.shrinkOnce(script, limits.Reserve(shareOfSwitches))
	if err != nil {
		return small, err
	}
	listed, err := d.listSwitches(small.Script)
	if err != nil { // an interrupt also ends the worker
		small.Complete = false
		return small, nil
	}
	if small.Complete && listed.String() == small.Script.String() {
		return small, nil
	}
	// A run that dies may not have reported its switches, and then fails in another way.
	improved := limits.Improved
	limits.Improved = func(better sim.Script, report *sim.Report) {
		if improved != nil && report.Signature() == small.Report.Signature() {
			improved(better, report)
		}
	}
	smaller, err := d.shrinkOnce(listed, limits)
	if err != nil || smaller.Report.Signature() != small.Report.Signature() {
		return small, nil
	}
	return smaller, nil
}

func (d *driver) shrinkOnce(script sim.Script, limits search.Limits) (shrink.Result, error) {
	options := d.test.Options.Shrink
	options.Run = d.Attempt
	options.Reductions = slices.Concat(schedule.Reductions, []shrink.Reduction{shorterRuns, plainCrashes}, options.Reductions)
	if options.Budget > 0 && options.Cost == nil {
		options.Cost = estimateCost
	}
	small, err := shrink.Shrink(script, limits.Apply(options))
	if err != nil {
		return small, err
	}
	// Writing the schedule again drops the switches that are marked as removed.
	order, _ := schedule.Of(&small.Script) // an earlier run has parsed it
	order.Write(&small.Script)
	return small, nil
}

// estimateCost returns the CPU time that a run with this report takes for a typical program.
func estimateCost(report *sim.Report) time.Duration {
	const perRun, perEvent = 20 * time.Millisecond, 50 * time.Microsecond
	if report.Check == kernel.CheckSpinning {
		return spinLimit
	}
	return perRun + time.Duration(report.Events)*perEvent
}

// schedulingPoints are the buggify points under which a run draws more switches.
var schedulingPoints = []string{kernel.PointPreempt, kernel.PointSlow, kernel.PointPause}

// listSwitches replaces the chances of a run, and the faults that raise them, with the switches
// that its run makes.
func (d *driver) listSwitches(script sim.Script) (sim.Script, error) {
	answer, err := d.ask(request{Script: script, Switches: true})
	listed := script.Clone()
	listed.Plan.Faults = slices.DeleteFunc(listed.Plan.Faults, func(f sim.Fault) bool {
		return f.Kind == sim.FaultPoint && slices.Contains(schedulingPoints, f.Point)
	})
	order := schedule.Schedule{Switches: answer.Switches}
	order.Write(&listed)
	return listed, err
}

// nearbyRuns is the number of other schedules that a saved run must pass with.
const nearbyRuns = 16

// nearby returns runs with the faults, inputs and switches of a saved one, each with another
// seed and further switches. Those delay no more than the saved ones, so the test has allowed such
// delays.
func nearby(saved sim.Script) (scripts []sim.Script) {
	own, _ := schedule.Of(&saved) // an earlier run has parsed it
	r := random.Derive(saved.Seed, "nearby")
	for range nearbyRuns {
		script := saved.Clone()
		script.Seed, script.Version = uint64(r.IntN(random.Million)+random.Million), scriptVersion
		order := schedule.Draw(script.Seed, own.Delay(), 0)
		order.Switches = own.Switches
		order.Write(&script)
		scripts = append(scripts, script)
	}
	return scripts
}

// withoutSchedule returns a run with only its other settings.
func withoutSchedule(script sim.Script) sim.Script {
	script.Settings = slices.DeleteFunc(slices.Clone(script.Settings), schedule.IsSetting)
	return script
}
