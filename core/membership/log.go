package membership

import (
	"fmt"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

// persistence is where the node's log stands. What of it is still needed begins with the last record about the node or with the last
// record that a consensus group can begin with, whichever comes first:
//
//	     released          node           restart
//	┌───┬───┬───┬───┬───┬────────┬───┬───┬────────┬───┬───┐
//	│   │   │   │   │   │  kept  │   │   │  kept  │   │   │
//	└───┴───┴───┴───┴───┴────────┴───┴───┴────────┴───┴───┘
type persistence struct {
	// appended is the position of the last record given to the driver, persisted of the last one known to be durable.
	// Invariant: persisted <= appended.
	appended, persisted uint64
	// openingPosition is the record that announces this boot. Nothing leaves the node before it is durable.
	openingPosition uint64
	// maySpeak says that the node speaks: see MaySpeak.
	maySpeak bool
	// nodeRecord is the position of the last record about the node, restart of the last one that makes those of the consensus group
	// before it void, 0 if there is none. Released is where the log begins, as far as the driver was told.
	nodeRecord, restart, released uint64
	// written are the consensus group's records that are not durable. Invariant: both numbers rise.
	written []writtenRecord
	// sinceRestart is how many records about the node there are behind restart, each of which holds it up.
	sinceRestart int
	// logError is what is answered to whoever needs the log while it has failed.
	logError error
	// DataLog is what the records about the node say of the log of its data. Who changes it has a record written.
	DataLog DataLogID
	// SkipToBoot, if not 0, is logged as the boot number, so that the next boot has a higher one.
	SkipToBoot uint64
}

// writtenRecord says at which position of the node's log a record of the consensus group is.
type writtenRecord struct{ position, number uint64 }

// maxHeldUp is how many records about the node may lie behind a record that the consensus group needs, before that is written anew.
const maxHeldUp = 64

// Resume makes the new boot number durable. Until it is, replies are parked and nothing is said to peers: whatever a node
// reveals under an identity must be under one that it will still have after a crash.
func (n *Node) Resume() {
	n.started, n.nextStreamSweep = true, step.Never
	n.WriteRecord()
	n.resumeGroup()
	n.openingPosition = n.appended
}

// MaySpeak reports whether this start of the node is durable, so that others may hear of it. One who is alone, and so can say at once what
// the configuration has to say of it, has it say that first: its first client finds it at its present address.
func (n *Node) MaySpeak() bool { return n.maySpeak }

// open begins to speak if that may be.
func (n *Node) open() {
	if n.maySpeak || !n.started || n.persisted < n.openingPosition {
		return
	}
	if !n.tenured() {
		return
	}
	if len(n.state.Nodes()) == 1 && !n.Joining() && len(n.misdescribed()) > 0 && n.describeAt == 0 {
		return
	}
	n.maySpeak, n.touched = true, true
	n.startGossip()
	n.logFence()
	if _, moved := n.recorded(); !moved { // else it may be a copy, and must not have its address decided before others have said where they have it
		n.machine.Appear(n.at.Now)
	}
	n.host.Release()
}

// appendRecord gives the driver a record, which append writes, and returns its position.
func (n *Node) appendRecord(write func(dst []byte) []byte) uint64 {
	n.appended++
	n.at.Emit(step.Effect{Kind: step.Append, Position: n.appended, Bytes: n.at.LendFrom(write)})
	return n.appended
}

// WriteRecord writes what the node has to know of itself at its next start, and returns the record's position.
func (n *Node) WriteRecord() uint64 {
	record := Record{Node: n.self, Boot: max(n.boot, n.SkipToBoot), raftIDs: n.raftIDs, dataLog: n.DataLog, State: n.newest()}
	record.fence = n.fenceIn(record.State)
	if n.attempt != nil && !n.attempt.Outcome {
		record.attempt = n.attempt
	}
	if n.founding {
		record.Node = n.foundingAs
	}
	n.nodeRecord = n.appendRecord(record.Append)
	if n.restart > 0 {
		if n.sinceRestart++; n.sinceRestart >= maxHeldUp {
			n.sinceRestart = 0
			n.compactGroup()
		}
	}
	return n.nodeRecord
}

// Persisted does what waited for the log, and reports whether it has more than before.
func (n *Node) Persisted(position uint64) bool {
	if position > n.appended {
		panic("membership: a record is durable that was never appended")
	}
	if position <= n.persisted || n.logError != nil {
		return false
	}
	n.persisted = position
	n.releaseLog()
	n.groupPersisted()
	n.adoptDurable()
	n.joinDurable()
	return true
}

// LogFailure returns what is answered to whoever needs the log while it has failed, and nil while it works.
func (n *Node) LogFailure() error { return n.logError }

// Recorded reports whether the last record about the node is durable.
func (n *Node) Recorded() bool { return n.nodeRecord <= n.persisted }

// groupPersisted tells the machine which of its records are durable.
func (n *Node) groupPersisted() {
	durable := 0
	for durable < len(n.written) && n.written[durable].position <= n.persisted {
		durable++
	}
	if durable == 0 {
		return
	}
	n.machine.Persisted(n.at.Now, n.written[durable-1].number)
	n.written = append(n.written[:0], n.written[durable:]...)
	n.touched = true
}

// releaseLog tells the driver which records are history.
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

// LogFailed refuses what waits for the log, and says that it may happen all the same: whether the records of these changes are on the disk
// is not known, and others may have them. The node goes on with the configuration that is in force.
func (n *Node) LogFailed(reason string) {
	if n.logError != nil {
		panic("membership: the log fails twice: " + reason)
	}
	n.options.Marks.Hit(marks.LogFailed)
	n.logError = command.LogFailed(reason)
	if !n.maySpeak {
		n.at.Emit(step.Effect{Kind: step.Stop})
		return
	}
	n.failProposals(command.Error(n.logError.Error() + ". The change may still be made"))
	n.adoptDurable()
	n.host.Release()
}

// LogReopened goes on with a log that was opened again. What it holds is a state that the node was in, and what the node has done since is
// in none of its records. So all that it has to know at its next start is written anew, and whatever waited for an earlier record waits for
// that one.
func (n *Node) LogReopened(position uint64) {
	if n.logError == nil {
		panic("membership: a log is open again that has not failed")
	}
	if !n.maySpeak {
		return // it is about to stop
	}
	n.options.Marks.Hit(marks.LogReopened)
	n.logError = nil
	n.appended, n.persisted, n.released = position, position, min(n.released, position)
	n.written, n.restart, n.sinceRestart = nil, 0, 0
	record := n.WriteRecord()
	if n.attempt != nil {
		n.attempt.recordAt = record
	}
	if n.endAt > 0 {
		n.endAt = record
	}
	n.compactGroup()
}

// newest returns the newest configuration that the node knows: the one in force, or the one that waits for the log.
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
	var last writtenRecord
	for _, w := range n.written {
		if w.position <= max(last.position, n.persisted) && n.logError == nil || w.number <= last.number {
			return fmt.Errorf("membership: consensus record %d at position %d, behind %d at %d", w.number, w.position, last.number, last.position)
		}
		last = w
	}
	return nil
}
