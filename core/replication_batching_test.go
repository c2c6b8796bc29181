package core

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// newTimedGroup returns a replicated group whose primary has measured a round trip, and a counter
// of the replication messages that it sends from then on.
func newTimedGroup(t *testing.T, roundTrip time.Duration) (g *testGroup, sent *int) {
	g, sent = newReplicatedGroup(t, testOptions), new(int)
	g.must(1, "READONLY", replyOK)
	g.nodes[0].open(1)
	g.nodes[0].do(0, "SET a 0")
	g.advance(roundTrip)
	g.expect(0, "PING", replyOK+"+PONG\r\n")
	g.heard = func(from, _ int, bytes []byte) {
		if from == 0 && wire.KindOf(bytes) == wire.KindReplication {
			*sent++
		}
	}
	return g, sent
}

func TestEntriesWaitOnlyForANearbyReplica(t *testing.T) {
	for roundTrip, want := range map[time.Duration]int{100 * time.Microsecond: 1, time.Millisecond: 3} {
		g, _ := newTimedGroup(t, roundTrip)
		primary := g.nodes[0]
		primary.do(0, "SET a 1")
		primary.do(1, "SET a 2")
		primary.do(1, "SET a 3")
		if len(primary.streams) != want {
			t.Errorf("round trip %v: %d messages for three writes, want %d", roundTrip, len(primary.streams), want)
		}
		g.settle()
		if got := primary.take(0) + primary.take(1); got != replyOK+replyOK+replyOK {
			t.Errorf("round trip %v: the replies are %q", roundTrip, got)
		}
	}
}

func TestBackToBackWritesShareOneCommitNotice(t *testing.T) {
	const roundTrip = 100 * time.Microsecond
	g, sent := newTimedGroup(t, roundTrip)
	for _, write := range []string{"SET a 1", "SET a 2", "SET a 3"} {
		g.nodes[0].do(0, write)
		g.advance(roundTrip)
	}
	if *sent != 3 {
		t.Errorf("%d messages for three writes", *sent)
	}
	g.advance(roundTrip)
	g.expect(1, "GET a", "$1\r\n3\r\n")

	// After a pause the primary expects no further write, and sends the notice at once.
	g.nodes[0].do(0, "SET a 4")
	g.advance(roundTrip)
	g.expect(1, "GET a", "$1\r\n4\r\n")
}
