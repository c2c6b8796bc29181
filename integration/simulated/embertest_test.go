package simulated

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/ember-cluster/ember/embertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/goroutines"
)

func TestMain(m *testing.M) {
	if longtest.Enabled() {
		goroutines.Main(m)
	}
	os.Exit(m.Run())
}

func needOverlay(t *testing.T) {
	t.Helper()
	if !longtest.Enabled() {
		longtest.Skip(t, "it compiles Ember a second time: run it with EMBER_LONG_TESTS=1")
	}
	if err := goroutines.Supported(); err != nil {
		longtest.Skip(t, "%v", err)
	}
}

func TestSimulatedApplicationNeedsNoOptions(t *testing.T) {
	needOverlay(t)
	embertest.Run(t, embertest.Options{Shards: 2, Replicas: 1}, func(t *testing.T, c *embertest.Sim) {
		db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Addrs()})
		var mutex sync.Mutex
		var workers sync.WaitGroup
		for range 4 {
			workers.Go(func() {
				db.Get(t.Context(), "n") // go-redis holds its own mutexes here
				mutex.Lock()
				defer mutex.Unlock()
				db.Incr(t.Context(), "n")
			})
		}
		workers.Wait()
		c.Failover("n")
		c.Migrate("n")
		c.LoseReply("INCR")
		if n, err := db.Incr(t.Context(), "n").Result(); n != 6 {
			t.Errorf("got %d, %v, want 6 after a retry", n, err)
		}
		other, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: c.Addrs()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(other.Close)
		if n, err := other.Do(t.Context(), other.B().Get().Key("n").Build()).AsInt64(); n != 6 {
			t.Errorf("rueidis got %d, %v", n, err)
		}
	})
}

func TestSimulatedApplicationDialsFromOtherMachines(t *testing.T) {
	needOverlay(t)
	embertest.Run(t, embertest.Options{}, func(t *testing.T, c *embertest.Sim) {
		dial, addr := c.Dialer("other"), c.Addrs()[0]
		conn, err := dial(t.Context(), "tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		c.LoseReply("INCR")
		io.WriteString(conn, "PING\r\nINCR n\r\n")
		if replies, err := io.ReadAll(conn); string(replies) != "+PONG\r\n" || !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("got %q and %v, want a reset after PONG", replies, err)
		}
		c.Partition("other", time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.Dial(ctx, "tcp", addr); err != nil {
			t.Error("the partition affects app: ", err)
		}
		if _, err := dial(ctx, "tcp", addr); err == nil {
			t.Error("the partition does not affect its machine")
		}
		c.Stop(addr)
		if _, err := net.Dial("tcp", addr); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dialing a stopped node returned %v", err)
		}
	})
}

// A failure in a cleanup counts, and shrinks to the one fault that causes it.
func TestSimulatedApplicationShrinks(t *testing.T) {
	needOverlay(t)
	if os.Getenv("COUNT_VISITS") != "" {
		embertest.Sweep(t, 30, embertest.Options{Replicas: 2}, countVisits)
		return
	}
	dir := t.TempDir()
	// The second replays.
	for _, want := range []string{"executed, but the reply was lost", "visits were counted as"} {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Dir, child.Env = dir, append(os.Environ(), "COUNT_VISITS=1", "SIM_SEEDS=1..30")
		if output, err := child.CombinedOutput(); err == nil || !strings.Contains(string(output), want) {
			t.Fatalf("want a failure with %q, got %v:\n%s", want, err, output)
		}
	}
	saved, _ := filepath.Glob(filepath.Join(dir, "testdata", t.Name(), "*.sim"))
	if len(saved) != 1 {
		t.Fatalf("the saved runs are %v", saved)
	}
	if text, _ := os.ReadFile(saved[0]); !strings.Contains(string(text), "input app lose-reply") {
		t.Errorf("the saved run does not list its fault:\n%s", text)
	}
}

func countVisits(t *testing.T, c *embertest.Sim) {
	db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Addrs()})
	const visits = 40
	t.Cleanup(func() {
		if counted, _ := db.Get(context.Background(), "visits").Int(); counted > visits {
			t.Errorf("%d visits were counted as %d", visits, counted)
		}
	})
	c.Chaos(4 * time.Second)
	for range visits {
		db.Incr(t.Context(), "visits")
		<-time.After(100 * time.Millisecond)
	}
	c.Heal()
}
