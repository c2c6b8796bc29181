package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// What the members of a shard say to each other. Any message may be lost, come twice or be overtaken.
//
//	beacon   1, epoch, stamp, committed
//	entries  2, epoch, stamp, committed, copy, pages, after, then entries: epoch, numbers (how many effects), data
//	page     3, epoch, stamp, committed, copy, pages, after, last (1), data
//	yield    4, epoch, stamp, since
//	state    5, epoch, stamp, since, moves, aligned (1), copy, pages, agreed, kept, applied, last
//	sync     6, epoch, stamp, copy, synced
//	synced   7, epoch, stamp, copy, synced
//
// Numbers are uvarints unless a width is given, a position is its epoch and its number, data are their length and bytes. The primary sends the first four, and
// a replica answers with its state; receipts.go has the last two. A stamp is the time by the primary's clock at which it sent something; the answer gives it back.
//
// A beacon with stamp 0 only announces the commit point and needs no answer. A sync that names a
// full sync says that the primary has the data which that full sync erases (see discard.go). Both
// reuse existing kinds, because a node closes the stream on a message that it cannot decode.
const (
	messageBeacon byte = iota + 1
	messageEntries
	messagePage
	messageYield
	messageState
	messageSync
	messageSynced
)

// noAnswer is the stamp of a beacon that needs no answer.
const noAnswer time.Duration = 0

type message struct {
	kind  byte
	epoch uint64
	stamp time.Duration
	// committed is the number up to which the primary knows effects to be committed.
	committed uint64
	// copy names a copy of all data, 0 for none, and pages how many of its pages come before what the message has.
	copy, pages uint64
	// after is the position that the replica must have reached.
	after Position
	// last says that no pages follow.
	last bool
	// since is the sender's earliest start from which on its log has lost nothing.
	since uint64
	// moves counts the shards that the replica has been in since its start.
	moves uint64
	// aligned says that the replica's log has been found to agree with the primary's, up to the number agreed. Up to kept it will survive a crash, as far as
	// the replica's policy says.
	aligned      bool
	agreed, kept uint64
	// synced is the number up to which the replica's disk is to have the log, or has it.
	synced uint64
	// applied and end are where the replica's data and its log are.
	applied, end Position
	// data are entries in their binary form, or a page.
	data []byte
}

// maxHeader is the most that a message takes beside its data.
const maxHeader = 2 + 10*10

func (m *message) append(dst []byte) []byte {
	dst = wire.AppendUvarint(append(dst, m.kind), m.epoch)
	dst = wire.AppendUvarint(dst, uint64(m.stamp))
	switch m.kind {
	case messageBeacon:
		return wire.AppendUvarint(dst, m.committed)
	case messageYield:
		return wire.AppendUvarint(dst, m.since)
	case messageSync, messageSynced:
		return wire.AppendUvarint(wire.AppendUvarint(dst, m.copy), m.synced)
	case messageState:
		dst = wire.AppendBool(wire.AppendUvarint(wire.AppendUvarint(dst, m.since), m.moves), m.aligned)
		dst = wire.AppendUvarint(wire.AppendUvarint(dst, m.copy), m.pages)
		dst = wire.AppendUvarint(wire.AppendUvarint(dst, m.agreed), m.kept)
		return appendPosition(appendPosition(dst, m.applied), m.end)
	}
	dst = wire.AppendUvarint(wire.AppendUvarint(wire.AppendUvarint(dst, m.committed), m.copy), m.pages)
	dst = appendPosition(dst, m.after)
	if m.kind == messagePage {
		dst = wire.AppendBool(dst, m.last)
	}
	return append(dst, m.data...)
}

func appendPosition(dst []byte, p Position) []byte {
	return wire.AppendUvarint(wire.AppendUvarint(dst, p.Epoch), p.Number)
}

func readPosition(r *wire.Reader) Position { return Position{Epoch: r.Uvarint(), Number: r.Uvarint()} }

// decodeMessage reads a message. Its data alias the payload, and those of entries are well-formed. The error is a *wire.Error.
func decodeMessage(payload []byte) (message, error) {
	r := wire.NewReader(payload)
	m := message{kind: r.Uint8(), epoch: r.Uvarint(), stamp: time.Duration(r.Uvarint())}
	switch m.kind {
	case messageBeacon:
		m.committed = r.Uvarint()
	case messageYield:
		m.since = r.Uvarint()
	case messageSync, messageSynced:
		m.copy, m.synced = r.Uvarint(), r.Uvarint()
	case messageState:
		m.since, m.moves, m.aligned = r.Uvarint(), r.Uvarint(), r.Bool()
		m.copy, m.pages = r.Uvarint(), r.Uvarint()
		m.agreed, m.kept = r.Uvarint(), r.Uvarint()
		m.applied, m.end = readPosition(&r), readPosition(&r)
	case messageEntries, messagePage:
		m.committed, m.copy, m.pages = r.Uvarint(), r.Uvarint(), r.Uvarint()
		m.after = readPosition(&r)
		if m.kind == messagePage {
			m.last = r.Bool()
		}
		m.data = r.Bytes(r.Len())
		if m.kind == messageEntries && r.Err() == nil {
			if err := eachEntry(m.after, m.data, func(Entry) {}); err != nil {
				return message{}, err
			}
		}
	default:
		r.Fail(wire.Malformed)
	}
	if err := r.Finish(); err != nil {
		return message{}, err
	}
	return m, nil
}

// appendEntry appends an entry that comes behind a position.
func appendEntry(dst []byte, after Position, e *Entry) []byte {
	return append(appendEntryHeader(dst, after, e.Position, uint64(len(e.Data))), e.Data...)
}

// appendEntryHeader appends what precedes the data of an entry.
func appendEntryHeader(dst []byte, after, entry Position, size uint64) []byte {
	dst = wire.AppendUvarint(wire.AppendUvarint(dst, entry.Epoch), entry.Number-after.Number)
	return wire.AppendUvarint(dst, size)
}

// eachEntry calls do with the entries that come behind a position. The error is a *wire.Error.
func eachEntry(after Position, data []byte, do func(Entry)) error {
	r := wire.NewReader(data)
	for r.Len() > 0 {
		e := Entry{Position: Position{Epoch: r.Uvarint(), Number: after.Number + r.Uvarint()}}
		e.Data = r.Prefixed(r.Len())
		if e.Number <= after.Number {
			r.Fail(wire.Malformed)
		}
		if r.Err() != nil {
			return r.Err()
		}
		do(e)
		after = e.Position
	}
	return r.Finish()
}
