package program_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/program"
	"github.com/ember-cluster/ember/sim/view"
)

// A lamp is switched by its inputs and must not be on while it rains.
type lamp struct {
	host *sim.Host
	on   bool
}

func (l *lamp) NextDeadline() time.Duration { return sim.Never }
func (l *lamp) Handle(e sim.Event) {
	if l.on = e.Kind == sim.EventInput && e.Args[0] == "on"; l.on {
		l.host.Mark("lit")
	}
}
func (l *lamp) Facts(f *view.Facts) {
	f.Set("light", map[bool]string{true: "on", false: "off"}[l.on], view.Plain)
}

// stormy returns a scenario that supports fault switches.
func stormy() program.Scenario {
	scenario := evening("dry")
	scenario.Name = "stormy"
	scenario.Switched = func(seed uint64, switches []sim.FaultSwitch) (sim.Script, error) {
		script := scenario.Draw(seed)
		mix, err := sim.DefaultFaultMix().Switched(switches...)
		script.Plan.Faults = mix.Draw(seed, sim.FaultTargets{Hosts: []string{"lamp"}, Until: time.Minute, Allow: sim.AtMostStopped(0)})
		return script, err
	}
	return scenario
}

func evening(name string) program.Scenario {
	return program.Scenario{Name: name, Summary: "somebody plays with the switch", Marks: []string{"lit", "burnt"}, Meanings: map[string]string{"lit": "the lamp goes on"}, Simulation: sim.Simulation{
		Draw: func(seed uint64) sim.Script {
			script := sim.Script{Hosts: []sim.Setting{{Name: "lamp"}}}
			for i := range time.Duration(seed % 10) {
				script.Plan.Inputs = append(script.Plan.Inputs, sim.Input{At: i * time.Second, Host: "lamp", Args: []string{[]string{"on", "off"}[i%2]}})
			}
			script.Plan.Faults = []sim.Fault{{At: time.Minute, Kind: sim.FaultPause, Hosts: []string{"lamp"}, For: time.Second}}
			return script
		},
		Run: func(config sim.Config, script sim.Script) (*sim.World, error) {
			world, l := sim.New(config), &lamp{}
			world.AddHost("lamp", sim.ProgramFunc(func(h *sim.Host) sim.Process { l.host = h; return l }), sim.HostOptions{})
			if err := world.Load(script.Plan); err != nil {
				return nil, err
			}
			world.Run(2 * time.Minute)
			if l.on && name != "dry" {
				world.Fail(sim.Violation, "rain", "the lamp is on")
			}
			return world, nil
		},
	}}
}

// execute runs a command line of a program with three scenarios.
func execute(line ...string) (code int, out, errors string) {
	p := program.Program{Name: "lamps", Version: "2", Scenarios: []program.Scenario{evening("rainy"), evening("dry"), stormy()}}
	var stdout, stderr strings.Builder
	code = p.Execute(line, &stdout, &stderr)
	return code, stdout.String(), stderr.String()
}

