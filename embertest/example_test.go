package embertest_test

import (
	"context"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/embertest"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// t is the test that runs an example. The examples need one, so TestExamples runs them.
var t *testing.T

// send stands for your Redis client. It sends commands on a new connection, and returns the last
// reply or an error as text.
func send(dial func(context.Context, string, string) (net.Conn, error), addr string, commands ...string) (reply string) {
	const timeout = 20 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := dial(ctx, "tcp", addr)
	if err != nil {
		return err.Error()
	}
	client := respclient.Client{Conn: conn, Timeout: timeout}
	defer client.Close()
	for _, command := range commands {
		if err := client.Send([]byte(command + "\r\n")); err != nil {
			return err.Error()
		}
		value, err := client.Next()
		if err != nil {
			return err.Error()
		}
		reply = servertest.FormatReply(value)
	}
	return reply
}

// In all examples, send stands for your Redis client. With go-redis, you would write:
//
//	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Addrs()})
func ExampleStart() {
	c := embertest.Start(t, embertest.Options{}) // a single node
	if reply := send(c.Dial, c.Addrs()[0], "SET greeting hello"); reply != "OK" {
		t.Error(reply)
	}
}

// Real nodes listen on loopback ports, so any dialer reaches them.
func ExampleCluster_Addrs() {
	c := embertest.Start(t, embertest.Options{Shards: 3, Replicas: 1})
	for _, addr := range c.Addrs() {
		if reply := send(new(net.Dialer).DialContext, addr, "PING"); reply != "PONG" {
			t.Error(reply)
		}
	}
}

// Give Dial to your client, as in go-redis's option Dialer.
func ExampleCluster_Dial() {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		if reply := send(c.Dial, c.Addrs()[0], "PING"); reply != "PONG" {
			t.Error(reply)
		}
	})
}

func ExampleCluster_Primary() {
	c := embertest.Start(t, embertest.Options{Shards: 2})
	if reply := send(c.Dial, c.Primary("key"), "SET key value"); reply != "OK" { // no redirect
		t.Error(reply)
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
	addr := c.Primary("key")
	send(c.Dial, addr, "SET key value")

	c.Restart(addr)
	if reply := send(c.Dial, addr, "GET key"); reply != "value" {
		t.Error(reply)
	}
}

func ExampleCluster_Failover() {
	c := embertest.Start(t, embertest.Options{Replicas: 1})
	old := c.Primary("key")

	c.Failover("key")
	if reply := send(c.Dial, old, "GET key"); !strings.HasPrefix(reply, "MOVED") {
		t.Error(reply)
	}
}

func ExampleCluster_Migrate() {
	c := embertest.Start(t, embertest.Options{Shards: 2})
	source := c.Primary("key")

	c.Migrate("key")
	if reply := send(c.Dial, source, "GET key"); !strings.HasPrefix(reply, "MOVED") {
		t.Error(reply)
	}
}

func ExampleCluster_StartMigration() {
	c := embertest.Start(t, embertest.Options{Shards: 2})
	source := c.Primary("key")

	finish := c.StartMigration("key")
	if reply := send(c.Dial, source, "GET key"); !strings.HasPrefix(reply, "ASK") {
		t.Error(reply)
	}
	finish()
}

func ExampleCluster_FastForward() {
	c := embertest.Start(t, embertest.Options{})
	send(c.Dial, c.Primary("session"), "SET session data EX 3600")

	c.FastForward(2 * time.Hour)
	if reply := send(c.Dial, c.Primary("session"), "EXISTS session"); reply != "0" {
		t.Error("the session has not expired")
	}
}

func ExampleRun() {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		send(c.Dial, c.Primary("session"), "SET session data EX 60")

		<-time.After(2 * time.Minute) // virtual time
		if reply := send(c.Dial, c.Primary("session"), "EXISTS session"); reply != "0" {
			t.Error("the session has not expired")
		}
	})
}

// Every acknowledged member is in the set, whatever fails.
func ExampleSweep() {
	embertest.Sweep(t, 3, embertest.Options{Shards: 3, Replicas: 1}, func(t *testing.T, c *embertest.Sim) {
		c.Chaos(5 * time.Second)
		var added []string
		for i := range 50 {
			if member := strconv.Itoa(i); send(c.Dial, c.Primary("set"), "SADD set "+member) == "1" {
				added = append(added, member)
			}
			<-time.After(100 * time.Millisecond)
		}
		c.Heal()
		for _, member := range added {
			if reply := send(c.Dial, c.Primary("set"), "SISMEMBER set "+member); reply != "1" {
				t.Errorf("%s is missing: %s", member, reply)
			}
		}
	})
}

func ExampleSim_Dialer() {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		web, worker, addr := c.Dialer("web"), c.Dialer("worker"), c.Addrs()[0]
		c.Partition("worker", time.Hour)
		if send(web, addr, "PING") != "PONG" || send(worker, addr, "PING") == "PONG" {
			t.Error("only the worker should be cut off")
		}
	})
}

// A client that retries after an error, as go-redis does, counts one visit twice.
func ExampleSim_LoseReply() {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		addr := c.Primary("visits")
		c.LoseReply("INCR")
		if reply := send(c.Dial, addr, "INCR visits"); reply == "1" {
			t.Error("the reply has arrived")
		}
		if retried := send(c.Dial, addr, "INCR visits"); retried != "2" {
			t.Error(retried)
		}
	})
}

// With asynchronous replication, a partitioned primary acknowledges a write that is then lost.
func ExampleSim_Partition() {
	embertest.Run(t, embertest.Options{Shards: 3, Replicas: 1, Async: true}, func(t *testing.T, c *embertest.Sim) {
		old := c.Primary("key")
		c.Partition(old, 5*time.Second)
		if reply := send(c.Dial, old, "SET key value"); reply != "OK" {
			t.Fatal(reply)
		}
		<-time.After(5 * time.Second)
		c.Heal()
		if reply := send(c.Dial, c.Primary("key"), "EXISTS key"); reply != "0" {
			t.Error("the write has survived")
		}
	})
}

func ExampleSim_Fault() {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		addr := c.Primary("key")
		c.Fault("pause hosts=" + addr + " for=2s")
		began := time.Now()
		send(c.Dial, addr, "GET key")
		if took := time.Since(began); took < 2*time.Second {
			t.Errorf("a paused node replied after %v", took)
		}
	})
}

func ExampleSim_Chaos() {
	embertest.Run(t, embertest.Options{Shards: 3, Replicas: 1, Seed: 7}, func(t *testing.T, c *embertest.Sim) {
		addr := c.Primary("key")
		c.Chaos(5 * time.Second)
		for end := time.Now().Add(5 * time.Second); time.Now().Before(end); <-time.After(100 * time.Millisecond) {
			if reply := send(c.Dial, addr, "SET key value"); reply != "OK" {
				t.Log("the application must handle: ", reply)
			}
		}
	})
}

func ExampleSim_Heal() {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		addr := c.Primary("key")
		send(c.Dial, addr, "SET key value")
		c.Fault("crash hosts=" + addr)

		c.Heal()
		if reply := send(c.Dial, addr, "GET key"); reply != "value" {
			t.Error(reply)
		}
	})
}
