package app

import (
	"context"
	"crypto/tls"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/embertest"
)

func TestClusterClientWaitsForARestart(t *testing.T) {
	c := embertest.Start(t, embertest.Options{})
	db := connect(c.Addrs(), "")
	defer db.Close()
	writeThroughRestart(t, c, db)
}

func TestStandaloneClientWaitsForARestart(t *testing.T) {
	c := embertest.Start(t, embertest.Options{Standalone: true})
	db := connectStandalone(c.Addrs()[0], "")
	defer db.Close()
	writeThroughRestart(t, c, db)
}

func TestTLSClientRetriesAHandshakeWithAFrozenNode(t *testing.T) {
	// The kernel completes connections to this listener, but nothing answers on them.
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	var options redis.ClusterOptions
	useTLS(&options, &tls.Config{})
	var dials atomic.Int32
	// A cluster client dials for the slots too, so count the attempts of a plain one.
	db := redis.NewClient(&redis.Options{
		Addr: frozen.Addr().String(), DialTimeout: 100 * time.Millisecond, DialerRetries: 1, MaxRetries: 2,
		Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
			dials.Add(1)
			return options.Dialer(ctx, network, addr)
		},
	})
	defer db.Close()
	err = db.Ping(t.Context()).Err()
	if got := dials.Load(); got < 3 {
		t.Errorf("the client gave up after %d of 3 attempts: %v", got, err)
	}
}

// writeThroughRestart sends a write while the only node refuses connections, and then starts that node.
func writeThroughRestart(t *testing.T, c *embertest.Cluster, db redis.Cmdable) {
	if err := db.Set(t.Context(), "visits", 1, 0).Err(); err != nil {
		t.Fatal(err)
	}
	node := c.Addrs()[0]
	c.Stop(node)
	result := make(chan error, 1)
	go func() { result <- db.Set(t.Context(), "visits", 2, 0).Err() }()
	select {
	case <-time.After(time.Second): // longer than the five dials that go-redis makes by itself
	case err := <-result:
		t.Fatalf("the write has ended while the node was down: %v", err)
	}
	c.Restart(node)
	if err := <-result; err != nil {
		t.Errorf("the write has missed the restart: %v", err)
	}
}
