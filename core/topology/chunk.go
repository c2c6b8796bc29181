package topology

import (
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// An update can exceed the message size limit, so it is sent in chunks. Each carries the stamp of
// the resulting configuration:
//
//	generation, version, hash (8 each), total, offset (uvarints), bytes (the rest)
//
// The receiver requests each chunk by offset. A different node may serve each request, because
// equal stamps and bases give equal updates.

// MaxChunkOverhead is the maximum size of a chunk's header.
const MaxChunkOverhead = 3*8 + 5 + 5

// Chunk is a part of an update.
type Chunk struct {
	Stamp         Stamp
	Total, Offset int
	Data          []byte
}

// CutChunk returns the chunk of up to size bytes at an offset of an update.
func CutChunk(stamp Stamp, update []byte, offset, size int) Chunk {
	return Chunk{Stamp: stamp, Total: len(update), Offset: offset, Data: update[offset:min(len(update), offset+size)]}
}

// Append appends the chunk's encoding.
func (c Chunk) Append(dst []byte) []byte {
	dst = c.Stamp.Append(dst)
	dst = wire.AppendUvarint(dst, uint64(c.Total))
	dst = wire.AppendUvarint(dst, uint64(c.Offset))
	return append(dst, c.Data...)
}

// DecodeChunk decodes what Append wrote. The chunk's Data aliases data. Errors are of type
// *wire.Error.
func DecodeChunk(data []byte) (Chunk, error) {
	r := wire.NewReader(data)
	c := Chunk{Stamp: r.Stamp()}
	total, offset := r.Uvarint(), r.Uvarint()
	size := uint64(r.Len())
	inRange := total <= uint64(MaxUpdateBytes) && offset < total && size <= total-offset
	if r.Err() == nil && (!inRange || size == 0) {
		r.Fail(wire.Malformed)
	}
	c.Data = r.Bytes(r.Len())
	if err := r.Finish(); err != nil {
		return Chunk{}, err
	}
	c.Total = int(total)
	c.Offset = int(offset)
	return c, nil
}

// Assembly reassembles an update from its chunks. The zero value is empty.
type Assembly struct {
	stamp Stamp
	total int
	data  []byte
}

// Add adds a chunk. The first chunk of a different update restarts the assembly; any other chunk
// that is not the next one (see Want) is ignored. When the update is complete, Add returns it and
// resets the assembly.
func (a *Assembly) Add(c Chunk) (update []byte, whole bool) {
	if c.Offset == 0 && (c.Stamp != a.stamp || c.Total != a.total) {
		*a = Assembly{stamp: c.Stamp, total: c.Total}
	}
	if c.Stamp != a.stamp || c.Total != a.total || c.Offset != len(a.data) || len(c.Data) > a.total-len(a.data) {
		return nil, false
	}
	a.data = append(a.data, c.Data...)
	if len(a.data) < a.total {
		return nil, false
	}
	update = slices.Clip(a.data)
	*a = Assembly{}
	return update, true
}

// Want returns the stamp of the incomplete update and the next offset to request, or false if there
// is none.
func (a *Assembly) Want() (Stamp, int, bool) { return a.stamp, len(a.data), a.total > 0 }
