package schedule

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/shrink"
)

var someSwitches = []emberabi.Switch{
	{Name: 1, Kind: emberabi.Yield}, {Name: 1<<emberabi.NameBits - 1, Kind: emberabi.Hold}, {Name: 3, Kind: emberabi.Collect},
	{Name: 4, Kind: emberabi.Delay, Delay: int64(750 * time.Microsecond)}, {Name: 5, Kind: emberabi.Delay, Delay: int64(time.Second)},
}

func TestScheduleSurvivesItsText(t *testing.T) {
	for seed := range uint64(100) {
		want := Draw(seed, 10*time.Millisecond, seed)
		want.Switches = someSwitches
		script := sim.Script{Program: "p", Version: "4", Scenario: "s"}
		want.Write(&script)
		parsed, err := sim.ParseScript(script.String())
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Of(&parsed); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v and %v, want %+v", got, err, want)
		}
	}
	if got, err := ParseSwitches(FormatSwitches(someSwitches)); err != nil || !slices.Equal(got, someSwitches) {
		t.Errorf("a word gives %v and %v", got, err)
	}
}

func TestEditedScriptGetsAnError(t *testing.T) {
	for line, want := range map[string]string{
		"set schedule speed=1":          `unknown key "speed"`,
		"set schedule wake=1000001":     "not a number up to 1000000",
		"set schedule program-delay=10": "needs shortest-delay-ns",
		"set switches zz=yield":         "not the name of a switch",
		"set switches 01=-1s":           "not yield, hold, collect or a duration",
	} {
		script, err := sim.ParseScript("format 1\nprogram p\nversion 4\nscenario s\nseed 1\n" + line)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Of(&script); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
}

func TestShrinkingLeavesTheWeakestSwitchesThatFail(t *testing.T) {
	var script sim.Script
	start := Draw(1, time.Second, 0)
	start.Switches = someSwitches
	start.Write(&script)
	// The run fails with any switch at 4, and a delay of at least 25 ms at 5.
	run := func(script sim.Script, _ uint64) (sim.Report, error) {
		s, err := Of(&script)
		needed := slices.DeleteFunc(s.Switches, func(one emberabi.Switch) bool {
			return one.Name != 4 && (one.Name != 5 || time.Duration(one.Delay) < 25*time.Millisecond)
		})
		if len(needed) == 2 {
			return sim.Report{Verdict: sim.Violation}, err
		}
		return sim.Report{Verdict: sim.OK}, err
	}
	small, err := shrink.Shrink(script, shrink.Options{Run: run, Reductions: Reductions})
	if err != nil {
		t.Fatal(err)
	}
	got, _ := Of(&small.Script)
	if text := FormatSwitches(got.Switches); text != "0000000004=hold,0000000005=30ms" || got.Chances != (emberabi.Chances{}) {
		t.Errorf("got %s with %+v", text, got.Chances)
	}
}
