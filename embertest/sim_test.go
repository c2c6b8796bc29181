package embertest_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/ember-cluster/ember/embertest"
	"github.com/ember-cluster/ember/internal/longtest"
)

var replicated = embertest.Options{Shards: 3, Replicas: 1}

// LoseReply skips redirects, errors and pub/sub traffic, and drops exactly one reply.
func TestLoseReplyHitsOnlyAnExecutedCommand(t *testing.T) {
	embertest.Run(t, embertest.Options{Shards: 2}, func(t *testing.T, c *embertest.Sim) {
		conn, err := c.Dial(t.Context(), "tcp", c.Primary("key"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		c.LoseReply("incr")
		io.WriteString(conn, "INCR b\r\nSUBSCRIBE x y\r\nUNSUBSCRIBE\r\nMULTI\r\nINCR key\r\nEXEC\r\nECHO last\r\nINCR key\r\nPING\r\n")
		replies, err := io.ReadAll(conn)
		if want := "$4\r\nlast\r\n"; err == nil || len(replies) < len(want) || string(replies[len(replies)-len(want):]) != want {
			t.Errorf("got %q and %v, want a reset after the reply to ECHO", replies, err)
		}
		expect(t, direct(t, c.Cluster, c.Primary("key"), ""), "3", "INCR", "key")
	})
}

func TestConnectionsBehaveLikeSockets(t *testing.T) {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		conn, err := c.Dial(t.Context(), "tcp", c.Addrs()[0])
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		conn.SetDeadline(began.Add(time.Second))
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != time.Second {
			t.Errorf("a read ended after %v with %v, want a timeout after a second", time.Since(began), err)
		}
		conn.SetDeadline(time.Time{})
		io.WriteString(conn, "QUIT\r\n")
		if reply, err := io.ReadAll(conn); string(reply) != "+OK\r\n" || err != nil {
			t.Errorf("got %q, %v", reply, err)
		}
		conn.Close()
		if _, err := conn.Write([]byte("x")); !errors.Is(err, net.ErrClosed) {
			t.Errorf("a write after Close returned %v", err)
		}

		c.Partition("app", time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.Dial(ctx, "tcp", c.Addrs()[0]); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("dialing across a partition returned %v", err)
		}
	})
}

func TestHealKeepsTheClockForward(t *testing.T) {
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		const years = 20 * 365 * 24 * time.Hour
		c.FastForward(years)
		c.Heal()
		if ahead := time.Until(direct(t, c.Cluster, c.Addrs()[0], "").Time(t.Context()).Val()); (ahead - years).Abs() > time.Second {
			t.Errorf("the node's clock is %v ahead, want %v", ahead, years)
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
		embertest.Sweep(t, longtest.Pick(1, 12), options, func(t *testing.T, c *embertest.Sim) {
			client := connect(t, c.Addrs(), c.Dial)
			missing[async] += addUnderChaos(t, c, func(member int) error { return client.SAdd(t.Context(), "set", member).Err() })
		})
	}
	if missing[false] > 0 || longtest.Enabled() && missing[true] == 0 {
		t.Errorf("%d writes were lost by default, and %d with Async", missing[false], missing[true])
	}
}

// The documented options keep go-redis from holding a mutex during a round trip.
func TestGoRedisIsUsableConcurrently(t *testing.T) {
	embertest.Sweep(t, longtest.Pick(1, 5), replicated, func(t *testing.T, c *embertest.Sim) {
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
	embertest.Sweep(t, longtest.Pick(1, 5), replicated, func(t *testing.T, c *embertest.Sim) {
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

// quiet discards go-redis's messages about the faults that the tests cause.
type quiet struct{}

func (quiet) Printf(context.Context, string, ...any) {}

func init() { redis.SetLogger(quiet{}) }
