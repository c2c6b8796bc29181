package routing

import (
	"errors"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

// slot is that of the key a, which node-1 owns at first.
const slot slots.Slot = 15495

const movedTo1, movedTo2, askAt2 = "MOVED 15495 10.0.0.1:7000", "MOVED 15495 10.0.0.2:7000", "ASK 15495 10.0.0.2:7000"

// start returns two shards of one node.
func start(t *testing.T, databases int) (run *factstest.Run, cluster *monitor.Cluster) {
	run = factstest.New(t, 1, 1)
	run.Databases = databases
	run.InitiallyOpen.Add(slot)
	cluster = monitor.Watch(&run.Run)
	Watch(cluster)
	return run.Start(), cluster
}

// route emits the step in which a node redirects the command of a new client, or else executes it.
func route(n *factstest.Node, words, redirect string) {
	n.Step(&core.ClientOpened{})
	n.StepWith(&core.ClientBatch{Inputs: []core.ClientInput{{Bytes: []byte(words + "\r\n")}}}, func() {
		if redirect == "" {
			n.Facts.Execute(0, 1, nil)
		} else {
			n.Facts.Refuses.Emit(facts.Refusal{Ordinal: 1, Err: errors.New(redirect)})
		}
	})
}

func TestRedirectFollowsTheNodesOwnView(t *testing.T) {
	run, _ := start(t, 0)
	source, target := run.Fakes[0], run.Fakes[1]
	route(target, "GET a", movedTo1)
	route(target, "GET a", "CLUSTERDOWN The cluster is down")
	route(source, "GET a", "")
	run.ExpectOK()
	route(target, "GET a", movedTo2)
	run.Expect(check, "owner is at 10.0.0.1:7000")

	run.Open(slot)
	route(source, "GET a", askAt2)
	run.ExpectOK()
	route(source, "GET a", "")
	run.Expect(check, "has 0 of 1 keys")
	source.Apply(0, factstest.Set("a", "1"))
	route(source, "GET a", askAt2)
	run.Expect(check, "has 1 of 1 keys")
	if want := [...]int{2, 2, 0, 0}; run.RedirectsJudged != want {
		t.Errorf("judged %v, want %v", run.RedirectsJudged, want)
	}
}

func TestAskEndsWhenTheNewOwnerKnowsOfItsSlot(t *testing.T) {
	run, _ := start(t, 0)
	source := run.Fakes[0]
	hear := func(state *topology.State) {
		owner, _ := state.Node(run.IDs[1])
		envelope := wire.Envelope{Kind: wire.KindGossip, Cluster: state.Cluster, Sender: owner.ID, Boot: owner.Boot, Stamp: state.Stamp()}
		source.Step(&core.Datagram{Bytes: envelope.Append(nil)})
	}
	run.Open(slot)
	source.Tick()
	old := source.Config
	from, to := old.Shards()[0], old.Shards()[1]
	run.Decide(topology.TransferSlots{
		Source: from.ID, SourceEpoch: from.Epoch, Target: to.ID, TargetEpoch: to.Epoch, Version: old.Version,
		Slots: factstest.SlotSet(slot),
	})
	source.Tick()
	hear(old)
	route(source, "GET a", askAt2)
	run.ExpectOK()
	hear(source.Config)
	route(source, "GET a", movedTo2)
	run.ExpectOK()
	route(source, "GET a", askAt2)
	run.Expect(check, "allows only [MOVED]")
}

func TestOnlyJudgedRedirectsLeaveTheNode(t *testing.T) {
	for _, test := range []struct{ words, decided, sent, check string }{
		{"GET a", movedTo1, movedTo1, ""},
		{"GET a", movedTo1, movedTo2, check},
		{"PING", "", movedTo1, check},
		{"PING", "", "TRYAGAIN later", check},
		{"EVAL script 0", "", "TRYAGAIN later", ""},
		{"EVAL script 0", "", movedTo1, check},
		{"CLUSTERSCAN 0-{a}-0", "", movedTo1, ""},
		{"CLUSTERSCAN 0-{a}-0", "", movedTo2, check},
	} {
		run, cluster := start(t, 0)
		route(run.Fakes[1], test.words, test.decided)
		run.ExpectOK()
		cluster.Monitors[1].Redirects.Emit(monitor.Redirect{Ordinal: 1, Text: test.sent})
		run.Expect(test.check, "")
	}
}

func TestStandaloneNodeDoesNotRedirect(t *testing.T) {
	run, cluster := start(t, 16)
	cluster.Monitors[0].Redirects.Emit(monitor.Redirect{Command: "eval", Text: "TRYAGAIN later"})
	run.ExpectOK()
	cluster.Monitors[0].Redirects.Emit(monitor.Redirect{Command: "eval", Text: movedTo2})
	run.Expect(check, "standalone")
}

func TestWhichCommandsOpenASlot(t *testing.T) {
	for action, want := range map[string]bool{"MIGRATING": true, "node": true, "IMPORTING": false} {
		args := [][]byte{[]byte("CLUSTER"), []byte("SETSLOT"), []byte("7"), []byte(action), []byte("id")}
		if slot, opens := slotOpenedBy(args); opens != want || (opens && slot != 7) {
			t.Errorf("%s opens slot %d: %t", action, slot, opens)
		}
	}
}

func TestNoticeIsTrueAndAskedFor(t *testing.T) {
	run, _ := start(t, 0)
	source := run.Fakes[0]
	notify := func(from, to string) {
		entry := "*3\r\n$13\r\n" + from + "\r\n$13\r\n" + to + "\r\n$5\r\n15495\r\n"
		source.Tick(core.Effect{Kind: core.Reply, Bytes: []byte("+OK\r\n>3\r\n$9\r\nSMIGRATED\r\n:3\r\n*1\r\n" + entry)})
	}
	const first, second = "10.0.0.1:7000", "10.0.0.2:7000"
	route(source, "PING", "")
	notify(first, second)
	run.Expect(check, "has not asked")

	route(source, "CLIENT MAINT_NOTIFICATIONS ON", "")
	notify(first, second)
	run.Expect(check, "has not been their primary")
	notify(second, first)
	run.Expect(check, "has not lost them")

	from, _ := source.Config.ShardOf(run.IDs[0])
	to, _ := source.Config.ShardOf(run.IDs[1])
	run.Decide(topology.DeleteSlots{Shard: from.ID, Epoch: from.Epoch, Slots: factstest.SlotSet(slot)})
	run.Decide(topology.AddSlots{Shard: to.ID, Epoch: to.Epoch, Slots: factstest.SlotSet(slot), Version: source.Config.Version})
	notify(first, second)
	run.ExpectOK()
}
