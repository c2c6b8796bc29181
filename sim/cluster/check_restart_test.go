package cluster

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// restart has a node die and start again.
func (c *Cluster) restart(t *testing.T, index int) {
	t.Helper()
	if err := c.World.Apply(sim.Fault{Kind: sim.FaultKill, Hosts: []string{c.hosts[index].Name()}, For: time.Millisecond}); err != nil {
		t.Fatal(err)
	}
	c.World.Run(c.World.Now() + time.Second)
}

func TestLostRecordsAreFound(t *testing.T) {
	r := tampered(t, func(c *Cluster) {
		c.nodes[2].boot.durable += 100
		c.restart(t, 2)
	})
	expectVerdict(t, r, sim.Violation, "though no fault has hit its disk")
}

// That a disk was hit excuses nothing as long as it has lost nothing.
func TestOnlyWhatADiskHasLostIsExcused(t *testing.T) {
	for _, loses := range []bool{false, true} {
		r := tampered(t, func(c *Cluster) {
			c.strikes[2] = 0
			if loses {
				c.nodes[2].boot.durable += 100
			}
			c.spoken[2] = 99
			c.restart(t, 2)
		})
		if excused := r.Check != "boot number"; excused != loses {
			t.Errorf("loses records %v, and to speak under an old number is excused %v", loses, excused)
		}
	}
}

func TestARestartBehindWhatWasInForceIsFound(t *testing.T) {
	r := tampered(t, func(c *Cluster) {
		d := c.nodes[2]
		for i := range 3 {
			d.recall.state, _ = d.recall.state.Apply(topology.SetSetting{Name: "newer", Value: strconv.Itoa(i)})
		}
		d.recall.applied = 1 << 40
		c.restart(t, 2)
	})
	expectVerdict(t, r, sim.Violation, "in force, and starts with")
}

// The log of a node may fail in the moment in which it has entered another cluster. What is durable
// then counts, and no older version of it.
func TestARestartInTheClusterThatWasEnteredLastIsFine(t *testing.T) {
	for _, behind := range []bool{false, true} {
		r := tampered(t, func(c *Cluster) {
			recall := &c.nodes[2].recall
			left := *recall.state
			left.Cluster[0]++
			recall.state, recall.applied = &left, 1<<40
			if behind {
				recall.kept, _ = c.nodes[2].node.State().Apply(topology.SetSetting{Name: "newer", Value: "1"})
			}
			c.restart(t, 2)
		})
		if found := r.Check == "restart"; found != behind {
			t.Errorf("starts behind what was durable %v, and the verdict is %v: %s", behind, r.Verdict, r.Detail)
		}
	}
}

// A crash right after the configuration of another cluster has been written would take the node
// there: so it need not strike just then.
func TestAnotherClusterOnDiskIsFound(t *testing.T) {
	c, err := New(DefaultConfig(3, 6, 0), sim.Plan{})
	if err != nil {
		t.Fatal(err)
	}
	c.chaos()
	at := slices.IndexFunc(c.nodes, func(d *driver) bool { return d.node.Consensus().Role() == consensus.Observer })
	d := c.nodes[at]
	left := *d.node.State()
	left.Cluster[0]++
	record := core.Record{Node: c.ids[at], Boot: d.node.Boot(), State: &left}
	d.recall.appended(d.boot.durable+1, record.Append(nil))
	if err := d.recall.synced(d.boot.durable + 1); err != nil {
		t.Fatal(err)
	}
	c.World.Run(c.World.Now() + time.Second)
	expectVerdict(t, c.result("test"), sim.Violation, "in force, and its disk")
}

// A node that has entered a cluster without a log is not asked what its disk has of that before the
// first sync behind it, whatever it is told meanwhile.
func TestWhatWasEnteredWithoutALogWaitsForTheNextSync(t *testing.T) {
	c, err := New(DefaultConfig(3, 6, 0), sim.Plan{})
	if err != nil {
		t.Fatal(err)
	}
	c.chaos()
	d := c.nodes[slices.IndexFunc(c.nodes, func(d *driver) bool { return d.node.Consensus().Role() == consensus.Observer })]
	entered, _ := d.node.State().Apply(topology.SetSetting{Name: "another version", Value: "1"})
	left := *d.node.State()
	left.Cluster[0]++
	record := core.Record{Node: d.node.ID(), Boot: d.node.Boot(), State: &left}
	d.recall = recall{unlogged: entered}
	if err := d.recall.recovered([][]byte{record.Append(nil)}); err != nil {
		t.Fatal(err)
	}
	if err := d.checkInForce(); err != nil {
		t.Error(err)
	}
	if err := d.recall.synced(d.boot.durable); err != nil {
		t.Fatal(err)
	}
	if err := d.checkInForce(); err == nil {
		t.Error("nobody minds that the disk has another cluster behind the sync")
	}
}

// Whoever keeps what a Step has lent, or was lent, finds nonsense there.
func TestLentMemoryIsTakenBack(t *testing.T) {
	r := tampered(t, func(c *Cluster) {
		d := c.nodes[0]
		input := []byte("PING\r\n")
		event := &core.ClientBatch{Inputs: []core.ClientInput{{Bytes: input}}}
		reply := []byte("+PONG\r\n")
		d.takeBack(event, []core.Effect{{Kind: core.Reply, Bytes: reply}})
		for _, b := range append(input, reply...) {
			if b != 0xEE {
				t.Fatalf("%q and %q are left", input, reply)
			}
		}
		kept := []byte("+PONG\r\n")
		if d.takeBack(event, []core.Effect{{Kind: core.Reply, Bytes: kept, Kept: true}}); string(kept) != "+PONG\r\n" {
			t.Errorf("what the node gives away is overwritten: %q", kept)
		}
	})
	expectVerdict(t, r, sim.OK, "")
}
