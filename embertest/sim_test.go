package embertest_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/embertest"
)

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
		expect(t, c.Cluster, c.Primary("key"), "3", "INCR key")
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
		var seconds, microseconds int64
		fmt.Sscan(send(c.Dial, c.Addrs()[0], "TIME"), &seconds, &microseconds)
		if ahead := time.Until(time.Unix(seconds, 1000*microseconds)); (ahead - years).Abs() > time.Second {
			t.Errorf("the node's clock is %v ahead, want %v", ahead, years)
		}
	})
}

func TestAllowedGoroutinesOutliveTheTest(t *testing.T) {
	var ticks atomic.Int32
	embertest.Run(t, embertest.Options{AllowGoroutines: true}, func(*testing.T, *embertest.Sim) {
		go func() {
			for range time.Tick(time.Second) {
				ticks.Add(1)
			}
		}()
		<-time.After(1500 * time.Millisecond)
	})
	if ticks.Load() != 1 {
		t.Errorf("the goroutine has run %d times, want once", ticks.Load())
	}
}
