package appbugs

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/embertest"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

var buggy = flag.Bool("buggy", false, "test the buggy versions instead of the fixed ones")

var options = embertest.Options{Shards: 3, Replicas: 1}

const chaos = 8 * time.Second

// connect returns a client on the named machine.
func connect(t *testing.T, c *embertest.Sim, host string) *redis.ClusterClient {
	db := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs:                    c.Addrs(),
		Dialer:                   c.Dialer(host),
		MaintNotificationsConfig: &maintnotifications.Config{Mode: "disabled"},
	})
	t.Cleanup(func() { db.Close() })
	if err := db.Ping(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	return db
}

// duringChaos calls work every 20 ms of virtual time, with a rising number.
func duringChaos(work func(i int)) {
	for i, end := 0, time.Now().Add(chaos); time.Now().Before(end); i++ {
		work(i)
		time.Sleep(20 * time.Millisecond) //nolint:forbidigo // virtual time
	}
}

// finalValue heals the cluster and reads a number with a new client.
func finalValue(t *testing.T, c *embertest.Sim, key string) int {
	c.Heal()
	value, err := connect(t, c, "checker").Get(t.Context(), key).Int()
	if err != nil && !errors.Is(err, redis.Nil) {
		t.Fatal(err)
	}
	return value
}

// A check runs one version of the application and returns an error if it has misbehaved.
type check func(t *testing.T, c *embertest.Sim, buggy bool) error

func checkCounter(t *testing.T, c *embertest.Sim, buggy bool) error {
	count := Count
	if buggy {
		count = CountBuggy
	}
	db, visits := connect(t, c, "web"), 0
	c.Chaos(chaos)
	duringChaos(func(i int) {
		visits++
		count(t.Context(), db, fmt.Sprint(i)) // after an error, the visit may or may not count
	})
	if counted := finalValue(t, c, "{visits}"); counted > visits {
		return fmt.Errorf("%d visits were counted as %d", visits, counted)
	}
	return nil
}

func checkLock(t *testing.T, c *embertest.Sim, buggy bool) error {
	deposit := Deposit
	if buggy {
		deposit = DepositBuggy
	}
	clients := []*redis.ClusterClient{connect(t, c, "teller-1"), connect(t, c, "teller-2")}
	c.Chaos(chaos)
	var deposits atomic.Int64
	var tellers sync.WaitGroup
	for teller, db := range clients {
		tellers.Go(func() {
			duringChaos(func(i int) {
				if deposit(t.Context(), db, fmt.Sprint(teller+1, "/", i)) == nil {
					deposits.Add(1)
				}
			})
		})
	}
	tellers.Wait()
	if balance := finalValue(t, c, balanceKey); balance < int(deposits.Load()) {
		return fmt.Errorf("the balance is %d after %d deposits", balance, deposits.Load())
	}
	return nil
}

func checkQueue(t *testing.T, c *embertest.Sim, buggy bool) error {
	work := Work
	if buggy {
		work = WorkBuggy
	}
	db, jobs := connect(t, c, "worker"), make([]any, 300)
	for i := range jobs {
		jobs[i] = fmt.Sprint("job-", i)
	}
	if err := db.RPush(t.Context(), queueKey, jobs...).Err(); err != nil {
		t.Fatal(err)
	}
	done := map[any]bool{}
	process := func(job string) { done[job] = true }
	c.Chaos(chaos)
	duringChaos(func(int) { work(t.Context(), db, process) })
	c.Heal()
	for !errors.Is(work(t.Context(), db, process), redis.Nil) {
	}
	for _, job := range jobs {
		if !done[job] {
			return fmt.Errorf("%s was never processed", job)
		}
	}
	return nil
}

func sweep(t *testing.T, check check) {
	t.Helper()
	embertest.Sweep(t, 6, options, func(t *testing.T, c *embertest.Sim) {
		if err := check(t, c, *buggy); err != nil {
			t.Error(err)
		}
	})
}

func TestCounter(t *testing.T) { sweep(t, checkCounter) }

func TestLock(t *testing.T) { sweep(t, checkLock) }

func TestQueue(t *testing.T) { sweep(t, checkQueue) }

// The checks above are worth something only if they find the bugs.
func TestBugsAreFound(t *testing.T) {
	for name, check := range map[string]check{"counter": checkCounter, "lock": checkLock, "queue": checkQueue} {
		var bug error
		options := options
		for options.Seed = 1; bug == nil && options.Seed <= 100; options.Seed++ {
			embertest.Run(t, options, func(t *testing.T, c *embertest.Sim) { bug = check(t, c, true) })
		}
		if bug == nil {
			t.Fatalf("%s: no seed has found the bug", name)
		}
		t.Logf("%s: seed %d: %v", name, options.Seed-1, bug)
	}
}

// quiet discards go-redis's messages about the faults.
type quiet struct{}

func (quiet) Printf(context.Context, string, ...any) {}

func init() { redis.SetLogger(quiet{}) }
