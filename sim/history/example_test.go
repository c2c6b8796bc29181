package history_test

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
	"github.com/ember-cluster/ember/sim/view"
)

// A counter numbers its inputs. It has a bug: it keeps the count only in memory.
type counter struct {
	*history.Client[string, int]
	count int
}

func (c *counter) Handle(e sim.Event) {
	operation := c.Call(e.Args[0])
	c.count++
	operation.Return(c.count)
}

func (c *counter) NextDeadline() time.Duration { return sim.Never }

func Example() {
	var h history.History[string, int]
	world := sim.New(sim.Config{})
	world.AddHost("a", sim.ProgramFunc(func(host *sim.Host) sim.Process { return &counter{Client: h.Client(host)} }), sim.HostOptions{})
	_ = world.Load(sim.Plan{
		Inputs: []sim.Input{{At: time.Second, Host: "a", Args: []string{"incr"}}, {At: 4 * time.Second, Host: "a", Args: []string{"incr"}}},
		Faults: []sim.Fault{{At: 2 * time.Second, For: time.Second, Kind: sim.FaultKill, Hosts: []string{"a"}}},
	})
	world.Run(time.Minute)

	model := checker.Model[int, string, int]{Step: func(count int, _ string) (int, int) { return count + 1, count + 1 }}
	history.Check(world, &h, model, checker.Options{})
	for _, request := range view.Requests(world) {
		fmt.Println(request.String())
	}
	fmt.Println(world.Failure().Verdict, world.Evidence().Page != nil, h.Pending())
	// Output:
	// a incr → 1, at 1s
	// a incr → 1, at 4s
	// violation true 0
}
