package datalog

import (
	"bytes"
	"slices"
)

// replicaState connects the Log to package replication. It tracks which mutations have been handed
// over for the replicas, and which of them the replicas have acknowledged. It also works while the
// log is closed: a record is then buffered only until its mutations are handed over.
type replicaState struct {
	// replicating is set while mutations are collected for replicas.
	replicating bool
	// needsAcks is set if a write commits only after the in-sync replicas acknowledge it.
	needsAcks bool
	// sentUntil is the last record whose mutations were handed over, and sentNext the number of the
	// first mutation that was not.
	sentUntil, sentNext uint64
	// withheld holds unsent mutations, in binary form, of records that are no longer buffered. The
	// mutations of a suspended script, and of its step before it, are sent only when the script
	// ends, and the disk may have persisted them long before.
	withheld [][]byte
	// one backs the result of UnsentPieces.
	one [1][]byte
	// unacked lists the steps that were handed over and are not acknowledged yet, in order.
	unacked []sentStep
}

// sentStep is a step that was handed over to replication.
type sentStep struct {
	// first is the position of the step's first record, and number that of its replication entry.
	first, number uint64
}

// Replicate sets whether the mutations that follow are collected for replicas.
func (l *Log) Replicate(replicating bool) {
	l.Seal()
	l.replicaState = replicaState{replicating: replicating, sentUntil: l.appended, sentNext: l.next}
	l.updateWaits()
	l.releaseIfClosed()
}

// Replicates reports whether mutations are collected for replicas.
func (l *Log) Replicates() bool { return l.replicating }

// TakesMutations reports whether Write must be called, for the disk or for replicas.
func (l *Log) TakesMutations() bool { return l.open || l.replicating }

// SetNeedsAcks sets whether a write commits only after the in-sync replicas acknowledge it. It
// reports whether the setting changed.
func (l *Log) SetNeedsAcks(needsAcks bool) (changed bool) {
	changed = needsAcks != l.needsAcks
	l.needsAcks = needsAcks
	l.updateWaits()
	return changed
}

// NeedsAcks reports whether a write commits only after the in-sync replicas acknowledge it.
func (l *Log) NeedsAcks() bool { return l.needsAcks }

// HasUnsent reports whether there are mutations that were not handed over to replication. Between
// steps, those belong to a suspended script and to its step before it.
func (l *Log) HasUnsent() bool { return l.replicating && l.next > l.sentNext }

// Unsent returns the mutations written since the last call of Sent, in binary form, and their
// number. The bytes are borrowed until the next mutation is written.
func (l *Log) Unsent() (mutations []byte, count uint64) {
	pieces, count, _ := l.UnsentPieces()
	if len(pieces) == 1 {
		return pieces[0], count
	}
	return slices.Concat(pieces...), count
}

// UnsentPieces is Unsent without the copy that joins the mutations of several records. If owned is
// set, the pieces never change, so the caller may keep them. Otherwise there is at most one piece,
// which is borrowed until the next mutation is written.
func (l *Log) UnsentPieces() (pieces [][]byte, count uint64, owned bool) {
	count = l.next - l.sentNext
	if count == 0 {
		return nil, 0, false
	}
	l.Seal()
	pieces = append(l.one[:0], l.withheld...)
	l.eachUnsent(l.appended, func(body []byte) { pieces = append(pieces, slices.Clip(body)) })
	if len(pieces) == 1 && len(pieces[0]) <= maxChunk {
		return pieces, count, false
	}
	for i := len(l.withheld); i < len(pieces); i++ {
		pieces[i] = detach(pieces[i])
	}
	return pieces, count, true
}

// detach returns the body of a record in memory that never changes. A large body is not copied,
// because the log never reuses a chunk larger than maxChunk.
func detach(body []byte) []byte {
	if len(body) > maxChunk {
		return body
	}
	return bytes.Clone(body)
}

// eachUnsent calls do with the mutations of each buffered, unsent record up to a position.
func (l *Log) eachUnsent(until uint64, do func(mutations []byte)) {
	l.eachBuffered(l.sentUntil, until, func(_ uint64, mutations []byte) { do(mutations) })
}

