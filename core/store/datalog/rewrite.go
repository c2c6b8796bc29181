package datalog

import (
	"cmp"
	"math/bits"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
)

// The kinds of records that a Rewrite writes. Their First is the number of the next mutation.
const (
	// KindRewriteBegin holds one byte, which is set if mutations are missing before it (a gap).
	// A gapKind may follow.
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
// It needs no second file, no fork and no long step, and commands continue (see pace). After a
// crash it continues where it was, so that its pages are not wasted.
//
// With the default settings, a log whose data take D bytes stays within 3 D plus a constant:
//
//	1½ D + auto-aof-rewrite-min-size   when the rewrite begins, at the latest (Due)
//	   D                               its pages
//	 ½ D                               what clients write meanwhile, at most (minRatio)
//
// The node begins a rewrite:
//   - when [Rewrite.Due] reports that the log is much larger than the data;
//   - when a client asks for one with BGREWRITEAOF;
//   - with a gap, when the log no longer describes the data: it has just been turned on, or a disk
//     failure has lost unsynced records.
//
// The node postpones the first two during a full sync, which writes all keys to the log anyway,
// while a replica has a large unapplied tail, and after a restart until replication has taken over
// the recovered entries.
type Rewrite struct {
	// Limits may be changed between any two calls.
	Limits RewriteLimits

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
	// ahead is an upper bound on the bytes of unpersisted pages.
	ahead int
	pace  pace
	// needsOrder is set if the next page must name the order of the keys.
	needsOrder bool
	// copied describes the current rewrite, and lastCopied the last finished one.
	copied, lastCopied copySize
	// changes is that of the log when the current rewrite began, and lastChanges when the last
	// finished one of this boot did.
	changes, lastChanges uint64
	// notBefore is set by Postpone.
	notBefore time.Duration
	// origin and start are the offsets, in bytes ever appended, at which the last finished rewrite
	// and the current one began. base is the log's size when the last one finished.
	origin, start, base int64
}

// RewriteLimits are what the node knows about the disk and the cluster.
type RewriteLimits struct {
	// Ratio, if it is more than 2, is how many bytes of pages each byte of other records costs.
	Ratio int64
	// Urgent makes the rewrite owe all its pages, because writes wait for its end.
	Urgent bool
	// Awaited lets the rewrite use the time that commands leave, because someone waits for its end.
	Awaited bool
	// Ahead, if not 0, lowers the bytes of unpersisted pages at which those that are not owed wait.
	Ahead int
	// QueueFull makes even owed pages wait, because too much is waiting for the disk.
	QueueFull bool
}

// copySize relates the size of a rewrite to the memory of its keys.
type copySize struct {
	// bytes is the size of the rewrite's own records, and memory the most that the keys have taken
	// while they were written.
	bytes, memory int64
}

func (c *copySize) add(bytes int64, space *keyspace.Space) {
	c.bytes += bytes
	c.memory = max(c.memory, space.Bytes())
}

// scaled returns bytes, reduced in proportion if the keys now take less memory.
func (c *copySize) scaled(memory int64) int64 {
	if memory >= c.memory {
		return c.bytes
	}
	high, low := bits.Mul64(uint64(c.bytes), uint64(memory))
	bytes, _ := bits.Div64(high, low, uint64(c.memory))
	return int64(bytes)
}

const (
	// pageBytes is the default page size, about 100 µs of work.
	pageBytes = 32 << 10
	// maxAhead bounds the bytes of unpersisted pages, unless more are owed.
	maxAhead = 8 << 20
)

// NewRewrite returns an idle Rewrite that copies the keys of space into log.
func NewRewrite(log *Log, space *keyspace.Space) *Rewrite {
	return &Rewrite{log: log, space: space, pageBytes: space.Scale().Of(pageBytes)}
}

// SetPageBytes sets the approximate size of a page.
func (r *Rewrite) SetPageBytes(bytes int) { r.pageBytes = bytes }

// Begin starts a rewrite and abandons an unfinished one. Set gap if the log is missing mutations up
// to this point.
func (r *Rewrite) Begin(gap bool) { r.BeginWith(gap, func() {}) }

// BeginWith is Begin for a log that has records of other kinds. It calls preamble to add them again
// before the rewrite can end, because its end releases the old ones.
func (r *Rewrite) BeginWith(gap bool, preamble func()) {
	r.logBegin(gap, wire.AppendBool(nil, gap))
	r.cursor = r.space.CopyAll()
	preamble()
	r.changes = r.log.changes()
	r.end()
	r.account()
}

// logBegin abandons an unfinished rewrite, and logs the first record of another, with the given
// body, and the metadata of the keys.
func (r *Rewrite) logBegin(gap bool, body []byte) {
	r.Abandon()
	r.gap = gap
	r.needsOrder = !gap
	r.copied = copySize{}
	r.start = int64(r.log.total)
	r.pace.written = r.log.total
	r.begun = r.log.add(KindRewriteBegin, body)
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
}

// account counts the records since the last call of pace.charge as the rewrite's own.
func (r *Rewrite) account() {
	r.copied.add(int64(r.log.total-r.pace.written), r.space)
	r.pace.pay(r.log.total)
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
	r.pace.owed = 0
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

// Step writes the pages that are due. The node calls it after sealing its step's record, with the
// total number of commands that it has executed.
func (r *Rewrite) Step(now time.Duration, commands uint64) {
	switch {
	case r.cursor != nil:
		r.pace.charge(r.log.total, max(r.Limits.Ratio, minRatio))
	case r.Running():
		r.pace.charge(r.log.total, 1)
	}
	due := r.Deadline(commands)
	if due > now {
		if due == Never {
			r.pace.Hold()
		}
		return
	}
	if r.owesPage() {
		due = now // it is not late
	}
	r.writePage()
	// A page takes about the same time even if it is short, so each counts as a full one.
	for work := r.pageBytes; work < r.space.Scale().Of(maxStepPages) && r.owesPage(); work += r.pageBytes {
		r.writePage()
	}
	r.pace.setPauses(r.Limits.Awaited)
	r.pace.Made(now, due, commands)
}

// owesPage reports whether other records have made a page due, and the disk can take it.
func (r *Rewrite) owesPage() bool {
	diskWorks := !r.Limits.QueueFull && r.log.Failure() == ""
	owes := r.Limits.Urgent || r.pace.owed >= int64(r.pageBytes)
	return r.cursor != nil && owes && diskWorks
}

// Owed returns the bytes of pages by which the rewrite lags behind the other records. After its
// last page, these add their own size until the rewrite is persisted.
func (r *Rewrite) Owed() int64 { return r.pace.owed }

// writePage writes the next page, and the last record if no key is left.
func (r *Rewrite) writePage() {
	r.page = append(r.page[:0], make([]byte, maxHeader)...)
	if r.needsOrder {
		r.page = r.space.AppendCopyOrder(r.page)
		r.needsOrder = false
	}
	r.page = r.cursor.Page(r.page, r.pageBytes)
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
	r.end()
	r.account()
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
	switch {
	case r.owesPage():
		return 0
	case r.cursor == nil || r.waits():
		return Never
	}
	return max(r.pace.Due(commands), r.notBefore)
}

// Postpone makes the next page wait until a time, unless it is owed.
func (r *Rewrite) Postpone(until time.Duration) { r.notBefore = until }

// Never is the deadline of a Rewrite that is not waiting for a time.
const Never = step.Never

// waits reports whether the next page must wait because the disk lags or has failed.
func (r *Rewrite) waits() bool {
	if r.log.LastPersisted() >= r.lastPage {
		r.ahead = 0
	}
	r.ahead = min(r.ahead, r.log.Kept())
	most := min(r.space.Scale().Of(maxAhead), cmp.Or(r.Limits.Ahead, maxAhead))
	return r.ahead >= most || r.log.Failure() != ""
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
	r.logEnd()
}

func (r *Rewrite) logEnd() {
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
	r.lastCopied = r.copied
	r.lastChanges = r.changes
	r.begun = 0
	r.ended = 0
	r.pace.owed = 0
	return release, true
}

// Resume takes the log's size from its replay. If the log ends inside a rewrite that can be
// continued, that rewrite is then running.
func (r *Rewrite) Resume(replay *Replay) {
	// Under appendfsync always, a mark may follow each record (see Log.Persisted).
	var marks, marksBefore int64
	if first := max(replay.ended, 1); r.log.always && replay.last >= first {
		marks = frameBytes * int64(replay.last-first+1)
		marksBefore = frameBytes * int64(max(replay.begun, first)-first)
	}
	r.origin = int64(r.log.total) - replay.Size() - marks
	r.base = replay.base
	r.lastCopied = replay.lastCopied
	r.cursor = r.space.ResumeCopy()
	if r.cursor == nil {
		r.space.FollowCopy(false)
		return
	}
	r.begun = replay.begun
	r.start = r.origin + replay.start + marksBefore
	r.copied = replay.copied
	r.needsOrder = true
	r.pace.written = r.log.total
}

// Size returns the log's size in bytes from the start of the last finished rewrite, and its size
// when that rewrite finished.
func (r *Rewrite) Size() (size, base int64) { return int64(r.log.total) - r.origin, r.base }

// Copied returns the size of the current rewrite's own records, and that of the last finished
// one's. The latter is reduced in proportion if the keys have shrunk since.
func (r *Rewrite) Copied() (current, last int64) {
	return r.copied.bytes, r.lastCopied.scaled(r.space.Bytes())
}

// Due reports whether the log is larger than least, and exceeds the size of the data by the given
// percentage. For large data, half of that percentage plus least is enough, which leaves the other
// half for the writes during the rewrite. A percentage of 0 disables automatic rewrites.
//
// The size of the data is their memory, or their size in the last rewrite if that is larger.
// Neither counts all of the log's overhead. So that a small percentage does not repeat a rewrite
// without end, none is due until the data have changed since the last one began.
func (r *Rewrite) Due(percentage, least int64) bool {
	size, _ := r.Size()
	if percentage <= 0 || size <= least || r.Running() || !r.log.IsOpen() {
		return false
	}
	if r.log.changes() == r.lastChanges {
		return false
	}
	_, last := r.Copied()
	data := max(last, r.space.Bytes())
	excess, percent := size-data, max(data/100, 1)
	return excess/percent >= percentage || (excess > least && 2*(excess-least)/percent >= percentage)
}

// WriteSnapshot writes the keys of space as a new log that holds a single rewrite, starting at
// position 1. Each record is borrowed for the call of write.
func WriteSnapshot(space *keyspace.Space, write func(position uint64, record []byte) error) error {
	log := &Log{}
	log.Open(0, Numbers{})
	rewrite := NewRewrite(log, space)
	rewrite.Begin(true)
	rewrite.needsOrder = false // nobody continues this rewrite
	defer rewrite.Abandon()
	for {
		position, record, ok := log.Next()
		if !ok {
			if rewrite.cursor == nil {
				return nil
			}
			rewrite.writePage()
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
