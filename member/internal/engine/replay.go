package engine

import (
	"bytes"
	"context"
	"fmt"

	"github.com/ember-cluster/ember/core/replication"
)

// A history follows the entries of a data log, and applies each once no later record can replace it.
type history struct {
	// applied is the position of the last entry that it has applied, and pending are those after it.
	applied replication.Position
	pending []logRecord
	// skips is set within a full sync that has no end. The next boot went on with the old copy.
	skips bool
	apply func(entry *logRecord) error
}

// read takes the next record, whose data are borrowed.
func (h *history) read(r *logRecord) error {
	switch {
	case r.kind == headerKind || r.kind == fullSyncKind:
		h.skips = r.kind == fullSyncKind
	case r.kind == endKind:
		return h.applyUpTo(r.at.Number)
	case r.kind == entryKind && !h.skips:
		return h.add(*r)
	}
	return nil
}

func (h *history) add(entry logRecord) error {
	for len(h.pending) > 0 && h.pending[len(h.pending)-1].at.Number > entry.after.Number {
		h.pending = h.pending[:len(h.pending)-1]
	}
	entry.data = bytes.Clone(entry.data)
	h.pending = append(h.pending, entry)
	if entry.at.Epoch == 0 { // the shard has no other member yet
		return h.applyUpTo(entry.at.Number)
	}
	return h.applyUpTo(entry.committed)
}

func (h *history) applyUpTo(number uint64) error {
	for len(h.pending) > 0 && h.pending[0].at.Number <= number {
		entry := &h.pending[0]
		if entry.after != h.applied {
			return fmt.Errorf("the entry %v follows %v, but the state is at %v", entry.at, entry.after, h.applied)
		}
		if err := h.apply(entry); err != nil {
			return err
		}
		h.applied = entry.at
		*entry = logRecord{}
		h.pending = h.pending[1:]
	}
	return nil
}

// A replay rebuilds the state from a data log: from its last complete snapshot, and the entries
// within and after that.
type replay struct {
	history
	intake
	base snapshot
}

// newReplay returns a replay that passes each record of the state to take.
func newReplay(base snapshot, take func(record) error) *replay {
	p := &replay{base: base, intake: intake{awaited: allSlots, take: take}}
	p.apply = func(entry *logRecord) error { return p.takeEntry(entry.data) }
	return p
}

// A logVisitor is given the records of a data log in order. It must not keep them.
type logVisitor = func(number uint64, encoded []byte) error

// reader returns the function that takes the records of the log, until the context ends.
func (p *replay) reader(ctx context.Context) logVisitor {
	return func(number uint64, encoded []byte) error {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		return p.read(number, encoded)
	}
}

func (p *replay) read(number uint64, encoded []byte) error {
	if number < p.base.first {
		return nil
	}
	r, err := decodeLogRecord(encoded)
	switch inBase := number <= p.base.last; {
	case err != nil:
		return err
	case number == p.base.first:
		p.applied = r.at
	case inBase && r.kind == pendingKind:
		return p.add(r)
	case inBase && r.kind != entryKind:
		// The state had the entries up to the page's position, whether or not they were committed.
		if err := p.applyUpTo(r.at.Number); err != nil {
			return err
		}
		p.applied = r.at
		return p.takePage(r.data)
	case r.kind == headerKind:
		p.skips = false
		return p.takePage(r.data)
	default:
		return p.history.read(&r)
	}
	return nil
}
