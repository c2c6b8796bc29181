package sim_test

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// hasty records the result of its buggify point on each input.
type hasty struct {
	host    *sim.Host
	hurried []bool
}

func (p *hasty) NextDeadline() time.Duration { return sim.Never }

func (p *hasty) Handle(sim.Event) {
	p.hurried = append(p.hurried, p.host.Point("hurry"))
	if p.host.Point("other") {
		panic("a point fired that no fault names")
	}
}

func TestPointFiresOnlyDuringItsFault(t *testing.T) {
	plan, err := sim.ParsePlan(`2s point hosts=a name=hurry amount=1000000ppm for=2s
		1s input a x
		1s input b x
		3s input a x
		3s input b x
		5s input a x`)
	if err != nil {
		t.Fatal(err)
	}
	world := sim.New(sim.Config{Seed: 1})
	processes := map[string]*hasty{}
	for _, name := range []string{"a", "b"} {
		world.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process {
			processes[name] = &hasty{host: h}
			return processes[name]
		}), sim.HostOptions{})
	}
	if err := world.Load(plan); err != nil {
		t.Fatal(err)
	}
	world.Run(10 * time.Second)
	if f := world.Failure(); f != nil {
		t.Fatal(f)
	}
	if a, b := processes["a"].hurried, processes["b"].hurried; !reflect.DeepEqual(a, []bool{false, true, false}) || !reflect.DeepEqual(b, []bool{false, false}) {
		t.Errorf("a has hurried %v, b %v", a, b)
	}
}

func TestPointFaultsRoundTrip(t *testing.T) {
	names := map[string]int{}
	for seed := range uint64(20) {
		for _, f := range (sim.FaultMix{sim.PointClass("one", "two")}).Draw(seed, sim.FaultTargets{Hosts: []string{"a"}, Until: time.Minute}) {
			names[f.Point]++
			parsed, err := sim.ParseFault(f.String())
			if err != nil || !reflect.DeepEqual(parsed, f) {
				t.Fatalf("%v is read as %v, %v", f, parsed, err)
			}
			text, err := json.Marshal(f)
			if err == nil {
				err = json.Unmarshal(text, &parsed)
			}
			if err != nil || !reflect.DeepEqual(parsed, f) {
				t.Fatalf("%s is read as %v, %v", text, parsed, err)
			}
		}
	}
	if names["one"] == 0 || names["two"] == 0 || len(names) != 2 {
		t.Errorf("drew %v", names)
	}
	for _, line := range []string{"1s point hosts=a amount=5ppm", "1s pause hosts=a name=x"} {
		if _, err := sim.ParseFault(line); err == nil {
			t.Errorf("%q was accepted", line)
		}
	}
}
