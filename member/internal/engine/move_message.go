package engine

import (
	"bytes"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// The messages of a move travel on the members' streams, as wire.KindMigration. Each begins with
// one of these bytes and the migration's name. A member ignores a type that it does not know.
const (
	deliveryType = 1
	reportType   = 2
	detailType   = 3
)

const (
	// chunkSize is the most bytes of state in a chunk.
	chunkSize = 64 << 10
	// window is the most chunks that the source has sent and Import has not begun to read. They fit
	// into transport.MinSendQueue.
	window = 16
	// maxCause is the size limit of the error text in a report.
	maxCause = 1 << 10
)

// A piece is the next bytes of a slot's state. It is not empty.
type piece struct {
	slot slots.Slot
	data []byte
}

// A chunk is a part of a move's state, in the order of the slots.
type chunk struct {
	pieces []piece
	last   bool
}

func (c *chunk) size() (size uint64) {
	for _, p := range c.pieces {
		size += uint64(len(p.data))
	}
	return size
}

// A delivery is a message from the source. The target answers each with a report.
type delivery struct {
	name topology.MigrationName
	// round counts how often the source has gone back to an earlier chunk, from 1.
	round uint64
	// number is the number of chunks that the source has sent before this message.
	number uint64
	// chunk is nil in a probe. The first probe offers the move, and later ones reveal lost chunks.
	chunk *chunk
}

// An importPhase is how far the target has come. It never decreases.
type importPhase uint8

const (
	offered   importPhase = iota // it waits for the configuration, or for the slots to be idle
	preparing                    // Drop is running
	ready                        // it accepts chunks
	imported
	refused
)

// A report is the target's state. The source keeps the highest value of each field, so reports may
// be lost, repeated and reordered.
type report struct {
	name  topology.MigrationName
	phase importPhase
	// received and consumed count the chunks that have arrived in order, and those that no longer
	// take room in the window.
	received, consumed uint64
	// progress rises while the service works.
	progress uint64
	// gapRound is the last round in which a chunk was missing, or 0.
	gapRound uint64
	// cause is set in the phase refused.
	cause string
}

// A detail precedes a report. It only helps the source to choose its next moves, so it may be lost.
type detail struct {
	name topology.MigrationName
	// slot is the slot that the target works on, waits for, or has failed at. It may be noSlot.
	slot slots.Slot
	// syncTime is how long Sync has taken.
	syncTime time.Duration
}

func (d *detail) append(dst []byte) []byte {
	dst = append(append(dst, detailType), d.name[:]...)
	return wire.AppendUvarint(wire.AppendUint16(dst, uint16(d.slot)), uint64(d.syncTime))
}

// readDetail decodes a detail after its type.
func readDetail(r *wire.Reader) (d detail, err error) {
	copy(d.name[:], r.Bytes(len(d.name)))
	d.slot, d.syncTime = slots.Slot(r.Uint16()), time.Duration(r.Uvarint())
	if r.Err() == nil && (d.slot > noSlot || d.syncTime < 0) {
		r.Fail(wire.Malformed)
	}
	return d, r.Finish()
}

func (d *delivery) append(dst []byte) []byte {
	dst = append(append(dst, deliveryType), d.name[:]...)
	dst = wire.AppendUvarint(wire.AppendUvarint(dst, d.round), d.number)
	dst = wire.AppendBool(dst, d.chunk != nil)
	if d.chunk == nil {
		return dst
	}
	dst = wire.AppendUvarint(wire.AppendBool(dst, d.chunk.last), uint64(len(d.chunk.pieces)))
	for _, p := range d.chunk.pieces {
		dst = wire.AppendPrefixed(wire.AppendUint16(dst, uint16(p.slot)), p.data)
	}
	return dst
}

// readDelivery decodes a delivery after its type. The result does not refer to the reader's bytes.
func readDelivery(r *wire.Reader) (d delivery, err error) {
	copy(d.name[:], r.Bytes(len(d.name)))
	d.round, d.number = r.Uvarint(), r.Uvarint()
	if !r.Bool() {
		return d, r.Finish()
	}
	d.chunk = &chunk{last: r.Bool()}
	for range r.Count(Slots, 4) {
		p := piece{slot: slots.Slot(r.Uint16()), data: bytes.Clone(r.Prefixed(chunkSize))}
		if r.Err() == nil && (!p.slot.Valid() || len(p.data) == 0) {
			r.Fail(wire.Malformed)
		}
		d.chunk.pieces = append(d.chunk.pieces, p)
	}
	return d, r.Finish()
}

func (r *report) append(dst []byte) []byte {
	dst = append(append(append(dst, reportType), r.name[:]...), byte(r.phase))
	for _, count := range []uint64{r.received, r.consumed, r.progress, r.gapRound} {
		dst = wire.AppendUvarint(dst, count)
	}
	return wire.AppendPrefixed(dst, []byte(r.cause[:min(len(r.cause), maxCause)]))
}

// readReport decodes a report after its type.
func readReport(r *wire.Reader) (news report, err error) {
	copy(news.name[:], r.Bytes(len(news.name)))
	news.phase = importPhase(r.Uint8())
	news.received, news.consumed, news.progress, news.gapRound = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()
	news.cause = string(r.Prefixed(maxCause))
	if r.Err() == nil && (news.phase > refused || news.consumed > news.received) {
		r.Fail(wire.Malformed)
	}
	return news, r.Finish()
}

// receiveMove handles a message of a move or a backup. The error is a *wire.Error.
func (p *Process) receiveMove(envelope *wire.Envelope) error {
	r := wire.NewReader(envelope.Payload)
	switch r.Uint8() {
	case deliveryType:
		d, err := readDelivery(&r)
		switch {
		case err != nil:
			return err
		case p.mover == nil:
			p.refuseMove(envelope.Sender, d.name, "it has no Options.State")
		case !p.mover.isActive():
			p.refuseMove(envelope.Sender, d.name, errNotServing.Error())
		case p.view != nil:
			p.mover.onDelivery(envelope, &d)
		}
	case reportType:
		news, err := readReport(&r)
		if err != nil {
			return err
		}
		if p.mover != nil {
			p.mover.onReport(envelope, &news)
		}
	case detailType:
		d, err := readDetail(&r)
		if err != nil {
			return err
		}
		if p.mover != nil {
			p.mover.onDetail(envelope, d)
		}
	case fetchType:
		request, err := readFetchRequest(&r)
		if err != nil {
			return err
		}
		p.onFetchRequest(envelope.Sender, &request)
	case batchPartType:
		part, err := readBatchPart(&r)
		if err != nil {
			return err
		}
		p.onBatchPart(&part)
	}
	return r.Err()
}

func (l *local) refuseMove(source wire.NodeID, name topology.MigrationName, cause string) {
	refusal := report{name: name, phase: refused, cause: cause}
	l.node.SendBack(source, wire.KindMigration, refusal.append(nil))
}
