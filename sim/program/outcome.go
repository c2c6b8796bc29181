package program

import (
	"fmt"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/program/simcommand"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/sim/view"
)

// run runs a Script.
func run(scenario *Scenario, script sim.Script, watch simcommand.Watch) (*simcommand.Outcome, error) {
	world, err := scenario.Perform(sim.Config{Trace: watch.Trace, Observe: watch.Observe, Journal: watch.Journal, Until: watch.Until}, script)
	if err != nil {
		return nil, err
	}
	report := world.Report(script.Scenario)
	return &simcommand.Outcome{
		Report: &report, Object: &report, Line: &report, Marks: report.Marks, Setting: describe(world, &script),
		Meta:      func() (view.Meta, error) { return view.NewMeta(world) },
		Counts:    func() []simcommand.Count { return count(view.Requests(world)) },
		Narration: func() story.Run { return story.RunOf(world, &script) },
		Dump:      func(host string) (string, error) { return dump(world, host) },
	}, nil
}

// count counts operations by outcome.
func count(requests []view.Request) []simcommand.Count {
	if len(requests) == 0 {
		return nil
	}
	var by [view.Unknown + 1]int
	for _, r := range requests {
		by[r.Outcome]++
	}
	return []simcommand.Count{{
		Name: "operations", Text: fmt.Sprintf("%d ok, %d failed, %d unknown", by[view.Answered], by[view.Refused], by[view.Unknown]+by[view.Pending]),
	}}
}

// describe summarizes the configuration of a run.
func describe(world *sim.World, script *sim.Script) []string {
	lines := []string{search.Plural(len(world.Hosts()), "host") + ", " + search.Plural(len(script.Plan.Inputs), "operation")}
	for i := range script.Settings {
		lines = append(lines, script.Settings[i].String())
	}
	return lines
}

// size is the size of a Script.
type size struct {
	Faults     int `json:"faults"`
	Operations int `json:"operations"`
	Hosts      int `json:"hosts,omitempty"` // 0 if the scenario's hosts are fixed
}

// Size implements simcommand.Protocol.
func (protocol) Size(script *sim.Script) any {
	return size{len(script.Plan.Faults), len(script.Plan.Inputs), len(script.Hosts)}
}

func (s size) String() string {
	text := search.Plural(s.Faults, "fault") + ", " + search.Plural(s.Operations, "operation")
	if s.Hosts > 0 {
		text += ", " + search.Plural(s.Hosts, "host")
	}
	return text
}

// dump formats the facts that a host's process reports.
func dump(world *sim.World, name string) (string, error) {
	host := world.Host(name)
	if host == nil {
		return "", fmt.Errorf("there is no host %q", name)
	}
	text := fmt.Sprintf("%s at %v\n", name, world.Now())
	subject, ok := host.Process().(view.Subject)
	if !ok {
		return text + "  no state to show: the host is down, or its process does not implement view.Subject\n", nil
	}
	var facts view.Facts
	subject.Facts(&facts)
	return text + facts.String(), nil
}
