package engine_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

// withOneSeed returns a running cluster whose only seed is m1, and its ID.
func withOneSeed(t *testing.T, size int) (*cluster, engine.ClusterID) {
	t.Helper()
	c := newCluster(1, size)
	c.options.Seeds = c.options.Seeds[:1]
	c.await(t, c.names...)
	c.Run(c.Now() + 5*time.Second) // all become voters
	return c, c.member("m1").View().Cluster
}

// expectCluster fails unless the first view of each named member is in the given cluster.
func (c *cluster) expectCluster(t *testing.T, id engine.ClusterID, names ...string) {
	t.Helper()
	for _, name := range names {
		if !c.RunUntil(c.Now()+time.Minute, func() bool { return c.member(name) != nil && c.member(name).View() != nil }) {
			t.Fatalf("%s joins no cluster", name)
		}
		if got := c.member(name).View().Cluster; got != id {
			t.Fatalf("%s is in cluster %q, want %q", name, got, id)
		}
	}
}

// expectNoCluster fails if one of the named members gets a view within 20 seconds.
func (c *cluster) expectNoCluster(t *testing.T, names ...string) {
	t.Helper()
	c.Run(c.Now() + 20*time.Second)
	for _, name := range names {
		if view := c.member(name).View(); view != nil {
			t.Fatalf("%s is in cluster %q with %d members", name, view.Cluster, len(view.Members))
		}
	}
}

func TestFirstOwnerHasAnEpoch(t *testing.T) {
	c := newCluster(1, 1)
	c.options.Seeds = nil
	c.RunUntil(time.Minute, func() bool { return c.member("m1") != nil && c.member("m1").View() != nil })
	if view := c.member("m1").View(); view.Owner("key").Epoch == 0 || len(view.Cluster) != 32 {
		t.Errorf("the first owner is %+v, in cluster %q", view.Owner("key"), view.Cluster)
	}
}

func TestSeedThatHasLeftFormsNoCluster(t *testing.T) {
	c, id := withOneSeed(t, 4)
	c.must(t, c.member("m1").Leave)
	c.Run(c.Now() + 5*time.Second) // the voters are three again
	// m4 comes back as a new member, which can reach only the seed.
	c.fault(t, sim.FaultPartition, 0, "m1", "m4")
	c.fault(t, sim.FaultKill, time.Millisecond, "m1")
	c.fault(t, sim.FaultWipe, time.Millisecond, "m4")
	c.expectNoCluster(t, "m1", "m4")
	c.Heal()
	c.expectCluster(t, id, "m1", "m4")
}

// m4 is admitted and is given slots, but its host leaves before m4 has the configuration. If m4 joined
// that host again, the cluster would refuse it for as long as it owns those slots.
func TestNewMemberDoesNotFollowItsHostOutOfTheCluster(t *testing.T) {
	c, id := withOneSeed(t, 3)
	host := c.member("m1")
	c.addHost("m4")
	if !c.RunUntil(c.Now()+time.Minute, func() bool { return len(host.View().Members) == 4 }) {
		t.Fatal("m4 is not admitted")
	}
	c.fault(t, sim.FaultPartition, time.Second, "m4")
	members, owner := host.View().Members, c.member(host.View().Owner("").Metadata)
	added := members[slices.IndexFunc(members, func(m engine.Info) bool { return m.Metadata == "m4" })].ID
	c.must(t, func(done func(error)) { owner.HandOver(added, []engine.Range{{First: 0, Last: 9}}, done) })
	c.must(t, host.Leave)
	c.fault(t, sim.FaultPartition, 0, "m1", "m4")
	c.fault(t, sim.FaultKill, time.Millisecond, "m1")
	c.expectNoCluster(t, "m1", "m4")
	c.Heal()
	c.expectCluster(t, id, "m1", "m4")
	if owned := c.member("m4").View().SlotsOf(added); len(owned) == 0 {
		t.Error("m4 has lost its slots")
	}
}

// The host leaves and restarts. It then reaches only m4, and keeps greeting it.
func TestNewMemberFindsItsClusterWhileItsFormerHostGreetsIt(t *testing.T) {
	c, id := withOneSeed(t, 3)
	host := c.member("m1")
	c.addHost("m4")
	if !c.RunUntil(c.Now()+time.Minute, func() bool { return len(host.View().Members) == 4 }) {
		t.Fatal("m4 is not admitted")
	}
	c.fault(t, sim.FaultPartition, time.Second, "m4")
	c.must(t, host.Leave)
	if err := c.Apply(sim.Fault{Kind: sim.FaultPartition, Hosts: []string{"m1"}, Peers: []string{"m2", "m3"}}); err != nil {
		t.Fatal(err)
	}
	c.fault(t, sim.FaultKill, time.Millisecond, "m1")
	c.expectCluster(t, id, "m4")
}

// m4 is a cluster of one, and has all slots. If its former host admitted it, the two would be a second
// cluster, which can never merge with the first.
func TestLoneMemberDoesNotFollowItsHostOutOfTheCluster(t *testing.T) {
	c, id := withOneSeed(t, 3)
	host, seeds := c.member("m1"), c.options.Seeds
	c.options.Seeds = nil
	c.addHost("m4")
	c.await(t, "m4")
	c.options.Seeds = seeds
	c.fault(t, sim.FaultKill, time.Millisecond, "m4")
	if !c.RunUntil(c.Now()+time.Minute, func() bool { return len(host.View().Members) == 4 }) {
		t.Fatal("m4 is not admitted")
	}
	c.fault(t, sim.FaultPartition, time.Second, "m4")
	c.must(t, host.Leave)
	if err := c.Apply(sim.Fault{Kind: sim.FaultPartition, Hosts: []string{"m1"}, Peers: []string{"m2", "m3"}}); err != nil {
		t.Fatal(err)
	}
	c.fault(t, sim.FaultKill, time.Millisecond, "m1")
	c.Run(c.Now() + 20*time.Second)
	c.Heal()
	c.expectCluster(t, id, "m1", "m4")
}

