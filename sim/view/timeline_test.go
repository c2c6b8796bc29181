package view_test

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
	"github.com/ember-cluster/ember/sim/view"
)

// reader makes one request for the input "get", and none for other inputs.
type reader struct {
	*history.Client[string, string]
}

func (reader) NextDeadline() time.Duration { return sim.Never }

func (r reader) Handle(e sim.Event) {
	if e.Args[0] == "get" {
		r.Call("get").Return("1")
	}
}

func TestTimelineShowsOtherInputsAndFoldsRepetitions(t *testing.T) {
	plan, err := sim.ParsePlan("1s input a transfer b\n2s input a get\n3s input a get\n4s input a get")
	if err != nil {
		t.Fatal(err)
	}
	world, h := sim.New(sim.Config{}), &history.History[string, string]{}
	world.AddHost("a", sim.ProgramFunc(func(host *sim.Host) sim.Process { return reader{h.Client(host)} }), sim.HostOptions{})
	if err := world.Load(plan); err != nil {
		t.Fatal(err)
	}
	world.Run(5 * time.Second)
	const want = `          1s  input a transfer b
          2s  a get → 1, at 2s
              and 2 more times, until 4s
          5s  passed
`
	if got := view.Timeline(world, &sim.Script{Plan: plan}); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	const inputs = `          1s  input a transfer b
          2s  input a get
              and 2 more times, until 4s
`
	if got := view.Timeline(nil, &sim.Script{Plan: plan}); got != inputs {
		t.Errorf("without a world, got\n%swant\n%s", got, inputs)
	}
}

func TestTimelineFoldsLoopsButNoFaults(t *testing.T) {
	var script sim.Script
	for i := range 46 {
		in := sim.Input{At: time.Duration(i+1) * time.Second, Host: "a", Args: []string{"xy"[i%2:][:1]}}
		script.Plan.Inputs = append(script.Plan.Inputs, in)
	}
	script.Plan.Faults = []sim.Fault{{At: 41 * time.Second, Kind: sim.FaultKill, Hosts: []string{"a"}}}
	const want = `          1s  input a x
          2s  input a y
              and 36 lines that repeat earlier ones, until 38s
         39s  input a x
         40s  input a y
         41s  kill hosts=a
         41s  input a x
         42s  input a y
         43s  input a x
         44s  input a y
         45s  input a x
         46s  input a y
          0s  passed
`
	if got := view.Timeline(sim.New(sim.Config{}), &script); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
