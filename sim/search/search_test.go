package search

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ember-cluster/ember/sim"
)

type fake func(Trial) (Outcome, error)

func (f fake) Run(trial Trial) (Outcome, error) { return f(trial) }

// taking returns a pass after some time, which is virtual in a bubble.
func taking(d time.Duration) Outcome {
	<-time.After(d)
	return OutcomeOf(&sim.Report{Verdict: sim.OK})
}

func searchOf(c Controls, subject fake) Search {
	return Search{Subject: subject, Strategy: Consecutive(&c), Controls: &c}
}

func seedsTo(last uint64) Range { return Range{First: 1, Last: last} }

func TestWhatEndsASearch(t *testing.T) {
	broken := errors.New("broken")
	fail := func(o *Outcome) error { o.Verdict = "violation"; return nil }
	for name, c := range map[string]struct {
		adjust  func(*Search)
		atSeed3 func(*Outcome) error
		trials  int
		err     error
	}{
		"the last seed": {trials: 10},
		"a failure":     {atSeed3: fail, trials: 3},
		"keep going":    {adjust: func(s *Search) { s.Controls.KeepGoing = true }, atSeed3: fail, trials: 10},
		"a final run":   {atSeed3: func(o *Outcome) error { o.Final = true; return nil }, trials: 3},
		"an error":      {atSeed3: func(*Outcome) error { return broken }, trials: 3, err: broken},
		"t.Fatal":       {atSeed3: func(*Outcome) error { runtime.Goexit(); return nil }, trials: 3, err: errExited},
		"the observer":  {adjust: func(s *Search) { s.Observe = func(*Outcome) error { return broken } }, trials: 1, err: broken},
		"the time":      {adjust: func(s *Search) { s.Controls.For = 2 * time.Second }, trials: 2},
		"three jobs":    {adjust: func(s *Search) { s.Controls.For, s.Controls.Jobs = 2*time.Second, 3 }, trials: 6},
		"first seeds":   {adjust: func(s *Search) { s.Controls.For, s.AtLeast = 1, 8 }, trials: 8},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := searchOf(Controls{Seeds: seedsTo(10), Jobs: 1}, func(trial Trial) (outcome Outcome, err error) {
				outcome = taking(time.Second)
				if trial.Seed == 3 && c.atSeed3 != nil {
					err = c.atSeed3(&outcome)
				}
				return outcome, err
			})
			if c.adjust != nil {
				c.adjust(&s)
			}
			if r := s.Run(t.Context()); r.Trials != c.trials || !errors.Is(r.Err, c.err) {
				t.Errorf("%s: %d trials and %v, want %d and %v", name, r.Trials, r.Err, c.trials, c.err)
			}
		})
	}
}

func TestLowestFailureComesFirstEvenIfItEndsLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := searchOf(Controls{Seeds: seedsTo(9), Jobs: 4}, func(trial Trial) (Outcome, error) {
			outcome := taking(time.Minute / time.Duration(trial.Seed))
			outcome.Verdict, outcome.Check = "violation", fmt.Sprint(trial.Seed%2)
			return outcome, nil
		}).Run(t.Context())
		if groups := Groups(r.Failures); len(groups) != 2 || groups[0].Runs[0].Seed != 1 || groups[1].Runs[1].Seed != 4 {
			t.Errorf("got %+v", groups)
		}
	})
}

func TestInterruptedSearchCountsTheRunsInProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		s := searchOf(Controls{Endless: true, Jobs: 2}, func(Trial) (Outcome, error) { return taking(time.Minute), nil })
		if r := s.Run(ctx); r.Runs() != 2 {
			t.Errorf("%d runs, want 2", r.Runs())
		}
	})
}

func TestSearchesShareTheWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, began, ends := StartPool(t.Context(), 2), time.Now(), make(chan time.Duration, 2)
		defer pool.Close()
		for range 2 {
			s := searchOf(Controls{Seeds: seedsTo(3)}, func(Trial) (Outcome, error) { return taking(time.Second), nil })
			pool.Add(s, func(*Result) { ends <- time.Since(began) })
		}
		if first, second := <-ends, <-ends; first != 2*time.Second || second != 3*time.Second {
			t.Errorf("the searches end after %v and %v, want 2s and 3s", first, second)
		}
	})
}

func TestPoolPrefersTheLowestRank(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, began, ends := StartPool(t.Context(), 1), time.Now(), make(chan time.Duration, 2)
		defer pool.Close()
		for range 2 {
			s := searchOf(Controls{Seeds: seedsTo(3)}, func(Trial) (Outcome, error) { return taking(time.Second), nil })
			s.Rank = func(started int) int64 { return int64(started) }
			pool.Add(s, func(*Result) { ends <- time.Since(began) })
		}
		if first, _ := <-ends, <-ends; first < 5*time.Second {
			t.Errorf("a search ends after %v, so the two have not taken turns", first)
		}
	})
}

func TestExplorationDoesNotDependOnTheJobs(t *testing.T) {
	explore := func(jobs int) (mixes [3*horizon + 1]Mix) {
		synctest.Test(t, func(t *testing.T) {
			s := searchOf(Controls{Seeds: seedsTo(3 * horizon), Jobs: jobs}, func(trial Trial) (Outcome, error) {
				mixes[trial.Seed] = trial.Mix
				outcome := taking(1 << (trial.Seed % 20))
				outcome.Marks = map[string]uint64{fmt.Sprint(trial.Mix): trial.Seed}
				return outcome, nil
			})
			s.Strategy = Explore(s.Controls, []Kind{{Name: "crash", Switchable: true}, {Name: "loss", Switchable: true}})
			s.Run(t.Context())
		})
		return mixes
	}
	alone := explore(1)
	varies := slices.ContainsFunc(alone[2*horizon:], func(mix Mix) bool { return mix != nil })
	if together := explore(50); !varies || !reflect.DeepEqual(alone, together) {
		t.Errorf("one job gets the mixes\n%v\nand many get\n%v", alone, together)
	}
}

func TestFreshShardsCannotOverlap(t *testing.T) {
	for range 100 {
		shard := Shard{Index: 3, Count: 7}
		if seed, _ := shard.Seed(moveToFreshSeeds(seedsTo(100), shard), 0); seed%7 != 3 || seed%SeedBlock != 3 {
			t.Fatalf("shard %v starts at %d", shard, seed)
		}
	}
}
