package goroutines

import (
	"slices"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
)

// This file makes the driver a harness.Scheduler.

// schedulingPoints are the buggify points under which a run draws more switches.
var schedulingPoints = []string{kernel.PointPreempt, kernel.PointSlow, kernel.PointPause}

// ListSwitches replaces the chances of a script, and the faults that raise them, with the switches
// that its run makes.
func (d *driver) ListSwitches(script sim.Script) (sim.Script, error) {
	answer, err := d.ask(request{Script: script, Switches: true})
	listed := script.Clone()
	listed.Plan.Faults = slices.DeleteFunc(listed.Plan.Faults, func(f sim.Fault) bool {
		return f.Kind == sim.FaultPoint && slices.Contains(schedulingPoints, f.Point)
	})
	order := schedule.Schedule{Switches: answer.Switches}
	order.Write(&listed)
	return listed, err
}

// Tidy removes what shrinking has left in the schedule of a script.
func (*driver) Tidy(script *sim.Script) {
	order, _ := schedule.Of(script) // the script has been run
	order.Write(script)
}

// nearbyRuns is the number of other schedules that a saved run must pass with.
const nearbyRuns = 16

// Nearby returns scripts with the faults, inputs and switches of a saved one, each with another
// seed and further switches. Those delay no more than the saved ones, so the test has allowed such
// delays.
func (*driver) Nearby(saved sim.Script) (scripts []sim.Script) {
	own, _ := schedule.Of(&saved) // the script has been run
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

// withoutSchedule returns a script with only its other settings.
func withoutSchedule(script sim.Script) sim.Script {
	script.Settings = slices.DeleteFunc(slices.Clone(script.Settings), schedule.IsSetting)
	return script
}
