package shard

import (
	"slices"
	"sort"

	"github.com/ember-cluster/ember/core/store/datalog"
)

// logIndex says where to begin reading the data log for the entries after a position. It sees every
// record, both when the log is loaded and when it is written.
//
// Invariant: every entry that the log applies after the first point is in the history of the node's
// present data. The index therefore forgets all points at a record after which the data may not
// continue the earlier ones: a gap, a full sync, an unreplicated write or another shard.
type logIndex struct {
	// points are in the order of the log.
	points []seekPoint
	// spacing is the approximate number of bytes between two points, and untilPoint how many remain
	// before the next one is due.
	spacing, untilPoint int
	// resets counts how often the points were forgotten. A reader stops when it changes.
	resets uint64
	// last is the position of the last record seen.
	last uint64
	// applied is the last position that the log has named, and first the number that the log gave
	// the next mutation then. A primary's later positions follow from the two.
	applied datalog.AppliedPosition
	first   uint64
	// received is the number of the last entry that was logged since the last rewrite began.
	received uint64
}

// seekPoint is a record at which an entryScanner can begin.
type seekPoint struct {
	record uint64
	// applied is the position of the data before that record.
	applied datalog.AppliedPosition
	// end is the number of the last entry before that record, applied or not.
	end uint64
}

// indexSpacing bounds how much of the log a catch-up reads before it finds its first entry.
const indexSpacing = 4 << 20

// add takes the next record.
func (x *logIndex) add(position uint64, data []byte) {
	x.untilPoint -= len(data)
	switch kind := datalog.Kind(data[0]); {
	case kind == datalog.KindMutations && (x.applied.Epoch == 0 || (x.applied.Next > 0 && x.untilPoint > 0)):
		x.last = max(x.last, position)
	case kind != datalog.Page:
		x.decode(position, data)
	}
}

// decode is add for a record that may change the points.
func (x *logIndex) decode(position uint64, data []byte) {
	record, err := datalog.DecodeRecord(data)
	if err != nil || breaksHistory(&record) {
		x.reset()
		x.last = position // after a gap, the positions of lost records are used again
		return
	}
	if position <= x.last {
		return // a reopened log is written again
	}
	x.last = position
	switch {
	case record.Continues:
	case record.Kind == datalog.KindMutations:
		x.addMutations(position, &record)
	case record.Kind == datalog.KindApplied:
		x.addApplied(position, &record)
	case record.Kind == datalog.KindEntry:
		e, _ := datalog.DecodeEntry(record.Body) // the first part of an entry has its header
		x.received = e.Number
	case record.Kind == datalog.KindRewriteBegin:
		// The earlier points will be released. The rewrite logs the position and the unapplied
		// entries again.
		x.untilPoint = 0
		x.received = 0
	}
}

// breaksHistory reports whether a record begins or aborts a gap.
func breaksHistory(record *datalog.Record) bool {
	beginsGap := record.Kind == datalog.KindRewriteBegin && len(record.Body) > 0 && record.Body[0] != 0
	return beginsGap || record.Kind == datalog.KindRewriteAbort
}

func (x *logIndex) addMutations(position uint64, record *datalog.Record) {
	if x.applied.Next == 0 { // they were not replicated
		x.reset()
		return
	}
	at := x.applied
	if record.First > x.first {
		at.Epoch = at.Next
		at.Number += record.First - x.first
	}
	x.addPoint(position, at)
}

func (x *logIndex) addApplied(position uint64, record *datalog.Record) {
	applied, err := datalog.DecodeAppliedPosition(record.Body)
	if err != nil || applied.Epoch == 0 {
		x.reset()
		return
	}
	if applied.Shard != x.applied.Shard || applied.Epoch < x.applied.Epoch || applied.Number < x.applied.Number {
		x.reset()
	}
	x.applied = applied
	x.first = record.First
	if x.untilPoint <= 0 {
		x.addPoint(position, applied)
	}
}

func (x *logIndex) addPoint(position uint64, applied datalog.AppliedPosition) {
	x.points = append(x.points, seekPoint{record: position, applied: applied, end: max(x.received, applied.Number)})
	x.untilPoint = x.spacing
}

func (x *logIndex) reset() {
	*x = logIndex{spacing: x.spacing, resets: x.resets + 1, last: x.last}
}

// release forgets the points before a record.
func (x *logIndex) release(before uint64) {
	kept := sort.Search(len(x.points), func(i int) bool { return x.points[i].record >= before })
	x.points = slices.Delete(x.points, 0, kept)
}

// seek returns the last point that precedes every entry after a number.
func (x *logIndex) seek(number uint64) (point seekPoint, ok bool) {
	for _, point := range slices.Backward(x.points) {
		// The scanner cannot verify the epoch of an entry that was logged before its first record.
		if point.end < number || (point.end == number && point.applied.Number == number) {
			return point, true
		}
	}
	return seekPoint{}, false
}
