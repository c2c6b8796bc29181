package history_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
)

// A scripted client takes each reply from its input, after "=". Without one, the outcome is unknown.
type scripted struct {
	*history.Client[[]string, string]
}

func (scripted) NextDeadline() time.Duration { return sim.Never }

func (c scripted) Handle(e sim.Event) {
	request, reply, isAnswered := strings.Cut(e.Args[0], "=")
	if operation := c.Call(strings.Fields(request)); isAnswered {
		operation.Return(reply)
	}
}

type check func(*sim.World, *history.History[[]string, string])

func judge(t *testing.T, check check, operations string) (world *sim.World) {
	t.Helper()
	var h history.History[[]string, string]
	var plan sim.Plan
	for i, text := range strings.Split(operations, ", ") {
		plan.Inputs = append(plan.Inputs, sim.Input{At: time.Duration(i+1) * time.Second, Host: "ann", Args: []string{text}})
	}
	world = sim.New(sim.Config{})
	world.AddHost("ann", sim.ProgramFunc(func(host *sim.Host) sim.Process { return scripted{h.Client(host)} }), sim.HostOptions{})
	if err := world.Load(plan); err != nil {
		t.Fatal(err)
	}
	world.Run(time.Minute)
	check(world, &h)
	return world
}

func TestWorkloadsAreJudged(t *testing.T) {
	const illegal = "violation: linearizability"
	for _, c := range []struct {
		check            check
		operations, want string
	}{
		{history.CheckQueue, "push 1=, push 2=done, push 3, pop, pop=2, pop=", ""},
		{history.CheckQueue, "push 1=, push 2=, pop=2, pop=1", illegal},
		{history.CheckQueue, "push 1=, pop=1, pop=1", illegal},
		{history.CheckQueue, "push 1=, pop=", illegal},
		{history.CheckLog, "add 1=, add 2, add 3=, read=1 3, read=1 3 2", ""},
		{history.CheckLog, "add 1=, add 2=, read=2 1", illegal},
		{history.CheckSet, "add 1=, add 2, list=, add 3=, list=3 1 1, add 4=", ""},
		{history.CheckSet, "add 1=, add 2=, list=1 2, list, list=2", "violation: lost write"},
		{history.CheckSet, "add 1=, list=1, add 2=, list", "stalled: final list"},
		{history.CheckSet, "add 1=, list=, list", "stalled: final list"},
		{history.CheckSet, "list=, add 1=, list", "stalled: final list"},
	} {
		if report := judge(t, c.check, c.operations).Report(""); report.Signature() != c.want {
			t.Errorf("%s: got %q, want %q\n%s", c.operations, report.Signature(), c.want, report.Detail)
		}
	}
}

func TestMalformedInputsPanic(t *testing.T) {
	for operations, want := range map[string]string{"put 1=": "is neither", "pop 1=": "is neither", "push 1=, push 1=": "written twice"} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("%s: the panic is %s", operations, got)
				}
			}()
			judge(t, history.CheckQueue, operations)
		}()
	}
}

func TestAViolationNamesTheHosts(t *testing.T) {
	world := judge(t, history.CheckQueue, "push 1=, pop=")
	if detail := world.Failure().Detail; !strings.Contains(detail, "  ann        #1 ") {
		t.Error(detail)
	}
	var page strings.Builder
	if err := world.Evidence().Page(&page); err != nil || !strings.Contains(page.String(), "0 is ann") {
		t.Errorf("porcupine's page does not name the host: %v", err)
	}
}
