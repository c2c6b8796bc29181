package shard

import (
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/wire"
)

// Replay brings the data back from the records of a log, in order.
//
// A log that begins with its first record has everything. Of any other the beginning was released, when a round had ended (see Round): so
// there is a whole round in it, which makes every key anew, and with its end the data are whole.
//
//	records   … │ round begins │ page │ effects │ page │ … │ page │ round ends │ effects │ …
//	lacking     │ copying                                         │ whole
//	            │                                                 │
//	effects     │ applied                                         │ applied
//	pages       │ applied                                         │ passed over: what is whole has their keys
//
// While it is copying, it applies effects to keys that no page has brought yet, too. That does no harm: see keyspace.CopyCursor.
//
// A round may begin with a gap: effects before it are missing, since the log was not written for a while. What there was before is kept aside
// until the round has ended, and is the answer if it never does.
type Replay struct {
	space *keyspace.Space
	state replayState
	// aside is what the log had before a gap, asideNumbers how that goes on. It is nil if there was no gap.
	aside        *keyspace.Space
	asideNumbers Numbers
	// parts are the bodies of the first records of a Step whose last one is still to come, partEffects how many effects they hold.
	parts       [][]byte
	partEffects uint64
	// numbers are as the last whole Step leaves them.
	numbers Numbers
	// last is the position of the record that was read last, 0 before the first.
	last uint64
	// begun is where the round that is being read began, 0 outside of one; ended is where the last whole one began.
	begun, ended uint64
	// size is how many bytes of records have been read since ended, start how many that were when begun was read, and base when that round had ended.
	size, start, base int64
	window            Window
	// owned is set while the replay reads a record that it may keep.
	owned bool
}

// replayState says what the data are at some place of the log.
type replayState uint8

const (
	// whole data are all that there were.
	whole replayState = iota
	// lacking data are void: the beginning of the log is gone, and no round has begun.
	lacking
	// copying data are those of the keys that the round has come to, and of others perhaps a part.
	copying
)

// NewReplay returns a replay into an empty space.
func NewReplay(space *keyspace.Space) *Replay {
	return &Replay{space: space, numbers: Numbers{Next: 1}}
}

// Read takes the next record, which is lent for the call. The error says what is wrong with it: the log's checksum has let it pass, so
// another version has written it, or records are missing.
func (r *Replay) Read(position uint64, data []byte) error {
	switch {
	case r.last == 0 && position > 1:
		r.state = lacking
	case position != r.last+1:
		return fmt.Errorf("shard: record %d where %d is expected", position, r.last+1)
	}
	r.last = position
	r.size += int64(len(data))
	record, err := DecodeRecord(data)
	if err == nil {
		err = r.take(&record)
	}
	if err != nil {
		return fmt.Errorf("shard: record %d: %w", position, err)
	}
	return nil
}

func (r *Replay) take(record *Record) error {
	if record.Kind != RoundBegins && r.state == lacking {
		return nil
	}
	if !record.Continues {
		r.parts, r.partEffects = nil, 0 // if there are any, a crash has left them
	}
	if expected := r.numbers.Next + r.partEffects; record.First != expected && !record.Kind.unnumbered() {
		return fmt.Errorf("it begins with effect %d, and %d is expected", record.First, expected)
	}
	r.numbers.Epoch = max(r.numbers.Epoch, record.Epoch)
	switch record.Kind {
	case Effects:
		return r.takeEffects(record)
	case Page:
		if r.state == whole {
			return nil
		}
		_, err := r.apply(record.Body)
		return err
	case RoundBegins:
		return r.beginRound(record)
	case RoundEnds:
		return r.endRound(record)
	case RoundVoid:
		return r.voidRound()
	case KindLibraries:
		r.space.Apply(keyspace.Effect{Kind: keyspace.SetLibraries, Value: record.Body})
		return nil
	case KindTie:
		tie, err := DecodeTie(record.Body)
		if err == nil {
			r.numbers.Tie = tie
		}
		return err
	case KindLife:
		life, err := DecodeLife(record.Body)
		if err == nil {
			r.numbers.Life = life
		}
		return err
	case KindEntry:
		return r.takeEntry(record)
	case KindPlace:
		return r.takePlace(record)
	}
	return fmt.Errorf("it is of kind %d, which this program does not know", record.Kind)
}

