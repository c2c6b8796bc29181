package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

func TestAFailureIsTheSameOnlyIfItSaysNothingNew(t *testing.T) {
	stall := func(detail string) *sim.Report {
		return &sim.Report{Verdict: sim.Stalled, Check: "convergence", Detail: "2m0s after the world healed: " + detail}
	}
	original := stall(`client-1 waits for 3 of its operations; node-2 believes node-3 dead; node-7 believes node-3 dead`)
	for detail, same := range map[string]bool{
		"node-1 believes node-2 dead":                                    true,
		"client-4 waits for 1 of its operations":                         true,
		"node-1 believes node-2 dead; node-4 is in a cluster without it": false,
		"node-4 is down": false,
	} {
		if got := sameFailure(original, stall(detail)); got != same {
			t.Errorf("%q: %v", detail, got)
		}
	}
	if sameFailure(original, &sim.Report{Verdict: sim.Stalled, Check: "rest", Detail: original.Detail}) {
		t.Error("another check is taken for the same")
	}
	refused := func(words string) *sim.Report {
		return &sim.Report{Verdict: sim.Violation, Check: "harmless refusal", Detail: `operation 12 ["SET" "a` + words + `" "b c"] was redirected or refused on client-1/2, and executed there`}
	}
	if !sameFailure(refused(""), refused(" from elsewhere with other words")) {
		t.Error("what is quoted tells two failures apart")
	}
}

// A plan that was made smaller can lead a new node to nobody: that it stays alone is no failure.
func TestOnlyNodesThatAreLedToOthersAreExpected(t *testing.T) {
	for _, example := range []struct {
		orders   string // node and whom it is to meet
		expected [3]bool
	}{
		{"4-1 5-4 6-1", [3]bool{true, true, true}},
		{"4-9 5-4", [3]bool{}},
		{"5-4 6-5", [3]bool{}},
		{"5-4 6-5 2-6", [3]bool{}}, // those who have met each other are a cluster of their own
		{"5-4 2-5 6-3", [3]bool{false, false, true}},
	} {
		config := DefaultConfig(1, 3, 0)
		config.Operators, config.Chaos = 1, 20*time.Second
		for range 3 {
			config.Nodes = append(config.Nodes, NodeConfig{Empty: true})
		}
		var plan sim.Plan
		for i, order := range strings.Fields(example.orders) {
			told, met, _ := strings.Cut(order, "-")
			plan.Inputs = append(plan.Inputs, sim.Input{At: time.Duration(1+i) * time.Second, Host: operatorName(1),
				Args: []string{"node-" + told, "CLUSTER", "MEET", "@node-" + met, "7000"}})
		}
		r := mustRun(t, config, plan)
		if r.Verdict != sim.OK {
			t.Errorf("%s: %s: %s", example.orders, r.Verdict, r.Detail)
		}
		for i, expected := range example.expected {
			if r.Cluster.invited(3+i) != expected {
				t.Errorf("%s: node-%d is expected: %v", example.orders, 4+i, !expected)
			}
		}
		if story := r.Story(); !strings.Contains(story, "operator-1 tells node-") || !strings.Contains(story, "CLUSTER MEET @node-") {
			t.Errorf("the story lacks what the operator has done:\n%s", story)
		}
	}
}

// On a link that carries next to nothing, what was sent in the chaos arrives long after it.
func TestASlowLinkIsNotPromised(t *testing.T) {
	config, plan := small(1)
	plan.Faults = []sim.Fault{{Kind: sim.FaultThrottle, Hosts: []string{"node-1"}, Amount: leastBandwidth}}
	if !config.bearsAll(plan) {
		t.Error("a slow link is not borne")
	}
	if plan.Faults[0].Amount = 1; config.bearsAll(plan) {
		t.Error("a link of one byte per second is borne")
	}
	config.Network.Bandwidth = 1
	if config.bearsAll(sim.Plan{}) {
		t.Error("links of one byte per second are borne")
	}
}
