package scenarios

import (
	"flag"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

var caseSeeds = flag.Int("case-seeds", 0, "try at least this many seeds of each scenario, and log how many reach its cases")

// Each of these scenarios reaches its hard cases, which are lines of its trace.
func TestHardCasesAreReached(t *testing.T) {
	const mostSeeds = 30
	for name, cases := range map[string][]string{
		"sessions":    {"ZSCAN", "discarded because of previous", "discarded because of: NOSCRIPT", "DELUSER"},
		"refusals":    {"has none of this node's passwords", "NOAUTH", "ACL failure in script"},
		"lost-member": {"has not returned within longest-log-timeout"},
		"old-copy":    {"the primary has restarted, and may have lost writes"},
		"failed-disk": {"the primary's disk has failed, and it handed over"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			least := max(*caseSeeds, longtest.Pick(1, 5))
			reached, seeds := map[string]int{}, 0
			for seeds < least || (len(reached) < len(cases) && seeds < mostSeeds) {
				seeds++
				trace := traceOf(t, named(t, name), uint64(seeds))
				for _, line := range cases {
					if strings.Contains(trace, line) {
						reached[line]++
					}
				}
			}
			for _, line := range cases {
				t.Logf("%d of %d runs have %q", reached[line], seeds, line)
				if reached[line] == 0 {
					t.Fail()
				}
			}
		})
	}
}

// traceOf runs a seed, which must pass.
func traceOf(t *testing.T, scenario Scenario, seed uint64) string {
	t.Helper()
	var trace strings.Builder
	outcome, err := scenario.Run(Options{Seed: seed, Watch: cluster.Watch{Trace: &trace}})
	if err != nil {
		t.Fatal(err)
	}
	if outcome.Verdict != sim.OK {
		t.Errorf("seed %d: %s: %s", seed, outcome.Check, outcome.Detail)
	}
	return trace.String()
}
