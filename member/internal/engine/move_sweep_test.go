package engine_test

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
)

var moveSeeds = flag.Int("move-seeds", 0, "the number of seeds of TestMovesAreLinearizableUnderFaults")

var registers = checker.Model[string, operation, string]{
	Step: func(value string, o operation) (string, string) {
		if o.writes {
			return o.value, ""
		}
		return value, value
	},
	Key:   func(o operation) string { return o.key },
	Reads: func(o operation) bool { return !o.writes },
}

func (s *stores) store(name string) *store {
	st, _ := s.Host(name).Process().(*store)
	return st
}

// handOverKey makes the holder of a random key hand its slot and some neighbours to a random member.
func (s *stores) handOverKey(source *random.Stream) {
	key := storeKeys[source.IntN(len(storeKeys))]
	if holder := s.holderOf(key); holder != "" {
		slot := engine.SlotOf(key)
		args := []string{"give", strconv.Itoa(slot - source.IntN(len(s.names))), strconv.Itoa(slot)}
		_ = s.Load(sim.Plan{Inputs: []sim.Input{{At: s.Now(), Host: holder, Args: args}}}) // it is valid
	}
}

// strike waits for a phase of a move, and applies a fault to one of its ends. It returns what it has
// done, or "" if the phase has not come.
func (s *stores) strike(t *testing.T, source *random.Stream) string {
	phase := engine.MovePhases[source.IntN(len(engine.MovePhases))]
	var victim string
	var other engine.ID
	found := s.RunUntil(s.Now()+200*time.Millisecond, func() bool {
		return slices.ContainsFunc(s.names, func(name string) (ok bool) {
			if victim = name; s.member(name) != nil {
				other, ok = s.member(name).InPhase(phase)
			}
			return ok
		})
	})
	if !found {
		return ""
	}
	end := "there"
	members := s.member(victim).View().Members
	if i := slices.IndexFunc(members, func(m engine.Info) bool { return m.ID == other }); i >= 0 && source.IntN(2) == 0 {
		victim, end = members[i].Metadata, "at the other end"
	}
	kinds := []sim.FaultKind{sim.FaultCrash, sim.FaultCrash, sim.FaultKill, sim.FaultPause, sim.FaultPartition, sim.FaultReset}
	kind := kinds[source.IntN(len(kinds))]
	s.fault(t, kind, []time.Duration{time.Millisecond, 300 * time.Millisecond, 3 * time.Second}[source.IntN(3)], victim)
	if !kind.Down() {
		return "another fault"
	}
	return fmt.Sprintf("%s: a crash %s", phase, end)
}

// sweepMoves runs one seed: moves of single keys, Balance and Leave, under random faults and faults
// that are aimed at the phases of a move. Then all members lose power.
func sweepMoves(t *testing.T, seed uint64, reached map[string]int, plant func(*stores)) *stores {
	source := random.Derive(seed, "moves")
	s := newStores(seed, 3+source.IntN(2))
	s.options.Balance = source.IntN(3) == 0
	s.startsEmpty = s.options.Balance && source.IntN(2) == 0
	s.syncsOnce = seed%2 == 1
	plant(s)
	s.checkGuarantees()
	s.await(t, s.names...)
	s.addClients(3)
	s.Run(s.Now() + time.Second)

	from, until := s.Now(), s.Now()+10*time.Second
	anyHost := func() []string { return []string{s.names[source.IntN(len(s.names))]} }
	var plan sim.Plan
	if source.IntN(2) == 0 {
		plan.Faults = sweepFaults(false).Draw(source.Uint64(), sim.FaultTargets{Hosts: s.names, From: from, Until: until})
	}
	plan.Faults = append(plan.Faults, sim.Fault{
		At: from, For: 100 * time.Millisecond, Kind: sim.FaultCrash, Hosts: anyHost(), Point: "store", Amount: int64(1 + source.IntN(60)),
	})
	if source.IntN(3) == 0 {
		at := from + time.Duration(source.IntN(8000))*time.Millisecond
		plan.Inputs = []sim.Input{{At: at, Host: anyHost()[0], Args: []string{"leave", "0", "0"}}}
	}
	if err := s.Load(plan); err != nil {
		t.Fatal(err)
	}
	for strikeAt := from; s.Now() < until && !s.Ended(); s.Run(s.Now() + 100*time.Millisecond) {
		if s.handOverKey(source); s.Now() < strikeAt {
			continue
		}
		if what := s.strike(t, source); what != "" {
			reached[what]++
			strikeAt = s.Now() + source.Exponential(3*time.Second)
		}
	}
	s.Heal()
	s.settle(t)
	s.fault(t, sim.FaultCrash, time.Millisecond, s.names...)
	s.settle(t)
	s.Run(s.Now() + 1500*time.Millisecond) // the clients read the keys
	history.Check(s.World, &s.history, registers, checker.Options{PorcupineFirst: true})
	return s
}

// settle waits until every key has a holder, no slot moves, and no other member has a key's file.
func (s *stores) settle(t *testing.T) {
	t.Helper()
	s.quiet = true
	unsettled := func(name string) bool {
		st := s.store(name)
		return st == nil || st.View() == nil || st.Moving() || slices.ContainsFunc(storeKeys, func(key string) bool {
			value, _ := st.read(key)
			holder := s.holderOf(key)
			return holder == "" || holder != name && value != ""
		})
	}
	for end := s.Now() + 2*time.Minute; !s.Ended() && slices.ContainsFunc(s.names, unsettled); s.Run(s.Now() + 200*time.Millisecond) {
		if s.Now() > end {
			t.Fatalf("seed %d: %s does not settle", s.Report("").Seed, s.names[slices.IndexFunc(s.names, unsettled)])
		}
	}
	s.quiet = false
}

func TestMovesAreLinearizableUnderFaults(t *testing.T) {
	seeds, reached := max(*moveSeeds, longtest.Pick(8, 60)), map[string]int{}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			s := sweepMoves(t, uint64(seed), reached, func(*stores) {})
			if failure := s.Failure(); failure != nil {
				t.Errorf("%+v", failure)
			}
			reached["seeds"]++
			reached["asked"] += s.asked
			reached["answered"] += s.answered
			reached["emptied"] += s.emptied
			reached["handovers"] += s.succeeded["give"]
			reached["leaves"] += s.succeeded["leave"]
		})
	}
	t.Log(reached)
	if reached["seeds"] < seeds { // -run has selected a seed
		return
	}
	if 4*reached["answered"] < 3*reached["asked"] || reached["handovers"] < 10*seeds {
		t.Errorf("too little has succeeded: %v", reached)
	}
	for _, phase := range engine.MovePhases {
		if seeds >= 60 && reached[phase+": a crash there"] == 0 {
			t.Errorf("no member has crashed in the phase %s", phase)
		}
	}
}

func TestSweepFindsPlantedBugsOfMoves(t *testing.T) {
	bugs := map[string]func(*stores){
		"Import does not sync": func(s *stores) { s.skipsSync = true },
		"Sync is omitted":      func(s *stores) { s.syncsOnce, s.omitsSync = true, true },
	}
	for name, plant := range engine.PlantedMoveBugs {
		bugs[name] = func(s *stores) { s.plant = plant }
	}
	for name, plant := range bugs {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(20) {
				if failure := sweepMoves(t, seed, map[string]int{}, plant).Failure(); failure != nil {
					t.Logf("seed %d: %.300s", seed, fmt.Sprint(failure))
					return
				}
			}
			t.Error("no seed has found the bug")
		})
	}
}