func TestCommands(t *testing.T) {
	directory := t.TempDir()
	saved, small, page := filepath.Join(directory, "saved.sim"), filepath.Join(directory, "small.sim"), filepath.Join(directory, "page.html")
	for _, test := range []struct {
		line string
		code int
		out  string
	}{
		{"list", 0, "rainy   somebody plays with the switch\ndry     somebody plays with the switch\n"},
		{"run --seed 4 --scenario stormy --faults crash=1s,loss=1s", 0, "            no crash: the scenario allows none of the "},
		{"sweep --seeds 1..4 --scenario stormy --faults reset=1000h,loss=1s", 0, "a requested fault never occurred: no reset: the first one would start at "},
		{"run --seed 4 --check", 0, "setting     1 host, 4 operations\nfaults      1 × pause\n"},
		{"run --seed 4 --faults pause=off", 0, "faults      none\n"},
		{"run --seed 5 --scenario dry", 0, "\nreproduce   go run ./sim/program run --seed 5 --scenario dry\n"},
		{"sweep --seeds 1..4", 2, "seed 1: violation\n  violation at 2m0s, event 4: the lamp is on\n"},
		{"run --seed 5 --save " + saved, 2, "verdict     violation\n"},
		{"shrink " + saved + " -o " + small, 0, "0s  input lamp on\n          0s  lamp: light = off\n" +
			"          0s  lamp: reaches the mark \"lit\"; light = on\n        2m0s  violation: rain\n"},
		{"replay " + small, 2, "seed        5\n"},
		{"replay " + small + " --scenario dry", 0, "verdict     ok\n"},
		{"shrink " + saved + " --scenario dry -o " + page, 1, ""}, // it does not fail there
		{"replay " + small + " --until 2 --dump lamp", 0, "lamp at 0s\n  light: on\n"},
		{"view " + small + " -o " + page, 2, "rainy, seed 5, 2 events, verdict violation\n"},
		{"sweep --scenario dry --seeds 1..4", 0, "marks: 1 of 2 hit (--marks lists them)\n"},
		{"sweep --scenario dry --seeds 1..4 --marks", 0, "marks, by the runs that hit them: lit 4\nmarks that were never hit: burnt\n"},
		{"sweep --scenario dry --seeds 1..4 --require-marks", 6, "FAILED, these marks have to be hit: burnt\n"},
		{"sweep --scenario dry --seeds 1..9 --explore --marks", 0, "marks that were never hit: burnt\n"},
		{"marks", 0, "lit    the lamp goes on\nburnt\n"},
		{"marks burnt", 0, "burnt\n"},
		{"marks dim", 1, ""},
		{"version", 0, "lamps 2 go"},
	} {
		code, out, errors := execute(strings.Fields(test.line)...)
		if code != test.code || !strings.Contains(out, test.out) {
			t.Errorf("%s: exit %d, %s\n%s", test.line, code, errors, out)
		}
	}
	if text, err := os.ReadFile(page); err != nil || len(text) < 10_000 {
		t.Errorf("%v, a page of %d bytes", err, len(text))
	}
}

func TestInvalidArgumentsAreRejected(t *testing.T) {
	saved := filepath.Join(t.TempDir(), "saved.sim")
	execute("run", "--seed", "4", "--save", saved)
	text, err := os.ReadFile(saved)
	if err != nil {
		t.Fatal(err)
	}
	edit := func(old, changed string) string {
		path := filepath.Join(t.TempDir(), "edited.sim")
		if err := os.WriteFile(path, []byte(strings.Replace(string(text), old, changed, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for words, line := range map[string][]string{
		`there is no scenario "wet"`:                     {"run", "--scenario", "wet"},
		"crash can only be switched off":                 {"run", "--faults", "crash=on"},
		`the saved run is for "ember", but this program`: {"replay", edit("program lamps", "program ember")},
		`there is no scenario "snowy"`:                   {"replay", edit("scenario rainy", "scenario snowy")},
		"choose one with --scenario":                     {"replay", edit("scenario rainy", "scenario")},
		`there is no host "sun"`:                         {"replay", saved, "--dump", "sun"},
		"the run does not fail":                          {"shrink", saved, "-o", saved},
	} {
		if code, _, errors := execute(line...); code != 1 || !strings.HasPrefix(errors, "lamps: ") || !strings.Contains(errors, words) {
			t.Errorf("%q: exit %d, %s", line, code, errors)
		}
	}
	if _, _, errors := execute("replay", edit("version 2", "version 1")); !strings.Contains(errors, "was saved by lamps 1, but this is 2: the run may differ") {
		t.Errorf("of another version: %s", errors)
	}
}

func TestACommandWithATakenNameIsAnError(t *testing.T) {
	var commands struct {
		Serve struct{} `cmd:""`
	}
	p := program.Program{Name: "lamps", Scenarios: []program.Scenario{{Name: "dark"}}, Commands: &commands}
	var errors strings.Builder
	if code := p.Execute([]string{"list"}, &errors, &errors); code != 1 || !strings.Contains(errors.String(), `"serve"`) {
		t.Errorf("exit %d, %s", code, &errors)
	}
}
