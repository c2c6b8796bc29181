package consensus

import (
	"bytes"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// Messages that were in flight to a member when it left change nothing, in whatever order they
// arrive. The node remains an observer without a log, writes nothing and does not vote.
func TestMessagesForAMemberThatHasLeft(t *testing.T) {
	g := newTestGroup(5, 1, smallConfig(), nil)
	type message struct {
		from    int
		payload []byte
	}
	var late []message
	g.intercept = func(from, to int, payload []byte) []byte {
		if to == 2 {
			late = append(late, message{from, bytes.Clone(payload)})
		}
		return payload
	}
	g.run(3*time.Second, nil)
	for i := range 20 {
		if err := g.propose(g.hosts[i%5], proposalID(i), "item"); err != nil {
			t.Fatal(err)
		}
		g.run(g.now+10*time.Millisecond, nil)
	}
	g.crash(g.leader()) // to generate vote requests
	g.run(g.now+5*time.Second, nil)
	for _, h := range g.hosts {
		if h.machine == nil {
			g.restart(h)
		}
	}
	g.setVoters([]wire.NodeID{nodeID(0), nodeID(1), nodeID(3)})
	g.run(g.now+10*time.Second, func() bool { return g.hosts[2].machine.role == Observer })
	gone := g.hosts[2].machine
	if gone.role != Observer || g.failure != nil {
		t.Fatalf("%v: %v", gone, g.failure)
	}
	g.run(g.now+time.Second, nil)
	before, kinds := gone.Progress(), map[packetKind]bool{}
	for round := range 3 {
		for i := range late {
			m := late[i]
			if round == 1 {
				m = late[len(late)-1-i]
			}
			kinds[packetKind(m.payload[0])] = true
			_ = gone.Receive(g.now, nodeID(m.from), m.payload)
			if out := gone.Take(); len(out.Records) > 0 || gone.Progress() != before {
				t.Fatalf("%s: now %v", Describe(m.payload), gone)
			}
		}
	}
	if len(late) < 100 || !kinds[packetRaft] {
		t.Errorf("%d messages of kinds %v are too few for this test", len(late), kinds)
	}
	if err := gone.Check(); err != nil {
		t.Error(err)
	}
}
