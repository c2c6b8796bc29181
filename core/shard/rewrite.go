package shard

import (
	"cmp"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// The kinds of records that a Rewrite writes. Their First is the number of the next mutation.
const (
	// KindRewriteBegin holds one byte, which is set if mutations are missing before it (a gap).
	KindRewriteBegin Kind = 2
	// Page holds mutations that recreate some keys, or the labels. They are not numbered, because
	// recovery skips them if its data are already complete.
	Page Kind = 3
	// KindRewriteEnd holds the number of keys as a uvarint. If the keys are from a dump that names
	// its position, an AppliedPosition follows, which earlier releases ignore.
	KindRewriteEnd Kind = 4
	// KindRewriteAbort ends a rewrite with a gap that a crash interrupted. The data revert to those
	// from before the gap.
	KindRewriteAbort Kind = 5
)

// Rewrite compacts the log, like Redis's AOF rewrite. It copies all keys into the log itself, a
// page at a time between the clients' mutations. Once its last record is persisted, the records
// before its first are released:
//
//	│ mutations … │ rewrite begins │ page │ mutations │ page │ rewrite ends │ mutations …
//	└─ released ──┘                                              persisted ─┘
//
// It needs no second file, no fork and no long step, and commands continue (see pace).
//
// The node begins a rewrite:
//   - when [Rewrite.Due] reports that the log is larger than auto-aof-rewrite-min-size and has
//     grown by auto-aof-rewrite-percentage since the last rewrite;
//   - when a client asks for one with BGREWRITEAOF;
//   - with a gap, when the log no longer describes the data: it has just been turned on, or a disk
//     failure has lost unsynced records.
//
// The node postpones the first two during a full sync, which writes all keys to the log anyway,
// while a replica has a large unapplied tail, and after a restart until replication has taken over
// the recovered entries.
type Rewrite struct {
	log   *Log
	space *keyspace.Space
	// cursor copies the keys. It is nil unless pages remain to be written.
	cursor *keyspace.CopyCursor
	// gap is set if the current rewrite began with a gap.
	gap bool
	// begun and ended are the positions of the rewrite's first and last record. ended is 0 while
	// pages remain, and both return to 0 once the last record is persisted.
	begun, ended uint64
	// pageBytes is the approximate size of a page.
	pageBytes int
	// page is a buffer that is reused until the last page.
	page []byte
	// lastPage is the position of the latest page.
	lastPage uint64
	// ahead counts the bytes of pages written since all pages were last persisted.
	ahead int
	pace  pace
	// notBefore is set by Postpone.
	notBefore time.Duration
	// origin and start are the offsets, in bytes ever appended, at which the last finished rewrite
	// and the current one began. base is the log's size when the last one finished.
	origin, start, base int64
}

const (
	// pageBytes is the default page size, about 100 µs of work.
	pageBytes = 32 << 10
	// maxAhead bounds the bytes of unpersisted pages.
	maxAhead = 8 << 20
)

// NewRewrite returns an idle Rewrite that copies the keys of space into log.
func NewRewrite(log *Log, space *keyspace.Space) *Rewrite {
	return &Rewrite{
		log: log, space: space, pageBytes: space.Scale().Of(pageBytes),
		pace: pace{Pace: step.Pace{Pause: rewritePause}},
	}
}

// SetPageBytes sets the approximate size of a page.
func (r *Rewrite) SetPageBytes(bytes int) { r.pageBytes = bytes }

// Begin starts a rewrite and abandons an unfinished one. Set gap if the log is missing mutations up
// to this point.
func (r *Rewrite) Begin(gap bool) { r.BeginWith(gap, func() {}) }

// BeginWith is Begin for a log that has records of other kinds. It calls preamble to add them again
// before the rewrite can end, because its end releases the old ones.
func (r *Rewrite) BeginWith(gap bool, preamble func()) {
	r.Abandon()
	r.gap = gap
	r.start = int64(r.log.total)
	r.begun = r.log.add(KindRewriteBegin, wire.AppendBool(nil, gap))
	if labels := r.space.Labels(); !labels.IsZero() {
		restore := labels.Restore()
		r.log.add(Page, restore.Append(nil))
	}
	if floor := r.space.AppendFloor(nil); floor != nil {
		r.log.add(Page, floor)
	}
	if databases := r.space.AppendDatabases(nil); databases != nil {
		r.log.add(Page, databases)
	}
	r.cursor = r.space.CopyAll()
	preamble()
	r.end()
}

// Abandon stops the current rewrite, if any.
func (r *Rewrite) Abandon() {
	if r.cursor != nil {
		r.cursor.Close()
	}
	r.cursor = nil
	r.page = nil
	r.begun = 0
	r.ended = 0
	r.ahead = 0
}

// Running reports whether a rewrite has begun and its end is not persisted yet.
func (r *Rewrite) Running() bool { return r.begun != 0 }

// Keys returns how many keys the current rewrite has copied, and an estimate of the total.
func (r *Rewrite) Keys() (copied, all int) {
	if r.cursor == nil {
		return 0, 0
	}
	return r.cursor.Copied(), r.space.Len()
}

// Gap reports whether the log is missing mutations until the current rewrite is persisted. A
// restart before then would recover the data from before the gap.
func (r *Rewrite) Gap() bool { return r.Running() && r.gap }

// Step writes a page if one is due. The node calls it after sealing its step's record, with the
// total number of commands that it has executed.
func (r *Rewrite) Step(now time.Duration, commands uint64) {
	due := r.Deadline(commands)
	if due > now {
		if due == Never {
			r.pace.Hold()
		}
		return
	}
	r.page = r.cursor.Page(append(r.page[:0], make([]byte, maxHeader)...), r.pageBytes)
	body := r.page[maxHeader:]
	r.ahead += len(body)
	switch {
	case len(body) > cmp.Or(r.log.partSize, defaultPartSize)*maxEntryParts:
		r.addPageParts(body)
		r.page = nil
	case len(body) > maxChunk: // a large element, which is not copied again
		r.lastPage = r.log.addInPlace(Page, nil, r.page, maxHeader)
		r.page = nil
	case len(body) > 0:
		r.lastPage = r.log.add(Page, body)
	}
	r.pace.note(now, due, commands, r.log.total)
	r.end()
}

// addPageParts writes a page that is too large for one record as one page for each mutation. Every
// mutation repeats its key, so a long key can make a page several times as large as its value.
func (r *Rewrite) addPageParts(body []byte) {
	for len(body) > 0 {
		_, size, err := keyspace.DecodeMutation(body)
		if err != nil {
			panic("shard: a page that was just copied cannot be read: " + err.Error())
		}
		r.lastPage = r.log.add(Page, body[:size])
		body = body[size:]
	}
}

// Deadline returns when the next page is due at the latest, or Never if the rewrite is idle or
// waits for the disk.
func (r *Rewrite) Deadline(commands uint64) time.Duration {
	if r.cursor == nil || r.waits() {
		return Never
	}
	return max(r.pace.due(commands, r.log.total), r.notBefore)
}

// Postpone makes the next page wait until a time.
func (r *Rewrite) Postpone(until time.Duration) { r.notBefore = until }

// Never is the deadline of a Rewrite that is not waiting for a time.
const Never = step.Never

// waits reports whether the next page must wait because the disk lags or has failed.
func (r *Rewrite) waits() bool {
	if r.log.LastPersisted() >= r.lastPage {
		r.ahead = 0
	}
	return r.ahead >= r.space.Scale().Of(maxAhead) || r.log.Failure() != ""
}

// end writes the last record if all keys have been copied. It waits while the log is held, because
// the keys may then reflect half of a script.
func (r *Rewrite) end() {
	if !r.cursor.Done() || r.log.held {
		return
	}
	r.cursor.Close()
	r.cursor = nil
	r.page = nil
	r.ended = r.log.add(KindRewriteEnd, wire.AppendUvarint(nil, uint64(r.space.Len())))
}

// Persisted is called after the log's Persisted. If the disk now has the whole rewrite, it returns
// the position before which records can be released.
func (r *Rewrite) Persisted() (release uint64, ok bool) {
	if r.ended == 0 || r.log.LastPersisted() < r.ended {
		return 0, false
	}
	release = r.begun
	r.origin = r.start
	r.base = int64(r.log.total) - r.start
	r.begun = 0
	r.ended = 0
	return release, true
}

// Resume takes the log's size from its replay.
func (r *Rewrite) Resume(replay *Replay) {
	r.origin = int64(r.log.total) - replay.Size()
	r.base = replay.base
}

// Size returns the log's size in bytes from the start of the last finished rewrite, and its size
// when that rewrite finished.
func (r *Rewrite) Size() (size, base int64) { return int64(r.log.total) - r.origin, r.base }

// Due reports whether the log is larger than least and has grown by the given percentage since the
// last rewrite. A percentage of 0 disables automatic rewrites.
func (r *Rewrite) Due(percentage, least int64) bool {
	if percentage <= 0 || r.Running() || !r.log.IsOpen() {
		return false
	}
	size, base := r.Size()
	return size > least && (size-base)/max(base/100, 1) >= percentage
}

// WriteSnapshot writes the keys of space as a new log that holds a single rewrite, starting at
// position 1. Each record is borrowed for the call of write.
func WriteSnapshot(space *keyspace.Space, write func(position uint64, record []byte) error) error {
	log := &Log{}
	log.Open(0, Numbers{})
	rewrite := NewRewrite(log, space)
	rewrite.Begin(true)
	defer rewrite.Abandon()
	for {
		position, record, ok := log.Next()
		if !ok {
			if rewrite.cursor == nil {
				return nil
			}
			rewrite.Step(rewrite.Deadline(0), 0) // no pause, because there are no clients
			continue
		}
		if err := write(position, record); err != nil {
			return err
		}
		log.Persisted(position)
	}
}

// add appends a record with the given body.
func (l *Log) add(kind Kind, body []byte) (position uint64) {
	return l.Add(kind, len(body), func(dst []byte) []byte { return append(dst, body...) })
}
