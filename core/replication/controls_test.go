package replication

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// Breaking any one rule yields a history that the linearizability checker rejects.
func TestEachRuleIsNeeded(t *testing.T) {
	for _, c := range []struct {
		name string
		bugs bugs
		// within bounds the seeds. It is several times the number that was needed.
		within uint64
	}{
		{"clocks drift beyond the bound", bugs{drift: 450_000, way: cutFromAll}, 100},
		{"the lease is looked at before the read", bugs{checksFirst: true, way: pausedUnaware}, 100},
		{"no grace", bugs{grace: time.Nanosecond, way: cutFromAll}, 100},
		{"a read shows what is not committed", bugs{dirty: true, way: cutFromAll}, 100},
		{"acknowledged by one less", bugs{oneShort: true}, 100},
		{"a pending removal does not count", bugs{removesEarly: true, way: cutFromAll}, 400},
		{"kept in sync over a restart", bugs{keepsInSync: true}, 100},
		{"an old epoch is accepted", bugs{staleEpoch: true}, 100},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := uint64(1); seed <= c.within; seed++ {
				if _, _, failure := run(seed, c.bugs, sim.Config{}); strings.HasPrefix(failure, "illegal") {
					t.Logf("found by seed %d", seed)
					return
				} else if failure != "" {
					t.Fatalf("seed %d: %s", seed, failure[:min(len(failure), 2000)])
				}
			}
			t.Errorf("not found by %d seeds", c.within)
		})
	}
}

// Reads that the replicas confirm stay linearizable under excessive clock drift.
func TestConfirmedReadsTrustNoClock(t *testing.T) {
	for seed := uint64(1); seed <= 40; seed++ {
		if _, _, failure := run(seed, bugs{strict: true, drift: 450_000}, sim.Config{}); failure != "" {
			t.Fatalf("seed %d: %s", seed, failure[:min(len(failure), 2000)])
		}
	}
}
