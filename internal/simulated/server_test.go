package simulated

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// Under appendfsync always, nothing is lost, however many nodes lose power.
func TestSimulatedShards(t *testing.T) {
	c := newCluster("node", 3, 0, map[string]string{"appendfsync": "always"})
	simulate(t, newWorkload(c).test(), 10, markWritten, markUnknown)
}

// A node that is always syncing loses power again and again. It must not have acknowledged a write
// that arrived during the last sync.
func TestSimulatedSyncs(t *testing.T) {
	c := newCluster("node", 1, 0, map[string]string{"appendfsync": "always"})
	test := newWorkload(c).test()
	test.Duration = 3 * time.Second
	test.Every = 3 * time.Millisecond
	test.Faults = sim.FaultMix{
		{Kind: sim.FaultCrash, On: 1_000_000, Every: 600 * time.Millisecond, Shortest: time.Millisecond, Longest: 20 * time.Millisecond},
	}
	simulate(t, test, 3, markWritten, markUnknown)
}

// Under appendfsync always, failovers lose nothing either, here on an encrypted bus.
func TestSimulatedReplicas(t *testing.T) {
	c := newCluster("node", 1, 2, map[string]string{"appendfsync": "always", "cluster-secret": "a-secret-that-only-this-test-uses"})
	simulate(t, newWorkload(c).test(), 10, markWritten, markUnknown)
}

// Under appendfsync everysec, nothing is lost while one in-sync member survives. Two members are
// always in sync, and only one node ever loses unsynced writes. The others may still be killed.
func TestSimulatedEverySecond(t *testing.T) {
	c := newCluster("node", 1, 2, map[string]string{"min-in-sync": "2"})
	test := newWorkload(c).test()
	test.Allow = func(f sim.Fault, _ []sim.Fault) bool {
		losesWrites := f.Kind == sim.FaultCrash || f.Kind == sim.FaultDiskSyncError
		return !losesWrites || slices.Equal(f.Hosts, c.names[:1])
	}
	simulate(t, test, 10, markWritten, markUnknown)
}

// Only the boot ID tells a node under appendfsync everysec that it has lost writes. Here one node
// loses power again and again, also while the only other member of its shard is down.
func TestSimulatedBootID(t *testing.T) {
	c := newCluster("node", 2, 1, map[string]string{"min-in-sync": "2"})
	test := newWorkload(c).test()
	test.Every = 50 * time.Millisecond // with more unknown outcomes, the checker runs out of budget
	test.Faults = sim.FaultMix{
		{Kind: sim.FaultCrash, On: 1_000_000, Every: 500 * time.Millisecond, Shortest: time.Millisecond, Longest: 20 * time.Millisecond},
		{Kind: sim.FaultKill, On: 1_000_000, Every: time.Second, Shortest: 2 * time.Second, Longest: 4 * time.Second},
	}
	test.Allow = func(f sim.Fault, overlapping []sim.Fault) bool {
		if f.Kind == sim.FaultCrash {
			return slices.Equal(f.Hosts, c.names[:1])
		}
		isKill := func(other sim.Fault) bool { return other.Kind == sim.FaultKill }
		return len(f.Hosts) == 1 && f.Hosts[0] != c.names[0] && !slices.ContainsFunc(overlapping, isKill)
	}
	simulate(t, test, 3, markWritten)
}
