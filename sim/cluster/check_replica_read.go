package cluster

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
)

// Invariant: a replica shows only committed writes, and never an older one than it has shown. It
// shows a write once WAIT has counted it and, if it is connected and in sync, a round trip after
// the commit. A node that WAITAOF has counted would keep the write through a power loss.
//
// Only replicaRound writes the keys that it reads. Each value is unique, so it identifies a write,
// and the writes of a key are ordered by the time of their execution.

// replicaReads holds what the check needs of all rounds.
type replicaReads struct {
	// writes has the SET of each value.
	writes map[string]*Operation
	// answered has the reads that returned a value or nil, in the order of their replies.
	answered []*replicaRead
}

func (r *replicaReads) addWrite(value string, write *Operation) {
	if r.writes == nil {
		r.writes = map[string]*Operation{}
	}
	r.writes[value] = write
}

// writtenAt returns when a value was written, or 0 if it never was.
func (r *replicaReads) writtenAt(value string) time.Duration {
	if write := r.writes[value]; write != nil && write.applied() != nil {
		return write.applied().command().executed
	}
	return 0
}

// replicaLag is how long after a commit a connected replica may show the old value. The primary may
// first wait for the acknowledgement of a later entry, which makes three trips. A trip can take
// twice the latency, because a stream joins segments. Jitter has no upper bound, so the allowance
// for it is one that chance exceeds less than once in a billion reads.
func (c *Cluster) replicaLag() time.Duration {
	return 8*c.Config.Network.Latency + 40*c.Config.Network.Jitter + time.Millisecond
}

// recordReplicaRead records the state of the primaries at the moment when a read is answered.
func (c *Cluster) recordReplicaRead(read *replicaRead) {
	c.replicaReads.answered = append(c.replicaReads.answered, read)
	if primary := read.round.primary; primary != nil && primary.node.Replication() != nil {
		read.sameEpoch = primary.node.Replication().PrimaryTerm() > 0 && primary.node.Replication().Epoch() == read.round.epoch &&
			read.to.replicaEpoch() == read.round.epoch
	}
	write := c.replicaReads.writes[read.reply.Text]
	if write == nil || write.applied() == nil || c.nodes[read.to.index] != read.to {
		return
	}
	writer, entry := write.applied().log.by, write.applied().entry()
	if c.nodes[writer.index] != writer || !writer.host.Up() {
		return // its commit position is out of date
	}
	if writer == read.to {
		return // it was promoted since the round began, so "committed reply" judges its replies
	}
	own, _ := read.to.node.State().ShardOf(read.to.node.ID())
	// A migration can carry an uncommitted write to another shard, which then commits it.
	if repl := writer.node.Replication(); repl != nil && repl.PrimaryTerm() > 0 && own.ID == entry.shard && own.Primary == writer.node.ID() {
		read.uncommitted = repl.Epoch() == entry.at.Epoch && repl.CommittedAt().Number < entry.at.Number && repl.CommittedAt().Epoch > 0
	}
}

// checkReplicaReads checks all rounds, and returns the name of the check that fails.
func (c *Cluster) checkReplicaReads() (check string, err error) {
	deleted := c.firstDeletion()
	if err := c.checkShownValues(deleted); err != nil {
		return "replica read", err
	}
	for _, e := range c.history.sideTasks {
		round, ok := e.sideTask.(*replicaRound)
		if !ok || round.primary == nil {
			continue
		}
		if round.unsynced != nil && !c.mayHaveLost(round.write.Call, round.write.Return+replyTimeout) {
			return "waitaof", fmt.Errorf("%s: %w", round.describe(), round.unsynced)
		}
		if check, err := c.checkRound(round, deleted); err != nil {
			return check, fmt.Errorf("%s: %w", round.describe(), err)
		}
	}
	return "", nil
}

// firstDeletion returns from when a key of a round may be missing, because of an eviction or a
// FLUSHALL.
func (c *Cluster) firstDeletion() time.Duration {
	for i := range c.history.events {
		e := &c.history.events[i]
		if e.kind == eventEviction {
			return e.at
		}
		for mutation := range e.by.ledger.mutations(e.from, e.to) {
			// a migration's target spares the staged slots
			if mutation.Kind == keyspace.FlushAll || mutation.Kind == keyspace.FlushSlot && e.kind == eventCommand && !mutation.Standalone {
				return e.at
			}
		}
	}
	return sim.Never
}

// isOlder reports whether a read shows the key as it was before the write at the given time. A
// node that has restarted since the read was planned is not judged.
func (c *Cluster) isOlder(read *replicaRead, written, deleted time.Duration) bool {
	switch {
	case read.end == 0 || read.reply.Kind == linearizability.Nil && deleted <= read.end:
		return false
	case read.log.by != read.to:
		return false
	}
	return c.replicaReads.writtenAt(read.reply.Text) < written && !c.mayHaveLost(written, read.end)
}

