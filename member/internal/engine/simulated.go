package engine

import (
	"runtime"

	"github.com/ember-cluster/ember/sim"
)

// runsInGoroutines is set if the program was built for sim/goroutines, whose runtime has this
// method.
var _, runsInGoroutines = any((*runtime.Frames)(nil)).(interface{ EmberCause() int })

func (l *local) isSimulated() bool { return l.host.World() != nil || runsInGoroutines }

// failSimulation fails the run if the member is simulated, under Boot or Start.
func (l *local) failSimulation(check string, cause error) {
	if world := l.host.World(); world != nil {
		world.Fail(sim.Violation, check, cause.Error())
	} else if runsInGoroutines {
		panic("member: " + cause.Error())
	}
}
