package engine_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

// The tests in this file check that a slot that is slow or fails costs only that slot.

var errDamaged = errors.New("damaged")

// withState returns a running cluster whose members have the State that edit makes of one that
// exports a byte for each slot, and the name of the member that owns all slots.
func withState(t *testing.T, size int, edit func(host string, state *engine.State)) (c *cluster, owner string) {
	t.Helper()
	c = newCluster(1, size)
	c.configure = func(name string, o *engine.Options) {
		o.State = stateless()
		o.State.Export = func(_ context.Context, _ int, w io.Writer) error { _, err := w.Write([]byte{1}); return err }
		edit(name, o.State)
	}
	c.await(t, c.names...)
	c.Run(c.Now() + 5*time.Second)
	return c, c.holderOf("a")
}

func (c *cluster) servedSlots(name string) (count int) {
	for slot := range engine.Slots {
		if release, err := c.member(name).AcquireSlot(slot); err == nil {
			release()
			count++
		}
	}
	return count
}

// fail fails for a run of 20 slots and for two others.
func fail(_ context.Context, slot int) error {
	if slot == 7 || slot == engine.Slots-1 || 9000 <= slot && slot < 9020 {
		return errDamaged
	}
	return nil
}

func TestLeaveMovesAllButTheSlotsThatFail(t *testing.T) {
	for name, breakIt := range map[string]func(*engine.State){
		"Export": func(s *engine.State) {
			s.Export = func(ctx context.Context, slot int, _ io.Writer) error { return fail(ctx, slot) }
		},
		"Import": func(s *engine.State) {
			s.Import = func(ctx context.Context, slot int, _ io.Reader) error { return fail(ctx, slot) }
		},
		"Drop": func(s *engine.State) { s.Drop = fail },
	} {
		c, owner := withState(t, 3, func(_ string, s *engine.State) { breakIt(s) })
		err := c.do(c.member(owner).Leave)
		if left := c.servedSlots(owner); left != 22 || err == nil || !strings.Contains(err.Error(), name+" of slot") {
			t.Errorf("%s: %d slots are left, and Leave gave %v", name, left, err)
		}
	}
}

func TestLeaveAvoidsATargetAtWhichAllSlotsFail(t *testing.T) {
	broken := ""
	c, owner := withState(t, 3, func(host string, s *engine.State) {
		s.Import = func(context.Context, int, io.Reader) error {
			if host == broken {
				return errDamaged
			}
			return nil
		}
	})
	broken = map[bool]string{false: "m1", true: "m2"}[owner == "m1"]
	leaver := c.member(owner)
	if err := c.do(leaver.Leave); err != nil || leaver.Stats().Failures > 10 {
		t.Errorf("Leave gave %v, after %d failures", err, leaver.Stats().Failures)
	}
}

func TestLongPollsHoldUpNoOtherSlot(t *testing.T) {
	c, owner := withState(t, 3, func(string, *engine.State) {})
	leaver, polls := c.member(owner), 0
	for slot := 100; slot < engine.Slots; slot += 2000 {
		if _, err := leaver.AcquireSlot(slot); err != nil {
			t.Fatal(err)
		}
		polls++
	}
	var result error
	leaver.Leave(func(err error) { result = err })
	c.Run(c.Now() + 8*time.Second) // less than one State.Timeout
	if left := leaver.Stats().Slots; left != polls {
		t.Errorf("%d slots are left, of which %d have a request", left, polls)
	}
	if c.Run(c.Now() + 30*time.Second); result == nil || !strings.Contains(result.Error(), "was not released") {
		t.Errorf("Leave gave %v", result)
	}
}

func TestSlotsMoveAlthoughAllRequestsAreSlow(t *testing.T) {
	c, owner := withState(t, 3, func(string, *engine.State) {})
	leaver, result := c.member(owner), errors.New("no outcome")
	leaver.HandOver(c.member(map[bool]string{false: "m1", true: "m2"}[owner == "m1"]).View().Self,
		[]engine.Range{{First: 0, Last: 99}}, func(err error) { result = err })
	for end := c.Now() + time.Minute; result != nil && c.Now() < end; {
		var releases []func()
		for slot := 0; slot < 100; slot += 3 {
			if release, err := leaver.AcquireSlot(slot); err == nil {
				releases = append(releases, release)
			}
		}
		c.Run(c.Now() + 1500*time.Millisecond)
		for _, release := range releases {
			release()
		}
	}
	if result != nil || leaver.Stats().Failures > 0 {
		t.Errorf("HandOver gave %v, with %+v", result, leaver.Stats())
	}
}

// Giving way helps only against a few slow requests. With many, it must not take the place of moving.
func TestSlotsMoveAlthoughThousandsOfRequestsAreSlow(t *testing.T) {
	c, owner := withState(t, 3, func(string, *engine.State) {})
	leaver, result := c.member(owner), errors.New("no outcome")
	leaver.HandOver(c.member(map[bool]string{false: "m1", true: "m2"}[owner == "m1"]).View().Self,
		[]engine.Range{{First: 0, Last: 2999}}, func(err error) { result = err })
	// Each request lasts 3 s, and a third of them end in each second. The 17 moves take under a minute.
	releases := map[int]func(){}
	for second := 0; result != nil && second < 90; second++ {
		for slot := second % 3; slot < 3000; slot += 3 {
			if release := releases[slot]; release != nil {
				release()
			}
			releases[slot], _ = leaver.AcquireSlot(slot) // nil if the slot is moving
		}
		c.Run(c.Now() + time.Second)
	}
	if result != nil {
		t.Errorf("HandOver gave %v", result)
	}
}

