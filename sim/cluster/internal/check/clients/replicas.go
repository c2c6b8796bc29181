package clients

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/history"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// replicaReads checks reads at replicas. A replica never shows an older write than it has shown
// before. It must show a write once WAIT has counted it. If it is connected and in sync, it must
// also show a write 1.5 round trips after the commit, which the client derives from the network's
// latency and jitter. Package replies checks that a replica shows only committed writes.
//
// Only the rounds (facts.ReplicaRound) write the keys that they read. Each value is unique, so it
// identifies a write, and the writes of a key are ordered by the time of their execution.
type replicaReads struct {
	run     *facts.Run
	journal *history.Journal
	// writers has the round that writes each value.
	writers map[string]*facts.ReplicaRound
	// answered has the reads that returned a value or nil, in the order of their replies.
	answered []*facts.ReplicaRead
	// follows has those of them at which the round's primary and the replica were both in the
	// epoch of the write. A replica ignores the messages of any other epoch.
	follows map[*facts.ReplicaRead]bool
}

func watchReplicaReads(run *facts.Run, journal *history.Journal) {
	c := &replicaReads{
		run: run, journal: journal, writers: map[string]*facts.ReplicaRound{},
		follows: map[*facts.ReplicaRead]bool{},
	}
	run.RoundBegan.Subscribe(func(round *facts.ReplicaRound) { c.writers[round.Value] = round })
	run.ReplicaAnswered.Subscribe(c.recordRead)
	run.Ended.Subscribe(func(end *facts.End) {
		c.checkShownValues()
		for _, round := range end.Rounds {
			if round.Primary != nil {
				c.checkRound(round)
			}
		}
	})
}

// writtenAt returns when a value was written, or 0 if it never was.
func (c *replicaReads) writtenAt(value string) (at time.Duration) {
	if round := c.writers[value]; round != nil {
		at, _ = round.Write().Applied().Instant()
	}
	return at
}

// recordRead records a read at the moment of its reply.
func (c *replicaReads) recordRead(read *facts.ReplicaRead) {
	c.answered = append(c.answered, read)
	if round := read.Round; round.Primary != nil && round.Primary.PrimaryTerm() > 0 {
		c.follows[read] = round.Primary.Replication().Epoch() == round.Epoch && read.To.ReplicaEpoch() == round.Epoch
	}
}

func fail(check string, read *facts.ReplicaRead, but string) {
	read.To.Failf(check, "answered GET %s with %v at %v, but %s", read.Round.Key, read.Reply, read.End, but)
}

// isStale reports whether a read shows its key as it was before the write at the given time, and
// nothing excuses that for a check. A node that has restarted since the read was planned is not
// judged.
func (c *replicaReads) isStale(read *facts.ReplicaRead, written time.Duration, check spec.Check) bool {
	if read.End == 0 || read.Log.By != read.To {
		return false
	}
	since := facts.KeyCase(read.Round.Key, written, read.End)
	if check == spec.ReplicaLag {
		since.Node = read.Round.Primary.Name
		since.Peer = read.To.Name
	}
	flushed := read.Reply.Kind == linearizability.Nil && c.journal.Flushed(read.Round.Key, written, read.End)
	return !c.run.Oracle.Excuses(check, since) && c.writtenAt(read.Reply.Text) < written && !flushed
}

// checkShownValues checks that each value was written, and that no replica goes back.
func (c *replicaReads) checkShownValues() {
	type place struct {
		node *facts.Node
		key  string
	}
	newest := map[place]*facts.ReplicaRead{}
	for _, read := range c.answered {
		written, at := c.writtenAt(read.Reply.Text), place{read.Log.By, read.Round.Key}
		if read.Reply.Kind != linearizability.Nil && (written == 0 || c.writers[read.Reply.Text].Key != at.key) {
			fail("replica read", read, "no client has written that value")
		}
		var shown time.Duration
		if before := newest[at]; before != nil {
			shown = c.writtenAt(before.Reply.Text)
			if before.End <= read.Call && c.isStale(read, shown, spec.ReplicaRead) {
				fail("replica read", read, fmt.Sprintf("it had shown the later value %v at %v", before.Reply, before.End))
			}
		}
		if written > shown {
			newest[at] = read
		}
	}
}

// checkRound checks the reads that followed an acknowledged write.
func (c *replicaReads) checkRound(round *facts.ReplicaRound) {
	write, written := round.Write(), c.writtenAt(round.Value)
	have := len(round.Replicas)
	for _, read := range round.Reads {
		// With asynchronous acknowledgement the reply does not show that the write is committed.
		mustFollow := c.follows[read] && slices.Contains(round.InSync, read.To) && !c.run.Async
		switch {
		case round.Wait[0] == "WAIT":
			if c.isStale(read, written, spec.ReplicaRead) {
				have--
			}
		case mustFollow && c.isStale(read, written, spec.ReplicaLag):
			fail("replica lag", read, fmt.Sprintf("%q was acknowledged at %v", write.Args, write.Return))
		}
	}
	if round.Wait[0] == "WAIT" && have < round.Counted {
		round.Primary.Failf("wait", "counted %d replicas in WAIT after %q, but only %d showed that write", round.Counted, write.Args, have)
	}
}
