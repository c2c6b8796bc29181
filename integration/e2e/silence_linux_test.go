//go:build external

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

var silenceTable = flag.Bool("silence-table", false, "make TestSilentMachine also measure with the libraries' default settings")

// TestSilentMachine takes cluster clients through the loss of each primary's machine in turn, because
// libraries treat the node that they have met first differently. With the recommended settings they must
// all write again, and so must those that follow notices. No command for a healthy shard may fail, hang
// or change its order. The test logs the figures of docs/store/connecting.md.
func TestSilentMachine(t *testing.T) {
	for shard := range 3 {
		t.Run(fmt.Sprint("recommended/", shard), func(t *testing.T) {
			silenceMachine(t, shard, 0,
				&application{library: "go-redis", settings: "recommended", mustResume: true},
				&application{library: "redis-py", settings: "recommended", mustResume: true},
				&application{library: "ioredis", settings: "recommended", mustResume: true},
				&application{library: "iovalkey", settings: "recommended", mustResume: true})
		})
		t.Run(fmt.Sprint("notices/", shard), func(t *testing.T) {
			silenceMachine(t, shard, 0,
				&application{library: "node-redis", settings: "default", mustResume: true},
				&application{library: "node-redis", settings: "scripts", mustResume: true},
				&application{library: "go-redis", settings: "notices", mustResume: true},
				&application{library: "go-redis", settings: "default"},
				&application{library: "redis-py", settings: "resp3"})
		})
		if *silenceTable {
			t.Run(fmt.Sprint("default/", shard), func(t *testing.T) {
				var others []*application
				for _, library := range []string{"go-redis", "redis-py", "ioredis", "iovalkey", "valkey-go", "glide"} {
					others = append(others, &application{library: library, settings: "default"})
				}
				silenceMachine(t, shard, patience, others...)
			})
		}
	}
}

// patience is how long an application may take to write again.
const patience = 35 * time.Second

// silenceMachine runs applications while the machine of a shard's primary goes silent. It waits until
// they write to that shard again, but only for optionalWait if they need not.
func silenceMachine(t *testing.T, shard int, optionalWait time.Duration, applications ...*application) {
	c := newCluster(t, 3)
	for _, a := range applications {
		prefix := a.library + "/" + a.settings
		a.failing = c.keyAt(shard, prefix)
		a.healthy = c.keyAt((shard+1)%c.primaries, prefix)
		for _, n := range c.nodes[:c.primaries] {
			a.addresses = append(a.addresses, addressOf(n.host))
		}
		a.start(t)
	}
	for _, a := range applications {
		await(t, a.String()+" writes", func() bool { return len(a.resultsOf(a.failing)) >= 40 })
	}

	primary, replica := c.pair(int(slots.Of([]byte(applications[0].failing))))
	primary.unplug()
	silent := time.Now()
	awaitPromotion(replica)
	t.Logf("the replica has taken over after %.1f s", time.Since(silent).Seconds())
	isAwaited := func(a *application) bool {
		return a.resumedAfter(silent).IsZero() && (a.mustResume || time.Since(silent) < optionalWait)
	}
	await(t, "the applications write or time is up", func() bool {
		return !slices.ContainsFunc(applications, isAwaited) || time.Since(silent) > patience
	})

	end := time.Now()
	for _, a := range applications {
		switch resumed := a.resumedAfter(silent); {
		case !resumed.IsZero():
			t.Logf("%s writes again after %.1f s", a, resumed.Sub(silent).Seconds())
		case a.mustResume:
			t.Errorf("%s has not written again", a)
		default:
			t.Logf("%s still waits after %.0f s", a, end.Sub(silent).Seconds())
		}
		a.checkHealthyShard(t, silent, end)
	}
}

// keyAt returns a key with the given prefix in the slots that an initial primary has.
func (c *cluster) keyAt(primary int, prefix string) string {
	for i := 0; ; i++ {
		if key := prefix + strconv.Itoa(i); int(slots.Of([]byte(key)))*c.primaries/slots.Count == primary {
			return key
		}
	}
}

// unplug makes a node's machine silent. Its address still resolves, as it does behind a router.
func (n *node) unplug() {
	n.t.Helper()
	const dropAll = "table ip silence { chain in { type filter hook input priority 0; policy drop; }; " +
		"chain out { type filter hook output priority 0; policy drop; }; }\n"
	if err := runWithInput(dropAll, "ip", "netns", "exec", hostName(n.host), "nft", "-f", "-"); err != nil {
		n.t.Fatal(err)
	}
	n.signal(syscall.SIGSTOP)
}

// resumedAfter returns when the failing shard first acknowledged a write that was sent after the
// given time, or the zero time.
func (a *application) resumedAfter(silent time.Time) time.Time {
	for _, result := range a.resultsOf(a.failing) {
		if result.failure == "" && result.sent.After(silent) {
			return result.ended
		}
	}
	return time.Time{}
}

// checkHealthyShard checks the commands for the healthy shard, from the machine's silence to the end.
// Each must have succeeded, once and in its order.
func (a *application) checkHealthyShard(t *testing.T, silent, end time.Time) {
	t.Helper()
	await(t, a.String()+" gets later replies", func() bool {
		return slices.ContainsFunc(a.resultsOf(a.healthy), func(r increment) bool { return r.sent.After(end.Add(time.Second)) })
	})
	var results []increment
	await(t, a.String()+" has a reply to each command", func() bool {
		results = slices.Clone(a.resultsOf(a.healthy))
		slices.SortFunc(results, func(x, y increment) int { return cmp.Compare(x.number, y.number) })
		last := slices.IndexFunc(results, func(r increment) bool { return r.sent.After(end) })
		results = results[:last+1]
		return results[last].number == last
	})
	for i := 1; i < len(results); i++ {
		previous, r := results[i-1], results[i]
		// The other libraries use a pool of connections, so only a pipeline has an order.
		isOrdered := a.usesOneConnection() || r.number%4 == 3
		switch {
		case r.sent.Before(silent):
		case r.failure != "":
			t.Errorf("%s: the healthy shard, after %.1f s: %s", a, r.sent.Sub(silent).Seconds(), r.failure)
			return
		case isOrdered && r.count < previous.count:
			t.Errorf("%s: command %d for the healthy shard has overtaken its predecessor", a, r.number)
		}
	}
	// A command that has run twice leaves a count that no reply has.
	byCount := func(x, y increment) int { return cmp.Compare(x.count, y.count) }
	highest := slices.MaxFunc(results, byCount).count
	seen := map[int64]bool{}
	for _, r := range a.resultsOf(a.healthy) {
		seen[r.count] = true
	}
	first := results[slices.IndexFunc(results, func(r increment) bool { return !r.sent.Before(silent) })].count
	for count := max(first, 1); count <= highest; count++ {
		if !seen[count] {
			t.Errorf("%s: no reply of the healthy shard has the count %d", a, count)
		}
	}
}
