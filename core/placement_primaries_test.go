package core

import (
	"slices"
	"testing"
	"time"
)

// spreadingGroup has three shards of two nodes in three zones, and cluster-spread-primaries.
type spreadingGroup struct {
	*testGroup
	// zone are the two nodes of a zone that does not have the raft leader.
	zone []int
}

// spreadDelay is cluster-replacement-delay in placedOptions.
const spreadDelay = 3 * time.Second

func newSpreadingGroup(t *testing.T) *spreadingGroup {
	g := &spreadingGroup{testGroup: newPlacedGroup(t, 6, Policy{Shards: 3, Members: 2})}
	g.awaitOK(0, "CLUSTER PLACEMENT SHARDS manual REPLICAS manual") // it needs no self-repair
	first := (g.leader() + 1) % 3
	g.zone = []int{first, first + 3}
	g.configure("cluster-spread-primaries yes", 0, 1, 2, 3, 4, 5)
	g.pass(5)
	if !g.zoneHasPrimary() {
		t.Fatal("the zone has no primary")
	}
	return g
}

func (g *spreadingGroup) configure(setting string, nodes ...int) {
	for _, i := range nodes {
		g.expect(i, "CONFIG SET "+setting, replyOK)
	}
}

func (g *spreadingGroup) zoneHasPrimary() bool { return slices.ContainsFunc(g.zone, g.isPrimary) }

// flap cuts the zone off until it has lost its primary, and returns when it is in sync again.
func (g *spreadingGroup) flap() {
	for _, i := range g.zone {
		g.mute[i] = true
	}
	g.pass(3)
	for _, i := range g.zone {
		g.unmute(i)
	}
	g.eventually("in sync", func() bool {
		return !g.zoneHasPrimary() && !slices.ContainsFunc(g.zone, func(i int) bool { return len(g.ownShard(i).InSync) < 2 })
	})
}

// A zone gets its primary back once it has been healthy for the delay. If it keeps failing, it waits
// longer than it stays up.
func TestPrimariesReturnToASteadyZone(t *testing.T) {
	t.Parallel()
	g := newSpreadingGroup(t)
	g.awaitOK(g.serverOf(), "SET a 1")
	var returned []bool
	for range 4 {
		g.flap()
		g.pass(int(spreadDelay/time.Second) - 1)
		if g.zoneHasPrimary() {
			t.Fatal("the zone has a primary before the delay has passed")
		}
		g.pass(7)
		returned = append(returned, g.zoneHasPrimary())
	}
	if !slices.Equal(returned, []bool{true, true, false, false}) {
		t.Errorf("the zone had a primary after its outages: %v", returned)
	}
	g.eventually("returned", g.zoneHasPrimary)
	g.expect(g.serverOf(), "GET a", "$1\r\n1\r\n")
}

// By default the primaries are spread only while the cluster places its own shards.
func TestPrimariesReturnByDefaultUnderSelfRepair(t *testing.T) {
	t.Parallel()
	g := &spreadingGroup{testGroup: newPlacedGroup(t, 6, Policy{Shards: 3, Members: 2})}
	first := (g.leader() + 1) % 3
	g.zone = []int{first, first + 3}
	g.awaitOK(0, "CLUSTER PLACEMENT SHARDS manual")
	g.flap()
	g.pass(20)
	if g.zoneHasPrimary() {
		t.Fatal("the zone has a primary, although the operator places the shards")
	}
	g.awaitOK(0, "CLUSTER PLACEMENT SHARDS 3")
	g.eventually("returned", g.zoneHasPrimary)
}

func TestPrimariesStayUnlessTheyMayMove(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, setting, undo string
		everywhere          bool
	}{
		{"off", "cluster-spread-primaries no", "cluster-spread-primaries yes", true},
		{"priority 0", "replica-priority 0", "replica-priority 100", false},
		{"worse priority", "replica-priority 200", "replica-priority 1", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			g := newSpreadingGroup(t)
			nodes := g.zone
			if c.everywhere {
				nodes = []int{0, 1, 2, 3, 4, 5}
			}
			g.configure(c.setting, nodes...)
			g.flap()
			g.pass(10)
			if g.zoneHasPrimary() {
				t.Fatal("the zone has a primary")
			}
			g.configure(c.undo, nodes...)
			g.eventually("returned", g.zoneHasPrimary)
		})
	}
}
