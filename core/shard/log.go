package shard

import (
	"fmt"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// Log is the log of a shard's data, as the node that writes it sees it. The zero value is one that is not written.
type Log struct {
	cursors
	// open says that effects are to be written.
	open bool
	// always says that a record is committed when it is persisted, and not before.
	always bool
	// failure is why the disk takes no records for the time being, empty if it does.
	failure string
	// held says that the record of the present Step goes on in the next one: see Hold.
	held bool
	// epoch is that of the shard, next the number of its next effect.
	epoch, next uint64
	// partSize is about how large a record gets before the effects of a Step are cut into parts.
	partSize int
	// total is the sum of the bytes of all records that were appended in the life of the node.
	total uint64
	memory
	writes lastWrites
	members
}

// cursors are how far the log has come, as positions of records.
//
//	1 … committed … persisted … given … appended
//
// Invariant: committed <= persisted <= given <= appended, but for given while the log has failed: then it means nothing.
type cursors struct {
	// appended is the last record that was sealed, given the last one that the driver has been given, persisted the last one that it has
	// reported as persisted. Committed is persisted, or where the last whole Step before it ends.
	appended, given, persisted, committed uint64
}

// defaultPartSize is far above what a Step of small commands writes.
const defaultPartSize = 16 << 20

// SetPartSize has the effects of a Step cut into records of about so many bytes.
func (l *Log) SetPartSize(bytes int) { l.partSize = bytes }

// Open begins to take effects: behind the record at this position, 0 for a log that is empty, and with these numbers.
func (l *Log) Open(last uint64, numbers Numbers) {
	withheld := l.withholdAll()
	l.cursors = cursors{last, last, last, last}
	l.open, l.failure, l.next = true, "", max(numbers.Next, 1)
	l.epoch = max(l.epoch, numbers.Epoch)
	l.memory.reset()
	l.rebase(withheld)
	l.forgetWrites()
	if numbers.Void {
		l.add(RoundVoid, nil)
	}
}

// Begin begins to take effects behind the record at this position, in a log that lacks what was done before. A Round with a gap has to follow at
// once. The numbers of effects leap, so that a reader would see it if there were none.
func (l *Log) Begin(last uint64) { l.Open(last, Numbers{Epoch: l.epoch, Next: l.next + 2}) }

// Close ends the taking of effects. What has been appended counts as committed: nobody promises any more that it survives.
func (l *Log) Close() {
	l.withholdAll()
	l.cursors = cursors{l.appended, l.appended, l.appended, l.appended}
	l.open, l.failure = false, ""
	l.memory.reset()
	l.forgetWrites()
}

// Numbers say how a log goes on.
type Numbers struct {
	// Epoch is the highest that was seen, Next the number of the next effect.
	Epoch, Next uint64
	// Void says that the log ends in a round with a gap, which counts for nothing now.
	Void bool
	// Tie and Life are the last ones, and Past is what there is of the shard's history.
	Tie  Tie
	Life Life
	Past Past
}

// IsOpen reports whether effects are to be written.
func (l *Log) IsOpen() bool { return l.open }

// SetEpoch says in which epoch of the shard the records to come are written.
func (l *Log) SetEpoch(epoch uint64) { l.epoch = epoch }

// SetAlways says whether a record is committed only when it is persisted. What was written before is committed in either case, as far as the disk counts.
func (l *Log) SetAlways(always bool) {
	if always != l.always {
		l.always = always
		l.forgetWrites()
	}
}

// Write adds an effect to the record of the present Step. It reports whether somebody may have to wait for it.
func (l *Log) Write(e *keyspace.Effect) (waits bool) {
	if size := len(e.Key) + len(e.Value) + maxEffectOverhead; len(l.chunk)+size > l.room {
		l.makeRoom(size)
	}
	if len(l.chunk) == l.start {
		l.begin(false)
	}
	l.chunk = e.Append(l.chunk)
	l.next++
	if waits = l.Waits(); waits {
		l.writes.note(e, l.appended+1)
	}
	return waits
}

// maxEffectOverhead is the most bytes that an effect takes beside its key and value, with the header of a record that it begins.
const maxEffectOverhead = maxHeader + 1 + 2*5 + 10 + 2*5

// begin writes the header of a record.
func (l *Log) begin(continues bool) {
	header := Record{Kind: Effects, Continues: continues, Epoch: l.epoch, First: l.next}
	l.chunk = header.Append(l.chunk)
}

// Add appends a record of another kind than Effects, behind the effects of the present Step so far: there must not be more of them, so it has to wait for the
// end of a record that is held. The function appends its body, of about so many bytes.
func (l *Log) Add(kind Kind, size int, body func(dst []byte) []byte) (position uint64) {
	l.endEffects(kind)
	l.reserve(size + maxHeader)
	header := Record{Kind: kind, Epoch: l.epoch, First: l.next}
	l.chunk = body(header.Append(l.chunk))
	l.seal(false)
	return l.appended
}

// endEffects seals the open record of effects, if there is one, before a record of another kind.
func (l *Log) endEffects(kind Kind) {
	if len(l.chunk) > l.start {
		if l.held {
			panic(fmt.Sprintf("shard: a record of kind %d would cut one in two that is held", kind))
		}
		l.seal(false)
	}
}

// Hold has the record that is open go on over several Steps, until it is called with false.
func (l *Log) Hold(held bool) { l.held = held }

// Seal ends the record of the present Step, if it has one.
func (l *Log) Seal() {
	if len(l.chunk) > l.start && !l.held {
		l.seal(false)
	}
}

// Whole returns the position behind which the present record begins, and all before it is of whole Steps. It reports false if there is no such record, or if it
// is another part of the one before.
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
		l.chunk, l.start, l.room = nil, 0, 0
	}
}

