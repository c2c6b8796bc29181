package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// If slots never move, the first redirect must reach the owner.
func TestTooManyRedirectsAreFound(t *testing.T) {
	r := tampered(t, func(c *Cluster) {
		c.facts.Redirected.Emit(facts.Redirect{Args: []string{"GET", "s1"}, From: c.env.Addresses[0], To: c.env.Addresses[2], InARow: 2})
	})
	expectVerdict(t, r, sim.Violation, `"GET" "s1"] was redirected in vain`)
}

// A command that the checker does not model is an error of the caller, not a verdict.
func TestACommandWithoutAModelIsAnError(t *testing.T) {
	config, plan := smallRun(3)
	plan.Inputs = []sim.Input{{At: time.Second, Host: "client-1", Args: []string{"PFADD", "k", "x"}}}
	if _, err := Run("test", config, plan); err == nil || !strings.Contains(err.Error(), `no model of "PFADD"`) {
		t.Errorf("the error is %v", err)
	}
}

// A scan runs alongside its client's other operations, on an exclusive connection.
func TestScansOfARunAreChecked(t *testing.T) {
	config, plan := smallRun(6)
	plan.Inputs = append(plan.Inputs, sim.Input{At: 2 * time.Second, Host: clientName(1), Args: []string{"scan", "s1", "COUNT", "1"}})
	r := mustRun(t, config, plan)
	history, scans := r.Cluster.clients.Facts(), 0
	for _, s := range history.Scans {
		if s.Complete && len(s.Steps) > 1 {
			scans++
		}
	}
	if scans == 0 {
		t.Error("no scan of several calls was checked")
	}
	// The same scans fail the check once their keys are removed.
	for _, s := range history.Scans {
		for i := range s.Steps {
			s.Steps[i].Keys = nil
		}
	}
	expectVerdict(t, r.Cluster.result("test"), sim.Violation, "did not return")
}

// Transactions conflict on a few keys, so that every kind of ending occurs.
func TestTransactionsOfManyKinds(t *testing.T) {
	config := DefaultConfig(5, 3, 6)
	config.Chaos = 10 * time.Second
	workload := DefaultWorkload()
	workload.Tags, workload.Pause = 1, 10*time.Millisecond
	workload.Weights = [FamilyCount]int{FamilyTransaction: 1, FamilyWatch: 1, FamilyMulti: 1, FamilyRename: 1, FamilyBits: 1}
	result := mustRun(t, config, sim.Plan{Inputs: workload.Draw(random.Derive(5, "operations"), 6, config.Chaos)})
	if result.Verdict != sim.OK {
		t.Fatalf("%s: %s", result.Verdict, result.Detail)
	}
	ends := map[string]int{}
	for _, op := range result.History.Operations {
		if op.Outcome != Answered || !linearizability.IsTransaction(op.Args) {
			continue
		}
		end, kind := op.Reply, "plain "
		if op.Args[0] == "WATCH" {
			end, kind = op.Reply.Items[1], "watching "
		}
		switch end.Kind {
		case linearizability.Array:
			kind += "ran"
		case linearizability.Nil:
			kind += "changed"
		case linearizability.Status:
			kind += "discarded"
		default:
			kind += "aborted"
		}
		ends[kind]++
	}
	for _, kind := range []string{
		"plain ran", "plain discarded", "plain aborted", "watching ran", "watching changed", "watching discarded", "watching aborted",
	} {
		if ends[kind] < 5 {
			t.Errorf("%d times %s, of %v", ends[kind], kind, ends)
		}
	}
	if ends["plain changed"] > 0 {
		t.Errorf("EXEC without WATCH did not run: %v", ends)
	}
}

// TestScriptsAreOneOperation wraps every eligible operation in a script, under appendfsync always.
func TestScriptsAreOneOperation(t *testing.T) {
	for seed := range uint64(3) {
		config, plan := smallRun(seed + 1)
		config.Scripts, config.AppendFsync = random.Million, "always"
		var trace strings.Builder
		config.Trace = &trace
		result := mustRun(t, config, plan)
		if result.Verdict != sim.OK {
			t.Fatalf("seed %d: %s: %s", seed+1, result.Verdict, result.Detail)
		}
		if !strings.Contains(trace.String(), "EVAL") {
			t.Error("no script was sent")
		}
	}
}