// eachBuffered calls do with the mutations of each buffered record after one position and up to
// another.
func (l *Log) eachBuffered(after, until uint64, do func(position uint64, mutations []byte)) {
	for position := max(after, l.appended-uint64(len(l.records))) + 1; position <= until; position++ {
		record, err := DecodeRecord(l.at(position))
		if err != nil {
			panic("shard: a record that was just written cannot be read: " + err.Error())
		}
		if record.Kind == KindMutations {
			do(position, record.Body)
		}
	}
}

// withhold saves the unsent mutations of the records up to a position, which are about to be
// released.
func (l *Log) withhold(until uint64) {
	if l.HasUnsent() {
		l.eachUnsent(until, func(mutations []byte) { l.withheld = append(l.withheld, detach(mutations)) })
	}
}

// withholdAll is withhold for all records, including the open one. It returns the number of unsent
// mutations.
func (l *Log) withholdAll() (count uint64) {
	if !l.HasUnsent() {
		return 0
	}
	if len(l.chunk) > l.start {
		l.seal(false)
	}
	l.withhold(l.appended)
	return l.next - l.sentNext
}

// Sent records that the mutations which Unsent returned became the replication entry with this
// number.
func (l *Log) Sent(number uint64) {
	if len(l.chunk) > l.start {
		panic("shard: the mutations of an open record were sent to the replicas")
	}
	l.unacked = append(l.unacked, sentStep{l.sentUntil + 1, number})
	l.sentUntil = l.appended
	l.sentNext = l.next
	l.withheld = nil
	l.one[0] = nil
	l.releaseIfClosed()
}

// releaseIfClosed releases all records if there is no disk to wait for.
func (l *Log) releaseIfClosed() {
	if !l.open {
		l.release(l.appended)
		l.cursors = cursors{l.appended, l.appended, l.appended, l.appended}
	}
}

// AckAdvances reports whether Acked would return true for this number.
func (l *Log) AckAdvances(number uint64) bool {
	return len(l.unacked) > 0 && l.unacked[0].number <= number
}

// Acked records that replication has committed the entries up to a number. It reports whether that
// acknowledges any further step.
func (l *Log) Acked(number uint64) bool {
	acked := 0
	for acked < len(l.unacked) && l.unacked[acked].number <= number {
		acked++
	}
	if acked == len(l.unacked) {
		l.unacked = l.unacked[:0] // Sent reuses the memory
	} else {
		l.unacked = l.unacked[acked:]
	}
	return acked > 0
}

// firstUnacked returns the position of the first record that still needs an acknowledgement from
// the replicas, or 0.
func (l *Log) firstUnacked() uint64 {
	switch {
	case !l.needsAcks:
	case len(l.unacked) > 0:
		return l.unacked[0].first
	case l.next > l.sentNext:
		return l.sentUntil + 1
	}
	return 0
}

// Replicated returns the position up to which the log is committed and every in-sync replica has
// it, even if clients do not wait for replicas.
func (l *Log) Replicated() uint64 {
	switch {
	case len(l.unacked) > 0:
		return min(l.Committed(), l.unacked[0].first-1)
	case l.HasUnsent():
		return min(l.Committed(), l.sentUntil)
	}
	return l.Committed()
}

// awaitsAcks reports whether any record up to a position still needs an acknowledgement.
func (l *Log) awaitsAcks(position uint64) bool {
	first := l.firstUnacked()
	return first > 0 && position >= first
}

// rebase adjusts the positions after the log was reopened at a different position. The
// unacknowledged steps and the withheld mutations, whose number is given, precede every future
// record.
func (l *Log) rebase(withheld uint64) {
	l.sentUntil = l.appended
	l.sentNext = l.next - withheld
	if last := len(l.unacked) - 1; last >= 0 {
		l.unacked = []sentStep{{l.appended + 1, l.unacked[last].number}}
	}
}

// forgetWrites clears the index of last writes. If any write is unacknowledged, all keys count as
// just written.
func (l *Log) forgetWrites() {
	l.writes = lastWrites{}
	if l.firstUnacked() > 0 || l.Repairing() {
		l.writes.all = l.appended + 1
	}
	l.indexRejected()
}
