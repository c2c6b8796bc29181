package cluster

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// restart kills and restarts a node.
func (c *Cluster) restart(t *testing.T, index int) {
	t.Helper()
	if err := c.World.Apply(sim.Fault{Kind: sim.FaultKill, Hosts: []string{c.env.Hosts[index].Name()}, For: time.Millisecond}); err != nil {
		t.Fatal(err)
	}
	c.World.Run(c.World.Now() + time.Second)
}

func TestLostRecordsAreFound(t *testing.T) {
	r := tampered(t, func(c *Cluster) {
		c.facts.Nodes[2].NodeLogSynced.Emit(1 << 20)
		c.restart(t, 2)
	})
	expectVerdict(t, r, sim.Violation, "no disk fault explains the loss")
}

// A disk fault excuses nothing unless the disk has actually lost records.
func TestOnlyActualDiskLossesAreExcused(t *testing.T) {
	for _, loses := range []bool{false, true} {
		r := tampered(t, func(c *Cluster) {
			c.facts.GrantFromNow(spec.DamagedDisk, 2, "a test")
			if loses {
				c.facts.Nodes[2].NodeLogSynced.Emit(1 << 20)
			}
			c.facts.UsedBoots[2] = 99
			c.restart(t, 2)
		})
		if excused := r.Check != "boot number"; excused != loses {
			t.Errorf("lost records %v, reused boot number excused %v", loses, excused)
		}
	}
}
