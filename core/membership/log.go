package membership

import (
	"fmt"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

// nodeLog tracks the node log, which holds node records and raft records (see record.go). The log
// is needed from the last node record or the last raft restart record, whichever is earlier:
//
//	     released          node           restart
//	┌───┬───┬───┬───┬───┬────────┬───┬───┬────────┬───┬───┐
//	│   │   │   │   │   │  kept  │   │   │  kept  │   │   │
//	└───┴───┴───┴───┴───┴────────┴───┴───┴────────┴───┴───┘
type nodeLog struct {
	// appended is the position of the last record given to the driver, and persisted that of the
	// last one known to be durable. Invariant: persisted <= appended.
	appended, persisted uint64
	// bootPosition is the last record appended by Resume. Nothing is sent before it is durable.
	bootPosition uint64
	// canSend is set once the node may send to clients and peers; see BootDurable.
	canSend bool
	// nodeRecord is the position of the last node record. restart is the position of the last raft
	// record that supersedes all earlier ones, or 0. released is the last position passed to the
	// driver in a Release effect.
	nodeRecord, restart, released uint64
	// unsynced lists the raft records that are not durable yet. Both of their numbers increase.
	unsynced []raftRecordPosition
	// sinceRestart counts the node records after restart, none of which can be released.
	sinceRestart int
	// logError is the error for operations that need the log while it has failed, and otherwise
	// nil.
	logError error
	// DataLog identifies the node's data log in each node record. Call WriteRecord after changing
	// it.
	DataLog DataLogID
	// SkipToBoot, if not 0, is logged as the boot number, so that the next boot has a higher one.
	SkipToBoot uint64
}

// raftRecordPosition maps a raft record's own number to its position in the node log.
type raftRecordPosition struct{ position, number uint64 }

// maxSinceRestart is how many node records may follow a restart record before raft is compacted.
const maxSinceRestart = 64

// Resume starts the node by logging its new boot number. Replies are held and nothing is sent to
// peers until the record is durable, because the node must not reveal a node ID or boot number that
// a crash could take back.
func (n *Node) Resume() {
	n.started, n.nextStreamSweep = true, step.Never
	n.WriteRecord()
	n.resumeRaft()
	n.bootPosition = n.appended
}

// BootDurable reports whether this boot's record is on disk and the identity check has passed.
// Until then the node sends nothing else to peers or clients. A single-node cluster first commits
// its current address, so that its first client sees that address.
func (n *Node) BootDurable() bool { return n.canSend }

// maybeStartSending sets canSend and starts the failure detector once the conditions of BootDurable
// hold.
func (n *Node) maybeStartSending() {
	if n.canSend || !n.started || n.persisted < n.bootPosition {
		return
	}
	if !n.identityVerified() {
		return
	}
	if len(n.state.Nodes()) == 1 && !n.Joining() && len(n.registrationChanges()) > 0 && n.registerAt == 0 {
		return
	}
	n.canSend, n.raftDirty = true, true
	n.startGossip()
	n.logFence()
	// A node at a new address may be a copy. It must not get its address committed before the peers
	// have reported where they see this node ID.
	if _, moved := n.recordedAddr(); !moved {
		n.machine.DiscoverLeader(n.at.Now)
	}
	n.host.Release()
}

// appendRecord emits the record that write encodes and returns its position.
func (n *Node) appendRecord(write func(dst []byte) []byte) uint64 {
	n.appended++
	n.at.Emit(step.Effect{Kind: step.Append, Position: n.appended, Bytes: n.at.AppendToArena(write)})
	return n.appended
}

// WriteRecord appends a node record with all that the node needs at its next boot, and returns the
// record's position.
func (n *Node) WriteRecord() uint64 {
	record := Record{Node: n.self, Boot: max(n.boot, n.SkipToBoot), retired: n.retired, dataLog: n.DataLog, State: n.newest()}
	record.fence = n.fenceIn(record.State)
	if n.attempt != nil && !n.attempt.ended {
		record.attempt = n.attempt
	}
	if n.founding {
		record.Node = n.foundingAs
	}
	n.nodeRecord = n.appendRecord(record.Append)
	if n.restart > 0 {
		if n.sinceRestart++; n.sinceRestart >= maxSinceRestart {
			n.sinceRestart = 0
			n.compactRaft()
		}
	}
	return n.nodeRecord
}

// Persisted continues the work that waited for the log to be durable up to position. It reports
// whether the durable position has advanced.
func (n *Node) Persisted(position uint64) bool {
	if position > n.appended {
		panic("membership: Persisted beyond the last appended record")
	}
	if position <= n.persisted || n.logError != nil {
		return false
	}
	n.persisted = position
	n.releaseLog()
	n.raftPersisted()
	n.adoptIfDurable()
	n.finishAbortIfDurable()
	return true
}

// LogFailure returns the error for operations that need the log while it has failed, or nil.
func (n *Node) LogFailure() error { return n.logError }

// RecordDurable reports whether the last node record is durable.
func (n *Node) RecordDurable() bool { return n.nodeRecord <= n.persisted }

// raftPersisted notifies the raft machine of its records that have become durable.
func (n *Node) raftPersisted() {
	durable := 0
	for durable < len(n.unsynced) && n.unsynced[durable].position <= n.persisted {
		durable++
	}
	if durable == 0 {
		return
	}
	n.machine.Persisted(n.at.Now, n.unsynced[durable-1].number)
	n.unsynced = append(n.unsynced[:0], n.unsynced[durable:]...)
	n.raftDirty = true
}

// releaseLog lets the driver delete the records that are no longer needed.
func (n *Node) releaseLog() {
	needed := n.nodeRecord
	if n.restart > 0 {
		needed = min(needed, n.restart)
	}
	if max(n.nodeRecord, n.restart) <= n.persisted && needed > n.released {
		n.released = needed
		n.at.Emit(step.Effect{Kind: step.Release, Position: needed})
	}
}

// LogFailed handles a failure of the node log. Pending proposals fail with an error that says that
// they may still commit, because their records may be on this disk or on other nodes. The node
// continues with its current configuration, or stops if its boot is not durable yet.
func (n *Node) LogFailed(reason string) {
	if n.logError != nil {
		panic("membership: LogFailed on a log that has already failed: " + reason)
	}
	n.options.Marks.Hit(marks.LogFailed)
	n.logError = command.LogFailed(reason)
	if !n.canSend {
		n.at.Emit(step.Effect{Kind: step.Stop})
		return
	}
	n.failProposals(command.Error(n.logError.Error() + ". The change may still be made"))
	n.adoptIfDurable()
	n.host.Release()
}

// LogReopened resumes after a failure with a log that ends at position. That log holds an earlier
// state of the node and lacks everything since. The node therefore rewrites all that it needs at
// its next boot, and work that waited for an earlier record now waits for the new one.
func (n *Node) LogReopened(position uint64) {
	if n.logError == nil {
		panic("membership: LogReopened on a log that has not failed")
	}
	if !n.canSend {
		return // the node is about to stop
	}
	n.options.Marks.Hit(marks.LogReopened)
	n.logError = nil
	n.appended, n.persisted, n.released = position, position, min(n.released, position)
	n.unsynced, n.restart, n.sinceRestart = nil, 0, 0
	record := n.WriteRecord()
	if n.attempt != nil {
		n.attempt.recordAt = record
	}
	if n.abortPosition > 0 {
		n.abortPosition = record
	}
	n.compactRaft()
}

// newest returns the configuration that is waiting for the log, or else the current one.
func (n *Node) newest() *topology.State {
	if n.adopting != nil {
		return n.adopting
	}
	return n.state
}

func (n *Node) checkLog() error {
	if n.persisted > n.appended {
		return fmt.Errorf("membership: record %d is durable, %d is the last one appended", n.persisted, n.appended)
	}
	if n.nodeRecord > n.appended || n.restart > n.appended || n.released > n.persisted {
		return fmt.Errorf("membership: records %d and %d are needed of a log that was released up to %d, is durable to %d and ends at %d",
			n.nodeRecord, n.restart, n.released, n.persisted, n.appended)
	}
	var last raftRecordPosition
	for _, w := range n.unsynced {
		if w.position <= max(last.position, n.persisted) && n.logError == nil || w.number <= last.number {
			return fmt.Errorf("membership: raft record %d at position %d follows record %d at %d", w.number, w.position, last.number, last.position)
		}
		last = w
	}
	return nil
}
