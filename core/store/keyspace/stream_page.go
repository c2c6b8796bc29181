package keyspace

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// A stream is copied in pages: StreamChanges that rebuild the stream when applied in order to a
// missing key. The cursor between pages names IDs and groups rather than offsets, so it stays valid
// while the stream changes:
//
//	0 │ ID                         continue with this entry
//	1 │ group │ consumer │ ID      continue with this pending entry of this consumer
//
// The reader must also receive concurrent changes before the cursor. Changes after the cursor are
// optional.

const (
	entriesPage byte = iota
	groupsPage
)

// StreamPage appends about limit bytes of records to page, copying the stream from cursor on. Pass
// a nil cursor at first. next is newly allocated, or nil at the end. The page may be empty if
// everything after the cursor was removed.
func (s StreamView) StreamPage(page StreamChange, cursor []byte, limit int) (_ StreamChange, next []byte) {
	p := s.page(page, cursor, limit)
	return append(p.page, p.tail...), p.next
}

// page is StreamPage, but leaves a large entry at the end of the page in the pager's tail.
func (s StreamView) page(page StreamChange, cursor []byte, limit int) pager {
	p := pager{page: page, limit: len(page) + limit}
	position := wire.NewReader(cursor)
	var from StreamID
	if cursor == nil {
		p.page.State(s.StreamState)
	} else if position.Uint8() == entriesPage {
		from = readID(&position)
	} else {
		p.addGroups(s, &position)
		return p
	}
	for entry := range s.Entries(from, MaxStreamID, false) {
		if p.full() {
			p.next = appendID([]byte{entriesPage}, entry.ID)
			return p
		}
		p.page, p.added = appendID(p.page.begin(entryRecord), entry.ID), true
		if entry.verbatim {
			p.tail = entry.values
		} else {
			p.fields = entry.appendFields(p.fields[:0])
			p.page = AppendElement(p.page, p.fields)
		}
	}
	start := wire.NewReader(nil)
	p.addGroups(s, &start)
	return p
}

// pager fills a page.
type pager struct {
	page  StreamChange
	limit int
	// added is set once the page has made progress. Only then may it end.
	added bool
	next  []byte
	// pending is scratch space for a consumer's pending entries.
	pending []PendingEntry
	// fields is scratch space for an entry's fields.
	fields []byte
	// tail is a borrowed entry that follows page and ends it.
	tail []byte
}

func (p *pager) full() bool { return p.added && len(p.page) >= p.limit || p.tail != nil }

// addGroups adds the groups from a position on, which is empty for the first.
func (p *pager) addGroups(s StreamView, position *wire.Reader) {
	var group, consumer []byte
	var id StreamID
	resumed := position.Len() > 0
	if resumed {
		group, consumer, id = position.Prefixed(math.MaxInt), position.Prefixed(math.MaxInt), readID(position)
	}
	for g := range s.Groups(group) {
		if resumed = resumed && string(g.Name) == string(group); !resumed {
			consumer, id = nil, StreamID{}
		}
		if p.full() {
			p.stop(g.Name, consumer, id)
			return
		}
		p.page.Group(g.Name, g.LastID, g.Read)
		for c := range g.Consumers(consumer) {
			if string(c.Name) != string(consumer) {
				id = StreamID{}
			}
			if !p.addConsumer(&g, &c, id) {
				return
			}
		}
		p.added = true
	}
}

// addConsumer adds a consumer and its pending entries from the given ID on. It returns false if the
// page is full.
func (p *pager) addConsumer(g *StreamGroup, c *StreamConsumer, from StreamID) bool {
	const pendingSize = 16 // estimated bytes per pending entry
	if p.full() {
		p.stop(g.Name, c.Name, from)
		return false
	}
	p.page.Consumer(g.Name, c.Name, c.Seen, c.Active)
	p.pending = slices.Grow(p.pending[:0], min(c.PendingCount(), max(p.limit-len(p.page), 0)/pendingSize+1))
	more := false
	for e := range c.Pending(from) {
		if more = len(p.pending) > 0 && len(p.page)+pendingSize*len(p.pending) >= p.limit; more {
			p.stop(g.Name, c.Name, e.ID)
			break
		}
		p.pending = append(p.pending, e)
	}
	if len(p.pending) > 0 {
		p.page.Pending(g.Name, c.Name, p.pending)
	}
	p.added = true
	return !more
}

func (p *pager) stop(group, consumer []byte, id StreamID) {
	p.next = appendID(wire.AppendPrefixed(wire.AppendPrefixed([]byte{groupsPage}, group), consumer), id)
}

// digest sums the hashes of everything in the stream.
func (s StreamView) digest(key hashKey) uint64 {
	var record StreamChange
	record.State(s.StreamState)
	sum := key.sum(record)
	for entry := range s.Entries(StreamID{}, MaxStreamID, false) {
		record = entry.appendFields(appendID(append(record[:0], byte(entryRecord)), entry.ID))
		sum += key.sum(record)
	}
	for g := range s.Groups(nil) {
		record = record[:0]
		record.Group(g.Name, g.LastID, g.Read)
		sum += key.sum(record)
		for c := range g.Consumers(nil) {
			record = record[:0]
			record.Consumer(g.Name, c.Name, c.Seen, c.Active)
			sum += key.sum(record)
		}
		for e := range g.Pending(StreamID{}) {
			record = record[:0]
			record.Pending(g.Name, e.Consumer, []PendingEntry{e})
			sum += key.sum(record)
		}
	}
	return sum
}
