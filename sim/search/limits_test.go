package search

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/watchdog"
	"github.com/ember-cluster/ember/sim/shrink"
)

func TestShrinkingSharesOneMeasuredBudget(t *testing.T) {
	const budget = 40 * time.Millisecond
	before := watchdog.FamilyCPU()
	limits := Limits{Jobs: 1}.Start()
	for stop := limits.Apply(shrink.Options{Budget: budget}).Stop; !stop(); {
	}
	if used := watchdog.FamilyCPU() - before; used < budget {
		t.Errorf("shrinking stops after %v of CPU time", used)
	}
	if !limits.Apply(shrink.Options{Budget: budget}).Stop() {
		t.Error("a second call gets a new budget")
	}
}

func TestLimitsOfRealTime(t *testing.T) {
	began := time.Now().Add(-time.Hour)
	for name, c := range map[string]struct {
		limits Limits
		stops  bool
	}{
		"waiting is no work":        {Limits{}, false},
		"within the time":           {Limits{For: 70 * time.Minute}, false},
		"within the reserve":        {Limits{For: 70 * time.Minute}.Reserve(0.25), true},
		"a far deadline":            {Limits{Deadline: began.Add(3 * time.Hour)}, false},
		"a deadline before the end": {Limits{For: 9 * time.Hour, Deadline: began.Add(90 * time.Minute)}, true},
	} {
		c.limits.Jobs = 1
		limits := c.limits.Start()
		limits.began = began
		if stops := limits.Apply(shrink.Options{}).Stop(); stops != c.stops {
			t.Errorf("%s: Stop returns %t", name, stops)
		}
	}
}

func TestACostReplacesTheMeasuredTime(t *testing.T) {
	own := shrink.Options{Budget: time.Nanosecond, Cost: func(*sim.Report) time.Duration { return 0 }}
	if options := (Limits{Jobs: 1}).Start().Apply(own); options.Stop() || options.Budget != own.Budget {
		t.Errorf("Stop returns %t, and the budget is %v", options.Stop(), options.Budget)
	}
}
