package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// The messages between the members of a shard. Any of them may be lost, duplicated or reordered.
//
//	beacon   1, epoch, stamp, committed
//	entries  2, epoch, stamp, committed, syncID, pages, after,
//	            then for each entry: epoch, number of mutations, data
//	page     3, epoch, stamp, committed, syncID, pages, after, last (1), data
//	yield    4, epoch, stamp, since
//	state    5, epoch, stamp, since, moves, matched (1), syncID, pages, match, durable,
//	            applied, end
//	sync     6, epoch, stamp, syncID, synced, and a 1 if it is urgent
//	synced   7, epoch, stamp, syncID, synced
//	standing 8, epoch, stamp, fitness (1), rank (1)
//	offer    9, epoch, stamp, revision, boot, after
//
// Numbers are uvarints unless a width is given. A position is an epoch and a number. An entry's
// data have a length prefix, and a page's data fill the rest of the message. The primary sends the
// first four kinds, and a replica answers with its state. For sync and synced, see acks.go, for
// standing, standing.go, and for offer, offer.go. A stamp is the send time on the primary's clock,
// which the answer echoes.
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
	messageStanding
	messageOffer
)

// noAnswer is the stamp of a beacon that needs no answer.
const noAnswer time.Duration = 0

type message struct {
	kind  byte
	epoch uint64
	stamp time.Duration
	// committed is the primary's commit point.
	committed uint64
	// syncID identifies a full sync, or is 0. pages counts its pages that precede this message.
	syncID, pages uint64
	// after is the position that the replica's log must contain, like raft's prevLogIndex and term.
	after Position
	// urgent asks for an fsync at once.
	urgent bool
	// last marks the final page.
	last bool
	// since is the sender's Start.Since.
	since uint64
	// moves counts the replica's changes of shard and requests for a full sync in this boot.
	moves uint64
	// matched is set if the replica's log matches the primary's.
	matched bool
	// match is the last matching entry, and durable the last one stored as the replica's
	// appendfsync policy requires.
	match, durable uint64
	// synced is the last entry that the replica is asked to sync, or has synced.
	synced uint64
	// applied is the position of the replica's data, and end the end of its log.
	applied, end Position
	standing     standing
	// revision is the shard's revision, and boot the replica's boot, for which an offer is valid.
	revision, boot uint64
	// data holds encoded entries or a page.
	data []byte
}

// maxHeader is the maximum size of a message without its data.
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
		dst = wire.AppendUvarint(wire.AppendUvarint(dst, m.syncID), m.synced)
		if m.urgent {
			dst = append(dst, 1)
		}
		return dst
	case messageStanding:
		return append(dst, byte(m.standing.fitness), m.standing.rank)
	case messageOffer:
		return appendPosition(wire.AppendUvarint(wire.AppendUvarint(dst, m.revision), m.boot), m.after)
	case messageState:
		dst = wire.AppendBool(wire.AppendUvarint(wire.AppendUvarint(dst, m.since), m.moves), m.matched)
		dst = wire.AppendUvarint(wire.AppendUvarint(dst, m.syncID), m.pages)
		dst = wire.AppendUvarint(wire.AppendUvarint(dst, m.match), m.durable)
		return appendPosition(appendPosition(dst, m.applied), m.end)
	}
	dst = wire.AppendUvarint(wire.AppendUvarint(wire.AppendUvarint(dst, m.committed), m.syncID), m.pages)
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

// decodeMessage decodes a message and validates the framing of its entries. The data alias the
// payload. The error is a *wire.Error.
func decodeMessage(payload []byte) (message, error) {
	r := wire.NewReader(payload)
	m := message{kind: r.Uint8(), epoch: r.Uvarint(), stamp: time.Duration(r.Uvarint())}
	switch m.kind {
	case messageBeacon:
		m.committed = r.Uvarint()
	case messageYield:
		m.since = r.Uvarint()
	case messageSync, messageSynced:
		m.syncID = r.Uvarint()
		m.synced = r.Uvarint()
		m.urgent = m.kind == messageSync && r.Len() > 0
		if m.urgent && r.Uint8() != 1 {
			r.Fail(wire.Malformed)
		}
	case messageStanding:
		m.standing = standing{Fitness(r.Uint8()), r.Uint8()}
		if m.standing.fitness > Stalled {
			r.Fail(wire.Malformed)
		}
	case messageOffer:
		m.revision = r.Uvarint()
		m.boot = r.Uvarint()
		m.after = readPosition(&r)
	case messageState:
		m.since = r.Uvarint()
		m.moves = r.Uvarint()
		m.matched = r.Bool()
		m.syncID = r.Uvarint()
		m.pages = r.Uvarint()
		m.match = r.Uvarint()
		m.durable = r.Uvarint()
		m.applied = readPosition(&r)
		m.end = readPosition(&r)
	case messageEntries, messagePage:
		m.committed = r.Uvarint()
		m.syncID = r.Uvarint()
		m.pages = r.Uvarint()
		m.after = readPosition(&r)
		if m.kind == messagePage {
			m.last = r.Bool()
			if m.syncID == 0 { // stands for no full sync, so it would match a replica that is in sync
				r.Fail(wire.Malformed)
			}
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

// appendEntry encodes an entry that follows the position after.
func appendEntry(dst []byte, after Position, e *Entry) []byte {
	return append(appendEntryHeader(dst, after, e.Position, uint64(len(e.Data))), e.Data...)
}

// appendEntryHeader appends what precedes the data of an entry.
func appendEntryHeader(dst []byte, after, entry Position, size uint64) []byte {
	dst = wire.AppendUvarint(wire.AppendUvarint(dst, entry.Epoch), entry.Number-after.Number)
	return wire.AppendUvarint(dst, size)
}

// eachEntry calls do with each encoded entry. The first follows the position after. The error is a
// *wire.Error.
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
