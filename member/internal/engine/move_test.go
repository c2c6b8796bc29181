package engine_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
)

// started runs the stores and some clients until every key has been written.
func (s *stores) started(t *testing.T) *stores {
	t.Helper()
	s.checkGuarantees()
	s.await(t, s.names...)
	s.addClients(2)
	s.Run(s.Now() + 5*time.Second)
	return s
}

// ends returns the holder of the key "a", and another member.
func (s *stores) ends() (source, target string) {
	if source = s.holderOf("a"); source == "m1" {
		return source, "m2"
	}
	return source, "m1"
}

var slotOfA = []engine.Range{{First: engine.SlotOf("a"), Last: engine.SlotOf("a")}}

func (s *stores) handOverA(source, target string) error {
	return s.do(func(done func(error)) { s.member(source).HandOver(s.member(target).View().Self, slotOfA, done) })
}

// check lets the clients read, and checks their history.
func (s *stores) check(t *testing.T) {
	t.Helper()
	s.settle(t)
	s.Run(s.Now() + 2*time.Second)
	if history.Check(s.World, &s.history, registers, checker.Options{}); s.Failure() != nil {
		t.Error(s.Failure())
	}
}

func TestNewOwnerDoesNotWaitForTheLeaseOfASourceThatHasGivenUp(t *testing.T) {
	s := newStores(1, 3).started(t)
	source, target := s.ends()
	began := s.Now()
	if err := s.handOverA(source, target); err != nil {
		t.Fatal(err)
	}
	if s.awaitHolder(t, target); s.Now()-began > s.options.Lease/4 {
		t.Errorf("the move took %v", s.Now()-began)
	}
	s.check(t)
}

func TestMoveEndsIfTheServiceFails(t *testing.T) {
	for _, broken := range []string{"Export", "Import", "Drop"} {
		var log strings.Builder
		s := newStores(1, 3)
		s.options.Logger = slog.New(slog.NewTextHandler(&log, nil))
		source, target := s.started(t).ends()
		s.fail = func(_, function string) error {
			if function == broken {
				return errors.New("out of ink")
			}
			return nil
		}
		want := broken + " of slot 15495: out of ink"
		if err := s.handOverA(source, target); err == nil || !strings.Contains(err.Error(), want) || s.holderOf("a") != source {
			t.Errorf("HandOver gave %v, and %q holds the key", err, s.holderOf("a"))
		}
		if stats := s.member(source).Stats(); !strings.Contains(log.String(), want) || stats.Failures != 1 {
			t.Errorf("the statistics are %+v, and the log is:\n%s", stats, &log)
		}
		if err := s.do(s.member(source).Leave); err == nil || !strings.Contains(err.Error(), "out of ink") {
			t.Errorf("Leave gave %v", err)
		}
		s.fail = nil
		s.check(t)
	}
}

func TestMoveIsNotCommittedUnlessSyncSucceeds(t *testing.T) {
	syncs, result := map[string]int{}, errDamaged
	c, source := withState(t, 3, func(host string, s *engine.State) {
		s.Sync = func(context.Context) error { syncs[host]++; return result }
	})
	target := map[bool]string{false: "m1", true: "m2"}[source == "m1"]
	handOver := func(done func(error)) { c.member(source).HandOver(c.member(target).View().Self, slotOfA, done) }
	if err := c.do(handOver); err == nil || !strings.Contains(err.Error(), "Sync: damaged") || c.holderOf("a") != source {
		t.Errorf("HandOver gave %v, and %q holds the key", err, c.holderOf("a"))
	}
	result = nil
	c.Run(c.Now() + 3*time.Second)
	clear(syncs)
	c.must(t, handOver)
	if c.Run(c.Now() + time.Second); syncs[source] != 1 || syncs[target] != 1 {
		t.Errorf("a move has made these syncs: %v", syncs)
	}
}

func TestMoveSurvivesASlowLinkThatBreaks(t *testing.T) {
	s := newStores(1, 3).started(t)
	source, target := s.ends()
	s.quiet = true
	s.Run(s.Now() + time.Second)
	value := strings.Repeat("0123456789", 300)
	if err := s.store(source).write("a", value, true); err != nil {
		t.Fatal(err)
	}
	delay := sim.Fault{At: s.Now(), Kind: sim.FaultDelay, Hosts: []string{target}, Amount: int64(50 * time.Millisecond)}
	plan := sim.Plan{Faults: []sim.Fault{delay}}
	for _, after := range []time.Duration{600 * time.Millisecond, 1300 * time.Millisecond} {
		plan.Faults = append(plan.Faults, sim.Fault{At: s.Now() + after, Kind: sim.FaultReset, Hosts: []string{target}})
	}
	if err := errors.Join(s.Load(plan), s.handOverA(source, target)); err != nil {
		t.Fatal(err)
	}
	if got, _ := s.store(target).read("a"); got != value || s.member(source).Stats().BytesSent <= uint64(len(value)) {
		t.Errorf("the target has %d bytes, and the source has sent %d", len(got), s.member(source).Stats().BytesSent)
	}
}

func TestSlotsOfAFailedOwnerWaitOrStartEmpty(t *testing.T) {
	for _, startsEmpty := range []bool{false, true} {
		s := newStores(1, 3)
		s.options.Balance, s.startsEmpty = true, startsEmpty
		owner, _ := s.started(t).ends()
		s.fault(t, sim.FaultCrash, 0, owner)
		s.Run(s.Now() + 15*time.Second)
		if holder := s.holderOf("a"); (holder != "") != startsEmpty || (s.emptied > 0) != startsEmpty {
			t.Errorf("with StartEmpty %t, %q holds the key, and %d keys have started empty", startsEmpty, holder, s.emptied)
		}
		s.Heal()
		s.check(t)
		s.expectBalance(t, s.names...)
	}
}