// appendRecord gives a complete record the next position.
func (l *Log) appendRecord(bytes []byte, more bool) {
	l.appended++
	l.total += uint64(len(bytes))
	l.keep(l.appended, bytes, more)
}

// Next returns the next record for the driver to append. Its bytes stay valid until it is persisted.
func (l *Log) Next() (position uint64, bytes []byte, ok bool) {
	if l.given == l.appended || l.failure != "" {
		return 0, nil, false
	}
	l.given++
	return l.given, l.at(l.given), true
}

// Persisted notes that the disk has all records up to a position.
func (l *Log) Persisted(position uint64) {
	if position > l.given {
		panic(fmt.Sprintf("shard: record %d is persisted, and %d was the last one given out", position, l.given))
	}
	if position <= l.persisted || l.failure != "" {
		return
	}
	l.persisted = position
	l.withhold(position)
	if whole := l.release(position); whole > 0 {
		l.committed = whole
	}
}

// Fail notes that the disk takes no records for the time being. All that are not persisted are kept.
func (l *Log) Fail(reason string) { l.failure = reason }

// Failure returns why the disk takes no records, empty if it does.
func (l *Log) Failure() string { return l.failure }

// Reopen notes that the disk takes records again, and has those up to a position. The others are given out anew.
func (l *Log) Reopen(last uint64) {
	if last < l.persisted || last > l.appended {
		panic(fmt.Sprintf("shard: a log is open again that ends at %d, and %d to %d are kept", last, l.persisted+1, l.appended))
	}
	l.failure, l.given = "", last
}

// LastPersisted returns the position up to which the disk has the records.
func (l *Log) LastPersisted() uint64 { return l.persisted }

// Committed returns the position up to which records are committed.
func (l *Log) Committed() uint64 {
	committed := l.appended
	if l.always {
		committed = l.committed
	}
	if first := l.firstLacking(); first > 0 {
		committed = min(committed, first-1)
	}
	return committed
}

// Waits reports whether a record may be appended and not committed, so that somebody may have to wait.
func (l *Log) Waits() bool { return l.always && l.open || l.counted }

// Awaits reports whether the record at a position is not committed yet. It may be the one that the present Step is writing.
func (l *Log) Awaits(position uint64) bool {
	return l.always && l.open && position > l.committed || l.counted && l.lackedBy(position)
}

// LastWrite returns the position of the last write of a key that is not committed, or 0. It may name a later one.
func (l *Log) LastWrite(key []byte) uint64 {
	if position := l.writes.of(slots.Of(key), key); l.Awaits(position) {
		return position
	}
	return 0
}

// Written returns the position of the last write of any key that is not committed, or 0. It may be the one of the present Step.
func (l *Log) Written() uint64 {
	if last := l.Last(); l.Awaits(last) {
		return last
	}
	return 0
}

// Last returns the position of the last record, or that of the present Step if it has written any effect.
func (l *Log) Last() uint64 {
	if len(l.chunk) > l.start {
		return l.appended + 1
	}
	return l.appended
}

// Check verifies the invariants.
func (l *Log) Check() error {
	c := l.cursors
	if c.committed > c.persisted || c.persisted > c.appended || l.failure == "" && (c.persisted > c.given || c.given > c.appended) {
		return fmt.Errorf("shard: the log's positions are out of order: %+v", c)
	}
	if len(l.chunk) != l.start && !l.held {
		return fmt.Errorf("shard: a record of %d bytes is open between two steps", len(l.chunk)-l.start)
	}
	return l.memory.check(l.persisted, l.appended)
}

// String returns where the log stands.
func (l *Log) String() string {
	return fmt.Sprintf("data log: open %v, epoch %d, next effect %d, record %d appended, %d persisted, %d committed, %d bytes kept, failure %q",
		l.open, l.epoch, l.next, l.appended, l.persisted, l.Committed(), l.kept, l.failure)
}
