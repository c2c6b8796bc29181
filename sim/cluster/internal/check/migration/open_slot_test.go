package migration

import (
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// target is the node that imports the open slot of the key "a", in its first boot.
type target struct {
	*factstest.Node
	monitor *monitor.Monitor
}

var openSlot = factstest.Delete("a").Slot

func startTarget(t *testing.T) (*factstest.Run, target) {
	t.Helper()
	run := factstest.New(t, 1, 1)
	_, cluster := start(run)
	run.Decide(topology.SetBoot{Node: run.IDs[1], Epoch: run.Initial.Shards()[1].Epoch, Boot: 1})
	run.Open(openSlot)
	run.Fakes[1].Import(openSlot)
	return run, target{run.Fakes[1], cluster.Monitors[1]}
}

// answer makes the target receive the first bytes of a transfer, and send the given answer.
func (n target) answer(toBoot uint64, answer tap.Message) {
	n.monitor.FromMigration.Emit(&tap.Message{Kind: tap.Keys, Slot: openSlot, ToBoot: toBoot, Offset: answer.Offset})
	answer.Kind = tap.KeysAnswer
	n.monitor.ToMigration.Emit(monitor.Outgoing{Message: &answer})
}

// transferring is the view of a node while it applies a transfer.
type transferring struct{ facts.View }

func (transferring) MovesKeys() bool { return true }

// receive runs a step in which the target applies a mutation of a transfer, and acknowledges the
// bytes up to offset.
func (n target) receive(mutation *keyspace.Mutation, offset uint64) {
	n.StepWith(&core.DeadlineReached{}, func() {
		n.Facts.View = transferring{n.Node}
		n.Apply(0, mutation)
		n.Facts.View = n.Node
		n.answer(1, tap.Message{Code: tap.InProgress, Offset: offset})
	})
}

func TestTransferForAnotherBootIsFound(t *testing.T) {
	run, n := startTarget(t)
	n.answer(2, tap.Message{Code: tap.InProgress})
	run.Expect("transfer", "meant for boot 2")
}

func TestDeclinedTransferMustStayDeclined(t *testing.T) {
	const declined = tap.Taken + 1
	run, n := startTarget(t)
	n.answer(1, tap.Message{Code: declined})
	n.answer(1, tap.Message{Code: declined})
	run.ExpectOK()
	n.answer(1, tap.Message{Code: tap.InProgress})
	run.Expect("transfer", "has declined")
}

func TestTransferThatIsAppliedTwiceIsFound(t *testing.T) {
	run, n := startTarget(t)
	n.receive(factstest.Set("a", "1"), 10)
	run.ExpectOK()
	n.receive(factstest.Set("a", "1"), 10)
	run.Expect("transfer", "applied them twice")
}

func TestTransferMustSpareAnAdoptedKey(t *testing.T) {
	for _, mutation := range []*keyspace.Mutation{factstest.Set("a", "1"), factstest.Delete("a")} {
		run, n := startTarget(t)
		n.receive(mutation, 10)
		n.Apply(1, factstest.Set("a", "2"))
		run.ExpectOK()
		n.receive(mutation, 20)
		run.Expect("adopted key", "which a client has written here")
	}
}

// A former member of the source is cut off, and does not know that it has left its shard.
func TestASpareIsNoEndOfAnOpenSlot(t *testing.T) {
	run := factstest.New(t, 2, 1)
	_, cluster := start(run)
	run.Open(openSlot)
	run.Fakes[2].Import(openSlot)
	before, former := run.Fakes[0].Config, cluster.Monitors[1]
	open, _ := before.OpenSlotOf(openSlot)
	shard, _ := before.Shard(open.Source)
	run.Decide(topology.Detach{Node: run.IDs[1], Epoch: shard.Epoch, NewShard: topology.ShardID{9}})
	run.Fakes[1].Config = before
	if otherEnd(cluster.Monitors[0], open) != cluster.Monitors[2] {
		t.Fatal("the source has no other end")
	}
	if other := otherEnd(former, open); other != nil {
		t.Errorf("%s is the other end of the spare", other.Name)
	}
}
