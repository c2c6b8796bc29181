package datalog

import (
	"slices"
	"sort"

	"github.com/ember-cluster/ember/core/internal/preempt"
	"github.com/ember-cluster/ember/core/wire"
)

// The members of a replicated shard share one history (see package replication). Each member's log
// records the position of its data in that history, so that it can resume from there after a
// restart instead of needing a full sync:
//
//	primary   applied 7/100, next epoch 8 │ 5 mutations    recovers at 8/105
//	replica   entry 8/101 │ entry 8/105 │ applied 8/101    recovers at 8/101, 8/105 pending
//
// A replica logs an entry when it arrives and applies it only once it is committed. A later
// AppliedPosition record says which entries recovery must apply.
//
// A replica logs its pending entries again when it starts and when it begins a rewrite. A crash can
// interrupt that repetition, and the replica has acknowledged those entries. If the log ends there,
// recovery therefore keeps all of them, and Log.Open completes the repetition. If any other record
// follows, an earlier release has continued without the rest, so recovery drops it too.
const (
	// KindEntry is the kind of a record whose body is an Entry.
	KindEntry Kind = 19
	// KindApplied is the kind of a record whose body is an AppliedPosition.
	KindApplied Kind = 20
)

// AppliedPosition is the position of the data in the shard's history. When recovery reads it, it
// applies all pending entries up to that position. The zero value means that the position is
// unknown, and discards the pending entries.
type AppliedPosition struct {
	Shard [20]byte
	// Epoch and Number are the position.
	Epoch, Number uint64
	// Next is the epoch of the mutation records that follow, in which each mutation advances Number
	// by one. It is 0 on a replica, whose data change only through entries.
	Next uint64
}

// Append appends the binary form: Shard (20 bytes) and three uvarints.
func (p *AppliedPosition) Append(dst []byte) []byte {
	dst = wire.AppendUvarint(append(dst, p.Shard[:]...), p.Epoch)
	return wire.AppendUvarint(wire.AppendUvarint(dst, p.Number), p.Next)
}

// DecodeAppliedPosition decodes the body of a record. The error is a *wire.Error.
func DecodeAppliedPosition(body []byte) (p AppliedPosition, err error) {
	reader := wire.NewReader(body)
	copy(p.Shard[:], reader.Bytes(len(p.Shard)))
	p.Epoch = reader.Uvarint()
	p.Number = reader.Uvarint()
	p.Next = reader.Uvarint()
	return p, reader.Finish()
}

// Entry is a replication entry as a replica logs it: the mutations of one step of the primary.
type Entry struct {
	// Epoch and Number are the position after the entry. After is the previous entry's number.
	Epoch, Number, After uint64
	// Data holds the mutations in binary form.
	Data []byte
}

// Append appends the binary form: three uvarints and the data.
func (e *Entry) Append(dst []byte) []byte {
	dst = wire.AppendUvarint(wire.AppendUvarint(wire.AppendUvarint(dst, e.Epoch), e.Number), e.After)
	return preempt.Append(dst, e.Data)
}

// DecodeEntry decodes the body of a record. Data aliases the body and is not validated. The error
// is a *wire.Error.
func DecodeEntry(body []byte) (Entry, error) {
	reader := wire.NewReader(body)
	e := Entry{Epoch: reader.Uvarint(), Number: reader.Uvarint(), After: reader.Uvarint()}
	e.Data = reader.Bytes(reader.Len())
	if e.Number <= e.After {
		reader.Fail(wire.Malformed)
	}
	return e, reader.Finish()
}

// RecoveredEntries is the end of the shard's replication history, as recovered from a log.
type RecoveredEntries struct {
	// Place is the position of the recovered data.
	Place AppliedPosition
	// Recent holds the last applied entries, up to maxRecent bytes. Tail holds the entries after
	// Place, which are not applied.
	Recent, Tail []Entry
	recentBytes  int
	// unrepeated counts the entries at the end of Tail that an unfinished repetition has not reached.
	unrepeated int
}

