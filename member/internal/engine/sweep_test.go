package engine_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

func init() { longtest.CollectRarely() }

// watchedKeys are the keys whose owners and holders are checked.
var watchedKeys = []string{"a", "b", "c", "d"}

// guarantees checks the promises of the package's documentation after every event.
type guarantees struct {
	*cluster
	id engine.ClusterID
	// owners has every owner that a view has shown.
	owners map[term]engine.ID
	// views has the last view of each member that is in the cluster, across its restarts.
	views map[engine.ID]*engine.View
	// holders has the last holder of each key.
	holders map[string]holder

	ownerChanges, holderChanges int
}

type term struct {
	key   string
	epoch uint64
}

type holder struct {
	id    engine.ID
	epoch uint64
}

func (c *cluster) checkGuarantees() *guarantees {
	g := &guarantees{cluster: c, owners: map[term]engine.ID{}, views: map[engine.ID]*engine.View{}, holders: map[string]holder{}}
	for _, name := range c.names {
		c.Host(name).OnEvent("fencing", func() error { return g.checkView(c.member(name)) })
	}
	c.OnEvent("one holder", g.checkHolders)
	return g
}

func (g *guarantees) checkView(m *engine.Process) error {
	if m == nil || m.View() == nil || m.View().Cluster == "" || m.View() == g.views[m.View().Self] {
		return nil
	}
	view := m.View()
	if g.id != "" && view.Cluster != g.id {
		return fmt.Errorf("cluster %s exists besides %s", view.Cluster, g.id)
	}
	last := g.views[view.Self]
	g.id, g.views[view.Self] = view.Cluster, view
	for _, key := range watchedKeys {
		owner := view.Owner(key)
		if other, seen := g.owners[term{key, owner.Epoch}]; owner.Epoch == 0 || seen && other != owner.ID {
			return fmt.Errorf("%s is owned by %q and %q in epoch %d", key, other, owner.ID, owner.Epoch)
		}
		g.owners[term{key, owner.Epoch}] = owner.ID
		if last == nil {
			continue
		}
		if owner.Epoch < last.Owner(key).Epoch {
			return fmt.Errorf("%s went from %+v to %+v", key, last.Owner(key), owner)
		}
		if owner.ID != last.Owner(key).ID {
			g.ownerChanges++
		}
	}
	return nil
}

// checkHolders also asks the members that are paused, as another goroutine of theirs could. Two
// members that hold a key at once fail it, because one of them has the lower epoch.
func (g *guarantees) checkHolders() error {
	for _, name := range g.names {
		m := g.member(name)
		for i := 0; m != nil && i < len(watchedKeys); i++ {
			key := watchedKeys[i]
			epoch, held := m.Holds(key)
			if !held {
				continue
			}
			now, last := holder{m.View().Self, epoch}, g.holders[key]
			if now != last && now.epoch <= last.epoch {
				return fmt.Errorf("%s is held by %v after %v", key, now, last)
			}
			if now.id != last.id {
				g.holderChanges++
			}
			g.holders[key] = now
		}
	}
	return nil
}

// allHeld reports whether each watched key has a holder.
func (c *cluster) allHeld() bool {
	return !slices.ContainsFunc(watchedKeys, func(key string) bool { return c.holderOf(key) == "" })
}

// holderOf returns the name of the member that holds a key, or "".
func (c *cluster) holderOf(key string) string {
	for _, name := range c.names {
		if m := c.member(name); m != nil {
			if _, held := m.Holds(key); held {
				return name
			}
		}
	}
	return ""
}

// sweepFaults returns the default faults with clocks that go to the limits of the lease's
// assumptions: rates differ by up to 10%, and a machine is either suspended or its wall clock
// jumps.
func sweepFaults(suspends bool) sim.FaultMix {
	mix := sim.DefaultFaultMix().Without(sim.FaultDrift)
	if suspends {
		mix = append(mix.Without(sim.FaultWallJump), sim.FaultClass{
			Kind: sim.FaultSuspend, On: 1_000_000, Every: 10 * time.Second, Shortest: time.Second, Longest: 5 * time.Second,
		})
	}
	return mix
}

