package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// withSideTasks runs a cluster with every kind of side task, calls alter before the final checks,
// and returns the result.
func withSideTasks(t *testing.T, alter func(*facts.History)) *Result {
	t.Helper()
	config := DefaultConfig(5, 3, 6)
	config.Chaos = 10 * time.Second
	workload := Workload{Strings: 4, Counters: 1, Tags: 1, Pause: 20 * time.Millisecond, Crowd: 50}
	for _, family := range []Family{FamilyGet, FamilySet, FamilyMulti, FamilyCrowd} {
		workload.Weights[family] = 10
	}
	plan := sim.Plan{Inputs: workload.Draw(sim.New(sim.Config{Seed: 5}).Random("workload"), 5, config.Chaos)}
	tell := func(at time.Duration, words string) {
		plan.Inputs = append(plan.Inputs, sim.Input{At: at, Host: clientName(6), Args: strings.Fields(words)})
	}
	tell(time.Second, "cache 60 {t0}a {t0}b {t0}c")
	for range 6 {
		tell(time.Second, "listen 8 SUBSCRIBE news")
	}
	tell(time.Second, "listen 8 SSUBSCRIBE shard-news")
	for _, text := range strings.Fields("a b c d e f g h i j k l m n o p") {
		tell(7*time.Second, "PUBLISH news "+text)
		tell(7*time.Second, "SPUBLISH shard-news s"+text)
	}
	tell(5*time.Second, "flush {t0}a")
	tell(5*time.Second, "quit SET s0 last")
	for range 5 {
		tell(8*time.Second, "CLIENT PAUSE 300 WRITE")
		tell(8*time.Second+500*time.Millisecond, "purge 100 reverse {crowd}0")
	}
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	c.chaos()
	c.heal()
	c.settle()
	return judgeAltered(c, alter)
}

// find returns the first side task that fits.
func find[T any](t *testing.T, all []T, fits func(T) bool) T {
	t.Helper()
	at := slices.IndexFunc(all, fits)
	if at < 0 {
		t.Fatalf("no %T fits", all)
	}
	return all[at]
}

func TestSideTasksPassOnACorrectCluster(t *testing.T) {
	r := withSideTasks(t, func(h *facts.History) {
		find(t, h.Caches, func(x *facts.Cache) bool { return slices.ContainsFunc(x.Events, invalidation) })
		find(t, h.Subscriptions, func(l *facts.Subscription) bool { return l.Channel == "news" && len(l.Received) == 16 })
		find(t, h.Subscriptions, func(l *facts.Subscription) bool { return l.Channel == "shard-news" && len(l.Received) == 16 })
		find(t, h.Operations, func(op facts.Operation) bool { return op.Args[0] == "DEL" && strings.HasPrefix(op.Args[1], "{crowd}") })
	})
	expectVerdict(t, r, sim.OK, "")
}

func invalidation(event facts.CacheEvent) bool { return event.Ordinal == 0 }

func TestAMissingInvalidationIsFound(t *testing.T) {
	r := withSideTasks(t, func(h *facts.History) {
		x := find(t, h.Caches, func(x *facts.Cache) bool { return slices.ContainsFunc(x.Events, invalidation) })
		x.Events = slices.DeleteFunc(x.Events, invalidation)
	})
	expectVerdict(t, r, sim.Violation, "sent no invalidation")
}

func TestAWriteDuringAPauseIsFound(t *testing.T) {
	r := withSideTasks(t, func(h *facts.History) {
		for _, a := range h.Singles {
			if at := a.Executed(); at > 0 && a.Args[0] == "CLIENT" {
				for _, op := range h.Operations {
					if last := &op.Attempts[len(op.Attempts)-1]; op.Args[0] == "SET" && last.Connection.To == a.Log.To &&
						last.Executed < at {
						last.Executed = at + time.Millisecond
						return
					}
				}
			}
		}
		t.Fatal("no paused node executed a SET")
	})
	expectVerdict(t, r, sim.Violation, "despite")
}

func TestInvalidSideTasksAreRefused(t *testing.T) {
	for _, words := range []string{
		"CLIENT KILL 1", "CLIENT PAUSE 99999 ALL", "CLUSTER RESET", "PUBLISH news", "cache 5", "cache x s1", "cache 5 s1 s2",
		"listen 5 UNSUBSCRIBE n", "purge 10 sideways s1", "sized 10 SET", "sized 0 SET k v", "sized 99999999999 SET k v",
		"quit", "quit scan s1", "flush",
	} {
		plan := sim.Plan{Inputs: []sim.Input{{Host: clientName(1), Args: strings.Fields(words)}}}
		if _, err := New(DefaultConfig(1, 3, 1), plan); err == nil {
			t.Errorf("%q is accepted", words)
		}
	}
}
