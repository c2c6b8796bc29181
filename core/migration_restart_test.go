package core

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// A target reports that it is ready and restarts before it learns of the commit. A delayed message
// of the stream must not make it delete the staged keys, which are the only copy by then.
func TestRestartedTargetKeepsStagedKeys(t *testing.T) {
	for _, test := range []struct {
		name    string
		delayed int
		full    bool
	}{{"the first message", 0, false}, {"a later message, over maxmemory", 1, true}} {
		t.Run(test.name, func(t *testing.T) {
			g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
			g.fill(0, slotKey(5), 300)
			var messages [][]byte
			g.heard = func(from, to int, bytes []byte) {
				if from == 0 && to == 2 && wire.KindOf(bytes) == wire.KindMigration {
					messages = append(messages, slices.Clone(bytes))
				}
			}
			g.nodes[0].send(0, request("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "5", "5", "NODE", nodeName(2)))
			for range 1000 {
				g.round()
				jobs := g.nodes[0].node.SlotMigrations()
				g.mute[2] = g.mute[2] || len(jobs) > 0 && jobs[0].State == "failover-granted"
				for _, h := range g.nodes {
					h.clock.Now += 100 * time.Microsecond
				}
			}
			g.pass(5) // the other two commit the migration
			if owners := g.owners(5); owners != "220" {
				t.Fatalf("owners before the restart: %s", owners)
			}

			data := slices.Clone(g.nodes[2].data)
			target := g.restart(2)
			target.load(data)
			if test.full {
				g.limit(2, "noeviction", -100_000)
			}
			const stream = InboundStream | 1<<40
			target.step(&StreamOpened{Stream: stream, Peer: netip.MustParseAddrPort("127.0.0.1:17001")})
			target.step(&StreamData{Stream: stream, Bytes: messages[test.delayed]})
			target.step(&StreamClosed{Stream: stream})

			g.heard = nil
			g.unmute(2)
			g.pass(10)
			if owners := g.owners(5); owners != "222" {
				t.Fatalf("owners: %s", owners)
			}
			g.expect(2, "CLUSTER COUNTKEYSINSLOT 5", ":300\r\n")
		})
	}
}
