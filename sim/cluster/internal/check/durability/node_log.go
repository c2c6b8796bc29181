package durability

import (
	"fmt"
	"math"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: a node sends nothing that a crash would make it forget. Its raft votes, the entries
// that it acknowledges and the identity of its cluster are in the synced part of its log at that
// moment. This treats every such moment as a crash point, without a crash. The node may forget a
// configuration that it only learned from others, because it can learn it again.

// Invariant: no later record takes a promise back, so a crash after any record keeps it.

// Invariant: a node releases no record that a restart would need, so a driver may delete at once.

// Invariant: a restarted node finds every record that it had synced, and does not start with an
// older configuration than it had applied.

// nodeLog checks the node log of one boot.
type nodeLog struct {
	*monitor.Monitor
	// recovered is the last record that the node found at startup, and the log is synced up to
	// durable.
	recovered, durable uint64
	// state is the applied configuration that was checked last.
	state *topology.State
	// applied is its index in the raft log, or learnedFromPeers.
	applied uint64
	// onDisk is the configuration that a restart would find now.
	onDisk *topology.State
	// checked is the configuration that checkConfigDurable has last examined. It is reset to nil
	// when onDisk changes, so that the check runs again.
	checked *topology.State
	// unlogged is the configuration that the node applied while its log had failed. It and later
	// versions of its group are exempt until the next sync.
	unlogged *topology.State
	// vote and ack are the latest promises of each kind that the node has sent, or zero. It has sent
	// them in the raft group promisedIn.
	vote, ack  consensus.Promise
	promisedIn facts.Group
}

// learnedFromPeers is higher than any log index.
const learnedFromPeers = math.MaxUint64

// watchNodeLog subscribes the checks of a boot. The previous one may be nil.
func watchNodeLog(m *monitor.Monitor, previous *nodeLog) *nodeLog {
	b := &nodeLog{Monitor: m, recovered: m.Driver.LastRecord(core.NodeLog)}
	m.NodeLogSynced.Subscribe(b.recordSynced)
	m.NodeRecordSynced.Call(func() { b.checkPromisesKept(&m.NodeLog.Memory) })
	m.NodeLogRepaired.Call(func() {
		*b = nodeLog{Monitor: m, recovered: b.recovered, durable: m.Driver.LastRecord(core.NodeLog), unlogged: m.State()}
	})
	if previous != nil {
		m.StepReturns.Subscribe(func(step *facts.Step) {
			if _, starts := step.Event.(*core.Start); starts {
				b.checkStart(previous)
			}
		})
	}
	m.Outputs.Subscribe(func(effect *core.Effect) {
		if effect.Kind == core.SendDatagram || effect.Kind == core.SendStream {
			m.Violates("durable promise", b.checkPromise(effect.Bytes))
		}
	})
	m.Effect.Subscribe(func(effect *core.Effect) {
		if effect.Kind == core.Release && effect.Log == core.NodeLog && !m.Driver.LogFailed(core.NodeLog) {
			m.Violates("durable log", b.checkRelease(effect.Position))
		}
	})
	m.StepEnds.Subscribe(func(*facts.Step) { m.Violates("durable configuration", b.checkConfigDurable()) })
	return b
}

func (b *nodeLog) recordSynced(position uint64) {
	b.durable = position
	b.unlogged = nil
	// If a restart would now find another configuration, check again.
	if kept, _ := b.NodeLog.State(); kept != b.onDisk {
		b.onDisk = kept
		b.checked = nil
	}
}

// checkRelease checks that the synced records from position on have a node record, and keep the
// node's promises.
func (b *nodeLog) checkRelease(position uint64) error {
	rest, err := b.NodeLog.Release(position)
	if rest == nil {
		return err
	}
	state, err := rest.State()
	if err != nil {
		return err
	}
	if state == nil {
		return fmt.Errorf("%s released its node log before record %d, but has synced no node record since", b.Name, position)
	}
	b.checkPromisesKept(rest)
	return nil
}

// checkPromise checks that the raft ID of an outgoing raft message is durable, and so is its vote,
// its acknowledgment, or the term of a leader.
func (b *nodeLog) checkPromise(message []byte) error {
	payload, ofGroup := core.GroupMessage(message)
	if !ofGroup {
		return nil
	}
	promise, ok := consensus.PromiseOf(payload)
	if !ok {
		// The receiver may address the node only by this ID from now on.
		promise.Member, _, ok = consensus.RaftIDsOf(payload)
		// A leader that forgot its term could lead in it again.
		if own := b.Consensus().Progress(); ok && own.Role == consensus.Leader {
			promise = consensus.Promise{Member: own.ID, Term: own.Term, Vote: own.ID}
		}
	}
	if !ok || b.ExcusesUnder(spec.NodeLog, spec.FailedNodeLog.If(b.Driver.LogFailed(core.NodeLog))) {
		return nil
	}
	group := b.NodeLog.Group(b.State().Cluster)
	if group == nil || !group.Keeps(promise) {
		return fmt.Errorf("%s sent the raft promise %+v, but its disk has only %v", b.Name, promise, group)
	}
	b.recordPromise(promise)
	return nil
}

func (b *nodeLog) recordPromise(promise consensus.Promise) {
	b.forgetOtherGroup()
	repeats := promise.Member == b.ack.Member && promise.Term == b.ack.Term && promise.Index < b.ack.Index
	switch {
	case promise.Vote > 0:
		b.vote = promise
	case promise.Index > 0 && !repeats:
		b.ack = promise
	}
}

// forgetOtherGroup forgets the promises of a raft group that the node has left.
func (b *nodeLog) forgetOtherGroup() {
	if group := facts.GroupOf(b.State()); group != b.promisedIn {
		b.promisedIn = group
		b.vote = consensus.Promise{}
		b.ack = consensus.Promise{}
	}
}

// checkPromisesKept checks what a restart would recover after a sync or a release.
func (b *nodeLog) checkPromisesKept(log *core.Memory) {
	b.forgetOtherGroup()
	for _, promise := range [...]consensus.Promise{b.vote, b.ack} {
		if promise.Member == 0 {
			continue
		}
		if group := log.Group(b.promisedIn.Cluster); group == nil || !group.Keeps(promise) {
			b.Failf("durable promise", "has sent the raft promise %+v, but a later record or release leaves its disk with only %v",
				promise, group)
		}
	}
}

// checkConfigDurable checks that a crash cannot revert a newly applied configuration. A raft member
// may forget that an entry is committed, but not the entry itself.
func (b *nodeLog) checkConfigDurable() error {
	state := b.State()
	if state == b.checked || !b.BootDurable() {
		return nil
	}
	failed := b.Driver.LogFailed(core.NodeLog) || (b.unlogged != nil && facts.SameGroup(b.unlogged, state))
	if b.ExcusesUnder(spec.NodeLog, spec.FailedNodeLog.If(failed)) {
		return nil
	}
	b.checked = state
	if state != b.state {
		b.state = state
		b.applied = learnedFromPeers
		if b.Decided() {
			b.applied = b.Consensus().Applied()
		}
	}
	if group := b.NodeLog.Group(state.Cluster); group != nil && group.Last() >= b.applied {
		return nil
	}
	kept, err := b.NodeLog.State()
	switch {
	case err != nil:
		return err
	case kept == nil:
		return fmt.Errorf("%s is active, but its disk has no configuration", b.Name)
	case kept.Cluster == state.Cluster && kept.Generation > state.Generation:
		// The node logs a new generation before it applies it, so a crash reverts nothing.
	case !facts.SameGroup(kept, state):
		return fmt.Errorf("%s has applied version %d.%d of cluster %v, but its disk has version %d.%d of %v",
			b.Name, state.Generation, state.Version, state.Cluster, kept.Generation, kept.Version, kept.Cluster)
	}
	return nil
}

// checkStart compares the log that a node starts with to what its previous boot had synced.
func (b *nodeLog) checkStart(before *nodeLog) {
	damaged := b.Excuses(spec.SyncedData)
	if last := b.Driver.LastRecord(core.NodeLog); last < max(before.durable, before.recovered) {
		if !damaged {
			b.Run.Failf("durable log",
				"node log record %d of %s was durable, but the log now ends at %d and no disk fault explains the loss",
				max(before.durable, before.recovered), b.Name, last)
		}
		b.Run.GrantFromNow(spec.LostRecords, b.Index, "a disk lost synced records")
		b.Run.RolledBack.Emit(b.Index)
		return
	}
	if err := b.checkRestart(before); !b.Excuses(spec.NodeLog) && err != nil {
		b.Violates("restart", err)
	}
}

// checkRestart checks that a node does not start with an older configuration than it had applied.
// There are three exceptions. A raft member that still has an entry may have to learn again that it
// is committed. A node may have to learn again an unsynced configuration that it got from peers.
// And a node that was entering another cluster starts in it if that record reached the disk,
// whether or not its sync was reported.
func (b *nodeLog) checkRestart(before *nodeLog) error {
	was, is := before.state, b.State()
	if was == nil || (was.Cluster == is.Cluster && !was.Stamp().Newer(is.Stamp())) {
		return nil
	}
	group := b.NodeLog.Group(was.Cluster)
	if was.Cluster == is.Cluster && group != nil && group.Last() >= before.applied {
		return nil
	}
	kept := before.onDisk
	revertsDisk := kept != nil && facts.SameGroup(kept, is) && kept.Stamp().Newer(is.Stamp())
	if facts.SameGroup(was, is) && before.applied == learnedFromPeers && !revertsDisk {
		return nil
	}
	if was.Cluster != is.Cluster && kept != nil && kept.Cluster == is.Cluster && !kept.Stamp().Newer(is.Stamp()) {
		return nil
	}
	if before.NodeLog.WasEntering(is.Cluster, b.Driver.LastRecord(core.NodeLog)) {
		return nil
	}
	return fmt.Errorf("%s had applied version %d.%d of cluster %v, but restarted with version %d.%d of %v",
		b.Name, was.Generation, was.Version, was.Cluster, is.Generation, is.Version, is.Cluster)
}
