package storage

import (
	"encoding/binary"
	"hash/crc32"
	"math"
)

// MaxRecord is the maximum size of a record in bytes, unless LogOptions.MaxRecord raises it.
const MaxRecord = 1 << 30

// largestRecord is the largest value of LogOptions.MaxRecord. Every log is read up to this size.
const largestRecord = 2<<30 - 1<<20

// frameSize is the size of a frame without its record.
const frameSize = 32

// A frameKind is the type of a frame. Zero is invalid, so that zeroed bytes are never a frame.
type frameKind uint8

const (
	frameStart  frameKind = 1 // the first frame of a segment
	frameRecord frameKind = 2
	frameMark   frameKind = 3 // only records the durable position
)

// A frame is a decoded frame header.
type frame struct {
	kind   frameKind
	length uint32
	// position is the record's position or, in a start or a mark, that of the preceding record.
	position uint64
	// durable is the log's durable position when the frame was written. Invariant: durable <
	// position in a record, and durable <= position in a start or a mark.
	durable uint64
	// content is the checksum of all records of the log up to and including this frame's.
	content uint32
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// frameSeed returns the per-segment seed of the frame checksums.
func frameSeed(number, salt uint64) uint32 {
	var identity [16]byte
	binary.LittleEndian.PutUint64(identity[0:], number)
	binary.LittleEndian.PutUint64(identity[8:], salt)
	return crc32.Checksum(identity[:], castagnoli)
}

// frameCheck returns the checksum of the frame header at an offset. Different initial values give
// different CRCs, so the same bytes have a different checksum at every other offset below 4 GiB.
func frameCheck(first []byte, seed uint32, offset int64) uint32 {
	mixed := uint32(offset) ^ uint32(offset>>32)
	return crc32.Update(seed^mixed, castagnoli, first[:frameSize-4])
}

// append appends the frame header, encoded for the given segment seed and offset.
func (f frame) append(dst []byte, seed uint32, offset int64) []byte {
	at := len(dst)
	dst = append(dst, byte(f.kind), 0, 0, 0)
	dst = binary.LittleEndian.AppendUint32(dst, f.length)
	dst = binary.LittleEndian.AppendUint64(dst, f.position)
	dst = binary.LittleEndian.AppendUint64(dst, f.durable)
	dst = binary.LittleEndian.AppendUint32(dst, f.content)
	return binary.LittleEndian.AppendUint32(dst, frameCheck(dst[at:], seed, offset))
}

// decodeFrame decodes the first frameSize bytes of data, read at the given offset of a segment with
// the given seed. It returns false if no frame was written there.
func decodeFrame(data []byte, seed uint32, offset int64) (frame, bool) {
	// Do the cheap test first, because findDurableProof calls this for every byte.
	if data[1]|data[2]|data[3] != 0 || data[0] < byte(frameStart) || data[0] > byte(frameMark) {
		return frame{}, false
	}
	if binary.LittleEndian.Uint32(data[frameSize-4:]) != frameCheck(data, seed, offset) {
		return frame{}, false
	}
	f := frame{
		kind:     frameKind(data[0]),
		length:   binary.LittleEndian.Uint32(data[4:]),
		position: binary.LittleEndian.Uint64(data[8:]),
		durable:  binary.LittleEndian.Uint64(data[16:]),
		content:  binary.LittleEndian.Uint32(data[24:]),
	}
	return f, f.plausible()
}

// plausible reports whether this package could have written the frame. It limits what a forged
// frame can make recovery do.
func (f frame) plausible() bool {
	if f.kind == frameRecord {
		return f.length <= largestRecord && f.position < math.MaxUint64 && f.durable < f.position
	}
	return f.length == 0 && f.position < math.MaxUint64 && f.durable <= f.position
}
