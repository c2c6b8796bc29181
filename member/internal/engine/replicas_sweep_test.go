package engine_test

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

var replicaSeeds = flag.Int("replica-seeds", 0, "the number of seeds of TestReplicasAreLinearizableUnderFaults")

// A move with Replicas waits for no requests, so its phase draining takes no time.
var replicaPhases = slices.Concat(slices.DeleteFunc(slices.Clone(engine.MovePhases), func(phase string) bool {
	return phase == "draining"
}), engine.SyncPhases)

// inPhase returns a member that is in a phase of a move, a full sync or a rewrite, or "".
func (c *counters) inPhase(phase string) string {
	isOfSync, isOfLog := slices.Contains(engine.SyncPhases, phase), slices.Contains(engine.LogPhases, phase)
	for _, host := range c.Hosts() {
		s, up := host.Process().(*counter)
		ok := false
		switch {
		case !up:
		case isOfSync:
			ok = s.InSyncPhase(phase)
		case isOfLog:
			ok = s.InLogPhase(phase)
		default:
			_, ok = s.InPhase(phase)
		}
		if ok {
			return host.Name()
		}
	}
	return ""
}

// hasFullSync reports whether a shard with slots has a full sync.
func (c *counters) hasFullSync() bool {
	name := c.inPhase("loading")
	if name == "" {
		return false
	}
	shard, _ := c.newest.ShardOf(c.member(name).Self().Node)
	return c.newest.HasCopies(shard.ID)
}

// isLastCopy reports whether a member is the only one that survives of an in-sync set.
func (c *counters) isLastCopy(name string) bool {
	shard, _ := c.newest.ShardOf(c.member(name).Self().Node)
	return c.newest.HasCopies(shard.ID) && slices.Equal(c.survivors(c.newest, &shard), []string{name})
}

// strike waits for a phase, and applies a fault there or elsewhere. It returns what it has done, or
// "".
func (c *counters) strike(t *testing.T, source *random.Stream, phase string) string {
	var victim string
	if !c.RunUntil(c.Now()+100*time.Millisecond, func() bool { victim = c.inPhase(phase); return victim != "" }) {
		return ""
	}
	place := "there"
	switch source.IntN(4) {
	case 0:
		victim, place = c.names[source.IntN(len(c.names))], "elsewhere"
	case 1: // the victim's shard misses its last entries, while other members may still hear it
		shard, _ := c.newest.ShardOf(c.member(victim).Self().Node)
		peers := slices.DeleteFunc(c.survivors(c.newest, &shard), func(name string) bool { return name == victim })
		if len(peers) > 0 {
			_ = c.Apply(sim.Fault{Kind: sim.FaultPartitionOneWay, Hosts: []string{victim}, Peers: peers, For: time.Second}) // it is valid
			c.Run(c.Now() + source.Exponential(100*time.Millisecond))
			place = "later"
		}
	}
	if c.member(victim) == nil {
		return ""
	}
	kinds := []sim.FaultKind{sim.FaultCrash, sim.FaultKill, sim.FaultKill, sim.FaultPause, sim.FaultPartition, sim.FaultReset}
	kind := kinds[source.IntN(len(kinds))]
	down := []time.Duration{time.Millisecond, 300 * time.Millisecond, 2500 * time.Millisecond, 6 * time.Second}[source.IntN(4)]
	switch {
	case kind.Down() && c.isLastCopy(victim) && source.IntN(3) > 0:
		return ""
	case !kind.Down():
		c.fault(t, kind, down, victim)
		return "another fault"
	case source.IntN(6) == 0:
		c.close(t, victim, down)
		return "a planned stop"
	}
	c.fault(t, kind, down, victim)
	return fmt.Sprintf("%s: a crash %s", phase, place)
}

const calmPause = 80 * time.Millisecond

