package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
)

// fullSync is the primary's state while it sends the whole dataset to a replica. Pages and entries
// are sent in the order in which they were produced, so the replica applies each page to the same
// data that it was read from:
//
//	primary   page 0 ─ entries ─ page 1 ─ entries ─ … ─ last page ─ entries …
type fullSync struct {
	// cursor is created with the first page. It leaves some later writes to the entries, and the
	// replica gets no entries from before that page.
	cursor Cursor
	// pages are the unacknowledged pages.
	pages []syncPage
	// first is the number of pages[0].
	first uint64
	// spare holds the buffers of acknowledged pages for reuse.
	spare [][]byte
	// done is set once the last page has been produced.
	done  bool
	pace  step.Pace
	began time.Duration
	// owed is the size of the pages that are due at once, because entries have been sent. The
	// replica logs those entries too, and cannot rewrite its log before the end.
	owed int
	// notBefore delays the next page, for marks.SlowFullSync.
	notBefore time.Duration
}

type syncPage struct {
	// after is the entry that the page follows.
	after Position
	data  []byte
}

const (
	// pagePause is the time left to clients between two pages.
	pagePause = time.Millisecond
	// maxPages bounds the unacknowledged pages.
	maxPages = 32
	// pagesPerEntry is the bytes of pages that each byte of entries makes due, as in a rewrite.
	pagesPerEntry = 2
)

// beginFullSync starts a full sync to a replica that cannot catch up from the log. It does nothing
// until the replica has left the in-sync set, because a full sync erases its data. (R7)
func (m *Machine) beginFullSync(f *follower) {
	if _, counts := m.counted(f.id); counts {
		return
	}
	m.setPhase(f, followerSyncing)
	m.Marks.Hit(marks.FullSyncBegun)
	m.reportFullSync(f)
	m.primary.fullSyncs++
	m.endThrottle(f, "the replica needs a new full sync")
	last := m.log.last().Number
	*f = follower{
		id: f.id, boot: f.boot, since: f.since, moves: f.moves, confirmed: f.confirmed, health: f.health,
		heard: f.heard, reported: f.reported, phase: f.phase, match: last, sent: last,
		syncID: m.primary.fullSyncs, fullSync: &fullSync{pace: step.Pace{Pause: pagePause}, began: m.now},
		throttle: f.throttle,
	}
	f.health.OnFullSync()
	m.awaitAck(f)
}

func (f *follower) stopFullSync() {
	if f.fullSync != nil && f.fullSync.cursor != nil {
		f.fullSync.cursor.Close()
	}
	f.fullSync = nil
}

// pageDue returns when to produce the next page. It returns Never while too many pages are
// unacknowledged, and while entries are unsent, so that pages never make the replica lag.
func (m *Machine) pageDue(f *follower) time.Duration {
	c := f.fullSync
	if m.observed.Withholds || c == nil || c.done {
		return Never
	}
	if cursor, mayWait := c.cursor.(interface{ Ready() bool }); mayWait && !cursor.Ready() {
		return Never
	}
	pagesWait := f.pages < c.first+uint64(len(c.pages)) || c.full(m.options.Window/2)
	entriesWait := f.sent < m.log.last().Number || m.log.since(f.match) > uint64(m.options.Window)
	if pagesWait || entriesWait {
		return Never
	}
	if c.owed >= m.options.Frame {
		return max(m.now, c.notBefore)
	}
	return max(c.pace.Due(m.observed.Commands), c.notBefore)
}

// onEntriesSent makes pages due for entries of that size. c may be nil.
func (c *fullSync) onEntriesSent(bytes, window int) {
	if c != nil {
		c.owed = min(c.owed+pagesPerEntry*min(bytes, window), window)
	}
}

// full reports whether maxPages pages, or more than the given bytes, are unacknowledged.
func (c *fullSync) full(bytes int) bool {
	for i := range c.pages {
		bytes -= len(c.pages[i].data)
	}
	return len(c.pages) >= maxPages || bytes < 0
}

// sendPage sends the next page if it is due and all entries before it were sent. It reports whether
// it did.
func (m *Machine) sendPage(f *follower) bool {
	c := f.fullSync
	if f.pages == c.first+uint64(len(c.pages)) {
		due := m.pageDue(f)
		if due > m.now {
			if due == Never {
				c.pace.Hold()
			}
			return false
		}
		m.assert(!m.observed.Withholds && !c.done, "a page is read only while all writes are in entries")
		c.pace.Made(m.now, due, m.observed.Commands)
		bytes := m.options.Frame
		if c.cursor == nil {
			c.cursor = m.node.Copy()
			// So that faults meet a small one as they would a large one.
			if m.Points.Take(marks.SlowFullSync) {
				bytes = 1
				c.notBefore = m.now + m.options.Lease
			}
		}
		page := syncPage{after: m.log.last(), data: c.cursor.Page(c.room(), bytes)}
		c.owed = max(c.owed-bytes, 0)
		c.done = c.cursor.Done()
		c.pages = append(c.pages, page)
		if c.done {
			c.cursor.Close()
			c.cursor = nil
		}
	}
	page := &c.pages[f.pages-c.first]
	if page.after.Number != f.sent {
		return false
	}
	m.sendCovered(f)
	last := c.done && f.pages == c.first+uint64(len(c.pages))-1
	frame := message{
		kind: messagePage, stamp: m.primary.stamp, committed: m.commitNotice(),
		syncID: f.syncID, pages: f.pages, after: page.after, last: last,
	}
	if len(page.data) > m.log.largeBytes() {
		m.sendData(f, &frame, [][]byte{page.data})
	} else {
		frame.data = page.data
		m.sendData(f, &frame, nil)
	}
	f.pages++
	return true
}

// room returns a spare page buffer, or nil.
func (c *fullSync) room() (room []byte) {
	if last := len(c.spare) - 1; last >= 0 {
		room = c.spare[last]
		c.spare = c.spare[:last]
	}
	return room
}

// entriesUntil returns the last entry that may be sent to a replica before its next page.
func (m *Machine) entriesUntil(f *follower) uint64 {
	if f.fullSync != nil && f.pages-f.fullSync.first < uint64(len(f.fullSync.pages)) {
		return f.fullSync.pages[f.pages-f.fullSync.first].after.Number
	}
	return m.logFor(f).last().Number
}

// received records that the replica has acknowledged this many pages, and returns the size of the
// new ones. It reuses the buffers of at most largeBytes.
func (f *follower) received(pages uint64, largeBytes int) (bytes uint64) {
	c := f.fullSync
	if c == nil {
		return 0
	}
	for c.first < pages && len(c.pages) > 0 {
		bytes += uint64(len(c.pages[0].data))
		if data := c.pages[0].data; cap(data) <= largeBytes {
			c.spare = append(c.spare, data[:0])
		}
		c.pages[0] = syncPage{}
		c.pages = c.pages[1:]
		c.first++
	}
	f.pages = max(f.pages, c.first)
	return bytes
}

// isAcknowledged reports whether the replica has acknowledged the last page.
func (c *fullSync) isAcknowledged() bool { return c.done && len(c.pages) == 0 }
