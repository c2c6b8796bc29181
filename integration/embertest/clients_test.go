package embertest_test

import (
	"context"
	"crypto/tls"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
	"github.com/redis/rueidis"

	"github.com/ember-cluster/ember/embertest"
)

var replicated = embertest.Options{Shards: 3, Replicas: 1}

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
	owner := connect(t, c.Addrs(), c.Dial)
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

// connect returns a go-redis client that works with real and simulated clusters.
func connect(t *testing.T, addrs []string, dial func(context.Context, string, string) (net.Conn, error)) *redis.ClusterClient {
	client := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: addrs, Dialer: dial, MaintNotificationsConfig: &maintnotifications.Config{Mode: "disabled"},
	})
	t.Cleanup(func() { client.Close() })
	if err := client.Ping(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	return client
}

// A client of real nodes needs no options, and follows each change of the cluster.
func TestGoRedisFollowsRealNodes(t *testing.T) {
	c := embertest.Start(t, embertest.Options{Shards: 2, Replicas: 1})
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Addrs()})
	defer client.Close()
	if err := client.Set(t.Context(), "key", "value", 0).Err(); err != nil {
		t.Fatal(err)
	}
	restartPrimary := func(key string) { c.Restart(c.Primary(key)) }
	for i, change := range []func(key string){c.Failover, c.Migrate, restartPrimary} {
		change("key")
		if value, err := client.Get(t.Context(), "key").Result(); value != "value" {
			t.Errorf("after change %d: got %q, %v", i, value, err)
		}
	}
}

// go-redis sends a command again after a lost reply, so one call counts twice.
func TestGoRedisRetriesAfterALostReply(t *testing.T) {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		client := connect(t, c.Addrs(), c.Dial)
		c.LoseReply("INCR")
		if n, err := client.Incr(t.Context(), "visits").Result(); n != 2 {
			t.Errorf("got %d, %v", n, err)
		}
	})
}

func TestStandaloneWithSentinelClient(t *testing.T) {
	t.Parallel()
	c := embertest.Start(t, embertest.Options{Standalone: true, Replicas: 2, Settings: map[string]string{"databases": "32"}})
	db := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: c.Addrs(), DB: 20})
	defer db.Close()
	if err := db.MSet(t.Context(), "a", 1, "b", 2).Err(); err != nil {
		t.Fatal(err)
	}
	c.Failover("")
	if count, err := db.Del(t.Context(), "a", "b").Result(); count != 2 || err != nil {
		t.Errorf("after the failover, DEL returns %d, %v", count, err)
	}
}

// quiet discards go-redis's messages about the faults that the tests cause.
type quiet struct{}

func (quiet) Printf(context.Context, string, ...any) {}

func init() { redis.SetLogger(quiet{}) }
