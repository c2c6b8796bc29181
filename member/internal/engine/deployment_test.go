package engine_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

func TestMembersAreReplacedOneByOneAndForgotten(t *testing.T) {
	c := newCluster(1, 3)
	c.options.Balance, c.options.ForgetAfter = true, 90*time.Second
	c.expectBalance(t, c.names...)
	for i, old := range []string{"m1", "m2", "m3"} {
		c.addHost(fmt.Sprint("m", i+4))
		c.await(t, c.names[i:]...)
		c.fault(t, sim.FaultCrash, 0, old)
		c.Run(c.Now() + 20*time.Second)
	}
	if members := c.member("m4").View().Members; len(members) != 6 {
		t.Errorf("members are forgotten early: %v", members)
	}
	c.expectBalance(t, c.names[3:]...)
	c.Run(c.Now() + 90*time.Second)
	if members := c.member("m4").View().Members; len(members) != 3 {
		t.Errorf("the members are %v", members)
	}
}

func TestMembersLeaveTogether(t *testing.T) {
	for seed := range uint64(6) {
		c := newCluster(seed, 5)
		c.options.Balance = true
		c.expectBalance(t, c.names...)
		left := 0
		for _, name := range c.names[2:] {
			c.member(name).Leave(func(err error) {
				if left++; err != nil {
					t.Errorf("seed %d: %s: %v", seed, name, err)
				}
			})
		}
		if !c.RunUntil(c.Now()+time.Minute, func() bool { return left == 3 }) {
			t.Fatalf("seed %d: %d members have left", seed, left)
		}
		c.expectBalance(t, c.names[:2]...)
	}
}

func TestMemberThatReturnsGetsItsOwnSlotsBack(t *testing.T) {
	c := newCluster(1, 5)
	c.options.Balance = true
	c.expectBalance(t, c.names...)
	for _, name := range []string{"m3", "m4"} {
		before := c.member(name).View()
		c.fault(t, sim.FaultCrash, 0, name)
		c.expectBalance(t, slices.DeleteFunc(slices.Clone(c.names), func(other string) bool { return other == name })...)
		c.Heal()
		c.expectBalance(t, c.names...)
		kept := 0
		for _, was := range before.SlotsOf(before.Self) {
			for _, now := range c.member(name).View().SlotsOf(before.Self) {
				kept += max(0, min(was.Last, now.Last)-max(was.First, now.First)+1)
			}
		}
		if had := slotCount(before, before.Self); kept < had-len(c.names) { // the remainders of the shares may differ
			t.Errorf("%s has %d of its %d slots again", name, kept, had)
		}
	}
}

// blocked is a member at which no stream, or no datagram, arrives while its cluster says so.
type blocked struct {
	service
	drops func(e *sim.Event) bool
}

func (b blocked) Handle(e sim.Event) {
	if !b.drops(&e) {
		b.service.Handle(e)
	}
}

// newBlockedCluster returns three members with Balance and a lease, which do not see the events that
// drops accepts.
func newBlockedCluster(drops func(host string, e *sim.Event) bool) *cluster {
	c := newCluster(1, 0)
	c.options.Balance, c.options.Lease, c.names = true, 2*time.Second, []string{"m1", "m2", "m3"}
	for _, name := range c.names {
		c.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process {
			options := c.options
			options.Metadata = name
			p, err := engine.Boot(h, options)
			if err != nil {
				panic(err) // there are no disk faults
			}
			return blocked{service{p, h, c}, func(e *sim.Event) bool { return drops(name, e) }}
		}), sim.HostOptions{})
	}
	return c
}

func TestMemberWithoutTCPLosesItsSlots(t *testing.T) {
	var victim string
	c := newBlockedCluster(func(host string, e *sim.Event) bool {
		return victim != "" && e.Kind == sim.EventStreamData && host == victim
	})
	c.checkGuarantees()
	for _, name := range c.names { // one of them leads raft
		c.expectBalance(t, c.names...)
		victim = name
		c.Run(c.Now() + 40*time.Second)
		other := c.member(c.names[slices.IndexFunc(c.names, func(other string) bool { return other != name })])
		if count := slotCount(other.View(), c.member(name).View().Self); !c.allHeld() || c.member(name).Stats().HasLease || count != 0 {
			t.Errorf("without TCP, %s owns %d slots and has %+v; all keys are held: %t", name, count, c.member(name).Stats(), c.allHeld())
		}
		victim = ""
		c.fault(t, sim.FaultReset, 0, name)
		c.Run(c.Now() + 20*time.Second)
	}
	if c.Failure() != nil {
		t.Error(c.Failure())
	}
}

func TestViewShowsThatUDPIsBlockedAndNoSlotMovesAfterwards(t *testing.T) {
	blocks := false
	c := newBlockedCluster(func(_ string, e *sim.Event) bool { return blocks && e.Kind == sim.EventDatagram })
	c.expectBalance(t, c.names...)
	epoch := c.highestEpoch("m1")
	blocks = true
	c.Run(c.Now() + 30*time.Second)
	if view := fmt.Sprint(c.member("m1").View().Members); !c.allHeld() && !strings.Contains(view, string(engine.Suspected)) {
		t.Errorf("keys have no holder, and the members are %s", view)
	}
	blocks = false
	c.Run(c.Now() + 30*time.Second)
	if !c.allHeld() || c.highestEpoch("m1") != epoch {
		t.Errorf("the epoch went from %d to %d; all keys are held: %t", epoch, c.highestEpoch("m1"), c.allHeld())
	}
}
