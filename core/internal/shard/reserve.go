package shard

import (
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// reserve keeps the disk from filling up. A deletion is a record too, and only a rewrite shrinks
// the log, so a node with a full disk could never free any of it. The reserve is the room for one
// rewrite of the current keys, plus a margin for deletions:
//
//	free space  0 ──── margin ──── + a rewrite ──── + half as much again ────►
//	               short                        tight: rewrites begin early
//
// What is free beyond the reserve is the room for writes. A running rewrite is paced so that it
// ends before they have used that up (ratio). If space is short all the same, writes wait for as
// long as a rewrite is under way. Only if none can help is the reserve reached, and the node then
// accepts nothing but deletions.
//
// The driver reports the free space from time to time, and in between the reserve subtracts what
// the log grows. What a rewrite releases counts as free only when a report shows it, because the
// driver removes whole segments, and later. Without a report the reserve does nothing. Safety does
// not depend on it.
type reserve struct {
	// capacity is the free space plus the size of the log, at the last report. margin is 0 before
	// the first.
	capacity, margin int64
	// loadedFree is the free space that was reported while the size of the log was unknown.
	loadedFree int64
	// guards is set once the disk has had room for the reserve. Until then the node refuses
	// nothing, so that one whose disk an earlier release has filled keeps working. warned is set
	// once it has logged that.
	guards, warned bool
	// released is the size of what a rewrite has released since the last report. residue is the
	// part of the last rewrite's that did not become free.
	released, residue int64
	// reached is set while only deletions are accepted. rewriteOwed is set from then until a
	// rewrite begins.
	reached, rewriteOwed bool
	// stuckSince is when reached was last set, or when the node was last unfit to ask for a full
	// sync. fullSyncBegun is set if a full sync has begun since reached was set.
	stuckSince    time.Duration
	fullSyncBegun bool
	// awaitsRewrite is set while space is short, and a rewrite is about to free some.
	awaitsRewrite bool

	data  *dataLog
	space *keyspace.Space
}

// maxMargin bounds the margin, which is an eighth of the disk. A restart may have to copy one
// segment of the log into it.
const maxMargin = 256 << 20

// logSizes are the sizes in bytes from which the reserve decides.
type logSizes struct {
	// size is that of the log, and base that of the keys in the last rewrite, less the share that
	// has been deleted since.
	size, base int64
	// paged is what the running rewrite has written, or 0.
	paged int64
	// rewriting is set while a rewrite runs or is about to begin, and copied once it has written
	// its last page.
	rewriting, copied bool
}

// report records the free and the total bytes of the disk.
func (r *reserve) report(free, total int64, log logSizes) {
	if r.released > 0 {
		r.residue = max(r.free(log)+r.released-free, 0)
		r.released = 0
	}
	r.capacity = free + log.size
	r.loadedFree = free
	r.margin = min(total/8, maxMargin)
}

// onReleased is called when a rewrite has made the log smaller by that many bytes.
func (r *reserve) onReleased(bytes int64) {
	r.capacity -= bytes
	r.released += bytes
}

// onLoaded is called when the size of the log has become known.
func (r *reserve) onLoaded(log logSizes) { r.capacity = r.loadedFree + log.size }

func (r *reserve) active() bool {
	return r.margin > 0 && r.data.settings.DiskReserve && r.data.log.IsOpen()
}

func (r *reserve) free(log logSizes) int64 { return r.capacity - log.size }

// rewriteSize estimates the size of a rewrite. Keys rarely take more room in the log than in
// memory, unless the last rewrite has shown so, and the log already describes them.
func (r *reserve) rewriteSize(log logSizes) int64 {
	size := max(min(r.space.Bytes(), log.size-log.paged), log.base)
	return size + size/8
}

// unwritten estimates the pages that must be written before a release can free any space.
func (r *reserve) unwritten(log logSizes) int64 {
	if log.copied || (r.released > 0 && log.paged == 0) {
		return 0
	}
	return max(r.rewriteSize(log)-log.paged, 0)
}

// room returns the free space beyond the reserve. It is negative while space is short.
func (r *reserve) room(log logSizes) int64 { return r.free(log) - r.margin - r.unwritten(log) }

// maxRatio bounds ratio. A replica, which cannot hold writes, then spends nearly all its time on
// the rewrite.
const maxRatio = 64

// ratio returns how many bytes of pages each written byte must cost, so that the rewrite ends
// before the room does.
func (r *reserve) ratio(log logSizes) int64 {
	if !r.active() {
		return 0
	}
	return min(r.unwritten(log)/max(r.room(log), 1)+1, maxRatio)
}

// update recomputes reached and awaitsRewrite, and reports whether the former has changed.
func (r *reserve) update(log logSizes) (changed bool) {
	before := r.reached
	r.awaitsRewrite = false
	if !r.active() {
		r.reached = false
		return before
	}
	free := r.free(log)
	wanted := free - r.room(log)
	r.guards = r.guards || (free >= wanted && r.released == 0 && !log.copied)
	if r.reached {
		wanted += r.margin / 8 // so that it does not flap
	}
	short := free < wanted
	r.awaitsRewrite = short && !r.reached && (log.rewriting || r.released > 0)
	if !r.guards {
		if !r.warned {
			r.warned = true
			r.log(step.DiskReserveMissing, free, wanted)
		}
		return false
	}
	r.reached = short && !r.awaitsRewrite
	if r.reached == before {
		return false
	}
	event := step.DiskReserveLeft
	if r.reached {
		event = step.DiskReserveReached
		r.rewriteOwed = true
		r.stuckSince = r.data.at.Now
		r.fullSyncBegun = false
	}
	r.log(event, free, wanted)
	return true
}

func (r *reserve) log(event step.LogEventKind, free, wanted int64) {
	r.data.at.Log(step.LogEvent{Event: event, Details: []step.LogField{
		{Name: "free_bytes", Value: strconv.FormatInt(max(free, 0), 10)},
		{Name: "reserve_bytes", Value: strconv.FormatInt(wanted, 10)},
	}})
}

func (r *reserve) fitsRewrite(log logSizes) bool { return r.free(log) >= r.rewriteSize(log)+r.margin/4 }

// forbidsRewrite reports whether no rewrite may begin. One that cannot end would only use up the
// margin.
func (r *reserve) forbidsRewrite(log logSizes) bool {
	return r.active() && r.guards && !r.fitsRewrite(log)
}

// needsNewLog reports whether only a full sync can restore the reserve: the disk has room for the
// keys and the reserve, but the log has so much of it that no rewrite fits. The estimate of the
// keys may be too low, so one full sync is all that it tries.
func (r *reserve) needsNewLog(log logSizes) bool {
	stuck := r.reached && r.forbidsRewrite(log) && !log.rewriting && r.released == 0
	keysFit := r.capacity >= 2*r.rewriteSize(log)+r.margin+r.margin/8
	return stuck && keysFit && !r.fullSyncBegun && r.data.settings.RewritePercentage > 0
}

// exhausted reports whether a running rewrite must be abandoned, to leave room for deletions.
func (r *reserve) exhausted(log logSizes) bool {
	return r.active() && r.guards && r.free(log) < r.margin/8
}

// wantsRewrite reports whether space is short and a rewrite may free some of it.
func (r *reserve) wantsRewrite(log logSizes) bool {
	if !r.active() || r.released > 0 || !r.fitsRewrite(log) {
		return false
	}
	// A rewrite begins when as much room is left as it would free. That room then lasts until it
	// ends, at a pace at which the next one can follow.
	garbage := log.size + r.residue - log.base
	tight := r.room(log) < min((r.rewriteSize(log)+r.margin)/2, garbage)
	return (tight || r.rewriteOwed) && garbage >= max(log.base/8, r.margin/4)
}

// onRewrite is called when a rewrite begins.
func (r *reserve) onRewrite() { r.rewriteOwed = r.reached }

// DiskMeasured records the free and the total bytes of the data log's disk. wasReached says
// that the previous boot ended at the reserve.
func (s *Store) DiskMeasured(free, total int64, wasReached bool) {
	s.Rewriter.reserve.guards = s.Rewriter.reserve.guards || wasReached
	s.Rewriter.reserve.report(free, total, s.Rewriter.sizes())
}

// HasRoomForDump reports whether a dump, which is about as large as a rewrite, would leave the data
// log the space that it needs.
func (s *Store) HasRoomForDump() bool {
	r := &s.Rewriter.reserve
	if r.margin == 0 || !r.data.log.IsOpen() {
		return true
	}
	log := s.Rewriter.sizes()
	if r.active() && r.guards {
		return r.room(log) >= r.rewriteSize(log)
	}
	return r.free(log) >= 2*r.rewriteSize(log)
}
