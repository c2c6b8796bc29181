package realnodetest

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// manyConnections may be set to the number of connections that TestManyHalfSentCommands opens.
const manyConnections = "EMBER_MANY_CONNECTIONS"

// Thousands of clients with a half-sent command use little memory, block no other client, and are
// served once they send the rest.
func TestManyHalfSentCommands(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		const memoryEach = 32 << 10
		clients := min(2000, int(config.MaxOpenClients()))
		if text := os.Getenv(manyConnections); text != "" {
			var err error
			if clients, err = strconv.Atoi(text); err != nil {
				t.Fatalf("%s: %v", manyConnections, err)
			}
		}
		p := nodetest.StartWithAllSlots(t, "--loop", loop, "--maxclients", fmt.Sprint(clients+10), "--tcp-backlog", "4096")
		busy := servertest.Dial(t, p.Address())
		before := usedMemory(busy)
		command := servertest.Encode("SET", "key", strings.Repeat("v", 100))
		all := make([]*servertest.Client, clients)
		for i := range all {
			all[i] = servertest.Dial(t, p.Address())
			all[i].Send(command[:len(command)/2])
			if i%100 == 0 {
				busy.Expect("PONG", "PING")
			}
		}
		servertest.Await(t, "all are connected", func() bool {
			return strings.Contains(busy.Call("INFO", "clients"), fmt.Sprintf("connected_clients:%d\r", clients+1))
		})
		used := usedMemory(busy) - before
		t.Logf("%d clients take %d bytes each", clients, used/clients)
		if used > clients*memoryEach {
			t.Errorf("%d clients take %d bytes each", clients, used/clients)
		}
		for i, c := range all {
			if i%2 == 0 {
				c.Send(command[len(command)/2:])
			} else {
				c.Close()
			}
		}
		for i, c := range all {
			if i%2 != 0 {
				continue
			}
			if got := c.Text(); got != "OK" {
				t.Fatalf("a completed command got %q", got)
			}
		}
		servertest.Await(t, "the others are gone", func() bool {
			return strings.Contains(busy.Call("INFO", "clients"), fmt.Sprintf("connected_clients:%d\r", clients-clients/2+1))
		})
	})
}

// usedMemory returns the node's resident memory in bytes.
func usedMemory(c *servertest.Client) int {
	c.T.Helper()
	for line := range strings.SplitSeq(c.Call("INFO", "memory"), "\r\n") {
		if text, ok := strings.CutPrefix(line, "used_memory_rss:"); ok {
			if used, err := strconv.Atoi(text); err == nil {
				return used
			}
		}
	}
	c.T.Fatal("INFO has no memory")
	return 0
}
