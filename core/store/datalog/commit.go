package datalog

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file defines the commit point. Writes, reads, published messages and migrations all ask
// Awaits or Committed, so they cannot disagree.

// acceptedStep is the end of a step in the log.
type acceptedStep struct {
	// position is that of its last record, and next the number of the mutation after it.
	position, next uint64
}

// Accepted records that the disk has accepted every record that Next has handed out. It does
// nothing while the disk has failed or a step is incomplete.
func (l *Log) Accepted() {
	if l.given == l.appended && len(l.chunk) == l.start && l.failure == "" {
		l.accepted = acceptedStep{l.appended, l.next}
	}
}

// lastAccepted returns the end of the last complete step that the disk has accepted.
func (l *Log) lastAccepted() uint64 { return max(l.accepted.position, l.committed) }

// hasRejected reports whether the disk has failed and may lack mutations.
func (l *Log) hasRejected() bool { return l.failure != "" && l.next > l.accepted.next }

// BeginRepair is Begin for a log whose failure has lost records. A restart would ignore all that
// follows the gap, so none of it commits until EndRepair.
func (l *Log) BeginRepair(last uint64) {
	uncommitted := l.hasRejected() || l.Repairing()
	l.Begin(last)
	l.unrepaired = last + 1
	l.updateWaits()
	if uncommitted {
		l.forgetWrites()
	}
}

// EndRepair records that the disk has the rewrite that closes the gap.
func (l *Log) EndRepair() {
	l.unrepaired = 0
	l.updateWaits()
}

// Repairing reports whether the log is between BeginRepair and EndRepair.
func (l *Log) Repairing() bool { return l.unrepaired > 0 }

// Awaits reports whether the record at a position, which may be the open one, is uncommitted.
//
// While the disk works, a record counts as accepted from the start, so that its replies need not
// wait for another step. The driver writes it before it sends them, and drops them if it cannot.
func (l *Log) Awaits(position uint64) bool {
	return l.waits && l.uncommitted(position)
}

// uncommitted is Awaits for a log in which records can wait.
func (l *Log) uncommitted(position uint64) bool {
	unsynced := l.always && l.open && position > l.committed
	unacked := l.needsAcks && l.awaitsAcks(position)
	rejected := l.hasRejected() && position > l.lastAccepted()
	afterGap := l.Repairing() && position >= l.unrepaired
	return unsynced || unacked || rejected || afterGap
}

// Committed returns the commit point: the last sealed record for which Awaits is false.
func (l *Log) Committed() uint64 {
	committed := l.appended
	switch {
	case l.always:
		committed = l.committed
	case l.hasRejected():
		committed = l.lastAccepted()
	}
	if first := l.firstUnacked(); first > 0 {
		committed = min(committed, first-1)
	}
	if l.Repairing() {
		committed = min(committed, l.unrepaired-1)
	}
	return committed
}

// Waits reports whether an appended record can be uncommitted, so that replies may have to wait.
func (l *Log) Waits() bool { return l.waits }

func (l *Log) updateWaits() {
	awaitsSync := l.always && l.open
	l.waits = awaitsSync || l.needsAcks || l.failure != "" || l.Repairing()
}

// LastWrite returns the position of a key's last write if that is uncommitted, and otherwise 0. It
// may return a later position than necessary.
func (l *Log) LastWrite(key []byte) uint64 {
	if position := l.writes.of(slots.Of(key), key); l.Awaits(position) {
		return position
	}
	return 0
}

// Written returns the position of the last write of any key if that is uncommitted, and otherwise
// 0. It may be the position of the open record.
func (l *Log) Written() uint64 {
	if last := l.Last(); l.Awaits(last) {
		return last
	}
	return 0
}

// indexRejected adds the writes that a failed disk may lack to the index of last writes. Write does
// not maintain that index while no reply can wait.
func (l *Log) indexRejected() {
	if !l.hasRejected() {
		return
	}
	if len(l.chunk) > l.start || l.persisted > l.lastAccepted() {
		l.writes.all = l.Last() // a script's writes are not all in sealed and buffered records
		return
	}
	l.eachBuffered(l.lastAccepted(), l.appended, func(position uint64, mutations []byte) {
		// The log has just encoded them, so they decode.
		_, _ = EachMutation(mutations, func(m *keyspace.Mutation) { l.writes.note(m, position) })
	})
}