// unnumbered reports whether records of a kind say nothing of how many effects there were before.
func (k Kind) unnumbered() bool {
	switch k {
	case RoundBegins, RoundVoid, KindTie, KindLibraries, KindLife, KindEntry, KindPlace:
		return true
	}
	return false
}

// takeEffects applies the effects of a Step when its last part is there.
func (r *Replay) takeEffects(record *Record) error {
	if record.Continues && r.parts == nil {
		return errors.New("it goes on with a step that has not begun")
	}
	if record.GoesOn {
		count, err := EachEffect(record.Body, func(*keyspace.Effect) {})
		r.parts, r.partEffects = append(r.parts, r.own(record.Body)), r.partEffects+count
		return err
	}
	bodies, before := append(r.parts, record.Body), r.numbers.Next
	for _, body := range bodies {
		count, err := r.apply(body)
		if err != nil {
			return err
		}
		r.numbers.Next += count
	}
	r.numbers.Past.advance(bodies, r.numbers.Next-before)
	r.parts, r.partEffects, r.numbers.Life.Ended = nil, 0, false
	return nil
}

// apply applies the effects of a body, and returns how many there are.
func (r *Replay) apply(body []byte) (count uint64, err error) {
	return r.window.Apply(r.space, body, r.space.ApplyLent)
}

func (r *Replay) beginRound(record *Record) error {
	reader := wire.NewReader(record.Body)
	gap := reader.Bool()
	if err := reader.Err(); err != nil {
		return err
	}
	r.begun, r.start = r.last, r.size
	if r.state == whole && !gap {
		if record.First != r.numbers.Next {
			return fmt.Errorf("a round begins behind effect %d, and %d is the last one", record.First-1, r.numbers.Next-1)
		}
		return nil
	}
	if r.state == whole {
		r.aside, r.asideNumbers = r.space.Detach(), r.numbers
	}
	r.space.Apply(keyspace.Effect{Kind: keyspace.FlushAll}) // what an earlier round has left that never ended
	r.state, r.numbers.Next = copying, record.First
	return nil
}

func (r *Replay) endRound(record *Record) error {
	reader := wire.NewReader(record.Body)
	keys := reader.Uvarint()
	if err := reader.Err(); err != nil {
		return err
	}
	if r.begun == 0 {
		return errors.New("a round ends that has not begun")
	}
	if keys != uint64(r.space.Len()) {
		return fmt.Errorf("there were %d keys at the end of a round, and there are %d", keys, r.space.Len())
	}
	r.ended, r.begun = r.begun, 0
	r.size -= r.start
	r.base = r.size
	r.state, r.aside = whole, nil
	return nil
}

// voidRound goes back to what there was before a gap.
func (r *Replay) voidRound() error {
	switch {
	case r.aside != nil:
	case r.state == copying: // what there was is lacking: it has been released, since a later round is whole
		r.state, r.begun = lacking, 0
		return nil
	default:
		return errors.New("a round with a gap is void, and there is none")
	}
	r.space.Attach(r.aside)
	r.numbers.Next, r.numbers.Tie, r.numbers.Life, r.numbers.Past = r.asideNumbers.Next, r.asideNumbers.Tie, r.asideNumbers.Life, r.asideNumbers.Past
	r.state, r.aside, r.begun = whole, nil, 0
	return nil
}

// RoundBegan returns the position at which the last whole round began, 0 if there is none. What is before it is not needed any more.
func (r *Replay) RoundBegan() uint64 { return r.ended }

// Size returns how many bytes of records there are from the last whole round on.
func (r *Replay) Size() int64 { return r.size }

// End returns how the effects to come are numbered. The log ends behind the record at this position: if that is within a round with a gap, the data
// are those from before it. The error says what is missing.
func (r *Replay) End(last uint64) (Numbers, error) {
	if last != r.last {
		return Numbers{}, fmt.Errorf("shard: the log ends at record %d, and %d was the last one read", last, r.last)
	}
	if r.aside != nil {
		if err := r.voidRound(); err != nil {
			return Numbers{}, err
		}
		r.numbers.Void = true
	}
	if r.state != whole {
		return Numbers{}, errors.New("shard: the log's first records are gone, and behind them there is no round that begins and ends, with all keys in it")
	}
	return r.numbers, nil
}
