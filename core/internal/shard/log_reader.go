package shard

import (
	"errors"
	"slices"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// LogReader reads entries back from the data log, for a replica that needs older ones than the
// backlog has. The driver does the reading, a batch of records at a time:
//
//	logCursor.Next ──► Options.ReadLog ──► driver ──► Deliver ──► entryScanner ──► logCursor.Next
type LogReader struct {
	// waiting are the cursors whose request the driver has not answered.
	waiting []*logCursor
	// requests numbers the requests.
	requests uint64

	data *dataLog
	read func(request, first uint64, bytes int)
}

// readBytes is the size of a batch. Sending one delays clients by a few tenths of a millisecond.
const readBytes = 256 << 10

// Reasons why a catch-up fails, for the operator.
var (
	errNotLogged = errors.New("neither the backlog nor the data log has the writes that it missed")
	errDiverged  = errors.New("its log has diverged from the primary's")
)

// logCursor implements replication.EntryCursor.
type logCursor struct {
	scanner entryScanner
	// next is the position of the next record to read.
	next uint64
	// request is the number of the unanswered request, or 0.
	request uint64
	// resets is logIndex.resets when the cursor was created.
	resets uint64
	err    error

	reader *LogReader
}

// open implements replication.Start.ReadLog.
func (r *LogReader) open(after replication.Position) replication.EntryCursor {
	point, ok := r.data.index.seek(after.Number)
	if !ok || !r.data.log.IsOpen() {
		return &logCursor{err: errNotLogged}
	}
	return &logCursor{scanner: newEntryScanner(point.applied, after), next: point.record, resets: r.data.index.resets, reader: r}
}

// Next implements replication.EntryCursor.
func (c *logCursor) Next() (e replication.Entry, ok bool, err error) {
	if e, ok := c.scanner.take(); ok {
		return e, true, nil
	}
	if r := c.reader; c.err == nil && c.request == 0 {
		r.requests++
		c.request = r.requests
		r.waiting = append(r.waiting, c)
		r.read(c.request, c.next, r.data.at.Scale.Of(readBytes))
	}
	return replication.Entry{}, false, c.err
}

// Deliver takes the answer to a request of Options.ReadLog, and keeps the records. failure says why
// there are none, unless they were released.
func (r *LogReader) Deliver(request uint64, records [][]byte, failure string) {
	i := slices.IndexFunc(r.waiting, func(c *logCursor) bool { return c.request == request })
	if i < 0 {
		panic("core: DataRead answers no request of Options.ReadLog")
	}
	c := r.waiting[i]
	r.waiting = slices.Delete(r.waiting, i, i+1)
	c.request = 0
	switch {
	case failure != "":
		c.err = errors.New("the data log cannot be read: " + failure)
	case len(records) == 0 || c.resets != r.data.index.resets:
		c.err = errNotLogged
	}
	for i := 0; i < len(records) && c.err == nil; i++ {
		c.err = c.scanner.read(records[i])
		c.next++
	}
}

// entryScanner turns the records of a data log into the entries after a position. It interprets
// them as datalog.Replay does: a primary's step is an entry, and an entry that a replica has received
// counts once a later record says that it was applied.
type entryScanner struct {
	// applied is the position after the records so far.
	applied datalog.AppliedPosition
	// wanted is the position after which entries are returned. found is set once applied was there.
	wanted replication.Position
	found  bool
	// parts are the bodies of a step or an entry whose last part has not been read.
	parts [][]byte
	// pending are the entries that are received and not applied.
	pending []datalog.Entry
	// ready are the entries for take.
	ready []replication.Entry
}

func newEntryScanner(applied datalog.AppliedPosition, wanted replication.Position) entryScanner {
	s := entryScanner{applied: applied, wanted: wanted}
	s.found = s.position() == wanted
	return s
}

func (s *entryScanner) position() replication.Position {
	return replication.Position{Epoch: s.applied.Epoch, Number: s.applied.Number}
}

// take removes the next entry, if one is ready.
func (s *entryScanner) take() (e replication.Entry, ok bool) {
	if len(s.ready) == 0 {
		return e, false
	}
	e = s.ready[0]
	s.ready[0] = replication.Entry{}
	s.ready = s.ready[1:]
	return e, true
}

// read takes the next record and keeps its memory. After an error, no more entries follow.
func (s *entryScanner) read(data []byte) error {
	record, err := datalog.DecodeRecord(data)
	switch {
	case err != nil:
		return err
	case breaksHistory(&record), record.Continues && s.parts == nil:
		return errNotLogged
	case !record.Continues:
		s.parts = nil // a crash has interrupted their step
	}
	if record.GoesOn {
		s.parts = append(s.parts, record.Body)
		return nil
	}
	body := record.Body
	if record.Continues {
		body = slices.Concat(append(s.parts, body)...)
		s.parts = nil
	}
	switch record.Kind {
	case datalog.KindMutations:
		return s.readMutations(body)
	case datalog.KindEntry:
		return s.readEntry(body)
	case datalog.KindApplied:
		return s.readApplied(body)
	}
	return nil
}

func (s *entryScanner) readMutations(body []byte) error {
	count, err := datalog.EachMutation(body, func(*keyspace.Mutation) {})
	switch {
	case err != nil || count == 0:
		return err
	case s.applied.Next == 0: // they were not replicated
		return errNotLogged
	}
	return s.apply(datalog.Entry{Epoch: s.applied.Next, Number: s.applied.Number + count, After: s.applied.Number, Data: body})
}

func (s *entryScanner) readEntry(body []byte) error {
	e, err := datalog.DecodeEntry(body)
	if err != nil {
		return err
	}
	for len(s.pending) > 0 && s.pending[len(s.pending)-1].Number > e.After {
		s.pending = s.pending[:len(s.pending)-1] // the replica has truncated it
	}
	s.pending = append(s.pending, e)
	return nil
}

func (s *entryScanner) readApplied(body []byte) error {
	applied, err := datalog.DecodeAppliedPosition(body)
	if err != nil {
		return err
	}
	for len(s.pending) > 0 && s.pending[0].Number <= applied.Number {
		if err := s.apply(s.pending[0]); err != nil {
			return err
		}
		s.pending[0].Data = nil
		s.pending = s.pending[1:]
	}
	before := s.position()
	s.applied = applied
	if s.found && s.position() != before {
		return errNotLogged
	}
	return s.search()
}

// apply moves past an entry. Entries may be missing before the wanted position, because the first
// record can follow some that were not applied yet.
func (s *entryScanner) apply(e datalog.Entry) error {
	if s.found && e.After != s.applied.Number {
		return errNotLogged
	}
	s.applied.Epoch = e.Epoch
	s.applied.Number = e.Number
	if s.found {
		s.ready = append(s.ready, replication.Entry{Position: s.position(), Data: e.Data})
	}
	return s.search()
}

// search notices that the scanner has reached or passed the wanted position.
func (s *entryScanner) search() error {
	s.found = s.found || s.position() == s.wanted
	if !s.found && s.applied.Number >= s.wanted.Number {
		return errDiverged
	}
	return nil
}
