package engine_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
)

// leased returns a cluster in which m1 holds all slots, with a lease of its own length.
func leased(t *testing.T, seed uint64, first, others time.Duration) *cluster {
	t.Helper()
	c := newCluster(seed, 3)
	c.options.Lease = others
	c.checkGuarantees()
	c.await(t, c.names...)
	c.Run(c.Now() + 5*time.Second) // all become voters
	c.options.Lease = first
	c.fault(t, sim.FaultKill, time.Millisecond, "m1")
	c.await(t, c.names...)
	c.must(t, func(done func(error)) { c.member("m1").Claim([]engine.Range{all}, done) })
	c.awaitHolder(t, "m1")
	return c
}

// awaitHolder runs until a member holds the key "a", or a check has failed.
func (c *cluster) awaitHolder(t *testing.T, name string) {
	t.Helper()
	held := func() bool { _, held := c.member(name).Holds("a"); return held }
	if !c.RunUntil(c.Now()+time.Minute, held) && c.Failure() == nil {
		t.Fatalf("%s never holds the key", name)
	}
}

func expectTwoHolders(t *testing.T, failure *sim.Failure) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(failure), "is held by") {
		t.Errorf("the planted bug gave %v", failure)
	}
}

// takeOver makes m2 claim the slots right after a fault has cut m1 off. m1's clock is slow and m2's
// is fast, as far as the lease allows. It returns the first failure of several seeds.
func takeOver(t *testing.T, fault sim.FaultKind, plant func(*engine.Process)) *sim.Failure {
	for seed := range uint64(8) {
		c := leased(t, seed, 4*time.Second, time.Second)
		c.plant = plant
		for host, drift := range []int64{-47_000, 47_000} {
			if err := c.Apply(sim.Fault{Kind: sim.FaultDrift, Hosts: c.names[host : host+1], Amount: drift}); err != nil {
				t.Fatal(err)
			}
		}
		// Each seed strikes at another point between two renewals.
		c.Run(c.Now() + 2*time.Second + time.Duration(seed)*170*time.Millisecond)
		c.fault(t, fault, 0, "m1")
		c.member("m2").Claim([]engine.Range{all}, func(error) {})
		c.awaitHolder(t, "m2")
		if c.Run(c.Now() + time.Second); c.Failure() != nil {
			return c.Failure()
		}
	}
	return nil
}

func TestNewOwnerWaitsOutTheOldLease(t *testing.T) {
	for bug, fault := range map[string]sim.FaultKind{
		"the wait allows for no drift": sim.FaultPartition,
		"a suspension goes unnoticed":  sim.FaultSuspend,
	} {
		if failure := takeOver(t, fault, nil); failure != nil {
			t.Errorf("%v: %v", fault, failure)
		}
		expectTwoHolders(t, takeOver(t, fault, engine.PlantedBugs[bug]))
	}
}

func TestOwnerWaitsForASlotThatCameBackUnseen(t *testing.T) {
	c := leased(t, 1, 4*time.Second, 4*time.Second)
	m1, m2 := c.member("m1").View().Self, c.member("m2")
	// m1 is down for neither change, but gets both in one configuration.
	c.fault(t, sim.FaultPartition, 0, "m1")
	c.must(t, func(done func(error)) { m2.Claim([]engine.Range{all}, done) })
	c.awaitHolder(t, "m2")
	c.must(t, func(done func(error)) { m2.HandOver(m1, []engine.Range{all}, done) })
	handedOver := c.Now()
	c.Heal()
	c.awaitHolder(t, "m1")
	if waited := c.Now() - handedOver; waited < 4*time.Second || c.Failure() != nil {
		t.Errorf("m1 holds the slot after %v: %v", waited, c.Failure())
	}
}

func TestOwnerKeepsHoldingWhileOtherSlotsMove(t *testing.T) {
	c := leased(t, 1, time.Second, time.Second)
	c.OnEvent("m1 holds", func() error {
		if holder := c.holderOf("a"); holder != "m1" {
			return fmt.Errorf("the holder is %q", holder)
		}
		return nil
	})
	for _, name := range []string{"m2", "m1", "m3"} {
		c.must(t, func(done func(error)) { c.member(name).Claim([]engine.Range{{First: 0, Last: 99}}, done) })
		c.Run(c.Now() + 3*time.Second)
	}
	if c.Failure() != nil {
		t.Error(c.Failure())
	}
}

// An operator may start a snapshot of the disk of a member that seems dead, and is only cut off.
func TestOnlyTheLatestStartOfADirectoryHolds(t *testing.T) {
	c := leased(t, 1, time.Second, time.Second)
	c.fault(t, sim.FaultPartition, 0, "m1")
	c.addHost("copy")
	copyFiles(t, c.Host("m1").Disk(), c.Host("copy").Disk())
	c.Run(c.Now())
	c.awaitHolder(t, "copy")
	c.Heal()
	holds := func(name string) bool {
		if c.member(name) == nil {
			return false
		}
		_, held := c.member(name).Holds("a")
		return held
	}
	if c.RunUntil(c.Now()+20*time.Second, func() bool { return holds("m1") && holds("copy") }) || c.Failure() != nil {
		t.Errorf("both processes hold the key at %v, or a check has failed: %v", c.Now(), c.Failure())
	}
}

func copyFiles(t *testing.T, from, to storage.Directory) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	names, err := from.List()
	check(err)
	for _, name := range names {
		source, err := from.Open(name)
		check(err)
		size, err := source.Size()
		check(err)
		content := make([]byte, size)
		_, err = source.ReadAt(content, 0)
		check(err)
		target, err := to.Create(name)
		check(err)
		check(errors.Join(target.Append(content), target.Sync(), target.Close(), source.Close()))
	}
	check(to.Sync())
}
