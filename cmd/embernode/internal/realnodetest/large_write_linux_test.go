//go:build !race

package realnodetest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// peakResident returns the peak resident memory of the process in bytes.
func peakResident(p *nodetest.Process) int { return memoryStatus(p, "VmHWM") }

// memoryStatus returns a memory figure of the process's status file in bytes.
func memoryStatus(p *nodetest.Process, field string) int {
	p.T.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Command.Process.Pid))
	if err != nil {
		p.T.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), field+":")
	var kilobytes int
	if _, err := fmt.Sscan(rest, &kilobytes); err != nil {
		p.T.Fatal(err)
	}
	return kilobytes << 10
}

// payloadOf returns the DUMP payload of the value that a mutation of the empty key creates.
func payloadOf(m keyspace.Mutation) string {
	space := keyspace.New(1)
	space.Apply(m)
	value, _ := space.Peek(m.Slot, m.Key)
	return string(new(rdb.Encoder).AppendPayload(nil, value))
}

// A large write replicates, migrates both ways and loads after a restart, without a failover and
// in at most three times its size. Only the large size bounds the memory, because the small one is
// lost in a node's other allocations. The race detector's own memory would count, so it is left
// out.
func TestLargeWrites(t *testing.T) {
	const slot = "3300"
	megabytes := longtest.Pick(2, 64)
	key := fmt.Sprint("{b}", megabytes-1)
	megabyte := strings.Repeat("v", 1<<20)
	random := make([]byte, megabytes<<20) // so that a payload is not compressed
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	value := string(random)
	send := func(reply string, command ...string) func(*servertest.Client) {
		return func(c *servertest.Client) { c.Expect(reply, command...) }
	}
	restore := func(m keyspace.Mutation) func(*servertest.Client) {
		return func(c *servertest.Client) { c.Expect("OK", "RESTORE", key, "0", payloadOf(m)) }
	}
	for _, write := range []struct {
		name string
		// measure is the command that returns length once the key has arrived.
		measure string
		length  int
		do      func(c *servertest.Client)
	}{
		{"value", "STRLEN", len(value), send("OK", "SET", key, value)},
		{"append", "STRLEN", len(value), send(fmt.Sprint(len(value)), "APPEND", key, value)},
		{"setrange", "STRLEN", len(value), send(fmt.Sprint(len(value)), "SETRANGE", key, "0", value)},
		{"hash", "HLEN", 1, send("1", "HSET", key, "field", value)},
		{"list", "LLEN", 1, send("1", "RPUSH", key, value)},
		{"set", "SCARD", 1, send("1", "SADD", key, value)},
		{"sorted set", "ZCARD", 1, send("1", "ZADD", key, "1", value)},
		{"stream", "XLEN", 1, send("1-1", "XADD", key, "1-1", "field", value)},
		{"restored string", "STRLEN", len(value), restore(keyspace.Mutation{Kind: keyspace.Set, Value: random})},
		{"restored list", "LLEN", 1, restore(keyspace.Mutation{Kind: keyspace.Insert, Value: keyspace.AppendElement(nil, random)})},
		{"hash in a transaction", "HLEN", 1, func(c *servertest.Client) {
			c.Expect("OK", "MULTI")
			c.Expect("QUEUED", "HSET", key, "field", value)
			c.Call("EXEC")
		}},
		{"transaction", "STRLEN", 1 << 20, func(c *servertest.Client) {
			c.Expect("OK", "MULTI")
			for i := range megabytes {
				c.Expect("QUEUED", "SET", fmt.Sprint("{b}", i), megabyte)
			}
			if got := c.Call("EXEC"); strings.Count(got, "OK") != megabytes {
				c.T.Fatalf("EXEC: %s", got)
			}
		}},
		{"script", "STRLEN", 1 << 20, func(c *servertest.Client) {
			c.Expect("1", "EVAL", "for i = 0, ARGV[2] - 1 do redis.call('set', KEYS[1] .. i, ARGV[1]) end return 1", "1", "{b}", megabyte, fmt.Sprint(megabytes))
		}},
	} {
		t.Run(write.name, func(t *testing.T) {
			if !longtest.Enabled() {
				t.Parallel() // large writes would slow each other into a failover
			}
			s := startReplicatedShard(t)
			t.Cleanup(func() {
				if t.Failed() { // the logs show whether a failover closed the connection
					t.Logf("the primary's log:\n%s\nthe replica's log:\n%s", s.primary.Log, s.replica.Log)
				}
			})
			idle := peakResident(s.primary)
			has := func(what string, nodes ...*nodetest.Process) {
				t.Helper()
				for _, p := range nodes {
					c := servertest.Dial(t, p.Address())
					c.Expect("OK", "READONLY")
					servertest.Await(t, what, func() bool { return c.Call(write.measure, key) == fmt.Sprint(write.length) })
					peak := peakResident(p) - idle
					t.Logf("%s: %d MB", what, peak>>20)
					if longtest.Enabled() && peak > 3*megabytes<<20 {
						t.Errorf("%s: the node at port %d used more than three times %d MB", what, p.Port, megabytes)
					}
				}
			}
			primary, other := servertest.Dial(t, s.primary.Address()), servertest.Dial(t, s.other.Address())
			write.do(primary)
			has("replication", s.primary, s.replica)
			s.expectUnchanged()

			s.replica.Kill()
			s.replica = nodetest.Start(t, s.replica.Dir, "--port", fmt.Sprint(s.replica.Port))
			has("restart", s.replica)

			primaryID, otherID := primary.Call("CLUSTER", "MYID"), other.Call("CLUSTER", "MYID")
			primary.Expect("OK", "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", otherID)
			has("atomic migration", s.other)

			// The slot returns to the first primary, whose peak must not include the garbage that
			// the earlier stages have left there.
			servertest.Await(t, "the first primary has freed the value", func() bool {
				primary.Expect("OK", "MEMORY", "PURGE")
				return !longtest.Enabled() || memoryStatus(s.primary, "VmRSS")-idle < megabytes<<20/2
			})
			servertest.Await(t, "the slot is opened", func() bool { return primary.Call("CLUSTER", "SETSLOT", slot, "IMPORTING", otherID) == "OK" })
			servertest.Await(t, "the slot is migrating", func() bool { return other.Call("CLUSTER", "SETSLOT", slot, "MIGRATING", primaryID) == "OK" })
			migrate := []string{"MIGRATE", "127.0.0.1", fmt.Sprint(s.primary.Port), "", "0", "60000", "KEYS"}
			for i := range megabytes {
				migrate = append(migrate, fmt.Sprint("{b}", i))
			}
			other.Expect("OK", migrate...)
			primary.Expect("OK", "CLUSTER", "SETSLOT", slot, "NODE", primaryID)
			has("key-by-key migration", s.primary)
			if role := s.primary.ReplicationField("role") + s.other.ReplicationField("role"); role != "mastermaster" {
				t.Errorf("a primary was replaced: %s", role)
			}
		})
	}
}
