package scenarios

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// Every kind of fault occurs exactly once in the swarm's mix or, if it destroys durable data, in
// the mix of disks. Its switch turns it on or off or sets its frequency, without affecting other
// kinds.
func TestEveryKindOfFaultHasItsOwnSwitch(t *testing.T) {
	targets := sim.FaultTargets{Hosts: []string{"node-1", "node-2", "node-3", "client-1"}, From: time.Second, Until: 20 * time.Minute}
	for _, kind := range sim.FaultKinds() {
		name := "swarm"
		if slices.Contains(tooMuchForSwarm, kind) {
			name = "disks"
		}
		mix := mixes[name]
		of := func(c sim.FaultClass) bool { return c.Kind == kind }
		if at := slices.IndexFunc(mix, of); at < 0 || slices.ContainsFunc(mix[at+1:], of) {
			t.Errorf("%v does not occur exactly once in the mix of %s", kind, name)
			continue
		}
		drawn := func(seed uint64, choice sim.FaultSwitch) (own, others []sim.Fault) {
			switched, err := mix.Switched(choice)
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range switched.Draw(seed, targets) {
				if f.Kind == kind {
					own = append(own, f)
				} else {
					others = append(others, f)
				}
			}
			return own, others
		}
		for seed := range uint64(5) {
			none, without := drawn(seed, sim.FaultSwitch{Kind: kind, Off: true})
			some, with := drawn(seed, sim.FaultSwitch{Kind: kind})
			many, _ := drawn(seed, sim.FaultSwitch{Kind: kind, Every: time.Second})
			switch {
			case len(none) > 0 || len(some) == 0:
				t.Errorf("%v, seed %d: %d faults if it is off, %d if it is on", kind, seed, len(none), len(some))
			case len(many) < 200:
				t.Errorf("%v, seed %d: %d faults in 20 minutes, at one a second", kind, seed, len(many))
			case !reflect.DeepEqual(with, without):
				t.Errorf("%v, seed %d: its switch moves other faults", kind, seed)
			}
			for _, f := range some {
				if err := f.Check(); err != nil {
					t.Error(err)
				}
			}
		}
	}
}
