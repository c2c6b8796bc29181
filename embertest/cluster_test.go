package embertest_test

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/embertest"
)

func TestExamples(parent *testing.T) {
	examples := map[string]func(){
		"Start": ExampleStart, "Run": ExampleRun, "Sweep": ExampleSweep,
		"Cluster_Addrs": ExampleCluster_Addrs, "Cluster_Dial": ExampleCluster_Dial, "Cluster_Primary": ExampleCluster_Primary,
		"Cluster_Stop": ExampleCluster_Stop, "Cluster_Restart": ExampleCluster_Restart, "Cluster_Failover": ExampleCluster_Failover,
		"Cluster_Migrate": ExampleCluster_Migrate, "Cluster_StartMigration": ExampleCluster_StartMigration,
		"Cluster_FastForward": ExampleCluster_FastForward,
		"Sim_Dialer":          ExampleSim_Dialer, "Sim_LoseReply": ExampleSim_LoseReply, "Sim_Partition": ExampleSim_Partition,
		"Sim_Fault": ExampleSim_Fault, "Sim_Chaos": ExampleSim_Chaos, "Sim_Heal": ExampleSim_Heal,
	}
	source, err := os.ReadFile("example_test.go")
	if err != nil {
		parent.Fatal(err)
	}
	for _, match := range regexp.MustCompile(`(?m)^func Example(\w+)`).FindAllSubmatch(source, -1) {
		parent.Run(string(match[1]), func(subtest *testing.T) {
			t = subtest
			if examples[string(match[1])] == nil {
				t.Fatal("add this example to TestExamples")
			}
			examples[string(match[1])]()
		})
	}
}

// both runs a test with real and with simulated nodes.
func both(t *testing.T, options embertest.Options, test func(*testing.T, *embertest.Cluster)) {
	t.Run("real", func(t *testing.T) { test(t, embertest.Start(t, options)) })
	t.Run("simulated", func(t *testing.T) {
		embertest.Run(t, options, func(t *testing.T, c *embertest.Sim) { test(t, c.Cluster) })
	})
}

// expect sends commands to a node, and checks how the last reply begins.
func expect(t *testing.T, c *embertest.Cluster, addr, prefix string, commands ...string) {
	t.Helper()
	if reply := send(c.Dial, addr, commands...); !strings.HasPrefix(reply, prefix) {
		t.Fatalf("%q: got %s, want %s", commands, reply, prefix)
	}
}

// Each method has its full effect when it returns.
func TestSteering(t *testing.T) {
	options := embertest.Options{Shards: 2, Replicas: 1, Settings: map[string]string{"requirepass": "secret"}}
	both(t, options, func(t *testing.T, c *embertest.Cluster) {
		const auth = "AUTH secret"
		first := c.Primary("key")
		expect(t, c, first, "OK", auth, "SET key value")

		c.Failover("key")
		second := c.Primary("key")
		expect(t, c, first, "MOVED 12539 "+second, auth, "GET key")

		finish := c.StartMigration("key")
		expect(t, c, second, "ASK 12539", auth, "GET key")
		c.Failover("key")
		expect(t, c, first, "ASK 12539", auth, "GET key")
		finish()
		third := c.Primary("key")
		expect(t, c, first, "MOVED 12539 "+third, auth, "GET key")
		expect(t, c, third, "value", auth, "GET key")

		for _, addr := range c.Addrs() {
			c.Stop(addr)
			expect(t, c, addr, "dial tcp", "PING")
		}
		for _, addr := range c.Addrs() {
			c.Restart(addr)
		}
		expect(t, c, c.Primary("key"), "value", auth, "GET key")
	})
}

// A cluster survives the loss of a primary as soon as Start or Restart has returned.
func TestReplicaTakesOverFromAStoppedPrimary(t *testing.T) {
	both(t, embertest.Options{Shards: 3, Replicas: 1}, func(t *testing.T, c *embertest.Cluster) {
		expect(t, c, c.Primary("key"), "OK", "SET key value")
		for range 2 {
			old := c.Primary("key")
			c.Stop(old)
			expect(t, c, c.Primary("key"), "value", "GET key")
			c.Restart(old)
		}
	})
}