// maxRecent bounds the bytes of applied entries that recovery keeps as a backlog for other members.
const maxRecent = 1 << 20

// readEntry adds an entry to the tail, replacing any entries that do not precede it. An entry that
// the tail already has replaces nothing.
func (r *Replay) readEntry(record *Record) error {
	body, err := r.joinEntry(record)
	if err != nil || record.GoesOn {
		return err
	}
	e, err := DecodeEntry(body)
	if err != nil {
		return err
	}
	recovered := &r.found.entries
	tail := recovered.Tail
	at := sort.Search(len(tail), func(i int) bool { return tail[i].Number > e.After })
	if repeated := at < len(tail) && tail[at].Epoch == e.Epoch && tail[at].Number == e.Number; repeated {
		recovered.unrepeated = len(tail) - at - 1
		return nil
	}
	if borrowed := !r.owned && !record.Continues; borrowed || isRecycled(len(e.Data)) {
		e.Data = r.buffers.join(len(e.Data), e.Data)
	}
	recovered.Tail = slices.Replace(tail, at, len(tail), e)
	recovered.unrepeated = 0
	return nil
}

// dropUnrepeated removes the entries that an unfinished repetition has not reached.
func (p *RecoveredEntries) dropUnrepeated() {
	p.Tail = slices.Delete(p.Tail, len(p.Tail)-p.unrepeated, len(p.Tail))
	p.unrepeated = 0
}

// completeRepetition logs the entries that an unfinished repetition has not reached.
func (l *Log) completeRepetition(recovered *RecoveredEntries) {
	for _, e := range recovered.Tail[len(recovered.Tail)-recovered.unrepeated:] {
		l.AddEntry(&e, nil)
	}
}

// readApplied applies the pending entries up to the position in the record.
func (r *Replay) readApplied(record *Record) error {
	applied, err := DecodeAppliedPosition(record.Body)
	if err != nil {
		return err
	}
	recovered := &r.found.entries
	if applied.Epoch == 0 || applied.Shard != recovered.Place.Shard {
		recovered.Recent = nil
		recovered.recentBytes = 0
	}
	if applied.Epoch == 0 {
		recovered.Tail = nil
	}
	for len(recovered.Tail) > 0 && recovered.Tail[0].Number <= applied.Number {
		if _, err := r.apply(recovered.Tail[0].Data, true); err != nil {
			return err
		}
		recovered.remember(recovered.Tail[0], r.space.Scale().Of(maxRecent), &r.buffers)
		recovered.Tail[0].Data = nil
		recovered.Tail = recovered.Tail[1:]
	}
	recovered.Place = applied
	return nil
}

// advance moves the applied position past the mutations of one step. limit bounds the bytes of
// Recent.
func (p *RecoveredEntries) advance(bodies [][]byte, count uint64, limit int, buffers *entryBuffers) {
	switch applied := &p.Place; {
	case applied.Next > 0:
		e := Entry{Epoch: applied.Next, Number: applied.Number + count, After: applied.Number}
		applied.Epoch = e.Epoch
		applied.Number = e.Number
		size := 0
		for _, body := range bodies {
			size += len(body)
		}
		if size > limit { // it would displace all entries, including itself
			p.Recent = nil
			p.recentBytes = 0
			return
		}
		e.Data = buffers.join(size, bodies...)
		p.remember(e, limit, buffers)
	case applied.Epoch > 0:
		*p = RecoveredEntries{} // these mutations were not replicated, so the position is unknown
	}
}

func (p *RecoveredEntries) remember(e Entry, limit int, buffers *entryBuffers) {
	if last := len(p.Recent) - 1; last >= 0 && p.Recent[last].Number != e.After {
		p.Recent = nil
		p.recentBytes = 0
	}
	p.Recent = append(p.Recent, e)
	p.recentBytes += len(e.Data)
	for p.recentBytes > limit {
		p.recentBytes -= len(p.Recent[0].Data)
		buffers.recycle(p.Recent[0].Data)
		p.Recent[0].Data = nil
		p.Recent = p.Recent[1:]
	}
}
