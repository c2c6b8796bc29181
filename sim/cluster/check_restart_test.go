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
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// restart kills and restarts a node.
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
	expectVerdict(t, r, sim.Violation, "no disk fault explains the loss")
}

// A disk fault excuses nothing unless the disk has actually lost records.
func TestOnlyActualDiskLossesAreExcused(t *testing.T) {
	for _, loses := range []bool{false, true} {
		r := tampered(t, func(c *Cluster) {
			c.grantFromNow(spec.DamagedDisk, 2, "a test")
			if loses {
				c.nodes[2].boot.durable += 100
			}
			c.usedBoots[2] = 99
			c.restart(t, 2)
		})
		if excused := r.Check != "boot number"; excused != loses {
			t.Errorf("lost records %v, reused boot number excused %v", loses, excused)
		}
	}
}

func TestARestartWithAnOlderConfigurationIsFound(t *testing.T) {
	r := tampered(t, func(c *Cluster) {
		d := c.nodes[2]
		for i := range 3 {
			d.durable.state, _ = d.durable.state.Apply(topology.SetSetting{Name: "newer", Value: strconv.Itoa(i)})
		}
		d.durable.applied = 1 << 40
		c.restart(t, 2)
	})
	expectVerdict(t, r, sim.Violation, "but restarted with version")
}

// A node's log may fail just as it enters another cluster. It must restart with the durable
// version, not an older one.
func TestARestartInTheClusterThatWasEnteredLastIsFine(t *testing.T) {
	for _, behind := range []bool{false, true} {
		r := tampered(t, func(c *Cluster) {
			recall := &c.nodes[2].durable
			left := *recall.state
			left.Cluster[0]++
			recall.state, recall.applied = &left, 1<<40
			if behind {
				recall.onDisk, _ = c.nodes[2].node.State().Apply(topology.SetSetting{Name: "newer", Value: "1"})
			}
			c.restart(t, 2)
		})
		if found := r.Check == "restart"; found != behind {
			t.Errorf("older than the durable version %v, verdict %v: %s", behind, r.Verdict, r.Detail)
		}
	}
}

// The check finds another cluster's configuration on disk without needing a crash at that moment.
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
	d.durable.appended(d.boot.durable+1, record.Append(nil))
	if err := d.durable.synced(d.boot.durable + 1); err != nil {
		t.Fatal(err)
	}
	c.World.Run(c.World.Now() + time.Second)
	expectVerdict(t, c.result("test"), sim.Violation, "but its disk has version")
}

// A node that entered a cluster while its log had failed is exempt until the next sync, even if it
// applies later versions.
func TestAnUnloggedConfigurationIsExemptUntilTheNextSync(t *testing.T) {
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
	d.durable = durableState{unlogged: entered}
	if err := d.durable.recovered([][]byte{record.Append(nil)}); err != nil {
		t.Fatal(err)
	}
	if err := d.checkConfigDurable(); err != nil {
		t.Error(err)
	}
	if err := d.durable.synced(d.boot.durable); err != nil {
		t.Fatal(err)
	}
	if err := d.checkConfigDurable(); err == nil {
		t.Error("another cluster on disk after the sync was not reported")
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
