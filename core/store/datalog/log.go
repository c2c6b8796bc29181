package datalog

import (
	"fmt"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Log is the writer's side of a data log. The zero value is a closed log.
type Log struct {
	cursors
	// open is set while mutations are written to disk.
	open bool
	// always is set under appendfsync always: a record commits only once it is persisted.
	always bool
	// failure is the reason why the disk currently rejects records, or empty.
	failure string
	// waits caches Waits, which every write needs.
	waits bool
	// accepted is the last complete step that the disk is known to have accepted, synced or not.
	accepted acceptedStep
	// unrepaired is the first record that a restart would ignore during a repair, or 0.
	unrepaired uint64
	// held keeps the open record open across steps. See Hold.
	held bool
	// epoch is the shard's epoch, and next the number of its next mutation.
	epoch, next uint64
	// partSize is the approximate size at which a step's mutations are split into several records.
	partSize int
	// total counts the bytes that all records appended since the process started take on disk.
	total uint64
	// applied counts the records of kind KindApplied.
	applied uint64
	memory
	writes lastWrites
	replicaState
}

// cursors are the positions of the last record in each stage.
//
//	1 … committed … persisted … given … appended
//
// Invariant: committed <= persisted <= given <= appended. While the disk has failed, given is
// meaningless.
type cursors struct {
	// appended is the last sealed record, given the last one handed to the driver, and persisted
	// the last one that the driver reported as persisted. committed is the end of the last complete
	// step at or before persisted.
	appended, given, persisted, committed uint64
}

// frameBytes is what package storage adds to each record. It is more than a small write itself.
const frameBytes = 32

// defaultPartSize is far more than a step of small commands writes.
const defaultPartSize = 16 << 20

// SetPartSize sets the approximate size at which a step's mutations are split into several records.
func (l *Log) SetPartSize(bytes int) { l.partSize = bytes }

// Open starts accepting mutations after the record at position last, which is 0 for an empty log.
func (l *Log) Open(last uint64, numbers Numbers) {
	withheld := l.withholdAll()
	l.cursors = cursors{last, last, last, last}
	l.open = true
	l.failure = ""
	l.next = max(numbers.Next, 1)
	l.unrepaired = 0
	l.epoch = max(l.epoch, numbers.Epoch)
	l.accepted = acceptedStep{last, l.next}
	l.updateWaits()
	l.memory.reset()
	l.rebase(withheld)
	l.forgetWrites()
	if endsInGap := numbers.Void; endsInGap {
		l.add(KindRewriteAbort, nil)
	}
	l.completeRepetition(&numbers.Past)
}

// Begin opens a log that is missing earlier mutations, after the record at position last. A Rewrite
// with a gap must follow at once. Begin skips mutation numbers, so that recovery notices if none
// does.
func (l *Log) Begin(last uint64) { l.Open(last, Numbers{Epoch: l.epoch, Next: l.next + 2}) }

// Close stops accepting mutations. All appended records count as committed, because a closed log
// promises no durability.
func (l *Log) Close() {
	l.withholdAll()
	l.cursors = cursors{l.appended, l.appended, l.appended, l.appended}
	l.open = false
	l.failure = ""
	l.unrepaired = 0
	l.updateWaits()
	l.memory.reset()
	l.forgetWrites()
}

// changes returns a number that grows whenever the data change: by a primary's mutation, or by an
// entry that a replica applies.
func (l *Log) changes() uint64 { return l.next + l.applied }

// IsOpen reports whether mutations are written to disk.
func (l *Log) IsOpen() bool { return l.open }

// SetEpoch sets the shard epoch of the records that follow.
func (l *Log) SetEpoch(epoch uint64) { l.epoch = epoch }

// SetAlways sets whether a record commits only once it is persisted. After a change, reads no
// longer wait for the disk on account of earlier writes.
func (l *Log) SetAlways(always bool) {
	if always != l.always {
		l.always = always
		l.updateWaits()
		l.forgetWrites()
	}
}

// Write adds a mutation to the current step's record. It reports whether replies may have to wait
// for it to commit.
func (l *Log) Write(e *keyspace.Mutation) (waits bool) {
	if size := len(e.Key) + len(e.Value) + maxMutationOverhead; len(l.chunk)+size > l.room {
		l.makeRoom(size)
	}
	if len(l.chunk) == l.start {
		l.begin(false)
	}
	l.chunk = e.Append(l.chunk)
	l.next++
	if !l.waits {
		return false
	}
	l.writes.note(e, l.appended+1)
	return true
}

// maxMutationOverhead is the maximum size of a mutation without its key and value, plus the header
// of a record that it may begin.
const maxMutationOverhead = maxHeader + 1 + 2*5 + 10 + 2*5 + 2

// begin writes the header of a mutation record.
func (l *Log) begin(continues bool) {
	header := Record{Kind: KindMutations, Continues: continues, Epoch: l.epoch, First: l.next}
	l.chunk = header.Append(l.chunk)
}

// Add appends a record of a kind other than KindMutations, after the current step's mutations. It
// seals those, so the step must write no more, and Add panics if their record is held. The body
// function appends the body, which is about size bytes long.
func (l *Log) Add(kind Kind, size int, body func(dst []byte) []byte) (position uint64) {
	l.endMutations(kind)
	l.reserve(size + maxHeader)
	header := Record{Kind: kind, Epoch: l.epoch, First: l.next}
	l.chunk = body(header.Append(l.chunk))
	l.seal(false)
	return l.appended
}

// endMutations seals the open mutation record, if any, before a record of another kind.
func (l *Log) endMutations(kind Kind) {
	if kind == KindApplied {
		l.applied++
	}
	if len(l.chunk) > l.start {
		if l.held {
			panic(fmt.Sprintf("shard: a record of kind %d would split a held record", kind))
		}
		l.seal(false)
	}
}

// Hold keeps the open record open across steps until it is called with false, so that a suspended
// script's mutations stay atomic.
func (l *Log) Hold(held bool) {
	if l.held && !held && l.waits {
		// Writes may have begun to wait meanwhile, so the index may lack the script's first keys.
		l.writes.all = max(l.writes.all, l.Last())
	}
	l.held = held
}

// Seal ends the current step's record, if there is one.
func (l *Log) Seal() {
	if len(l.chunk) > l.start && !l.held {
		l.seal(false)
	}
}

// Whole returns the position before the open record, up to which the log holds only complete steps.
// It reports false if no record is open, or if the open record continues the previous one.
func (l *Log) Whole() (position uint64, ok bool) {
	return l.appended, len(l.chunk) > l.start && l.chunk[l.start+partsAt]&continues == 0
}

func (l *Log) seal(more bool) {
	bytes := l.chunk[l.start:len(l.chunk):len(l.chunk)]
	if more {
		bytes[partsAt] |= goesOn
	}
	l.appendRecord(bytes, more)
	if cap(l.chunk) > maxChunk {
		// A later record that outgrew this chunk would move all of it, and keep it alive.
		l.chunk = nil
		l.start = 0
		l.room = 0
	}
}

// appendRecord gives a complete record the next position.
func (l *Log) appendRecord(bytes []byte, more bool) {
	l.appended++
	l.total += uint64(len(bytes)) + frameBytes
	l.keep(l.appended, bytes, more)
}

// Next returns the next record for the driver to append. Its bytes stay valid until it is
// persisted.
func (l *Log) Next() (position uint64, bytes []byte, ok bool) {
	if l.given == l.appended || l.failure != "" {
		return 0, nil, false
	}
	if l.given < l.persisted || l.given > l.appended {
		panic(fmt.Sprintf("shard: the log's positions are out of order: %+v", l.cursors))
	}
	l.given++
	return l.given, l.at(l.given), true
}

// Persisted records that the disk has all records up to a position.
func (l *Log) Persisted(position uint64) {
	if position > l.given {
		panic(fmt.Sprintf("shard: record %d is persisted, but the driver was only given up to %d", position, l.given))
	}
	if position <= l.persisted || l.failure != "" {
		return
	}
	l.persisted = position
	if l.always && position == l.appended {
		l.total += frameBytes // the storage adds a mark to an idle log after each sync
	}
	l.withhold(position)
	if whole := l.release(position); whole > 0 {
		l.committed = whole
	}
}

// Fail records that the disk currently rejects records. The unpersisted ones stay buffered, and
// those after the last call of Accepted are uncommitted until the log is reopened.
func (l *Log) Fail(reason string) {
	l.failure = reason
	l.updateWaits()
	l.indexRejected()
}

// Failure returns the reason why the disk rejects records, or "" if it accepts them.
func (l *Log) Failure() string { return l.failure }

// Reopen records that the disk accepts records again and has those up to last. Next hands out the
// later ones again.
func (l *Log) Reopen(last uint64) {
	if last < l.persisted || last > l.appended {
		panic(fmt.Sprintf("shard: the reopened log ends at %d, but records %d to %d are buffered",
			last, l.persisted+1, l.appended))
	}
	l.failure = ""
	l.given = last
	l.updateWaits()
}

// LastPersisted returns the position of the last persisted record.
func (l *Log) LastPersisted() uint64 { return l.persisted }

// Last returns the position of the last record, including the open one.
func (l *Log) Last() uint64 {
	if len(l.chunk) > l.start {
		return l.appended + 1
	}
	return l.appended
}

// Check verifies the invariants.
func (l *Log) Check() error {
	c := l.cursors
	givenMisplaced := l.failure == "" && (c.persisted > c.given || c.given > c.appended)
	if c.committed > c.persisted || c.persisted > c.appended || givenMisplaced {
		return fmt.Errorf("shard: the log's positions are out of order: %+v", c)
	}
	if len(l.chunk) != l.start && !l.held {
		return fmt.Errorf("shard: a record of %d bytes is open between two steps", len(l.chunk)-l.start)
	}
	l.assertState()
	return l.memory.check(l.persisted, l.appended)
}

// String describes the log's state.
func (l *Log) String() string {
	return fmt.Sprintf("data log: open %v, epoch %d, next mutation %d, record %d appended, %d persisted, "+
		"%d committed, %d bytes buffered, failure %q",
		l.open, l.epoch, l.next, l.appended, l.persisted, l.Committed(), l.kept, l.failure)
}
