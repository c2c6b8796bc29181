package embertest_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/ember-cluster/ember/embertest"
)

// t is the test that runs an example. The examples need one, so TestExamples runs them.
var t *testing.T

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

func ExampleStart() {
	c := embertest.Start(t, embertest.Options{}) // a single node
	client := redis.NewClient(&redis.Options{Addr: c.Addrs()[0]})
	defer client.Close()

	if err := client.Set(t.Context(), "greeting", "hello", 0).Err(); err != nil {
		t.Error(err)
	}
}

func ExampleCluster_Addrs() {
	c := embertest.Start(t, embertest.Options{Shards: 3, Replicas: 1})
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Addrs()})
	defer client.Close()

	if err := client.Set(t.Context(), "greeting", "hello", 0).Err(); err != nil {
		t.Error(err)
	}
}

func ExampleCluster_Dial() {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		client := redis.NewClient(&redis.Options{Addr: c.Addrs()[0], Dialer: c.Dial})
		defer client.Close()

		if err := client.Ping(t.Context()).Err(); err != nil {
			t.Error(err)
		}
	})
}

func ExampleCluster_Primary() {
	c := embertest.Start(t, embertest.Options{Shards: 2})
	client := redis.NewClient(&redis.Options{Addr: c.Primary("key")}) // follows no redirects
	defer client.Close()

	if err := client.Set(t.Context(), "key", "value", 0).Err(); err != nil {
		t.Error(err)
	}
}

func ExampleCluster_Stop() {
	embertest.Run(t, embertest.Options{Shards: 3, Replicas: 1}, func(t *testing.T, c *embertest.Sim) {
		old := c.Primary("key")
		c.Stop(old)
		if c.Primary("key") == old { // waits for the failover
			t.Error("no replica has taken over")
		}
	})
}

func ExampleCluster_Restart() {
	c := embertest.Start(t, embertest.Options{})
	client := connect(t, c.Addrs(), c.Dial)
	client.Set(t.Context(), "key", "value", 0)

	c.Restart(c.Primary("key"))
	if value, err := client.Get(t.Context(), "key").Result(); value != "value" {
		t.Errorf("got %q, %v", value, err)
	}
}

func ExampleCluster_Failover() {
	c := embertest.Start(t, embertest.Options{Replicas: 1})
	client := connect(t, c.Addrs(), c.Dial)
	client.Set(t.Context(), "key", "value", 0)

	c.Failover("key")
	if value, err := client.Get(t.Context(), "key").Result(); value != "value" {
		t.Errorf("got %q, %v", value, err)
	}
}

func ExampleCluster_Migrate() {
	c := embertest.Start(t, embertest.Options{Shards: 2})
	client := redis.NewClient(&redis.Options{Addr: c.Primary("key")})
	defer client.Close()

	c.Migrate("key")
	if err := client.Get(t.Context(), "key").Err(); !redis.HasErrorPrefix(err, "MOVED") {
		t.Errorf("got %v, want MOVED", err)
	}
}

func ExampleCluster_StartMigration() {
	c := embertest.Start(t, embertest.Options{Shards: 2})
	client := redis.NewClient(&redis.Options{Addr: c.Primary("key")})
	defer client.Close()

	finish := c.StartMigration("key")
	if err := client.Get(t.Context(), "key").Err(); !redis.HasErrorPrefix(err, "ASK") {
		t.Errorf("got %v, want ASK", err)
	}
	finish()
}

func ExampleCluster_FastForward() {
	c := embertest.Start(t, embertest.Options{})
	client := connect(t, c.Addrs(), c.Dial)
	client.Set(t.Context(), "session", "data", time.Hour)

	c.FastForward(2 * time.Hour)
	if err := client.Get(t.Context(), "session").Err(); !errors.Is(err, redis.Nil) {
		t.Errorf("got %v, want no session", err)
	}
}

