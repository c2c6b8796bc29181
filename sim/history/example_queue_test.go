package history_test

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
)

// The client's queue acknowledges a value, and is then empty.
func ExampleCheckQueue() {
	world := sim.New(sim.Config{})
	var calls history.History[[]string, string]
	boot := func(host *sim.Host) sim.Process {
		client := calls.Client(host)             // when a client boots
		op := client.Call([]string{"push", "7"}) // when it sends a request
		op.Return("done")                        // when the reply arrives
		client.Call([]string{"pop"}).Return("")
		return scripted{client}
	}
	world.AddHost("ann", sim.ProgramFunc(boot), sim.HostOptions{})
	world.Run(time.Second)
	history.CheckQueue(world, &calls) // after the run
	report := world.Report("")
	fmt.Println(report.Signature())
	// Output: violation: linearizability
}
