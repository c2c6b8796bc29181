package shard

import (
	"slices"

	"github.com/ember-cluster/ember/core/internal/preempt"
	"github.com/ember-cluster/ember/core/wire"
)

// The members of a replicated shard have one history (package replication), and the log of each says where its data are in it. So a member that starts again goes
// on from there:
//
//	primary   place 7/100, effects of epoch 8 │ effects │ effects │ …                      after 5 effects: 8/105
//	replica   entry 8/101 │ entry 8/105 │ place 8/101 │ …                                  8/101, with 8/105 not applied yet
//
// A replica has entries before they are committed, and applies them later. So they are written as they come, and a Place says that those up to it are applied.
const (
	// KindEntry is the kind of a record whose body is an Entry.
	KindEntry Kind = 19
	// KindPlace is the kind of a record whose body is a Place.
	KindPlace Kind = 20
)

// Place is where the data are in the history of their shard. All entries up to there are applied behind the record. The zero value says that nobody knows, and
// that entries which are not applied yet are void.
type Place struct {
	Shard [20]byte
	// Epoch and Number are the position.
	Epoch, Number uint64
	// Next is the epoch of the effects that follow, each of which counts one. 0: there are none but those of entries.
	Next uint64
}

// Append appends the binary form: the shard (20), and three uvarints.
func (p *Place) Append(dst []byte) []byte {
	dst = wire.AppendUvarint(append(dst, p.Shard[:]...), p.Epoch)
	return wire.AppendUvarint(wire.AppendUvarint(dst, p.Number), p.Next)
}

// DecodePlace reads the body of a record. The error is a *wire.Error.
func DecodePlace(body []byte) (p Place, err error) {
	reader := wire.NewReader(body)
	copy(p.Shard[:], reader.Bytes(len(p.Shard)))
	p.Epoch, p.Number, p.Next = reader.Uvarint(), reader.Uvarint(), reader.Uvarint()
	return p, reader.Finish()
}

// Entry is what the primary has done in one Step, as a replica has got it.
type Entry struct {
	// Epoch and Number are the position behind it, After is the number of the one before.
	Epoch, Number, After uint64
	// Data are effects in their binary form.
	Data []byte
}

// Append appends the binary form: three uvarints, and the data.
func (e *Entry) Append(dst []byte) []byte {
	dst = wire.AppendUvarint(wire.AppendUvarint(wire.AppendUvarint(dst, e.Epoch), e.Number), e.After)
	return preempt.Append(dst, e.Data)
}

// DecodeEntry reads the body of a record. The data alias it, and are not looked at. The error is a *wire.Error.
func DecodeEntry(body []byte) (Entry, error) {
	reader := wire.NewReader(body)
	e := Entry{Epoch: reader.Uvarint(), Number: reader.Uvarint(), After: reader.Uvarint()}
	e.Data = reader.Bytes(reader.Len())
	if e.Number <= e.After {
		reader.Fail(wire.Malformed)
	}
	return e, reader.Finish()
}

// Past is what a log says of the history of its shard.
type Past struct {
	Place Place
	// Recent are the last entries up to Place, as many as maxRecent lets it keep, and Tail those behind it, which are not applied.
	Recent, Tail []Entry
	recentBytes  int
}

// maxRecent bounds the bytes of entries that are kept for members which lack them.
const maxRecent = 1 << 20

// takeEntry notes an entry, which replaces those that do not come before it.
func (r *Replay) takeEntry(record *Record) error {
	body, err := r.joinEntry(record)
	if err != nil || record.GoesOn {
		return err
	}
	e, err := DecodeEntry(body)
	if err != nil {
		return err
	}
	past := &r.numbers.Past
	past.Tail = slices.DeleteFunc(past.Tail, func(old Entry) bool { return old.Number > e.After })
	past.Tail = append(past.Tail, e)
	return nil
}

// takePlace applies the entries up to a place.
func (r *Replay) takePlace(record *Record) error {
	place, err := DecodePlace(record.Body)
	if err != nil {
		return err
	}
	past := &r.numbers.Past
	if place.Epoch == 0 || place.Shard != past.Place.Shard {
		past.Recent, past.recentBytes = nil, 0
	}
	if place.Epoch == 0 {
		past.Tail = nil
	}
	for len(past.Tail) > 0 && past.Tail[0].Number <= place.Number {
		if _, err := r.apply(past.Tail[0].Data); err != nil {
			return err
		}
		past.remember(past.Tail[0])
		past.Tail[0].Data = nil
		past.Tail = past.Tail[1:]
	}
	past.Place = place
	return nil
}

// advance moves the place behind the effects of a Step.
func (p *Past) advance(bodies [][]byte, count uint64) {
	switch place := &p.Place; {
	case place.Next > 0:
		e := Entry{Epoch: place.Next, Number: place.Number + count, After: place.Number}
		place.Epoch, place.Number = e.Epoch, e.Number
		size := 0
		for _, body := range bodies {
			size += len(body)
		}
		if size > maxRecent { // it would displace all entries, and itself
			p.Recent, p.recentBytes = nil, 0
			return
		}
		e.Data = slices.Concat(bodies...)
		p.remember(e)
	case place.Epoch > 0:
		*p = Past{} // they are nobody else's
	}
}

func (p *Past) remember(e Entry) {
	if last := len(p.Recent) - 1; last >= 0 && p.Recent[last].Number != e.After {
		p.Recent, p.recentBytes = nil, 0
	}
	p.Recent = append(p.Recent, e)
	p.recentBytes += len(e.Data)
	for p.recentBytes > maxRecent {
		p.recentBytes -= len(p.Recent[0].Data)
		p.Recent[0].Data = nil
		p.Recent = p.Recent[1:]
	}
}
