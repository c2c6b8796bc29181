package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/operator"
)

func TestAFailureIsTheSameOnlyWithoutNewMessages(t *testing.T) {
	stall := func(detail string) *sim.Report {
		return &sim.Report{Verdict: sim.Stalled, Check: "convergence", Detail: "2m0s after the world healed: " + detail}
	}
	original := stall(`client-1 has 3 unfinished operations; node-2 sees node-3 as failed; node-7 sees node-3 as failed`)
	for detail, same := range map[string]bool{
		"node-1 sees node-2 as failed":                                    true,
		"client-4 has 1 unfinished operations":                            true,
		"node-1 sees node-2 as failed; node-4 is in a cluster without it": false,
		"node-4 is down": false,
		"node-2 has different data than its primary":                               false,
		"node-2 has different data than its primary; node-1 sees node-2 as failed": true,
	} {
		if got := sameFailure(original, stall(detail)); got != same {
			t.Errorf("%q: %v", detail, got)
		}
	}
	if sameFailure(original, &sim.Report{Verdict: sim.Stalled, Check: "rest", Detail: original.Detail}) {
		t.Error("a different check counts as the same failure")
	}
	refused := func(words string) *sim.Report {
		return &sim.Report{Verdict: sim.Violation, Check: "harmless refusal", Detail: `operation 12 ["SET" "a` + words + `" "b c"] was redirected or refused on client-1/2, but was also executed there`}
	}
	for _, words := range []string{" from elsewhere with other words", `" ";" "GET" "a`, `\" and more`} {
		if !sameFailure(refused(""), refused(words)) || !sameFailure(refused(words), refused("")) {
			t.Errorf("the quoted text %s distinguishes two failures", words)
		}
	}
}

// A shrunk plan may never join a new node to the cluster, and that is not a failure.
func TestOnlyNodesThatThePlanJoinsAreExpected(t *testing.T) {
	for _, example := range []struct {
		orders   string // pairs of a node and the node that it meets
		expected [3]bool
	}{
		{"4-1 5-4 6-1", [3]bool{true, true, true}},
		{"4-9 5-4", [3]bool{}},
		{"5-4 6-5", [3]bool{}},
		{"5-4 6-5 2-6", [3]bool{}}, // nodes that have met form a separate cluster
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
			plan.Inputs = append(plan.Inputs, sim.Input{At: time.Duration(1+i) * time.Second, Host: operator.Name(1),
				Args: []string{"node-" + told, "CLUSTER", "MEET", "@node-" + met, "7000"}})
		}
		r := mustRun(t, config, plan)
		if r.Verdict != sim.OK {
			t.Errorf("%s: %s: %s", example.orders, r.Verdict, r.Detail)
		}
		for i, expected := range example.expected {
			if r.Cluster.operators.WillJoin(3+i) != expected {
				t.Errorf("%s: node-%d is expected: %v", example.orders, 4+i, !expected)
			}
		}
		if timeline := r.Timeline(); !strings.Contains(timeline, "operator-1 to node-") || !strings.Contains(timeline, "CLUSTER MEET @node-") {
			t.Errorf("the timeline lacks the operator's commands:\n%s", timeline)
		}
	}
}

// On a very slow link, data from the chaos phase arrive long after the heal.
func TestAVerySlowLinkIsNotTolerated(t *testing.T) {
	config, plan := smallRun(1)
	plan.Faults = []sim.Fault{{Kind: sim.FaultThrottle, Hosts: []string{"node-1"}, Amount: minBandwidth}}
	if !config.toleratesAll(plan) {
		t.Error("a slow link is not tolerated")
	}
	if plan.Faults[0].Amount = 1; config.toleratesAll(plan) {
		t.Error("a link of one byte per second is tolerated")
	}
	config.Network.Bandwidth = 1
	if config.toleratesAll(sim.Plan{}) {
		t.Error("links of one byte per second are tolerated")
	}
}

func TestTheTimelineShowsWhatOperatorsDoToDirectories(t *testing.T) {
	config := DefaultConfig(1, 3, 0)
	config.Operators, config.Chaos, config.AppendFsync = 1, 3*time.Second, "always"
	plan, err := sim.ParsePlan(`1s input operator-1 node-1 RESTORE 10ms
1.5s input operator-1 node-2 BACKUP ANY
2s input operator-1 node-2 RESTORE 20ms`)
	if err != nil {
		t.Fatal(err)
	}
	timeline := mustRun(t, config, plan).Timeline()
	for text, want := range map[string]bool{
		"operator-1 to node-1: RESTORE":      false, // there is no copy
		"operator-1 to node-2: BACKUP ANY":   true,
		"operator-1 to node-2: RESTORE 20ms": true,
	} {
		if strings.Contains(timeline, text) != want {
			t.Errorf("%q should be shown: %t. The timeline is:\n%s", text, want, timeline)
		}
	}
}