func ExampleRun() {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		client := connect(t, c.Addrs(), c.Dial)
		client.Set(t.Context(), "session", "data", time.Minute)

		<-time.After(2 * time.Minute) // virtual time
		if err := client.Get(t.Context(), "session").Err(); !errors.Is(err, redis.Nil) {
			t.Errorf("got %v, want no session", err)
		}
	})
}

// SADD is idempotent, so every acknowledged member is in the set once, whatever fails.
func ExampleSweep() {
	embertest.Sweep(t, 3, embertest.Options{Shards: 3, Replicas: 1}, func(t *testing.T, c *embertest.Sim) {
		client := connect(t, c.Addrs(), c.Dial)
		c.Chaos(5 * time.Second)
		var added []int
		for i := range 50 {
			if client.SAdd(t.Context(), "set", i).Err() == nil {
				added = append(added, i)
			}
			<-time.After(100 * time.Millisecond)
		}
		c.Heal()
		for _, i := range added {
			if found, err := client.SIsMember(t.Context(), "set", i).Result(); !found {
				t.Errorf("%d is missing: %v", i, err)
			}
		}
	})
}

func ExampleSim_Dialer() {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		web, worker := connect(t, c.Addrs(), c.Dialer("web")), connect(t, c.Addrs(), c.Dialer("worker"))
		c.Partition("worker", time.Hour)
		if web.Ping(t.Context()).Err() != nil || worker.Ping(t.Context()).Err() == nil {
			t.Error("only the worker should be cut off")
		}
	})
}

func ExampleSim_LoseReply() {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		client := connect(t, c.Addrs(), c.Dial)
		c.LoseReply("INCR")
		// go-redis sends the command again, so one call counts twice.
		if n, err := client.Incr(t.Context(), "visits").Result(); n != 2 {
			t.Errorf("got %d, %v", n, err)
		}
	})
}

// With asynchronous replication, a partitioned primary acknowledges a write that is then lost.
func ExampleSim_Partition() {
	embertest.Run(t, embertest.Options{Shards: 3, Replicas: 1, Async: true}, func(t *testing.T, c *embertest.Sim) {
		client := connect(t, c.Addrs(), c.Dial)
		c.Partition(c.Primary("key"), 5*time.Second)
		if err := client.Set(t.Context(), "key", "value", 0).Err(); err != nil {
			t.Fatal(err)
		}
		<-time.After(5 * time.Second)
		c.Heal()
		if err := client.Get(t.Context(), "key").Err(); !errors.Is(err, redis.Nil) {
			t.Errorf("got %v, want a lost write", err)
		}
	})
}

func ExampleSim_Fault() {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		client := connect(t, c.Addrs(), c.Dial)
		c.Fault("pause hosts=" + c.Primary("key") + " for=2s")
		began := time.Now()
		client.Get(t.Context(), "key")
		if took := time.Since(began); took < 2*time.Second {
			t.Errorf("a paused node replied after %v", took)
		}
	})
}

func ExampleSim_Chaos() {
	embertest.Run(t, embertest.Options{Shards: 3, Replicas: 1, Seed: 7}, func(t *testing.T, c *embertest.Sim) {
		client := connect(t, c.Addrs(), c.Dial)
		c.Chaos(5 * time.Second)
		for end := time.Now().Add(5 * time.Second); time.Now().Before(end); <-time.After(100 * time.Millisecond) {
			if err := client.Set(t.Context(), "key", "value", 0).Err(); err != nil {
				t.Log("the application must handle: ", err)
			}
		}
	})
}

func ExampleSim_Heal() {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		client := connect(t, c.Addrs(), c.Dial)
		client.Set(t.Context(), "key", "value", 0)
		c.Fault("crash hosts=" + c.Primary("key"))

		c.Heal()
		if value, err := client.Get(t.Context(), "key").Result(); value != "value" {
			t.Errorf("got %q, %v", value, err)
		}
	})
}
