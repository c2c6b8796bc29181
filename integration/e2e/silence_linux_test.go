//go:build external

package e2e

import (
	"flag"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

var silenceTable = flag.Bool("silence-table", false, "make TestSilentMachine also measure with the libraries' default settings")

// TestSilentMachine takes cluster clients through the loss of a primary's machine. With the
// recommended settings they must all write again, and the healthy shards must give them no error.
// It logs the figures of docs/store/connecting.md.
func TestSilentMachine(t *testing.T) {
	tuned := []string{"go-redis", "redis-py", "ioredis", "iovalkey"}
	t.Run("recommended", func(t *testing.T) {
		if waiting := silenceMachine(t, "recommended", tuned); len(waiting) > 0 {
			t.Errorf("%v have not written again", waiting)
		}
	})
	if *silenceTable {
		all := append(tuned, "valkey-go", "node-redis", "glide")
		t.Run("default", func(t *testing.T) { silenceMachine(t, "default", all) })
	}
}

// silenceMachine runs an application of each library while a primary's machine goes silent. It
// returns the libraries that have not written to its shard again within 35 seconds.
func silenceMachine(t *testing.T, settings string, libraries []string) (waiting []string) {
	c := newCluster(t, 3)
	var applications []*application
	for _, library := range libraries {
		a := &application{library: library, settings: settings, failing: c.keyAt(1, library), healthy: c.keyAt(2, library)}
		for _, n := range c.nodes[:c.primaries] {
			a.addresses = append(a.addresses, addressOf(n.host))
		}
		a.start(t)
		applications = append(applications, a)
	}
	for _, a := range applications {
		await(t, a.library+" writes", func() bool { return len(a.resultsOf(a.failing)) >= 40 })
	}

	primary, replica := c.pair(int(slots.Of([]byte(applications[0].failing))))
	primary.unplug()
	silent := time.Now()
	awaitPromotion(replica)
	t.Logf("the replica has taken over after %.1f s", time.Since(silent).Seconds())
	waits := func(a *application) bool { return a.resumedAfter(silent).IsZero() }
	await(t, "the applications write or time is up", func() bool {
		return !slices.ContainsFunc(applications, waits) || time.Since(silent) > 35*time.Second
	})

	end := time.Now()
	for _, a := range applications {
		if waits(a) {
			t.Logf("%s still waits", a.library)
			waiting = append(waiting, a.library)
		} else {
			t.Logf("%s writes again after %.1f s", a.library, a.resumedAfter(silent).Sub(silent).Seconds())
		}
		a.checkHealthyShard(t, silent, end)
	}
	return waiting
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

// checkHealthyShard checks that the application has got no error from the healthy shard since the
// machine went silent, and that no write up to the end has run twice.
func (a *application) checkHealthyShard(t *testing.T, silent, end time.Time) {
	t.Helper()
	await(t, a.library+" gets later replies", func() bool {
		return slices.ContainsFunc(a.resultsOf(a.healthy), func(r increment) bool { return r.sent.After(end.Add(time.Second)) })
	})
	seen := map[int64]bool{}
	var first, last int64
	for _, result := range a.resultsOf(a.healthy) {
		seen[result.count] = true
		switch {
		case result.sent.Before(silent):
			first = max(first, result.count)
		case result.failure != "":
			t.Errorf("%s: the healthy shard, after %.1f s: %s", a.library, result.sent.Sub(silent).Seconds(), result.failure)
			return
		case result.sent.Before(end):
			last = max(last, result.count)
		}
	}
	for count := first; count <= last; count++ {
		if !seen[count] {
			t.Errorf("%s: no reply of the healthy shard has the count %d", a.library, count)
		}
	}
}