func TestStandalone(t *testing.T) {
	options := embertest.Options{Standalone: true, Replicas: 2, Settings: map[string]string{"databases": "32"}}
	both(t, options, func(t *testing.T, c *embertest.Cluster) {
		expect(t, c, c.Primary(""), "OK", "SELECT 20", "MSET a 1 b 2")
		c.Failover("")
		expect(t, c, c.Primary(""), "2", "SELECT 20", "DEL a b")
	})
}

func TestFastForwardDeletesKeysAndSurvivesARestart(t *testing.T) {
	both(t, embertest.Options{}, func(t *testing.T, c *embertest.Cluster) {
		addr := c.Addrs()[0]
		expect(t, c, addr, "OK", `EVAL "for i = 1, 1000 do redis.call('set', '{a}' .. i, 1, 'ex', 60) end return 'OK'" 1 {a}`)
		// The nodes' clocks agree with the application's.
		expect(t, c, addr, "OK", fmt.Sprint("SET later 1 EXAT ", time.Now().Add(time.Hour).Unix()))
		c.FastForward(2 * time.Minute)
		if size := send(c.Dial, addr, "DBSIZE"); size != "1" {
			t.Errorf("%s keys are left, want 1", size)
		}
		c.Restart(addr)
		if ttl, _ := time.ParseDuration(send(c.Dial, addr, "TTL later") + "s"); ttl > 58*time.Minute || ttl < 57*time.Minute {
			t.Errorf("the TTL is %v, want just under 58 minutes", ttl)
		}
	})
}

// fatalRecorder records the message of Fatalf instead of failing the test.
type fatalRecorder struct {
	testing.TB
	message string
}

func (r *fatalRecorder) Fatalf(format string, args ...any) {
	r.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestMistakesAreExplained(t *testing.T) {
	start := func(options embertest.Options) func(testing.TB) {
		return func(t testing.TB) { embertest.Start(t, options) }
	}
	single := func(t testing.TB) *embertest.Cluster { return embertest.Start(t, embertest.Options{}) }
	for want, mistake := range map[string]func(testing.TB){
		"Shards is -1":            start(embertest.Options{Shards: -1}),
		"no-such-setting":         start(embertest.Options{Settings: map[string]string{"no-such-setting": "1"}}),
		"contain cluster-port":    start(embertest.Options{Settings: map[string]string{"cluster-port": "1"}}),
		"has no replica":          func(t testing.TB) { single(t).Failover("key") },
		"only one shard":          func(t testing.TB) { single(t).Migrate("key") },
		"no node has the address": func(t testing.TB) { single(t).Stop("key") },
		"is negative":             func(t testing.TB) { single(t).FastForward(-1) },
	} {
		recorder, done := &fatalRecorder{TB: t}, make(chan struct{})
		go func() {
			defer close(done)
			mistake(recorder)
		}()
		if <-done; !strings.Contains(recorder.message, want) {
			t.Errorf("got the message %q, want %q in it", recorder.message, want)
		}
	}
}

// cleanupRecorder lets a benchmark stop each cluster before it starts the next.
type cleanupRecorder struct {
	testing.TB
	last func()
}

func (r *cleanupRecorder) Cleanup(f func()) { r.last = f }

// BenchmarkStart reports the time until a real cluster is ready.
func BenchmarkStart(b *testing.B) {
	for _, options := range []embertest.Options{{Shards: 1}, {Shards: 3, Replicas: 1}} {
		b.Run(fmt.Sprintf("shards=%d,replicas=%d", options.Shards, options.Replicas), func(b *testing.B) {
			for range b.N {
				cleanups := &cleanupRecorder{TB: b}
				embertest.Start(cleanups, options)
				b.StopTimer()
				cleanups.last()
				b.StartTimer()
			}
		})
	}
}
