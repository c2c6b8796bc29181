package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

func TestWaitsAreRecordedByCause(t *testing.T) {
	const wait = 300 * time.Millisecond
	write := func(g *testGroup) { g.expect(0, "SET a 1", "") }
	for cause, waitFor := range map[string]func(*testGroup){
		"replica": func(g *testGroup) {
			pass := g.hangDisks(1)
			write(g)
			pass(wait)
			g.nodes[1].persistData()
		},
		"disk": func(g *testGroup) {
			pass := g.hangDisks(0)
			write(g)
			pass(wait)
			g.nodes[0].persistData()
		},
		"pause": func(g *testGroup) {
			g.must(0, "CLIENT PAUSE 300 WRITE", replyOK)
			write(g)
			g.advance(wait)
		},
	} {
		t.Run(cause, func(t *testing.T) {
			g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncEverySecond) })
			g.prompt = true
			g.must(0, "CONFIG SET appendfsync always", replyOK)
			g.must(1, "CONFIG SET appendfsync always", replyOK)
			primary := g.nodes[0]
			primary.open(9)
			g.must(0, "CONFIG SET latency-monitor-threshold 100", replyOK)
			g.must(0, "CONFIG RESETSTAT", replyOK)
			waitFor(g)
			if g.settle(); primary.take(0) != replyOK {
				t.Fatal("the write still waits")
			}
			field := primary.infoField("ember_wait_" + cause)
			if !strings.HasPrefix(field, "count=1,usec=300000,") || !strings.Contains(field, "le_250000=0,le_1000000=1") {
				t.Errorf("the waits are %q", field)
			}
			if got := g.do(0, "LATENCY LATEST"); !strings.HasPrefix(got, "*1\r\n") || !strings.Contains(got, "wait-"+cause) {
				t.Errorf("LATENCY LATEST is %q", got)
			}
			for i, own := range []string{"disk", "replica"} {
				field := primary.infoField(fmt.Sprint("ember_member", i))
				charged := strings.Contains(field, "wait_usec=300000,")
				if !strings.Contains(field, g.nodes[i].node.ID().String()) || charged != (cause == own) {
					t.Errorf("member %d is %q", i, field)
				}
			}
		})
	}
}

// Each step tests the held command again, and holds it again.
func TestWaitThatIsTestedAgainIsOneWait(t *testing.T) {
	g := newUnreplicatedGroup(t, testOptions)
	h := g.nodes[0]
	h.open(9)
	h.fillRandomly(slotKey(5), 1500)
	h.askForFile(2)
	g.expect(0, "CLUSTER FLUSHSLOT 5", "")
	for range 30 {
		g.advance(10 * time.Millisecond)
	}
	h.step(&ClientClosed{Client: 2})
	reply, field := h.take(0), h.infoField("ember_wait_snapshot")
	if reply != replyOK || !strings.HasPrefix(field, "count=1,usec=300000,") {
		t.Errorf("the reply is %q, and the waits are %q", reply, field)
	}
}

func TestOwnDelayIsNotChargedToAReplica(t *testing.T) {
	g := newReplicatedGroup(t, func() Options {
		options := dataOptions(settings.FsyncEverySecond)
		options.DelaySince = func(time.Duration) time.Duration { return 200 * time.Millisecond }
		return options
	})
	g.prompt = true
	g.must(1, "CONFIG SET appendfsync always", replyOK)
	primary := g.nodes[0]
	primary.open(9)
	g.must(0, "CONFIG RESETSTAT", replyOK)
	pass := g.hangDisks(1)
	g.expect(0, "SET a 1", "")
	pass(300 * time.Millisecond)
	g.nodes[1].persistData()
	g.settle()
	own, replica := primary.infoField("ember_wait_loop"), primary.infoField("ember_wait_replica")
	if !strings.Contains(own, "usec=200000,") || !strings.Contains(replica, "usec=100000,") {
		t.Errorf("the loop has %q, and the replica %q", own, replica)
	}
}
