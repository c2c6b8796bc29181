package engine

import (
	"slices"

	"github.com/ember-cluster/ember/core/replication"
)

// A logIndex says what a data log has, and where. It is given each record, both when that is
// appended and when the log is opened.
type logIndex struct {
	// header is the last one that counts.
	header logHeader
	// base is the last complete snapshot, and open a later one that has begun in the same boot as the
	// last record. Either may be zero.
	base, open snapshot
	// fullSyncs counts those that have begun since base.
	fullSyncs int
	// isReplicated is set if the state that a restart would load has a position in the shard's history.
	isReplicated bool
	// last and lastPage are the numbers of the last record and the last page. size is the total size of
	// the records that the index was given.
	last, lastPage, size uint64
	// points are some of the entries since base, in order. The first entry from the size pointDue on
	// becomes the next.
	points   []readPoint
	pointDue uint64
}

// A snapshot is a range of records in a data log.
type snapshot struct {
	// first and last are the numbers of its records, and offset is logIndex.size before them.
	first, last, offset uint64
	// pageBytes is the size of its pages, and pendingBytes that of the entries that it repeats, up to lastPending.
	pageBytes, pendingBytes uint64
	lastPending             replication.Position
	header                  logHeader
	isFullSync              bool
}

// neededBytes returns how much of a snapshot a rewrite would write again: the pages, and the repeated
// entries until all are applied or replaced.
func (s *snapshot) neededBytes(applied replication.Position) uint64 {
	if applied.Epoch > s.lastPending.Epoch || applied.Number >= s.lastPending.Number {
		return s.pageBytes
	}
	return s.pageBytes + s.pendingBytes
}

// A readPoint is an entry from which a catch-up can read the log.
type readPoint struct {
	record uint64
	after  replication.Position
}

// pointInterval is the number of bytes from one readPoint to the next.
const pointInterval = 1 << 20

// read is add for an encoded record.
func (x *logIndex) read(number uint64, encoded []byte) error {
	r, err := decodeLogRecord(encoded)
	if err == nil {
		x.add(number, &r, len(encoded))
	}
	return err
}

func (x *logIndex) add(number uint64, r *logRecord, size int) {
	switch r.kind {
	case headerKind:
		x.header, x.open = r.header, snapshot{}
	case rewriteKind, fullSyncKind:
		x.open = snapshot{first: number, offset: x.size, header: r.header, isFullSync: r.kind == fullSyncKind}
		x.pointDue = 0
		if x.open.isFullSync {
			x.fullSyncs++
		}
	case pageKind:
		x.open.pageBytes += uint64(size)
		x.lastPage = number
	case pendingKind:
		x.open.pendingBytes += uint64(size)
		x.open.lastPending = r.at
	case endKind:
		x.completeSnapshot(number, r.at)
	case entryKind:
		if !x.open.isFullSync {
			x.addEntry(number, r)
		}
	}
	x.last = number
	x.size += uint64(size)
}

func (x *logIndex) completeSnapshot(last uint64, at replication.Position) {
	if x.open.first == 0 {
		return // its beginning has been released, so a later snapshot is complete
	}
	x.base, x.open = x.open, snapshot{}
	x.base.last = last
	x.fullSyncs = 0
	x.header = x.base.header
	x.points = slices.DeleteFunc(x.points, func(p readPoint) bool { return p.record < x.base.first })
	x.isReplicated = at.Epoch > 0
}

func (x *logIndex) addEntry(number uint64, r *logRecord) {
	x.isReplicated = r.at.Epoch > 0
	for len(x.points) > 0 && x.points[len(x.points)-1].after.Number > r.after.Number {
		x.points = x.points[:len(x.points)-1] // the entry replaces what that one follows
	}
	if x.size >= x.pointDue {
		x.points = append(x.points, readPoint{number, r.after})
		x.pointDue = x.size + pointInterval
	}
}

// seek returns the last point from which the log has the entries after a number.
func (x *logIndex) seek(number uint64) (point readPoint, ok bool) {
	for _, point := range slices.Backward(x.points) {
		if point.after.Number <= number {
			return point, true
		}
	}
	return point, false
}

// growth returns how many bytes a restart would read besides the needed ones of base.
func (x *logIndex) growth(applied replication.Position) uint64 {
	return x.size - x.base.offset - x.base.neededBytes(applied)
}

// hasOldCopy reports whether a restart would load the state from before an unfinished full sync.
func (x *logIndex) hasOldCopy() bool { return x.open.isFullSync && x.isReplicated }