func TestThousandsOfLongPollsHoldUpNoOtherSlot(t *testing.T) {
	const polls = 1500
	c, owner := withState(t, 3, func(string, *engine.State) {})
	leaver := c.member(owner)
	for slot := engine.Slots - polls; slot < engine.Slots; slot++ { // these would move first
		if _, err := leaver.AcquireSlot(slot); err != nil {
			t.Fatal(err)
		}
	}
	leaver.Leave(func(error) {})
	if c.Run(c.Now() + 2*time.Minute); leaver.Stats().Slots != polls {
		t.Errorf("%d slots are left, of which %d have a request", leaver.Stats().Slots, polls)
	}
}

func TestSlotsThatFailToStartHoldUpNoOther(t *testing.T) {
	load, calls := fail, 0
	c, _ := withState(t, 3, func(_ string, s *engine.State) {
		s.InMemory = true
		s.StartEmpty = func(ctx context.Context, slot int) error { calls++; return load(ctx, slot) }
	})
	c.Run(c.Now() + time.Minute)
	owner := c.holderOf("a")
	if served := c.servedSlots(owner); served != engine.Slots-22 || calls > engine.Slots+300 {
		t.Errorf("%d slots are served after %d calls", served, calls)
	}
	load = func(context.Context, int) error { return nil }
	if c.Run(c.Now() + 3*time.Second); c.servedSlots(owner) != engine.Slots {
		t.Errorf("%d slots are served once all can load", c.servedSlots(owner))
	}
}

func TestQuickRestartStartsSlotsEmptyOnlyInMemory(t *testing.T) {
	for _, inMemory := range []bool{false, true} {
		loaded := 0
		c, owner := withState(t, 3, func(_ string, s *engine.State) {
			s.InMemory, s.StartEmpty = inMemory, func(context.Context, int) error { loaded++; return nil }
		})
		loaded = 0
		c.fault(t, sim.FaultKill, time.Millisecond, owner)
		c.Run(c.Now() + 100*time.Millisecond)
		c.awaitHolder(t, owner)
		c.Run(c.Now() + time.Second)
		want := map[bool]int{true: engine.Slots}[inMemory]
		if counted := c.member(owner).Stats().SlotsStartedEmpty; loaded != want || counted != uint64(want) {
			t.Errorf("with InMemory %t, StartEmpty was called for %d slots, and %d are counted", inMemory, loaded, counted)
		}
	}
}

// hang blocks until the test ends. It ignores the context of the call.
func hang(t *testing.T) error {
	<-t.Context().Done()
	return nil
}

func TestRaceRequestWaitsOnlyForItsOwnSlotToLoad(t *testing.T) {
	state := stateless()
	state.InMemory, state.Timeout = true, time.Hour
	// In the background, the member would get no further than the slots that hang.
	state.StartEmpty = func(_ context.Context, slot int) error {
		if 10 <= slot && slot < 1000 {
			return hang(t)
		}
		return nil
	}
	m, _ := startWithState(t, state, nil)
	for _, slot := range []int{9, 1000, engine.Slots - 1} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		release, err := m.AcquireSlot(ctx, slot)
		if cancel(); err != nil {
			t.Fatal(err)
		}
		release()
	}
	if _, err := m.AcquireSlot(t.Context(), engine.Slots); err == nil || !strings.Contains(err.Error(), "is not a slot") {
		t.Errorf("a slot that does not exist gave %v", err)
	}
}

func TestFunctionThatHangsHoldsUpNoOtherSlot(t *testing.T) {
	const bad = 20
	hangsAt := func(slot int) error {
		if slot == bad {
			return hang(t)
		}
		return nil
	}
	for name, breakIt := range map[string]func(source, target *engine.State){
		"Export": func(source, _ *engine.State) {
			source.Export = func(_ context.Context, slot int, _ io.Writer) error { return hangsAt(slot) }
		},
		"Drop": func(_, target *engine.State) {
			target.Drop = func(_ context.Context, slot int) error { return hangsAt(slot) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ofSource, ofTarget := stateless(), stateless()
			ofSource.Timeout, ofTarget.Timeout = 2*time.Second, time.Second
			breakIt(ofSource, ofTarget)
			source, target := startWithState(t, ofSource, ofTarget)
			err := source.HandOver(t.Context(), target.View().Self, engine.Range{First: 0, Last: 99})
			if moved := source.Stats().SlotsSent; moved != 99 || err == nil {
				t.Errorf("%d slots have moved, and HandOver gave %v", moved, err)
			}
		})
	}
}

// A smaller move would not make Sync faster, so a slow one must not shrink the moves.
func TestSlowSyncIsCalledOnceForManySlots(t *testing.T) {
	var syncs atomic.Int64
	ofTarget := stateless()
	ofTarget.Sync = func(context.Context) error {
		syncs.Add(1)
		<-time.After(100 * time.Millisecond)
		return nil
	}
	source, target := startWithState(t, stateless(), ofTarget)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := source.HandOver(ctx, target.View().Self, engine.Range{First: 0, Last: 999}); err != nil || syncs.Load() > 100 {
		t.Errorf("%d syncs for 1,000 slots, and HandOver gave %v", syncs.Load(), err)
	}
}
