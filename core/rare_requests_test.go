package core

import (
	"testing"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/settings"
)

func loggedOptions() Options { return dataOptions(settings.FsyncEverySecond) }

// A signal during SHUTDOWN makes it the driver's, which no client may abort.
func TestShutdownOfTheDriverCannotBeAborted(t *testing.T) {
	g := newReplicatedGroup(t, loggedOptions)
	h := g.nodes[0]
	h.stopped = func(command.StopOptions) {}
	g.mute[1] = true // the handover does not end
	h.open(5)
	h.send(5, request("SHUTDOWN"))
	h.step(&End{HandOver: true})
	h.expectPart(0, "SHUTDOWN ABORT", "cannot be aborted")
}

func TestStoppingReplicaRefusesAFailover(t *testing.T) {
	g := newReplicatedGroup(t, loggedOptions)
	h := g.nodes[1]
	h.stopped = func(command.StopOptions) {}
	h.step(&End{HandOver: true})
	h.expectPart(0, "CLUSTER FAILOVER", "is shutting down")
}

func TestTakeoverNeedsACompleteCopy(t *testing.T) {
	g := newUnreplicatedGroup(t, testOptions)
	g.write(0, 200, 20_000)
	replica := g.nodes[1]
	replica.send(0, request("CLUSTER", "REPLICATE", g.nodes[0].node.ID().String()))
	g.stepUntil("some keys have arrived", func() bool {
		machine := replica.node.Replication()
		return machine != nil && machine.Incomplete() && replica.node.Space().Len() > 0
	})
	replica.open(5)
	replica.expectPart(5, "CLUSTER FAILOVER TAKEOVER", "has not finished its full sync")
}

func TestDumpThatNoSaveAwaitsChangesNothing(t *testing.T) {
	g := newTestGroupOf(t, 1, loggedOptions)
	before := g.do(0, "LASTSAVE")
	g.pass(2)
	g.nodes[0].step(&DumpSaved{})
	g.expect(0, "LASTSAVE", before)
}

func TestNodeRemembersThatItHadADataLog(t *testing.T) {
	for keepsLog, options := range map[bool]func() Options{true: loggedOptions, false: testOptions} {
		g := newTestGroupOf(t, 1, options)
		g.pass(1)
		if had := g.restart(0).node.HasHadDataLog(); had != keepsLog {
			t.Errorf("a node that kept a log (%t) has had one: %t", keepsLog, had)
		}
	}
}