func TestMemberThatHasLeftFindsItsClusterWithoutSeeds(t *testing.T) {
	c, id := withOneSeed(t, 3)
	c.must(t, c.member("m3").Leave)
	c.options.Seeds = nil
	c.fault(t, sim.FaultKill, time.Millisecond, "m3")
	c.expectCluster(t, id, "m3")
}

func TestMemberThatHasLeftJoinsAnotherClusterAtItsSeeds(t *testing.T) {
	c, old := withOneSeed(t, 3)
	c.must(t, c.member("m3").Leave)
	c.fault(t, sim.FaultWipe, time.Millisecond, "m1", "m2")
	c.await(t, "m1", "m2")
	c.fault(t, sim.FaultKill, time.Millisecond, "m3")
	if id := c.member("m1").View().Cluster; id != old {
		c.expectCluster(t, id, "m3")
	} else {
		t.Errorf("two clusters have the ID %s", id)
	}
}

func TestWipedSeedIsInvitedBack(t *testing.T) {
	for _, removed := range []bool{false, true} {
		c, id := withOneSeed(t, 3)
		m2, old := c.member("m2"), c.member("m1").View().Self
		c.fault(t, sim.FaultWipe, 30*time.Second, "m1")
		if removed {
			c.must(t, func(done func(error)) { m2.Claim([]engine.Range{all}, done) })
			c.must(t, func(done func(error)) { m2.Remove(old, done) })
		}
		c.expectCluster(t, id, "m1")
	}
}

func TestWipedSeedThatIsCutOffWaitsForTheGivenCluster(t *testing.T) {
	c, id := withOneSeed(t, 3)
	c.options.Cluster = id
	c.fault(t, sim.FaultPartition, 0, "m1")
	c.fault(t, sim.FaultWipe, time.Millisecond, "m1")
	c.expectNoCluster(t, "m1")
	c.Heal()
	c.expectCluster(t, id, "m1")
}

// Without Options.Cluster, nothing can tell the seed that it is not the first member.
func TestSecondClusterHasAnotherIDAndEndsWhenTheFirstIsReachable(t *testing.T) {
	c, id := withOneSeed(t, 3)
	c.fault(t, sim.FaultPartition, 0, "m1")
	c.fault(t, sim.FaultWipe, time.Millisecond, "m1")
	c.Run(c.Now() + 10*time.Second)
	if second := c.member("m1").View().Cluster; second == id {
		t.Errorf("both clusters have the ID %s", id)
	}
	c.Heal()
	c.await(t, c.names...)
	c.expectCluster(t, id, c.names...)
}

func TestMemberJoinsNoOtherClusterThanTheGivenOne(t *testing.T) {
	c, _ := withOneSeed(t, 3)
	c.options.Cluster = engine.ClusterID(strings.Repeat("a", 32))
	c.fault(t, sim.FaultWipe, time.Millisecond, "m3")
	c.expectNoCluster(t, "m3")
}

func TestClusterOfOneKeepsItsIDWhenASeedReturnsEmpty(t *testing.T) {
	c := newCluster(1, 2)
	c.options.Seeds = c.options.Seeds[:2]
	c.await(t, c.names...)
	id := c.member("m1").View().Cluster
	c.must(t, c.member("m2").Leave)
	c.options.Seeds = nil // so that m1 has to begin the meeting
	c.fault(t, sim.FaultWipe, time.Millisecond, "m2")
	c.expectCluster(t, id, "m2", "m1")
}

func TestSeedWithoutAnAddressDelaysTheFormation(t *testing.T) {
	c := newCluster(1, 2)
	c.options.Seeds = nil
	c.Run(time.Millisecond)
	for _, name := range c.names {
		c.member(name).SetNamedSeeds(nil, "members:7946")
	}
	c.expectNoCluster(t, c.names...)
	for _, name := range c.names {
		c.member(name).SetNamedSeeds([]netip.AddrPort{netip.MustParseAddrPort("10.0.0.1:7946"), netip.MustParseAddrPort("10.0.0.2:7946")})
	}
	c.checkGuarantees()
	c.await(t, c.names...)
}

// The seed that answers comes last, so the member learns of the conflict before it can join.
func TestWipedMemberJoinsAlthoughItsAddressIsTaken(t *testing.T) {
	c, id := withOneSeed(t, 3)
	c.options.Seeds = []string{"10.0.0.8:7946", "10.0.0.9:7946", "10.0.0.1:7946"}
	c.fault(t, sim.FaultWipe, 10*time.Second, "m3")
	c.expectCluster(t, id, "m3")
}

func TestWipedMemberWithoutSeedsStops(t *testing.T) {
	c, _ := withOneSeed(t, 3)
	c.options.Seeds = nil
	c.fault(t, sim.FaultWipe, 10*time.Second, "m3")
	c.RunUntil(c.Now()+time.Minute, func() bool { return c.member("m3") != nil })
	m := c.member("m3")
	if stopped := c.RunUntil(c.Now()+time.Minute, func() bool { return c.member("m3") != m }); !stopped || m.View() != nil {
		t.Errorf("stopped: %t, with the view %+v", stopped, m.View())
	}
}