// sweepReplicas runs one seed. The cluster grows from one shard to two, and may shrink again, under
// random faults, functions that fail, repairs, and faults that are aimed at the phases of moves and full
// syncs.
func sweepReplicas(t *testing.T, seed uint64, reached map[string]int, plant func(*engine.Process)) *counters {
	source := random.Derive(seed, "replicas")
	replicas := []int{1, 2, 2}[source.IntN(3)]
	c := newCounters(seed, replicas, 3)
	c.loads, c.plant, c.pause = true, plant, calmPause
	if seed%3 == 2 {
		c.queueLimit = 500
	}
	c.until(t, "the first shard", c.isWhole)
	c.grow(2*(replicas+1) - 3 + source.IntN(2))
	if source.IntN(4) == 0 {
		c.fail = func(_, function string) error {
			if !c.quiet && source.IntN(60) == 0 {
				return errors.New(function + " fails")
			}
			return nil
		}
	}
	from, until := c.Now(), c.Now()+9*time.Second
	var plan sim.Plan
	if source.IntN(2) == 0 {
		mix := append(sweepFaults(source.IntN(2) == 0), sim.FaultClass{
			Kind: sim.FaultBusy, On: 500_000, Every: 3 * time.Second, Shortest: 300 * time.Millisecond, Longest: 3 * time.Second,
		})
		plan.Faults = mix.Draw(source.Uint64(), sim.FaultTargets{Hosts: c.names, From: from, Until: until})
	}
	if source.IntN(2) == 0 {
		at := from + time.Duration(2000+source.IntN(4000))*time.Millisecond
		plan.Inputs = []sim.Input{{At: at, Host: c.names[source.IntN(len(c.names))], Args: []string{"leave", "0", "0"}}}
	}
	if err := c.Load(plan); err != nil {
		t.Fatal(err)
	}
	for c.Now() < until && !c.Ended() {
		c.pause = calmPause
		if name := c.names[source.IntN(len(c.names))]; seed%2 == 1 && c.member(name) != nil && c.member(name).View() != nil {
			c.member(name).Diverge()
			reached["differences"]++
		}
		hasBegun := func() bool { return c.newest.Migrating() || c.hasFullSync() }
		if !c.RunUntil(c.Now()+3*time.Second, hasBegun) {
			if name := c.names[source.IntN(len(c.names))]; c.member(name) != nil && !c.isLastCopy(name) {
				c.fault(t, sim.FaultKill, time.Millisecond, name) // it needs a full sync
			}
			continue
		}
		// Moves and full syncs are short, so make many requests during them.
		c.pause = 3 * time.Millisecond
		phases := engine.SyncPhases[:4]
		if c.newest.Migrating() {
			phases = replicaPhases
			c.Run(c.Now() + source.Exponential(100*time.Millisecond))
		}
		if what := c.strike(t, source, phases[source.IntN(len(phases))]); what != "" {
			reached[what]++
			c.Run(c.Now() + 30*time.Millisecond)
			c.pause = calmPause
			c.Run(c.Now() + source.Exponential(500*time.Millisecond))
		}
	}
	c.check(t)
	return c
}

func TestReplicasAreLinearizableUnderFaults(t *testing.T) {
	seeds, reached := max(*replicaSeeds, longtest.Pick(4, 150)), map[string]int{}
	// Some phases are so short that a large sweep may need more seeds to hit them.
	isUnreached := func(phase string) bool { return seeds >= 150 && reached[phase+": a crash there"] == 0 }
	for seed := 0; seed < seeds || seed < 3*seeds && slices.ContainsFunc(replicaPhases, isUnreached); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			c := sweepReplicas(t, uint64(seed), reached, nil)
			if failure := c.Failure(); failure != nil {
				t.Errorf("%.1500s", fmt.Sprintf("%+v", failure))
			}
			reached["seeds"]++
			reached["writes"] += c.writes
			reached["seeds that lose a whole in-sync set"] += min(c.losses, 1)
			reached["leaves"] += c.succeeded["leave"]
		})
	}
	for _, what := range slices.Sorted(maps.Keys(reached)) {
		t.Log(what, reached[what])
	}
	if reached["seeds"] < seeds { // -run has selected a seed
		return
	}
	if reached["writes"] < 100*seeds {
		t.Errorf("only %d writes have succeeded", reached["writes"])
	}
	for _, phase := range replicaPhases {
		if isUnreached(phase) {
			t.Errorf("no member has crashed in the phase %s", phase)
		}
	}
}

func TestSweepFindsPlantedBugsOfReplicas(t *testing.T) {
	quick := []string{"a write does not wait for the replicas", "a full sync applies those writes twice"}
	for _, name := range longtest.Pick(quick, slices.Sorted(maps.Keys(engine.PlantedReplicationBugs))) {
		t.Run(name, func(t *testing.T) {
			findPlantedBug(t, name, 200, sweepReplicas, engine.PlantedReplicationBugs[name])
		})
	}
}

// firstSeeds has a seed that has found each of the planted bugs that few seeds find. An outdated
// entry only costs time. To renew it, copy the seed that the test logs.
var firstSeeds = map[string]uint64{
	"a move commits before the target's disks have the slots":    56,
	"a move commits before the target's replicas have the slots": 16,
	"a rewrite releases the log before its end":                  72,
	"the source of a move serves while its commit is pending":    31,
}

// A seedRunner runs one seed of a sweep.
type seedRunner func(t *testing.T, seed uint64, reached map[string]int, plant func(*engine.Process)) *counters

// findPlantedBug fails unless one of the seeds from 0 to seeds-1 finds a violation. It begins with the
// bug's entry in firstSeeds, and wraps around.
func findPlantedBug(t *testing.T, name string, seeds uint64, run seedRunner, plant func(*engine.Process)) {
	for i := range seeds {
		seed := (firstSeeds[name] + i) % seeds
		failure := run(t, seed, map[string]int{}, plant).Failure()
		if failure != nil && failure.Verdict == sim.Violation {
			t.Logf("seed %d: %.200s", seed, fmt.Sprint(failure))
			return
		}
	}
	t.Error("no seed has found the bug")
}
