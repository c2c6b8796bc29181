package clients

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func init() { redis.SetLogger(discardLogger{}) }

// discardLogger drops go-redis's messages about nodes that tests kill.
type discardLogger struct{}

func (discardLogger) Printf(context.Context, string, ...any) {}

func TestClusterClient(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		p := nodetest.StartWithAllSlots(t, "--loop", loop)
		ctx := t.Context()
		c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{p.Address()}})
		defer c.Close()
		if err := c.Set(ctx, "{t}a", "1", 0).Err(); err != nil {
			t.Fatal(err)
		}
		if n, err := c.Incr(ctx, "{t}a").Result(); n != 2 || err != nil {
			t.Errorf("INCR: %d, %v", n, err)
		}
		if _, err := c.Pipelined(ctx, func(pipe redis.Pipeliner) error {
			for i := range 100 {
				pipe.Set(ctx, fmt.Sprint("key:", i), i, time.Hour)
			}
			return nil
		}); err != nil {
			t.Errorf("a pipeline: %v", err)
		}
		values, err := c.MGet(ctx, "{t}a", "{t}b").Result()
		if err != nil || !slices.Equal(values, []any{"2", nil}) {
			t.Errorf("MGET: %v, %v", values, err)
		}
		if got, err := c.Get(ctx, "key:99").Result(); got != "99" || err != nil {
			t.Errorf("GET: %q, %v", got, err)
		}
	})
}

func TestClientsFollowRedirects(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		nodes := nodetest.StartSteadyCluster(t, 2, "--loop", loop)
		owner := func(key string) int { return int(slots.Of([]byte(key))) * 2 / slots.Count }
		raw := servertest.Dial(t, nodes[1-owner("foo")].Address())
		raw.Expect(fmt.Sprintf("MOVED 12182 %s", nodes[owner("foo")].Address()), "SET", "foo", "bar")

		ctx := t.Context()
		c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{nodes[0].Address()}})
		defer c.Close()
		pipe := c.Pipeline()
		for i := range 200 {
			pipe.Set(ctx, fmt.Sprint("key:", i), i, 0)
		}
		if _, err := pipe.Exec(ctx); err != nil {
			t.Fatal(err)
		}
		for i := range 200 {
			if got, err := c.Get(ctx, fmt.Sprint("key:", i)).Int(); got != i || err != nil {
				t.Fatalf("key %d: %d, %v", i, got, err)
			}
		}
		for i, p := range nodes {
			size := servertest.Dial(t, p.Address()).Call("DBSIZE")
			want := 0
			for k := range 200 {
				if owner(fmt.Sprint("key:", k)) == i {
					want++
				}
			}
			if size != fmt.Sprint(want) {
				t.Errorf("node %d has %s keys, want %d", i, size, want)
			}
		}
	})
}

func TestGoRedisPubSub(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		p := nodetest.StartWithAllSlots(t, "--loop", loop)
		for _, protocol := range []int{2, 3} {
			c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{p.Address()}, Protocol: protocol})
			checkDelivery(t, c)
			c.Close()
		}
	})
}

// checkDelivery publishes to subscribers of a channel, a pattern and a sharded channel.
func checkDelivery(t *testing.T, c *redis.ClusterClient) {
	t.Helper()
	ctx := t.Context()
	all := []*redis.PubSub{c.Subscribe(ctx, "news"), c.PSubscribe(ctx, "n?ws"), c.SSubscribe(ctx, "shard")}
	for _, s := range all {
		defer s.Close()
		if _, err := s.Receive(ctx); err != nil { // the confirmation
			t.Fatal(err)
		}
	}
	for i := range 100 {
		text := fmt.Sprint("message ", i)
		if n, err := c.Publish(ctx, "news", text).Result(); n < 2 || err != nil {
			t.Fatalf("PUBLISH: %d, %v", n, err)
		}
		if n, err := c.SPublish(ctx, "shard", text).Result(); n < 1 || err != nil {
			t.Fatalf("SPUBLISH: %d, %v", n, err)
		}
		for _, s := range all {
			if m, err := s.ReceiveMessage(ctx); err != nil || m.Payload != text {
				t.Fatalf("%v, %v, want %q", m, err, text)
			}
		}
	}
	if err := all[0].Ping(ctx, "alive"); err != nil {
		t.Error(err)
	}
}