func TestClaimTakesOnlyFromAFailedOwnerEvenDuringAMove(t *testing.T) {
	s := newStores(1, 3)
	s.startsEmpty = true
	source, target := s.started(t).ends()
	claim := func(done func(error)) { s.member(target).Claim(slotOfA, done) }
	if err := s.do(claim); err == nil || !strings.Contains(err.Error(), "discard the state") {
		t.Errorf("a claim from a live member gave %v", err)
	}
	s.member(source).HandOver(s.member(target).View().Self, slotOfA, func(error) {})
	s.RunUntil(s.Now()+time.Second, func() bool { _, ok := s.member(target).InPhase("imported"); return ok })
	s.fault(t, sim.FaultCrash, 0, source)
	s.Run(s.Now() + 10*time.Second)
	s.must(t, claim)
	s.awaitHolder(t, target)
	if value, _ := s.store(target).read("a"); value != "" || s.emptied != 1 {
		t.Errorf("the key has the value %q, and %d keys have started empty", value, s.emptied)
	}
	s.Heal()
	s.check(t)
}

func TestBalanceAndLeaveMoveEachSlotOnce(t *testing.T) {
	s := newStores(1, 3)
	s.options.Balance = true
	s.started(t).expectBalance(t, s.names...)
	received := func(names ...string) (count uint64) {
		for _, name := range names {
			count += s.member(name).Stats().SlotsReceived
		}
		return count
	}
	before := received(s.names...)
	s.addStore("m4")
	s.expectBalance(t, s.names...)
	if moved := received(s.names...) - before; moved != engine.Slots/4 {
		t.Errorf("a fourth member has made %d slots move", moved)
	}
	before = received("m3", "m4")
	stay := []*engine.Process{s.member("m3"), s.member("m4")}
	left := 0
	for _, name := range []string{"m1", "m2"} {
		s.member(name).Leave(func(err error) {
			if left++; err != nil {
				t.Error(err)
			}
		})
	}
	s.RunUntil(s.Now()+time.Minute, func() bool { return left == 2 })
	if moved := received("m3", "m4") - before; left != 2 || moved != engine.Slots/2 || stay[0].Stats().Slots != stay[1].Stats().Slots {
		t.Errorf("%d members have left, and made %d slots move", left, moved)
	}
	s.names = s.names[2:]
	s.check(t)
}

func TestSlotThatIsNeverReleasedDoesNotHoldUpBalance(t *testing.T) {
	s := newStores(1, 1)
	s.options.Seeds, s.options.Balance = s.options.Seeds[:1], true
	s.await(t, "m1")
	s.awaitHolder(t, "m1")
	if _, err := s.member("m1").Acquire("a"); err != nil {
		t.Fatal(err)
	}
	s.addStore("m2")
	s.Run(s.Now() + 30*time.Second)
	if stats := s.member("m2").Stats(); stats.Slots != engine.Slots/2 || s.holderOf("a") != "m1" {
		t.Errorf("the new member has %d slots, and %q holds the key", stats.Slots, s.holderOf("a"))
	}
}

func TestLargeSlotOnASlowLinkCostsNoLease(t *testing.T) {
	s := newStores(1, 3)
	s.options.Balance, s.startsEmpty = true, true
	s.expectBalance(t, s.names...)
	source, target := s.ends()
	s.member(source).SlowDown(64<<10, s.store(source).soon)
	value := strings.Repeat("x", 8<<20)
	throttle := sim.Fault{At: s.Now(), Kind: sim.FaultThrottle, Hosts: []string{source}, Amount: 512 << 10}
	if err := errors.Join(s.store(source).write("a", value, true), s.Load(sim.Plan{Faults: []sim.Fault{throttle}})); err != nil {
		t.Fatal(err)
	}
	lacksLease := func(name string) bool { return !s.member(name).Stats().HasLease }
	moved, lapsed := errors.New("no outcome"), false
	s.member(source).HandOver(s.member(target).View().Self, slotOfA, func(err error) { moved = err })
	for end := s.Now() + 20*time.Second; moved != nil && s.Now() < end; s.Run(s.Now() + 50*time.Millisecond) {
		lapsed = lapsed || slices.ContainsFunc(s.names, lacksLease)
	}
	if moved != nil || lapsed || s.emptied > 0 {
		t.Errorf("HandOver gave %v, and %d keys have started empty; a lease has ended: %t", moved, s.emptied, lapsed)
	}
}

// Each move has a delay that does not depend on its size, so smaller moves would gain nothing.
func TestMovesDoNotShrinkOnSlowMachines(t *testing.T) {
	s := newStores(1, 3).started(t)
	for _, name := range s.names {
		s.member(name).SlowDown(64<<10, func(task func()) { s.store(name).after(10*time.Millisecond, task) })
	}
	slow := sim.Fault{At: s.Now(), Kind: sim.FaultDiskSlow, Hosts: s.names, Amount: 10}
	if err := s.Load(sim.Plan{Faults: []sim.Fault{slow}}); err != nil {
		t.Fatal(err)
	}
	leaver := s.member(s.holderOf("a"))
	if err := s.do(leaver.Leave); err != nil {
		t.Errorf("Leave has moved %d slots in a minute: %v", leaver.Stats().SlotsSent, err)
	}
}
