package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage/disksim"
)

// After a power loss at any byte of the unsynced data, a node recovers with its identity, its
// configuration and an unused boot number.
func TestANodeSurvivesEveryCrashPoint(t *testing.T) {
	config, plan := smallRun(3)
	config.Nodes[2].Share = 0
	// long enough to catch a message sent too early
	config.Nodes[2].DiskLatency = 300 * time.Millisecond
	for at := time.Second; at < 4*time.Second; at += time.Second {
		plan.Faults = append(plan.Faults, sim.Fault{At: at, Kind: sim.FaultCrash, Hosts: []string{"node-3"}, For: 100 * time.Millisecond})
	}
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	h, points := c.env.Hosts[2], 0
	seen, spoken := disksim.Counters{}, uint64(0)
	h.OnEvent("crash points", func() error {
		disk := h.SimulatedDisk()
		if disk.Counters() == seen && c.facts.UsedBoots[2] == spoken {
			return nil // nothing new to lose
		}
		seen, spoken = disk.Counters(), c.facts.UsedBoots[2]
		for point := range disk.CrashPoints() {
			clone := disk.Clone()
			clone.CrashAt(point)
			points++
			if err := c.nodes.Revive(2, clone, "a crash"); err != nil {
				return fmt.Errorf("crash at point %d: %w", point, err)
			}
		}
		for seed := range uint64(longtest.Pick(3, 20)) {
			clone := disk.Clone()
			clone.Reseed(random.New(seed))
			clone.Crash()
			if err := c.nodes.Revive(2, clone, "a crash"); err != nil {
				return fmt.Errorf("crash of seed %d: %w", seed, err)
			}
		}
		return nil
	})
	if r := finish(c); r.Verdict != sim.OK || h.Boots() != 4 || points < 1000 {
		t.Errorf("%d starts, %d crash points: %s: %s", h.Boots(), points, r.Verdict, r.Detail)
	}
}
