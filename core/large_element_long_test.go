package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/longtest"
)

// A large element shares its memory with the logs, and a large string with its input buffer. Writes
// in the same step, later input and reuse of the log's chunks must not change it, on the
// primary or the replica, and the logs must hold what the keyspace holds.
func TestKeptValuesDoNotChange(t *testing.T) {
	text := largeText(clients.LargeInput + 100)
	small, writes := request("SET", "{k}small", strings.Repeat("s", 100)), largeWrites(text)
	for i, w := range slices.Concat(writes, writes) {
		if i%longtest.Pick(4, 1) != 0 {
			continue
		}
		input := request(w.write...)
		if i >= len(writes) {
			w.name += " in a transaction"
			input = request("MULTI") + small + input + request(w.change...) + strings.Repeat(small, 30) + request("EXEC")
		}
		t.Run(w.name, func(t *testing.T) {
			g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncAlways) })
			h := g.nodes[0]
			// The end of the write arrives with most of the next command.
			next := request("SET", "{k}next", strings.Repeat("n", 8<<10))
			h.send(0, input[:len(input)/2])
			h.send(0, input[len(input)/2:]+next[:len(next)-1])
			g.advance(time.Second)
			h.send(0, "\n"+request("DEL", "{k}next")+request("ECHO", "end"))
			g.crawlToReply("end\r\n")
			for i := range 3 {
				h.send(0, request("HSET", "{k}next", "f", strings.Repeat(fmt.Sprint(i), len(text)>>(2*i)))+request("ECHO", "end"))
				g.crawlToReply("end\r\n")
			}
			g.advance(time.Second)
			if !strings.Contains(g.do(0, strings.Join(w.read, " ")), text) {
				t.Fatal("the text has changed")
			}
			digest := h.node.Space().Digest()
			same := func(when string, node int) {
				t.Helper()
				if space := g.nodes[node].node.Space(); space.Digest() != digest {
					t.Errorf("node %d has other data %s", node, when)
				} else if err := space.Check(); err != nil {
					t.Error(err)
				}
			}
			same("after replication", 1)
			g.mute[0], g.mute[1] = true, true
			for node := range 2 {
				logged := slices.Clone(g.nodes[node].data)
				restarted := g.restart(node)
				for i, record := range logged {
					restarted.step(&DataRecords{First: uint64(i) + 1, Records: [][]byte{[]byte(record)}, Kept: true})
				}
				restarted.data = logged
				restarted.step(&DataRecords{End: true, Last: uint64(len(logged))})
			}
			same("after a restart", 0)
			g.unmute(0)
			g.unmute(1)
			g.pass(20)
			same("after a restart", 1)
		})
	}
}
