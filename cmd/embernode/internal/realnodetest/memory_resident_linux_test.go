//go:build !race

package realnodetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// The process shrinks soon after large keys are deleted, as Redis does. The race detector never
// releases its shadow memory, so this file is not built with it.
func TestMemoryIsReleased(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	p := nodetest.Start(t, t.TempDir(), "--cluster-init")
	c := servertest.Dial(t, fmt.Sprint("127.0.0.1:", p.Port))
	servertest.Await(t, "the cluster", func() bool { return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_state:ok") })
	resident := func() int { return memoryStatus(p, "VmRSS") >> 20 }
	megabyte := strings.Repeat("x", 1<<20)
	for _, clear := range [][]string{{"DEL", "{k}1", "{k}2", "{k}3"}, {"FLUSHALL"}} {
		for i := range 3 {
			// zero pages would not be resident
			for offset := 31 << 20; offset >= 0; offset -= 1 << 20 {
				c.Expect("33554432", "SETRANGE", fmt.Sprint("{k}", i+1), fmt.Sprint(offset), megabyte)
			}
		}
		if full := resident(); full < 96 {
			t.Fatalf("%d MB for three strings of 32 MB", full)
		}
		c.Call(clear...)
		servertest.Await(t, "freed memory returns to the system", func() bool { return resident() <= 64 })
	}
}

// The process also shrinks when small keys go that lie between others, and no write follows.
func TestMemoryOfSmallKeysIsReleased(t *testing.T) {
	t.Parallel()
	const keys, batch = 100_000, 1000
	value := strings.Repeat("x", 400)
	// The first of two nodes owns the lower half of the slots. Three quarters of the keys have the
	// tag that is removed.
	const kept, removed = "{b}", "{f}"
	key := func(i int) string { return fmt.Sprint([]string{kept, removed}[min(i%4, 1)], i) }
	each := func(c *servertest.Client, command func(key string) []string) {
		for first := 0; first < keys; first += batch {
			var requests strings.Builder
			for i := first; i < first+batch; i++ {
				requests.WriteString(servertest.Encode(command(key(i))...))
			}
			c.Send(requests.String())
			for range batch {
				c.Text()
			}
		}
	}
	remove := func(command ...string) func(*servertest.Client) {
		return func(c *servertest.Client) {
			each(c, func(key string) []string {
				if strings.HasPrefix(key, kept) {
					return []string{"PING"}
				}
				return append([]string{command[0], key}, command[1:]...)
			})
		}
	}
	slot := fmt.Sprint(slots.Of([]byte(removed)))
	for name, free := range map[string]func(*servertest.Client){
		"DEL":      remove("DEL"),
		"expiry":   remove("PEXPIRE", "500"),
		"FLUSHALL": func(c *servertest.Client) { c.Expect("OK", "FLUSHALL") },
		"migration": func(c *servertest.Client) {
			c.Expect("OK", "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", nodetest.NodeID(1).String())
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := nodetest.StartSteadyCluster(t, 2)[0]
			c := servertest.Dial(t, p.Address())
			idle := memoryStatus(p, "RssAnon")
			each(c, func(key string) []string { return []string{"SET", key, value} })
			c.Expect(fmt.Sprint(keys), "DBSIZE")
			free(c)
			// 11 MB of 43 remain. The rest of the bound is for buffers and the runtime.
			servertest.Await(t, "freed memory returns to the system", func() bool { return memoryStatus(p, "RssAnon")-idle < 30<<20 })
		})
	}
}
