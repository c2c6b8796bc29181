package datalog

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
)

// EntryRoom is the maximum size of a KindEntry record without the entry's data.
const EntryRoom = maxHeader + 3*10

// maxEntryParts is how many times the part size an entry may have and still be one record. With the
// default part size that is just below 1 GiB, the largest record of earlier releases.
const maxEntryParts = 63

// AddEntry appends a record of kind KindEntry, as Add does. An entry that is too large for one
// record is split into parts, which recovery ignores unless it finds the last one.
//
// If buffer ends with the entry's data and has EntryRoom bytes before them, the log builds the
// record in place instead of copying the data. It overwrites those bytes and keeps the buffer,
// which must not change afterwards.
func (l *Log) AddEntry(e *Entry, buffer []byte) {
	partSize, start := cmp.Or(l.partSize, defaultPartSize), len(buffer)-len(e.Data)
	switch {
	case len(e.Data)/maxEntryParts >= partSize:
		l.addEntryParts(e, partSize)
	case len(e.Data) > 0 && start >= EntryRoom && &buffer[start] == &e.Data[0]:
		l.addInPlace(KindEntry, e.header(), buffer, start)
	default:
		l.Add(KindEntry, len(e.Data)+EntryRoom, e.Append)
	}
}

// addInPlace appends a record whose body is head and then buffer[start:], and returns its position.
// It builds the record in the buffer, which must have room before start.
func (l *Log) addInPlace(kind Kind, head, buffer []byte, start int) (position uint64) {
	l.endMutations(kind)
	header := Record{Kind: kind, Epoch: l.epoch, First: l.next, Body: head}
	prefix := header.Append(nil)
	record := buffer[start-len(prefix):]
	copy(record, prefix)
	l.appendRecord(record, false)
	return l.appended
}

// header returns the binary form of the entry without its data.
func (e *Entry) header() []byte {
	return (&Entry{Epoch: e.Epoch, Number: e.Number, After: e.After}).Append(nil)
}

func (l *Log) addEntryParts(e *Entry, partSize int) {
	l.endMutations(KindEntry)
	record := Record{Kind: KindEntry, Epoch: l.epoch, First: l.next, Body: e.header()}
	for rest := e.Data; len(rest) > 0; {
		size := min(len(rest), partSize)
		l.reserve(size + EntryRoom)
		l.chunk = append(record.Append(l.chunk), rest[:size]...)
		rest = rest[size:]
		l.seal(len(rest) > 0)
		record.Continues = true
		record.Body = nil // only the first part has the entry's header
	}
}

// joinEntry returns the whole body of an entry, or nil if parts are still to come. If there is
// only one part, that is the record's own body.
func (r *Replay) joinEntry(record *Record) ([]byte, error) {
	switch {
	case record.Continues && r.parts == nil:
		return nil, errors.New("it continues an entry that has not begun")
	case record.GoesOn:
		r.parts = append(r.parts, r.own(record.Body))
		return nil, nil
	case record.Continues:
		body := slices.Concat(append(r.parts, record.Body)...)
		r.parts = nil
		return body, nil
	}
	return record.Body, nil
}

// own returns the body of the current record in memory that the replay may keep.
func (r *Replay) own(body []byte) []byte {
	if r.owned {
		return body
	}
	return bytes.Clone(body)
}

// ReadOwned is Read for a record that the replay may keep, so that it need not copy a large one.
func (r *Replay) ReadOwned(position uint64, data []byte) error {
	r.owned = true
	defer func() { r.owned = false }()
	return r.Read(position, data)
}
