package realnodetest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// counterClients are clients that increment counters until they are stopped.
type counterClients struct {
	t       *testing.T
	address string
	stop    atomic.Bool
	done    sync.WaitGroup
	// acked counts the acknowledged increments of each counter.
	acked  [400]atomic.Int64
	errors atomic.Int64
}

func (r *counterClients) key(counter int) string { return fmt.Sprintf("counter:%d", counter) }

func startIncrementers(t *testing.T, address string) *counterClients {
	r := &counterClients{t: t, address: address}
	for i := range 6 {
		client := servertest.NewClusterClient(t, address)
		r.done.Go(func() {
			draw := rand.New(rand.NewPCG(uint64(i), 1))
			for !r.stop.Load() {
				counter := draw.IntN(len(r.acked))
				if _, err := client.Call("INCR", r.key(counter)); err != nil {
					r.errors.Add(1)
					t.Errorf("INCR %s: %v", r.key(counter), err)
					return
				}
				r.acked[counter].Add(1)
			}
		})
	}
	return r
}

// end stops the clients and checks the value of each counter.
func (r *counterClients) end() {
	r.t.Helper()
	r.stop.Store(true)
	r.done.Wait()
	client := servertest.NewClusterClient(r.t, r.address)
	for counter := range r.acked {
		want := r.acked[counter].Load()
		if got, err := client.Call("GET", r.key(counter)); want > 0 && (got != fmt.Sprint(want) || err != nil) {
			r.t.Errorf("%s is %s, want %d (%v)", r.key(counter), got, want, err)
		}
	}
}

// Clients see no errors while redis-cli migrates slots and fixes open ones.
func TestRedisCLIMovesKeysUnderLoad(t *testing.T) {
	t.Parallel()
	m := manage(t, 3)
	seed := m.processes[0].Address()
	load := startIncrementers(t, seed)
	defer load.end()
	m.run("Moving slot", "reshard", seed, "--cluster-from", m.id(0), "--cluster-to", m.id(1), "--cluster-slots", "60", "--cluster-yes", "--cluster-pipeline", "3")
	m.run("Moving slot", "reshard", seed, "--cluster-from", m.id(1), "--cluster-to", m.id(2), "--cluster-slots", "30", "--cluster-yes")
	for _, most := range []int{0, 1} { // the node that has most of the slot's keys
		slot, tag := m.split(most)
		m.run("Fixing open slot "+slot, "fix", seed)
		m.agree()
		out := m.run("[OK] All 16384 slots covered.", "check", seed)
		if strings.Contains(out, "WARNING") || strings.Contains(out, "[ERR]") {
			t.Errorf("%s", out)
		}
		m.nodes[most].Expect("7", "CLUSTER", "COUNTKEYSINSLOT", slot)
		m.nodes[most].Expect("6", "GET", tag+"6")
		m.nodes[1-most].Expect("0", "CLUSTER", "COUNTKEYSINSLOT", slot)
	}
}

// split leaves a slot half migrated from node 0 to node 1. Node most has five of its seven keys.
func (m *managed) split(most int) (slot, tag string) {
	m.t.Helper()
	for i := 0; ; i++ {
		tag = fmt.Sprintf("{%d-%d}", most, i)
		slot = m.nodes[0].Call("CLUSTER", "KEYSLOT", tag)
		if m.nodes[0].Call("SET", tag+"0", "0") == "OK" && m.nodes[0].Call("CLUSTER", "COUNTKEYSINSLOT", slot) == "1" {
			break
		}
	}
	for i := range 7 {
		m.nodes[0].Expect("OK", "SET", tag+fmt.Sprint(i), fmt.Sprint(i))
	}
	m.nodes[1].Expect("OK", "CLUSTER", "SETSLOT", slot, "IMPORTING", m.id(0))
	m.nodes[0].Expect("OK", "CLUSTER", "SETSLOT", slot, "MIGRATING", m.id(1))
	for i := range 2 + 3*most {
		m.nodes[0].Expect("OK", "MIGRATE", "127.0.0.1", fmt.Sprint(m.processes[1].Port), tag+fmt.Sprint(i), "0", "5000")
	}
	return slot, tag
}

// redis-cli --cluster import copies keys from Redis, and MIGRATE moves them back.
func TestImportFromRedisAndMigrateBack(t *testing.T) {
	t.Parallel()
	longtest.External(t, "redis-server")
	m := manage(t, 3)
	port := servertest.FreePorts(t, 1)[0]
	startRedis(t, port, "--cluster-enabled", "no")
	source := servertest.Dial(t, fmt.Sprintf("127.0.0.1:%d", port))
	for i := range 50 {
		source.Expect("OK", "SET", fmt.Sprint("text:", i), strings.Repeat("x", i))
	}
	source.Expect("3", "ZADD", "z", "1.5", "a", "-2", "b", "0", "c")
	source.Expect("OK", "SET", "end", "1", "PXAT", "4102444800000")
	m.run("Migrating z to", "import", m.processes[0].Address(), "--cluster-from", fmt.Sprintf("127.0.0.1:%d", port))
	source.Expect("0", "DBSIZE")
	end := "" // Redis sends a relative TTL, so the transfer can delay the expiry time.
	for _, c := range m.nodes {
		keys := strings.Fields(c.Call("KEYS", "*"))
		for _, key := range keys {
			if key == "end" {
				end = c.Call("PEXPIRETIME", key)
			}
			c.Expect("OK", "MIGRATE", "127.0.0.1", fmt.Sprint(port), key, "0", "5000")
		}
		c.Expect("0", "DBSIZE")
	}
	source.Expect("52", "DBSIZE")
	source.Expect("b -2 c 0 a 1.5", "ZRANGE", "z", "0", "-1", "WITHSCORES")
	source.Expect(end, "PEXPIRETIME", "end")
}
