package cluster

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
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
		c.nodes[2].facts.NodeLogSynced.Emit(1 << 20)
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
				c.nodes[2].facts.NodeLogSynced.Emit(1 << 20)
			}
			c.facts.UsedBoots[2] = 99
			c.restart(t, 2)
		})
		if excused := r.Check != "boot number"; excused != loses {
			t.Errorf("lost records %v, reused boot number excused %v", loses, excused)
		}
	}
}

// Borrowed buffers are overwritten after a step.
func TestBorrowedBuffersAreOverwritten(t *testing.T) {
	r := tampered(t, func(c *Cluster) {
		d := c.nodes[0]
		input := []byte("PING\r\n")
		event := &core.ClientBatch{Inputs: []core.ClientInput{{Bytes: input}}}
		reply := []byte("+PONG\r\n")
		d.reclaimBuffers(event, []core.Effect{{Kind: core.Reply, Bytes: reply}})
		for _, b := range append(input, reply...) {
			if b != 0xEE {
				t.Fatalf("%q and %q were not overwritten", input, reply)
			}
		}
		kept := []byte("+PONG\r\n")
		if d.reclaimBuffers(event, []core.Effect{{Kind: core.Reply, Bytes: kept, Kept: true}}); string(kept) != "+PONG\r\n" {
			t.Errorf("a buffer that the node gave away was overwritten: %q", kept)
		}
	})
	expectVerdict(t, r, sim.OK, "")
}
