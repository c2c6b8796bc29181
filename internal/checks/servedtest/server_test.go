package servedtest

import (
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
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
	sweepSeeds(t, test, 3, markWritten, markUnknown)
}

// Under appendfsync always, failovers lose nothing either, here on an encrypted bus, and with dumps
// beside the data log.
func TestSimulatedReplicas(t *testing.T) {
	c := newCluster("node", 1, 2, map[string]string{"appendfsync": "always", "cluster-secret": "a-secret-that-only-this-test-uses"})
	c.settings["save"] = "2 1"
	simulate(t, newWorkload(c).test(), 10, markWritten, markUnknown, markDumped)
}

// Under appendfsync everysec, nothing is lost while one in-sync member survives. Two members are
// always in sync, and only one node ever loses unsynced writes. The others may still be killed.
func TestSimulatedEverySecond(t *testing.T) {
	c := newCluster("node", 1, 2, map[string]string{"appendfsync": "everysec", "min-in-sync": "2"})
	test := newWorkload(c).test()
	test.Allow = func(f sim.Fault, _ []sim.Fault) bool {
		losesWrites := f.Kind == sim.FaultCrash || f.Kind == sim.FaultDiskSyncError
		return !losesWrites || slices.Equal(f.Hosts, c.names[:1])
	}
	simulate(t, test, 10, markWritten, markUnknown)
}

// A node under appendfsync everysec must assume that it has lost writes. Here one node
// loses power again and again, also while the only other member of its shard is down.
func TestSimulatedPowerLoss(t *testing.T) {
	c := newCluster("node", 2, 1, map[string]string{"appendfsync": "everysec", "min-in-sync": "2"})
	test := newWorkload(c).test()
	test.Every = 50 * time.Millisecond // with more unknown outcomes, the checker runs out of budget
	test.Prepare = c.writeToAllShards  // amid these faults, the nodes would seldom form a cluster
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

// A restarted primary waits for its replica only while that may be alive. After that, it must still
// not serve a log that a power loss has shortened.
func TestSimulatedPowerLossInLongOutage(t *testing.T) {
	c := newCluster("node", 2, 1, map[string]string{"appendfsync": "everysec", "min-in-sync": "2"})
	w := newWorkload(c)
	test := w.test()
	test.Duration = 9 * time.Second
	test.Every = 50 * time.Millisecond
	test.Faults = sim.FaultMix{}
	var primary, replica string
	test.Prepare = func() (err error) {
		if err := c.writeToAllShards(); err != nil {
			return err
		}
		primary, replica, err = c.findPair()
		return err
	}
	strike := func() {
		goroutines.Inject(sim.Fault{Kind: sim.FaultKill, Hosts: []string{replica}, For: 7 * time.Second})
		goroutines.Inject(sim.Fault{Kind: sim.FaultCrash, Hosts: []string{primary}, For: 5 * time.Millisecond})
	}
	schedule := sync.OnceFunc(func() { time.AfterFunc(1500*time.Millisecond, strike) })
	test.Client = func(inputs <-chan []string) {
		schedule()
		w.send(inputs)
	}
	simulate(t, test, 2, markWritten)
}

// writeToAllShards succeeds once each key of the workload has a shard that accepts writes.
func (c *cluster) writeToAllShards() error {
	client := newClient(c.addresses())
	for _, key := range keys {
		if _, err := client.do("SET", "{"+key+"}prepared", "yes"); err != nil {
			return err
		}
	}
	return nil
}

// findPair returns the hosts of a primary and of its replica.
func (c *cluster) findPair() (primary, replica string, err error) {
	for _, replica := range c.names {
		info, _ := ask(replica+port, "INFO", "replication")
		for _, primary := range c.names {
			addresses, err := net.LookupHost(primary)
			if err == nil && strings.Contains(info, "master_host:"+addresses[0]+"\r\n") {
				return primary, replica, nil
			}
		}
	}
	return "", "", errors.New("no node is a replica")
}
