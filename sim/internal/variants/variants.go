// Package variants varies the timing of a saved run.
//
// Almost any change of the program shifts the timing of a run, which may then miss the situation
// that it was saved for. Its tests therefore try variants until one reaches that situation.
package variants

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
)

// Limit is the number of variants within which a saved run must reach its situation. A run of which
// one variant in ten does so misses the limit less than once in a billion changes.
const Limit = 200

// Of returns the variant of a run with a number. Variant 0 is the run itself, and all others
// have another seed. In turn they also have one fault or input at another time, or other latencies.
func Of(script sim.Script, number int) sim.Script {
	v := script.Clone()
	v.Seed += uint64(number)
	source := random.New(v.Seed)
	switch {
	case number == 0:
	case number%3 == 0:
		scaleLatencies(slices.Concat(v.Settings, v.Hosts), source)
	case number%3 == 2:
		moveOne(v.Plan, source)
	}
	return v
}

// scaleLatencies gives each latency of the network and the disks half to twice its value.
func scaleLatencies(settings []sim.Setting, source *random.Stream) {
	for _, setting := range settings {
		for i, value := range setting.Values {
			latency, err := time.ParseDuration(value.Text)
			if err == nil && strings.HasSuffix(value.Key, "latency") {
				setting.Values[i].Text = (source.Duration(latency/2, latency) << source.IntN(2)).String()
			}
		}
	}
}

// moveOne moves a fault or an input by up to 128 ms.
func moveOne(plan sim.Plan, source *random.Stream) {
	var at *time.Duration
	switch faults, inputs := plan.Faults, plan.Inputs; {
	case len(faults) > 0 && (len(inputs) == 0 || source.Chance(random.Million/2)):
		at = &faults[source.IntN(len(faults))].At
	case len(inputs) > 0:
		at = &inputs[source.IntN(len(inputs))].At
	default:
		return
	}
	span := time.Millisecond << source.IntN(8)
	*at = max(*at+source.Duration(-span, span).Truncate(time.Microsecond), 0)
}