// Concurrent clients increment a counter with WATCH, MULTI and EXEC, and no increment is lost.
func TestGoRedisTransactions(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		ctx := t.Context()
		p := nodetest.StartWithAllSlots(t, "--loop", loop)
		c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{p.Address()}})
		defer c.Close()
		const clients, increments = 8, 25
		done := make(chan error)
		for range clients {
			go func() { done <- increment(ctx, c, increments) }()
		}
		for range clients {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		if got, err := c.Get(ctx, "counter").Int(); got != clients*increments || err != nil {
			t.Errorf("%d, %v, want %d", got, err, clients*increments)
		}
		results, err := c.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
			pipe.Set(ctx, "{t}a", "1", 0)
			pipe.Incr(ctx, "{t}a")
			pipe.LPush(ctx, "{t}a", "x") // fails, but does not abort the transaction
			return nil
		})
		if len(results) != 3 || results[2].Err() == nil || err == nil {
			t.Errorf("a transaction with an error: %v, %v", results, err)
		}
	})
}

// increment adds 1 to the counter the given number of times.
func increment(ctx context.Context, c *redis.ClusterClient, times int) error {
	for done := 0; done < times; {
		err := c.Watch(ctx, func(tx *redis.Tx) error {
			value, err := tx.Get(ctx, "counter").Int()
			if err != nil && !errors.Is(err, redis.Nil) {
				return err
			}
			_, err = tx.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
				pipe.Set(ctx, "counter", strconv.Itoa(value+1), 0)
				return nil
			})
			return err
		}, "counter")
		switch {
		case err == nil:
			done++
		case !errors.Is(err, redis.TxFailedErr):
			return err
		}
	}
	return nil
}

// A cluster client authenticates with a user name and is subject to that user's rules.
func TestGoRedisWithACLUser(t *testing.T) {
	t.Parallel()
	p := nodetest.StartWithAllSlots(t)
	admin := redis.NewClient(&redis.Options{Addr: p.Address()})
	defer admin.Close()
	ctx := t.Context()
	if err := admin.ACLSetUser(ctx, "app", "on", ">secret", "~app:*", "&app:*", "+@all", "-@dangerous").Err(); err != nil {
		t.Fatal(err)
	}
	if got, err := admin.ACLDryRun(ctx, "app", "get", "other").Result(); err != nil ||
		!strings.Contains(got, "no permissions to access the 'other' key") {
		t.Errorf("%q, %v", got, err)
	}
	for _, protocol := range []int{2, 3} {
		c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{p.Address()}, Username: "app", Password: "secret",
			Protocol: protocol})
		defer c.Close()
		if err := c.Set(ctx, "app:1", "x", 0).Err(); err != nil {
			t.Error(err)
		}
		for name, err := range map[string]error{ // the cases are independent
			"another key":     c.Set(ctx, "other", "x", 0).Err(),
			"another channel": c.Publish(ctx, "other", "x").Err(),
			"a command":       c.FlushAll(ctx).Err(),
		} {
			if err == nil || !strings.HasPrefix(err.Error(), "NOPERM ") {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	wrong := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{p.Address()}, Username: "app", Password: "wrong"})
	defer wrong.Close()
	if err := wrong.Get(ctx, "app:1").Err(); err == nil {
		t.Error("a wrong password was accepted")
	}
	if log, err := admin.ACLLog(ctx, 100).Result(); len(log) == 0 || err != nil {
		t.Errorf("ACL LOG is empty: %v", err)
	}
}

// go-redis reaches a node at the address that the cluster announces, also if that is an IPv6 one.
func TestGoRedisUsesAnnouncedAddresses(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"127.0.0.2", "::1"} {
		t.Run(host, func(t *testing.T) {
			probe, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
			if err != nil {
				longtest.Skip(t, "this host lacks the address: %v", err)
			}
			probe.Close()
			p := nodetest.StartWithAllSlots(t, "--bind", host, "127.0.0.1", "--cluster-announce-ip", host)
			c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{p.Address()}})
			defer c.Close()
			node, err := c.MasterForKey(t.Context(), "foo")
			if err != nil {
				t.Fatal(err)
			}
			info, err := node.ClientInfo(t.Context()).Result()
			if want := net.JoinHostPort(host, strconv.Itoa(p.Port)); err != nil || info.LAddr != want {
				t.Errorf("go-redis has the connection %+v, %v; want one to %s", info, err, want)
			}
		})
	}
}
