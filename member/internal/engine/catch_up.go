package engine

import (
	"errors"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/storage"
)

// A logCursor reads entries back from the data log, for a replica that needs older ones than the
// primary has in memory. It implements replication.EntryCursor.
type logCursor struct {
	log     *dataLog
	history history
	// wanted is the position after which the next entry must follow.
	wanted replication.Position
	ready  []replication.Entry
	// next is the number of the next record, and isReading is set while a task reads it.
	next      uint64
	isReading bool
	err       error
}

// Reasons why a catch-up fails, for the member's logger.
var (
	errNotLogged = errors.New("the data log no longer has the writes that it missed")
	errDiverged  = errors.New("its log has diverged from the primary's")
)

// readAfter implements replication.Start.ReadLog.
func (l *dataLog) readAfter(after replication.Position) replication.EntryCursor {
	point, ok := l.index.seek(after.Number)
	if !ok {
		return &logCursor{err: errNotLogged}
	}
	c := &logCursor{log: l, wanted: after, next: point.record}
	c.history = history{applied: point.after, apply: c.take}
	return c
}

func (c *logCursor) Next() (e replication.Entry, ok bool, err error) {
	switch {
	case len(c.ready) > 0:
		e, c.ready = c.ready[0], c.ready[1:]
		return e, true, nil
	case c.err != nil || c.isReading:
	case c.next <= c.log.synced.last:
		c.startReading()
	case c.log.unsynced() == 0:
		c.err = errNotLogged
	}
	return e, false, c.err
}

func (c *logCursor) startReading() {
	l, first := c.log, c.next
	c.isReading = true
	var records [][]byte
	var err error
	l.inBackground(func() { records, err = l.file.Read(first, l.sizes.page) }, func() { c.onRead(records, err) })
}

func (c *logCursor) onRead(records [][]byte, err error) {
	c.isReading = false
	c.err = err
	if errors.Is(err, storage.ErrNoRecord) {
		c.err = errNotLogged
	}
	for i := 0; i < len(records) && c.err == nil; i++ {
		var r logRecord
		if r, c.err = decodeLogRecord(records[i]); c.err == nil {
			c.err = c.history.read(&r)
		}
		c.next++
	}
}

func (c *logCursor) take(entry *logRecord) error {
	switch {
	case entry.at.Number <= c.wanted.Number:
		return nil
	case entry.after != c.wanted:
		return errDiverged
	}
	c.ready = append(c.ready, replication.Entry{Position: entry.at, Data: entry.data})
	c.wanted = entry.at
	return nil
}
