package shard

import (
	"bytes"
	"slices"
)

// members is what the Log has to do with the other members of the shard (package replication): they get the effects of each Step, and may have to have them
// before those are committed. It goes on without a disk: then a record is kept until they were given its effects.
type members struct {
	// shared says that effects are for them too, and counted that these are committed only when they have them.
	shared, counted bool
	// sharedUntil is the last record of which they were given the effects, sharedNext the number of the first effect that they were not given.
	sharedUntil, sharedNext uint64
	// withheld are the first of the effects that they were not given, in their binary form: of records that are not kept any more. What a suspended script
	// has done, and its Step before it, waits for the script's end, and the disk may have it long before.
	withheld [][]byte
	// one is memory for the result of SharedPieces.
	one [1][]byte
	// lacking are the Steps that they may not have yet, in order.
	lacking []sharedStep
}

// sharedStep is a Step that the members were given.
type sharedStep struct {
	// first is the position of its first record, number the one under which they have it.
	first, number uint64
}

// Share says whether effects are for other members from here on.
func (l *Log) Share(shared bool) {
	l.Seal()
	l.members = members{shared: shared, sharedUntil: l.appended, sharedNext: l.next}
	l.forgetUnwritten()
}

// Shares reports whether effects are for other members.
func (l *Log) Shares() bool { return l.shared }

// Takes reports whether effects are to be written, for the disk or for other members.
func (l *Log) Takes() bool { return l.open || l.shared }

// Count says whether an effect is committed only when other members have it. It reports whether that is new.
func (l *Log) Count(counted bool) (changed bool) {
	changed = counted != l.counted
	l.counted = counted
	return changed
}

// Counts reports what Count has said last.
func (l *Log) Counts() bool { return l.counted }

// Withholds reports whether there are effects for other members that they were not given: after a Step, those of a script that is suspended, and of its Step so far.
func (l *Log) Withholds() bool { return l.shared && l.next > l.sharedNext }

// Shared returns the effects that were written since it was called last, in their binary form, and how many they are. They are lent until the next one is
// written.
func (l *Log) Shared() (effects []byte, count uint64) {
	pieces, count, _ := l.SharedPieces()
	if len(pieces) == 1 {
		return pieces[0], count
	}
	return slices.Concat(pieces...), count
}

// SharedPieces is Shared without the copy that joins the effects of several records. If owned is
// set, the pieces never change, so that the caller may keep them. Otherwise there is at most one
// piece, which is borrowed until the next effect is written.
func (l *Log) SharedPieces() (pieces [][]byte, count uint64, owned bool) {
	if count = l.next - l.sharedNext; count == 0 {
		return nil, 0, false
	}
	l.Seal()
	pieces = append(l.one[:0], l.withheld...)
	l.eachUnshared(l.appended, func(body []byte) { pieces = append(pieces, slices.Clip(body)) })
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

// eachUnshared calls do with the effects of each record up to a position that members were not given, if the record is kept.
func (l *Log) eachUnshared(until uint64, do func(effects []byte)) {
	for position := max(l.sharedUntil, l.appended-uint64(len(l.records))) + 1; position <= until; position++ {
		record, err := DecodeRecord(l.at(position))
		if err != nil {
			panic("shard: a record that was just written cannot be read: " + err.Error())
		}
		if record.Kind == Effects {
			do(record.Body)
		}
	}
}

// withhold keeps for the members what they were not given of the records up to a position, which are about to go.
func (l *Log) withhold(until uint64) {
	if l.Withholds() {
		l.eachUnshared(until, func(effects []byte) { l.withheld = append(l.withheld, detach(effects)) })
	}
}

// withholdAll does so with all records, also the open one, and returns how many effects the members were not given.
func (l *Log) withholdAll() (count uint64) {
	if !l.Withholds() {
		return 0
	}
	if len(l.chunk) > l.start {
		l.seal(false)
	}
	l.withhold(l.appended)
	return l.next - l.sharedNext
}

// Gave notes the number under which other members were given what Shared has returned.
func (l *Log) Gave(number uint64) {
	l.lacking = append(l.lacking, sharedStep{l.sharedUntil + 1, number})
	l.sharedUntil, l.sharedNext, l.withheld, l.one[0] = l.appended, l.next, nil, nil
	l.forgetUnwritten()
}

// forgetUnwritten lets go of the records if there is no disk that they wait for.
func (l *Log) forgetUnwritten() {
	if !l.open {
		l.release(l.appended)
		l.cursors = cursors{l.appended, l.appended, l.appended, l.appended}
	}
}

// Agrees reports whether Agreed would find more than before.
func (l *Log) Agrees(number uint64) bool { return len(l.lacking) > 0 && l.lacking[0].number <= number }

// Agreed notes up to which number all members have the effects that count. It reports whether there are more than before.
func (l *Log) Agreed(number uint64) bool {
	had := 0
	for had < len(l.lacking) && l.lacking[had].number <= number {
		had++
	}
	if l.lacking = l.lacking[had:]; len(l.lacking) == 0 {
		l.lacking = nil
	}
	return had > 0
}

// firstLacking returns the position of the first record that members may lack and have to have, 0 if there is none.
func (l *Log) firstLacking() uint64 {
	switch {
	case !l.counted:
	case len(l.lacking) > 0:
		return l.lacking[0].first
	case l.next > l.sharedNext:
		return l.sharedUntil + 1
	}
	return 0
}

// Replicated returns the position up to which the log is committed and every in-sync replica has
// it, even if clients do not wait for replicas.
func (l *Log) Replicated() uint64 {
	switch {
	case len(l.lacking) > 0:
		return min(l.Committed(), l.lacking[0].first-1)
	case l.Withholds():
		return min(l.Committed(), l.sharedUntil)
	}
	return l.Committed()
}

// lackedBy reports whether members may lack what the log has up to a position.
func (l *Log) lackedBy(position uint64) bool {
	first := l.firstLacking()
	return first > 0 && position >= first
}

// rebase follows a log that goes on behind another position than it has come to. What members lack is before everything that comes now, and so are the effects
// that are withheld from them, which are so many.
func (l *Log) rebase(withheld uint64) {
	l.sharedUntil, l.sharedNext = l.appended, l.next-withheld
	if last := len(l.lacking) - 1; last >= 0 {
		l.lacking = []sharedStep{{l.appended + 1, l.lacking[last].number}}
	}
}

// forgetWrites forgets which record has the last write of each key. If members lack any, all keys count as written now.
func (l *Log) forgetWrites() {
	l.writes = lastWrites{}
	if l.firstLacking() > 0 {
		l.writes.all = l.appended + 1
	}
}
