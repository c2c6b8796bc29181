package shard

import (
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// The kinds of records that a Round writes. Their First is the number of the next effect.
const (
	// RoundBegins has a byte that says whether there is a gap: effects before it are missing in the log.
	RoundBegins Kind = 2
	// Page holds effects that make some keys anew. They have no numbers: who has the data whole passes them over.
	Page Kind = 3
	// RoundEnds has the number of keys that there are, as a uvarint.
	RoundEnds Kind = 4
	// RoundVoid ends a round with a gap that a crash has cut off: the data are those from before the gap again.
	RoundVoid Kind = 5
)

// Round writes the log anew, while it goes on. A log of changes grows without end, though the data do not. So now and then all keys are copied
// into it, a page at a time, and once they are there, what was before is released:
//
//	│ effects … │ round begins │ page │ effects │ page │ effects │ page │ round ends │ effects …
//	└ released ─┘                                                     persisted ─┘
//
// There is no second file, no copy of the memory, and no step that takes long. Commands go on: see pace.
type Round struct {
	log   *Log
	space *keyspace.Space
	// cursor copies the keys. It is nil if there is no round.
	cursor *keyspace.CopyCursor
	// gap says that the present round began with one.
	gap bool
	// begun and ended are the positions of the first and of the last record. ended is 0 while pages are to come. Both are 0 again once the last
	// record is persisted.
	begun, ended uint64
	// pageBytes is the constant, unless SetPageBytes says otherwise.
	pageBytes int
	// page is memory for one, as long as the round writes any, lastPage the position of the last one. ahead is how many bytes of pages were
	// written since all were persisted.
	page     []byte
	lastPage uint64
	ahead    int
	pace     pace
	// origin is where in the log the last whole round began, start where the present one did, in bytes that were ever appended. base is how
	// long the log was when the last one ended.
	origin, start, base int64
}

const (
	// pageBytes is about how long a page is: some 100 µs of work.
	pageBytes = 32 << 10
	// maxAhead bounds the bytes of pages that are not persisted.
	maxAhead = 8 << 20
)

// NewRound returns what writes a log anew, with the keys of a space.
func NewRound(log *Log, space *keyspace.Space) *Round {
	return &Round{log: log, space: space, pageBytes: pageBytes, pace: pace{Pace: step.Pace{Pause: roundPause}}}
}

// SetPageBytes makes pages about so long.
func (r *Round) SetPageBytes(bytes int) { r.pageBytes = bytes }

// Begin begins a round, in the place of one that has not ended. A gap says that effects are missing in the log up to here.
func (r *Round) Begin(gap bool) {
	r.Abandon()
	r.gap = gap
	r.start = int64(r.log.total)
	r.begun = r.log.add(RoundBegins, wire.AppendBool(nil, gap))
	r.cursor = r.space.Copy(allSlots())
	r.end()
}

func allSlots() (all slots.Set) {
	all.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
	return all
}

// Abandon gives up the present round, if there is one.
func (r *Round) Abandon() {
	if r.cursor != nil {
		r.cursor.Close()
	}
	r.cursor, r.page, r.begun, r.ended, r.ahead = nil, nil, 0, 0, 0
}

// Running reports whether a round has begun whose end is not persisted.
func (r *Round) Running() bool { return r.begun != 0 }

// Keys returns how many keys the present round has copied, and how many there are to copy in all, as far as that is known.
func (r *Round) Keys() (copied, all int) {
	if r.cursor == nil {
		return 0, 0
	}
	return r.cursor.Copied(), r.space.Len()
}

// Gap reports whether the log lacks effects until the present round is persisted. A start would find the data as they were before.
func (r *Round) Gap() bool { return r.Running() && r.gap }

// Step writes a page if its time has come. It is called when the record of the node's Step is sealed. The node has executed so many commands.
func (r *Round) Step(now time.Duration, commands uint64) {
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
	case len(body) > maxChunk: // a large element, which is not copied again
		r.lastPage, r.page = r.log.addInPlace(Page, nil, r.page, maxHeader), nil
	case len(body) > 0:
		r.lastPage = r.log.add(Page, body)
	}
	r.pace.note(now, due, commands, r.log.total)
	r.end()
}

// Deadline returns when the next page is due, if not before. It is Never if something else has to happen first.
func (r *Round) Deadline(commands uint64) time.Duration {
	if r.cursor == nil || r.waits() {
		return Never
	}
	return r.pace.due(commands, r.log.total)
}

// Never is the deadline of a Round that waits for no time.
const Never = time.Duration(1<<63 - 1)

// waits reports whether no page may be written before the disk has more, or takes any.
func (r *Round) waits() bool {
	if r.log.LastPersisted() >= r.lastPage {
		r.ahead = 0
	}
	return r.ahead >= maxAhead || r.log.Failure() != ""
}

// end writes the last record if all keys have been copied.
func (r *Round) end() {
	if !r.cursor.Done() {
		return
	}
	r.cursor.Close()
	r.cursor, r.page = nil, nil
	r.ended = r.log.add(RoundEnds, wire.AppendUvarint(nil, uint64(r.space.Len())))
}

// Persisted notes that the disk has more of the log. If it has a whole round by now, the position is returned before which no record is needed
// any more.
func (r *Round) Persisted() (release uint64, ok bool) {
	if r.ended == 0 || r.log.LastPersisted() < r.ended {
		return 0, false
	}
	release = r.begun
	r.origin, r.base = r.start, int64(r.log.total)-r.start
	r.begun, r.ended = 0, 0
	return release, true
}

// Resume takes over how long the log is from what was read of it.
func (r *Round) Resume(replay *Replay) {
	r.origin, r.base = int64(r.log.total)-replay.Size(), replay.base
}

// Size returns how long the log is from the last whole round on, in bytes, and how long it was when that had ended.
func (r *Round) Size() (size, base int64) { return int64(r.log.total) - r.origin, r.base }

// Due reports whether the log has grown so much since the last round, in percent, that it is time for another one. Below a size it never is, nor
// with 0 percent.
func (r *Round) Due(percentage, least int64) bool {
	size, base := r.Size()
	return percentage > 0 && !r.Running() && r.log.IsOpen() && size > least && (size-base)/max(base/100, 1) >= percentage
}

// WriteRound writes the data of a space as the records of a log that has nothing else, from position 1 on. They are lent for the call.
func WriteRound(space *keyspace.Space, write func(position uint64, record []byte) error) error {
	log := &Log{}
	log.Open(0, Numbers{})
	round := NewRound(log, space)
	round.Begin(true)
	defer round.Abandon()
	for {
		position, record, ok := log.Next()
		if !ok {
			if round.cursor == nil {
				return nil
			}
			round.Step(round.Deadline(0), 0) // the pauses are for clients, and there are none
			continue
		}
		if err := write(position, record); err != nil {
			return err
		}
		log.Persisted(position)
	}
}

// add appends a record with a body.
func (l *Log) add(kind Kind, body []byte) (position uint64) {
	return l.Add(kind, len(body), func(dst []byte) []byte { return append(dst, body...) })
}
