package engine

import (
	"errors"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// A backup's messages travel like those of a move. The fetching member asks for one part of a batch at a time,
// and repeats its request until it gets that.
const (
	fetchType     = 4
	batchPartType = 5
)

// partChunks is the most chunks' worth of a batch in one message.
const partChunks = 2

// A fetchRequest asks a primary for a batch with some of the wanted slots.
type fetchRequest struct {
	// id is new for each fetch, so the primary makes the batch after the fetch has begun.
	id uint64
	// offset is how many bytes the sender has of the batch with that tag.
	tag, offset uint64
	wanted      slots.Set
}

func (r *fetchRequest) append(dst []byte) []byte {
	dst = wire.AppendUvarint(append(dst, fetchType), r.id)
	return appendSet(wire.AppendUvarint(wire.AppendUvarint(dst, r.tag), r.offset), r.wanted)
}

func readFetchRequest(in *wire.Reader) (fetchRequest, error) {
	r := fetchRequest{id: in.Uvarint(), tag: in.Uvarint(), offset: in.Uvarint(), wanted: readSet(in)}
	return r, in.Finish()
}

// A batchPart answers a fetchRequest.
type batchPart struct {
	// tag tells apart the batches of one fetch, which has several after a failover or a lost message.
	id, tag, offset uint64
	isLast          bool
	data            []byte
}

func (p *batchPart) append(dst []byte) []byte {
	dst = wire.AppendUvarint(append(dst, batchPartType), p.id)
	dst = wire.AppendUvarint(wire.AppendUvarint(dst, p.tag), p.offset)
	return wire.AppendPrefixed(wire.AppendBool(dst, p.isLast), p.data)
}

// readBatchPart returns a part whose data are borrowed.
func readBatchPart(in *wire.Reader) (batchPart, error) {
	p := batchPart{id: in.Uvarint(), tag: in.Uvarint(), offset: in.Uvarint(), isLast: in.Bool(), data: in.Prefixed(partChunks * chunkSize)}
	return p, in.Finish()
}

// A batch is the committed state of some slots at one position in their shard's history.
type batch struct {
	header     logHeader
	at         replication.Position
	provenance provenance
	slots      slots.Set
	// records are the encoded labels and exports of the slots.
	records []byte
}

// An encoded batch begins with the text of the primary's error, after which nothing follows unless it is empty.
func appendBatchError(dst []byte, err error) []byte {
	text := err.Error()
	return wire.AppendPrefixed(dst, []byte(text[:min(len(text), maxCause)]))
}

func (b *batch) append(dst []byte) []byte {
	dst = wire.AppendPrefixed(dst, nil)
	dst = append(append(dst, b.header.cluster[:]...), b.header.shard[:]...)
	dst = appendSet(appendPosition(dst, b.at), b.slots)
	origin := b.provenance.record()
	return append(origin.append(dst), b.records...)
}

// decodeBatch returns a batch whose records are borrowed.
func decodeBatch(encoded []byte) (*batch, error) {
	in := wire.NewReader(encoded)
	if cause := in.Prefixed(maxCause); len(cause) > 0 {
		return nil, errors.New(string(cause))
	}
	b := &batch{header: logHeader{cluster: in.ClusterID()}}
	copy(b.header.shard[:], in.Bytes(len(b.header.shard)))
	b.at = readPosition(&in)
	b.slots = readSet(&in)
	origin, err := readRecord(&in)
	if err != nil {
		return nil, err
	}
	b.records = in.Bytes(in.Len())
	return b, b.provenance.take(origin)
}
