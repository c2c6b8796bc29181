package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
)

// The replica's answers pass so rarely that it is slower than the writes. They wait for it, so its
// first full sync succeeds, and it keeps no more of them than the backlog. They do not wait long for
// a replica that hangs.
func TestWritesWaitForAFullSync(t *testing.T) {
	const backlog, writer = 64 << 10, 1
	for _, hangs := range []bool{false, true} {
		g := newUnreplicatedGroup(t, func() Options {
			options := dataOptions(settings.FsyncEverySecond)
			r := &options.Replication
			r.Backlog, r.Lag, r.Window, r.Frame = backlog, backlog, 16<<10, 2<<10
			return options
		})
		primary, replica, value := g.nodes[0], g.nodes[1], strings.Repeat("x", 2000)
		for i := range 300 {
			g.expect(0, fmt.Sprint("SET ", i, " ", value), replyOK)
		}
		primary.open(writer)
		g.expect(1, "CLUSTER REPLICATE "+primary.node.ID().String(), replyOK)
		for replica.node.Space().Len() == 0 {
			g.advance(time.Millisecond)
		}
		machine := replica.node.Replication()
		waits := false
		for round := 0; machine.Incomplete(); round++ {
			// The replica gets nothing until the writes wait, or have overrun the backlog.
			for i := 0; i < 100 && !waits; i++ {
				waits = primary.do(writer, "SET 0 "+value) == ""
			}
			if kept, _ := machine.Backlog(); !waits || kept > 2*backlog || round > 1000 {
				t.Fatalf("round %d: writes wait: %t, and the replica keeps %d bytes", round, waits, kept)
			}
			if hangs {
				break
			}
			g.advance(time.Millisecond)
			waits = primary.take(writer) == ""
		}
		if hangs {
			g.unreplicated = true
			for range 20 {
				g.advance(100 * time.Millisecond)
			}
			if primary.take(writer) != replyOK {
				t.Error("writes still wait for a replica that hangs")
			}
			g.unreplicated = false
		}
		g.awaitInSync(2)
	}
}