// checkShownValues checks that each value was committed, and that no replica goes back.
func (c *Cluster) checkShownValues(deleted time.Duration) error {
	type place struct {
		node *driver
		key  string
	}
	newest := map[place]*replicaRead{}
	for _, read := range c.replicaReads.answered {
		write, written := c.replicaReads.writes[read.reply.Text], c.replicaReads.writtenAt(read.reply.Text)
		switch {
		case read.reply.Kind != linearizability.Nil && (written == 0 || write.Args[1] != read.round.key):
			return fmt.Errorf("%s: no client has written that value", read.describe())
		case read.uncommitted:
			return fmt.Errorf("%s: its primary has not committed that write", read.describe())
		}
		at := place{read.log.by, read.round.key}
		before := newest[at]
		if before != nil && before.end < read.call && c.isOlder(read, c.replicaReads.writtenAt(before.reply.Text), deleted) {
			return fmt.Errorf("%s, although it had shown the later value %v at %v", read.describe(), before.reply, before.end)
		}
		if written > 0 && (before == nil || written > c.replicaReads.writtenAt(before.reply.Text)) {
			newest[at] = read
		}
	}
	return nil
}

// checkRound checks the reads that followed an acknowledged write.
func (c *Cluster) checkRound(round *replicaRound, deleted time.Duration) (check string, err error) {
	written := c.replicaReads.writtenAt(round.write.Args[2])
	var stale []error
	for _, read := range round.reads {
		if !c.isOlder(read, written, deleted) {
			continue
		}
		stale = append(stale, errors.New(read.describe()))
		connected := read.sameEpoch && slices.Contains(round.inSync, read.to) &&
			c.undisturbed(round.write.Call, read.end, round.primary.host.Name(), read.to.host.Name())
		// With asynchronous acknowledgement the reply does not show that the write is committed.
		if round.wait[0] != "WAIT" && connected && !c.Config.Async {
			return "replica lag", fmt.Errorf("%s, more than %v after the write was acknowledged", read.describe(), c.replicaLag())
		}
	}
	if len(round.replicas)-len(stale) < round.counted {
		return "wait", errors.Join(append([]error{fmt.Errorf("WAIT counted %d of %d replicas", round.counted, len(round.replicas))}, stale...)...)
	}
	return "", nil
}

// checkWaitAOF compares a reply to WAITAOF with the disks of the primary and its replicas.
func (c *Cluster) checkWaitAOF(round *replicaRound, reply *resp.Value) error {
	if len(reply.Array) != 2 {
		return fmt.Errorf("the reply %v is malformed", reply)
	}
	if c.Config.Unchecked {
		return nil
	}
	if reply.Array[0].Int > 0 && c.diskLacks(round.primary, round.write) {
		return fmt.Errorf("%s replied %v, but a power loss would undo the write there", round.primary.host.Name(), reply)
	}
	counted := int(reply.Array[1].Int)
	if counted > 0 && counted > len(slices.DeleteFunc(slices.Clone(round.replicas), func(d *driver) bool { return c.diskLacks(d, round.write) })) {
		return fmt.Errorf("%s replied %v, but fewer replicas would keep the write through a power loss", round.primary.host.Name(), reply)
	}
	return nil
}

// diskLacks reports whether a node would recover an earlier value than that of a write, if it lost
// power now. A missing key proves nothing, because it may have migrated.
func (c *Cluster) diskLacks(d *driver, write *Operation) bool {
	if c.diskDamaged(d.index) || c.nodes[d.index] != d || !d.host.Up() {
		return false
	}
	disk, data := d.host.SimulatedDisk().Clone(), keyspace.New(1)
	disk.CrashAt(0)
	replay := shard.NewReplay(data)
	var failure error
	log, err := openDataLog(disk, c.Config.LogSegment, 1, func(position uint64, record []byte) {
		if failure == nil {
			failure = replay.Read(position, record)
		}
	})
	if err != nil || failure != nil {
		return false // the copy has the disk's current faults
	}
	recovered, err := replay.End(log.Last())
	if err != nil {
		return true
	}
	for _, entry := range recovered.Past.Tail { // a replica applies these once they are committed
		for rest := entry.Data; len(rest) > 0; {
			mutation, size, err := keyspace.DecodeMutation(rest)
			if err != nil {
				return true
			}
			data.Apply(mutation)
			rest = rest[size:]
		}
	}
	key := []byte(write.Args[1])
	value, found := data.Peek(data.KeySlot(0, key), key)
	return found && c.replicaReads.writtenAt(string(value.Append(nil))) < c.replicaReads.writtenAt(write.Args[2])
}
