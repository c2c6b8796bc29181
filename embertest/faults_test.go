package embertest_test

import (
	"context"
	"crypto/tls"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/ember-cluster/ember/embertest"
)

var replicated = embertest.Options{Shards: 3, Replicas: 1}

// A cluster survives the loss of a primary as soon as Start or Restart has returned.
func TestReplicaTakesOverFromAStoppedPrimary(t *testing.T) {
	both(t, replicated, func(t *testing.T, c *embertest.Cluster) {
		expect(t, direct(t, c, c.Primary("key"), ""), "OK", "SET", "key", "value")
		for range 2 {
			old := c.Primary("key")
			c.Stop(old)
			expect(t, direct(t, c, c.Primary("key"), ""), "value", "GET", "key")
			c.Restart(old)
		}
	})
}

// addUnderChaos adds members to a set, while faults strike and its slot migrates, and returns how
// many acknowledged members are missing afterwards.
func addUnderChaos(t *testing.T, c *embertest.Sim, add func(member int) error) (missing int) {
	c.Chaos(6 * time.Second)
	var added []int
	for i, end := 0, time.Now().Add(6*time.Second); time.Now().Before(end); i++ {
		if add(i) == nil {
			added = append(added, i)
		}
		switch <-time.After(50 * time.Millisecond); i {
		case 30:
			c.Migrate("set")
		case 60:
			c.Failover("set")
		}
	}
	c.Heal()
	owner := direct(t, c.Cluster, c.Primary("set"), "")
	for _, member := range added {
		found, err := owner.SIsMember(t.Context(), "set", member).Result()
		if err != nil {
			t.Fatal(err)
		}
		if !found {
			missing++
		}
	}
	return missing
}

func TestOnlyAsyncLosesWrites(t *testing.T) {
	missing := map[bool]int{}
	for _, async := range []bool{false, true} {
		options := replicated
		options.Async = async
		embertest.Sweep(t, 12, options, func(t *testing.T, c *embertest.Sim) {
			client := connect(t, c.Addrs(), c.Dial)
			missing[async] += addUnderChaos(t, c, func(member int) error { return client.SAdd(t.Context(), "set", member).Err() })
		})
	}
	if missing[false] > 0 || missing[true] == 0 {
		t.Errorf("%d writes were lost by default, and %d with Async", missing[false], missing[true])
	}
}

// The documented options keep go-redis from holding a mutex during a round trip.
func TestGoRedisIsUsableConcurrently(t *testing.T) {
	embertest.Sweep(t, 5, replicated, func(t *testing.T, c *embertest.Sim) {
		client := connect(t, c.Addrs(), c.Dial)
		c.Chaos(time.Second)
		var workers sync.WaitGroup
		for worker := range 8 {
			workers.Go(func() {
				for range 10 {
					client.Incr(t.Context(), strconv.Itoa(worker))
					<-time.After(100 * time.Millisecond)
				}
			})
		}
		workers.Wait()
	})
}

func TestRueidis(t *testing.T) {
	embertest.Sweep(t, 5, replicated, func(t *testing.T, c *embertest.Sim) {
		client, err := rueidis.NewClient(rueidis.ClientOption{
			InitAddress: c.Addrs(),
			DialCtxFn: func(ctx context.Context, addr string, _ *net.Dialer, _ *tls.Config) (net.Conn, error) {
				return c.Dial(ctx, "tcp", addr)
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		missing := addUnderChaos(t, c, func(member int) error {
			return client.Do(t.Context(), client.B().Sadd().Key("set").Member(strconv.Itoa(member)).Build()).Error()
		})
		if missing > 0 {
			t.Errorf("%d writes were lost", missing)
		}
	})
}
