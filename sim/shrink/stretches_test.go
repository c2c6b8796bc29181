package shrink

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

func TestALongPlanIsFirstCutByTime(t *testing.T) {
	script := large(200, 0)
	needed := script.Plan.Faults[120].Amount
	end, simulated := 200*time.Second, 0
	run := func(script sim.Script, _ uint64) (sim.Report, error) {
		simulated += len(script.Plan.Faults)
		if slices.ContainsFunc(script.Plan.Faults, func(f sim.Fault) bool { return f.Amount == needed }) {
			return sim.Report{Verdict: sim.Stalled, VirtualTime: time.Hour}, nil
		}
		return sim.Report{Verdict: sim.OK}, nil
	}
	script.Settings = []sim.Setting{{Name: "run", Values: []sim.Value{{Key: "end", Text: end.String()}}}}
	retime := func(script *sim.Script, move func(time.Duration) time.Duration) {
		end, _ := time.ParseDuration(script.Settings[0].Values[0].Text)
		script.Settings[0].Values[0].Text = move(end).String()
	}
	var pass string
	result, err := Shrink(script, Options{
		Run: run, Retime: retime, Progress: func(p Progress) { pass = p.Pass }, Stop: func() bool { return pass != "stretches of time" },
	})
	if err != nil {
		t.Fatal(err)
	}
	faults := result.Script.Plan.Faults
	end, _ = time.ParseDuration(result.Script.Settings[0].Values[0].Text)
	if last := faults[len(faults)-1].At; len(faults) > 50 || last > end || end > 40*time.Second || simulated > 10*200 {
		t.Errorf("after runs with %d faults, the Script is:\n%s", simulated, result.Script.String())
	}
}

func TestAStallIsFirstSoughtInTheBeginningOfThePlan(t *testing.T) {
	script := large(200, 0)
	needed, runs := script.Plan.Faults[20], 0
	run := func(script sim.Script, _ uint64) (sim.Report, error) {
		runs++
		if faults := script.Plan.Faults; len(faults) > 20 && faults[20].Amount == needed.Amount {
			return sim.Report{Verdict: sim.Stalled, VirtualTime: time.Hour}, nil
		}
		return sim.Report{Verdict: sim.OK}, nil
	}
	result, err := Shrink(script, Options{Run: run, Stop: func() bool { return runs >= 3 }})
	if faults := len(result.Script.Plan.Faults); err != nil || faults > 30 {
		t.Errorf("%d faults are left, with %v", faults, err)
	}
}

func TestAFaultLosesTheTimeThatIsRemoved(t *testing.T) {
	plan, _ := sim.ParsePlan("1s pause hosts=a for=2s\n3s pause hosts=b for=1s\n4s pause hosts=c for=3s\n4s input a x\n6s input a y")
	got := new(search).without(&sim.Script{Plan: plan}, []stretch{{2 * time.Second, 5 * time.Second}}).Plan.String()
	if want := "1s pause hosts=a for=1s\n2s pause hosts=c for=2s\n3s input a y\n"; got != want {
		t.Errorf("the plan is:\n%s", got)
	}
}
