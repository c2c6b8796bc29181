package cluster

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/shrink"
)

// lossyScript returns a run outside the fault model: nodes without a data log lose power, and with
// it their keys.
func lossyScript(t *testing.T) sim.Script {
	t.Helper()
	config, plan := smallRun(2)
	config.Nodes[1].ClockOffset = time.Hour
	plan.Faults = []sim.Fault{
		{At: time.Second, Kind: sim.FaultDelay, Hosts: config.NodeNames(), Amount: int64(3 * time.Millisecond), For: time.Second},
		{At: 4321 * time.Millisecond, Kind: sim.FaultCrash, Hosts: []string{"node-2", "node-3"}, For: 123456 * time.Microsecond},
		{At: 4500 * time.Millisecond, Kind: sim.FaultReset, Hosts: []string{"client-1"}},
	}
	script, err := NewScript("test", config, plan)
	if err != nil {
		t.Fatal(err)
	}
	return script
}

func TestARunOfEmberIsShrunkToItsCause(t *testing.T) {
	script := lossyScript(t)
	result, err := Shrink(script, shrink.Options{})
	if err != nil {
		t.Fatal(err)
	}
	plan := result.Script.Plan
	if len(plan.Faults) != 1 || plan.Faults[0].Kind != sim.FaultCrash || len(plan.Faults[0].Hosts) != 1 || len(plan.Inputs) > 2 ||
		len(result.Script.Hosts) != 2 || !result.Complete {
		t.Errorf("the result is\n%v", result.Script.String())
	}
	config, plan, err := FromScript(result.Script)
	if err != nil {
		t.Fatal(err)
	}
	run, err := Run("test", config, plan)
	if err != nil || run.Signature() != result.Report.Signature() || run.Hash != result.Report.Hash {
		t.Fatalf("%v: the result fails as %q, its run as %q", err, result.Report.Signature(), run.Signature())
	}
	timeline := run.Timeline()
	for _, words := range []string{" serves slots 0-16383\n", "crash hosts=", "the world is healed", " → ", run.Signature()} {
		if !strings.Contains(timeline, words) {
			t.Errorf("the timeline lacks %q:\n%s", words, timeline)
		}
	}
}

func TestTheTimelineShowsReplicas(t *testing.T) {
	config, plan := smallRun(1)
	config.Nodes = append(config.Nodes, NodeConfig{Follows: 1})
	if timeline := mustRun(t, config, plan).Timeline(); !strings.Contains(timeline, "node-4 is a replica of node-1\n") {
		t.Errorf("the timeline does not say whose replica node-4 is:\n%s", timeline[:min(len(timeline), 1000)])
	}
}

// A run that reaches the event limit stops without a verdict.
func TestARunWithTooManyEventsIsNotChecked(t *testing.T) {
	whole, err := runUntil(lossyScript(t), 0, nil, false)
	if err != nil || whole.Check != "acknowledged write" {
		t.Fatalf("%v, %q", err, whole.Signature())
	}
	part, err := runUntil(lossyScript(t), whole.Events/2, nil, false)
	if err != nil || part.Events != whole.Events/2 || part.Signature() != "" {
		t.Errorf("%v, %q after %d events of %d", err, part.Signature(), part.Events, whole.Events)
	}
}

// Shrinking does not leave the fault model. This run fails because of its step budget, and it would
// lose keys if the crashing node were given slots.
func TestShrinkingStaysWithinTheFaultModel(t *testing.T) {
	config, plan := smallRun(2)
	config.Nodes[2].Share = 0
	config.StepBudget = 5
	plan.Faults = []sim.Fault{{At: time.Second, Kind: sim.FaultCrash, Hosts: []string{"node-3"}, For: time.Second}}
	script, err := NewScript("test", config, plan)
	if err != nil {
		t.Fatal(err)
	}
	result, err := Shrink(script, shrink.Options{})
	if err != nil {
		t.Fatal(err)
	}
	config, plan, err = FromScript(result.Script)
	if err != nil || !config.toleratesAll(plan) || result.Report.Verdict != sim.Unknown {
		t.Errorf("%v, %s:\n%s", err, result.Report.Verdict, result.Script.String())
	}
	if original, _ := smallRun(2); config.Settle != original.Settle {
		t.Errorf("the time to settle has shrunk from %v to %v", original.Settle, config.Settle)
	}
}

func TestDefaultsAreKnownForEverySetting(t *testing.T) {
	script := lossyScript(t)
	for _, setting := range append(script.Settings, script.Hosts...) {
		defaults := Defaults(setting.Name)
		if setting.Name != runGroup && (len(defaults) != len(setting.Values) || len(defaults) == 0) {
			t.Errorf("%s has values %v and defaults %v", setting.Name, setting.Values, defaults)
		}
	}
	if Defaults("nothing") != nil || Defaults("node-01") != nil || Defaults(runGroup) != nil {
		t.Error("unknown settings have defaults")
	}
}

// A saved run warns of lines after the chaos phase.
func TestNoLineEndsUpAfterTheChaosPhase(t *testing.T) {
	for _, chaos := range []time.Duration{2 * time.Second, time.Minute} {
		script := lossyScript(t)
		changeChaos(&script, func(time.Duration) time.Duration { return chaos })
		for _, edit := range shorterRun(&script, nil) {
			edit(&script)
		}
		config, plan, err := FromScript(script)
		last := slices.MaxFunc(plan.Inputs, func(a, b sim.Input) int { return cmp.Compare(a.At, b.At) }).At
		if err != nil || config.Chaos != last+time.Millisecond {
			t.Errorf("%v: a chaos phase of %v becomes %v, and the last line is at %v", err, chaos, config.Chaos, last)
		}
	}
}
