package replication

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// pair is a primary and its in-sync replica.
type pair struct {
	*factstest.Run
	primary, replica *factstest.Node
	monitors         []*monitor.Monitor
	// heard is what the primary has received from the replica.
	heard *monitor.Peer
	// first is the position of the primary's first entry.
	first replication.Position
}

func newPair(t *testing.T) *pair {
	run := factstest.New(t, 2).Replicate()
	cluster := monitor.Watch(&run.Run)
	Watch(cluster)
	for _, n := range run.Start().Fakes {
		n.Tick()
	}
	run.ExpectOK()
	epoch := run.Fakes[0].Repl.InEpoch
	heard := cluster.Monitors[0].Peer(run.IDs[1], epoch)
	return &pair{run, run.Fakes[0], run.Fakes[1], cluster.Monitors, heard, replication.Position{Epoch: epoch, Number: 1}}
}

// commit makes the primary write and commit its first entry.
func (p *pair) commit() {
	p.heard.Durable = 1
	p.primary.Apply(0, factstest.Set("a", "1"))
	p.primary.Repl.Commit = p.first
	p.primary.Tick()
}

// apply makes the replica receive and apply the first entry, with a value.
func (p *pair) apply(value string) {
	p.replica.StepWith(&core.DeadlineReached{}, func() {
		p.monitors[1].Received = []tap.Message{{Kind: tap.Entries, Epoch: p.first.Epoch}}
		p.replica.Apply(0, factstest.Set("a", value))
		p.replica.Repl.Commit = p.first
	})
}

// decide emits a step in which a node hits a mark.
func (p *pair) decide(n *factstest.Node, mark marks.Mark) {
	n.StepWith(&core.DeadlineReached{}, func() { p.Marks.Hit(mark) })
}

func TestCommitNeedsTheReplica(t *testing.T) {
	p := newPair(t)
	p.commit()
	p.ExpectOK()
	p.primary.Repl.Commit.Number++
	p.primary.Tick()
	p.Expect("commit point", "node-2 has acknowledged only 1")
}

func TestInheritedEntryDoesNotCommitAlone(t *testing.T) {
	p := newPair(t)
	p.primary.Repl.Term++
	p.primary.Repl.Inherited = p.first
	p.primary.Tick()
	p.ExpectOK()
	p.commit()
	p.Expect("commit point", "without an entry of its own epoch")
}

func TestLongestLogIsChosenOnlyOnceItIsHeardAndSynced(t *testing.T) {
	p := newPair(t)
	p.commit()
	choice := factstest.InSync(p.Initial, p.IDs[1])
	choice.Unclean = true
	choose := func() {
		p.primary.StepWith(&core.DeadlineReached{}, func() {
			p.Marks.Hit(marks.LongestLogChosen)
			p.primary.Facts.Proposes.Emit(choice)
		})
	}
	choose()
	p.Expect("promotion", "without having heard node-2")
	p.heard.Answered = true
	p.heard.Last.Match = 2
	choose()
	p.Expect("promotion", "which a power loss may still shorten")
	choice.Unsynced = true
	choose()
	p.ExpectOK()
}

func TestLeaseEndsWithoutAnswers(t *testing.T) {
	p := newPair(t)
	p.Clock = time.Minute
	p.heard.Stamp = p.Clock
	p.primary.Repl.Serving = true
	p.primary.Lease = true
	p.Clock += p.monitors[0].Limits.Lease - 1
	p.primary.Tick()
	p.ExpectOK()
	p.Clock++
	p.primary.Tick()
	p.Expect("lease", "the last beacon that node-2 answered")
}

func TestTakeoverAwaitsTheGrace(t *testing.T) {
	p := newPair(t)
	p.Clock = p.monitors[1].Limits.Grace - 1
	p.decide(p.replica, marks.TakeoverProposed)
	p.Expect("grace", "proposed itself")
	p.Clock++
	p.decide(p.replica, marks.TakeoverProposed)
	p.ExpectOK()
}

func TestReplicaAppliesOnlyWhatWasCommitted(t *testing.T) {
	p := newPair(t)
	p.apply("1")
	p.Expect("applied entry", "is not committed")
	for value, want := range map[string]string{"1": "", "2": "replica data"} {
		p := newPair(t)
		p.commit()
		p.apply(value)
		p.Expect(want, "")
	}
}

func TestAcknowledgedEntryMustExist(t *testing.T) {
	p := newPair(t)
	ack := tap.Message{Kind: tap.State, Epoch: p.first.Epoch, Since: 1, Matched: true}
	p.monitors[1].ToShard.Emit(&ack)
	p.ExpectOK()
	ack.Match = 1
	p.monitors[1].ToShard.Emit(&ack)
	p.Expect("acknowledged entry", "but its log ends at")
}

func TestNewPrimaryHasEveryCommittedEntry(t *testing.T) {
	for _, want := range []string{"", "promotion"} {
		p := newPair(t)
		p.commit()
		if want == "" {
			p.apply("1")
		}
		p.Decide(factstest.InSync(p.Initial, p.IDs[1]))
		p.Expect(want, "")
	}
}

func TestInSyncReplicaErasesNothing(t *testing.T) {
	p := newPair(t)
	p.decide(p.replica, marks.FullSyncErased)
	p.Expect("erased data", "while it is in the in-sync set")
}
