package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// outgoing is a copy of all data that is on its way to a replica. Between its pages the replica gets the entries that were made between them, so that each
// page finds the data that it was made for:
//
//	primary   page 0 ─ entries ─ page 1 ─ entries ─ … ─ last page ─ entries …
//	          └ after which entry each page comes ┘
type outgoing struct {
	cursor Cursor
	// pages are those that the replica is not known to have, first the number of the first of them.
	pages []outgoingPage
	first uint64
	// spare is memory for pages to come: that of pages which the replica has.
	spare [][]byte
	// done says that the last page is made, and pace when the next one is.
	done bool
	pace step.Pace
}

type outgoingPage struct {
	after Position
	data  []byte
}

const (
	// pagePause is the time between two pages while there are clients, so that they are served between them.
	pagePause = time.Millisecond
	// maxPages bounds the pages that are under way.
	maxPages = 32
)

// beginCopy begins to copy all data to a replica that cannot be brought up to date in another way. First it has to leave the in-sync set, for the copy makes
// void what it has. (R7)
func (m *Machine) beginCopy(f *follower) {
	if _, counts := m.counted(f.id); counts {
		return
	}
	m.office.copies++
	last := m.log.last().Number
	*f = follower{
		id: f.id, boot: f.boot, since: f.since, moves: f.moves, confirmed: f.confirmed, missed: f.missed, reported: f.reported, located: true, has: last, sent: last, resendAt: m.now + m.options.beat(),
		copy: m.office.copies, out: &outgoing{cursor: m.node.Copy(), pace: step.Pace{Pause: pagePause}},
	}
}

func (f *follower) stopCopy() {
	if f.out != nil && f.out.cursor != nil {
		f.out.cursor.Close()
	}
	f.out = nil
}

// pageDue returns when the next page of a copy is to be made, Never if something else has to happen first. That is so unless the replica was sent all entries, so that
// it never falls behind for the pages' sake, and while many pages are under way.
func (m *Machine) pageDue(f *follower) time.Duration {
	c := f.out
	if c == nil || c.done || f.pages < c.first+uint64(len(c.pages)) || c.full(m.options.Window/2) || f.sent < m.log.last().Number || m.log.since(f.has) > uint64(m.options.Window) {
		return Never
	}
	return c.pace.Due(m.commands)
}

// full reports whether maxPages pages, or so many bytes of them, are unacknowledged.
func (c *outgoing) full(bytes int) bool {
	for i := range c.pages {
		bytes -= len(c.pages[i].data)
	}
	return len(c.pages) >= maxPages || bytes < 0
}

// sendPage sends the next page if it is its turn, and reports whether it has.
func (m *Machine) sendPage(f *follower) bool {
	c := f.out
	if f.pages == c.first+uint64(len(c.pages)) {
		due := m.pageDue(f)
		if due > m.now {
			if due == Never {
				c.pace.Hold()
			}
			return false
		}
		c.pace.Made(m.now, due, m.commands)
		page := outgoingPage{after: m.log.last(), data: c.cursor.Page(c.room(), m.options.Frame)}
		c.pages, c.done = append(c.pages, page), c.cursor.Done()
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
	frame := message{kind: messagePage, stamp: m.office.stamp, committed: m.committed, copy: f.copy, pages: f.pages, after: page.after, last: last}
	if len(page.data) > largeBytes {
		m.sendData(f, &frame, [][]byte{page.data})
	} else {
		frame.data = page.data
		m.sendData(f, &frame, nil)
	}
	f.pages++
	return true
}

// room returns memory for a page.
func (c *outgoing) room() (room []byte) {
	if last := len(c.spare) - 1; last >= 0 {
		room, c.spare = c.spare[last], c.spare[:last]
	}
	return room
}

// entriesUntil returns up to which number a replica may be sent entries before the next page.
func (m *Machine) entriesUntil(f *follower) uint64 {
	if f.out != nil && f.pages-f.out.first < uint64(len(f.out.pages)) {
		return f.out.pages[f.pages-f.out.first].after.Number
	}
	return m.log.last().Number
}

// received notes how many pages a replica has.
func (f *follower) received(pages uint64) {
	c := f.out
	if c == nil {
		return
	}
	for c.first < pages && len(c.pages) > 0 {
		if data := c.pages[0].data; cap(data) <= largeBytes {
			c.spare = append(c.spare, data[:0])
		}
		c.pages[0] = outgoingPage{}
		c.pages, c.first = c.pages[1:], c.first+1
	}
	f.pages = max(f.pages, c.first)
	if c.done && len(c.pages) == 0 {
		f.out = nil
	}
}