// storm runs ten seconds of faults and of inputs with the given verbs. It may also wipe a disk.
func (c *cluster) storm(t *testing.T, source *random.Stream, mix sim.FaultMix, wipes bool, verbs ...string) {
	t.Helper()
	from, until := c.Now(), c.Now()+10*time.Second
	anyHost := func() string { return c.names[source.IntN(len(c.names))] }
	plan := sim.Plan{Faults: mix.Draw(source.Uint64(), sim.FaultTargets{Hosts: c.names, From: from, Until: until})}
	for _, name := range c.names {
		drift := int64(source.IntN(3)-1) * 47_000
		if drift != 0 {
			fault := sim.Fault{At: from, For: until - from, Kind: sim.FaultDrift, Hosts: []string{name}, Amount: drift}
			plan.Faults = append(plan.Faults, fault)
		}
	}
	if wipes {
		at := from + time.Duration(source.IntN(9000))*time.Millisecond
		plan.Faults = append(plan.Faults, sim.Fault{At: at, For: time.Second, Kind: sim.FaultWipe, Hosts: []string{anyHost()}})
	}
	for at := from; at < until; at += source.Exponential(250 * time.Millisecond) {
		first := source.IntN(engine.Slots)
		last := first + source.IntN(engine.Slots-first)
		args := []string{verbs[source.IntN(len(verbs))], strconv.Itoa(first), strconv.Itoa(last)}
		plan.Inputs = append(plan.Inputs, sim.Input{At: at, Host: anyHost(), Args: args})
	}
	if err := c.Load(plan); err != nil {
		t.Fatal(err)
	}
	c.Run(until)
	c.Heal()
}

// repair does what an operator does after a storm: it removes the members whose disks are lost. It
// fails unless the cluster becomes whole and every key gets a holder.
func (c *cluster) repair(t *testing.T) {
	t.Helper()
	for end := c.Now() + 3*time.Minute; ; c.Run(c.Now() + time.Second) {
		c.await(t, c.names...)
		m := c.member("m1")
		members := m.View().Members
		if len(members) == len(c.names) && c.allHeld() {
			break
		}
		if c.Now() > end {
			t.Fatalf("the members are %v; all keys are held: %t", members, c.allHeld())
		}
		if i := slices.IndexFunc(members, func(m engine.Info) bool { return m.Health == engine.Failed }); i >= 0 {
			// After an error, the next iteration tries again.
			_ = c.do(func(done func(error)) { m.Claim(m.View().SlotsOf(members[i].ID), done) })
			_ = c.do(func(done func(error)) { m.Remove(members[i].ID, done) })
		}
	}
	c.Run(c.Now() + 3*time.Second) // the cluster chooses its voters
	if !c.RunUntil(c.Now()+time.Minute, func() bool { return c.voters() >= 3 }) {
		t.Fatal("the cluster has fewer than three voters, so it would not survive the loss of a disk")
	}
}

func (c *cluster) voters() (count int) {
	for _, name := range c.names {
		if m := c.member(name); m != nil && m.Votes() {
			count++
		}
	}
	return count
}

// sweep runs one seed. Members leave and come back in the first storm, and one loses its disk in
// the second. The third has both, which may cost the majority, so only safety is checked after it.
func sweep(t *testing.T, seed uint64, plant func(*engine.Process)) *guarantees {
	source := random.Derive(seed, "sweep")
	c := newCluster(seed, 3+source.IntN(3))
	c.plant = plant
	c.options.Seeds = c.options.Seeds[:1+2*source.IntN(2)]
	c.options.Balance, c.options.Lease, c.options.FailureTimeout = source.IntN(2) == 0, time.Second, 2*time.Second
	g, mix := c.checkGuarantees(), sweepFaults(source.IntN(2) == 0)
	moves := []string{"claim", "claim", "claim", "give", "give", "give"}
	leaves := append(slices.Clone(moves), "leave", "remove")

	c.storm(t, source, mix, false, leaves...)
	if plant != nil {
		return g
	}
	c.repair(t)
	if len(c.options.Seeds) == 1 {
		c.options.Cluster = g.id // as the manual demands of a cluster with one seed
	}
	// The members that restart get another lease than the rest.
	c.options.Lease = time.Duration(1+source.IntN(4)) * 500 * time.Millisecond
	c.storm(t, source, mix, true, moves...)
	c.repair(t)
	c.storm(t, source, mix, true, leaves...)
	c.Run(c.Now() + 5*time.Second)
	return g
}

func TestGuaranteesHoldUnderFaultsLeavesAndWipes(t *testing.T) {
	seeds, reached := longtest.Pick(8, 100), map[string]int{}
	ran := 0
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			ran++
			g := sweep(t, uint64(seed), nil)
			if failure := g.Failure(); failure != nil {
				t.Errorf("%+v", failure)
			}
			reached["owner"] += g.ownerChanges
			reached["holder"] += g.holderChanges
			for verb, count := range g.succeeded {
				reached[verb] += count
			}
		})
	}
	t.Log(reached)
	for _, what := range []string{"owner", "holder", "claim", "give", "leave", "remove"} {
		if ran == seeds && reached[what] < seeds/4 { // not if -run has selected a seed
			t.Errorf("only %d changes of the kind %q in %d seeds", reached[what], what, seeds)
		}
	}
}

func TestSweepFindsAnOwnerThatDoesNotWait(t *testing.T) {
	for seed := range uint64(100) {
		if failure := sweep(t, seed, engine.PlantedBugs["a new owner does not wait"]).Failure(); failure != nil {
			expectTwoHolders(t, failure)
			return
		}
	}
	t.Error("no seed has found the planted bug")
}
