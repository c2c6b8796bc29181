package rdb

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/ember-cluster/ember/core/store/internal/listpack"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Redis keeps a small collection in a single buffer, which it writes to payloads unchanged:
//
//	listpack  bytes 4 B │ count 2 B │ entry │ … │ 255
//	          entry: encoding, data, backlen (the size of both)
//	ziplist   bytes 4 B │ last 4 B │ count 2 B │ entry │ … │ 255
//	          entry: size of the previous entry, encoding, data
//	intset    width 4 B │ count 4 B │ integer │ …     sorted
//	zipmap    count │ field │ value │ … │ 255         each length-prefixed
//
// Sources: listpack.c, ziplist.c, intset.c and zipmap.c of Redis 7.

// endOfPack terminates all of these formats except intsets.
const endOfPack = 0xff

// smallIntegers holds the integers of 7 bits as strings.
var smallIntegers = func() (texts [0x80][]byte) {
	var s slab
	for number := range texts {
		texts[number] = s.decimal(int64(number))
	}
	return texts
}()

// listpack appends the elements of a listpack.
func (r *reader) listpack(elements [][]byte) [][]byte {
	var p listpackCursor
	p.slow.slab = r.slab
	if len(r.data) > 6 { // make room for the header's count, as far as the bytes can have that many
		elements = slices.Grow(elements, min(int(binary.LittleEndian.Uint16(r.data[4:])), len(r.data)/2))
	}
	for p.open(r.data); p.left() > 0; {
		elements = append(elements, p.text())
	}
	if r.slab = p.slow.slab; p.slow.failed {
		r.fail()
	}
	return elements
}

// listpackCursor reads the entries of a listpack. After a failure it is at the end.
type listpackCursor struct {
	entries []byte
	at      int
	// slow decodes the uncommon encodings. It records any failure, and formats integers.
	slow reader
}

// open starts at the first entry of a listpack.
func (p *listpackCursor) open(pack []byte) {
	const header = 6
	p.entries, p.at = nil, 0
	if len(pack) <= header || int(binary.LittleEndian.Uint32(pack)) != len(pack) || pack[len(pack)-1] != endOfPack {
		p.fail()
		return
	}
	p.entries = pack[header : len(pack)-1]
}

func (p *listpackCursor) fail() { p.at, p.slow.failed = len(p.entries), true }

// left returns the number of bytes of the remaining entries.
func (p *listpackCursor) left() int { return len(p.entries) - p.at }

// text reads an entry as a string.
func (p *listpackCursor) text() []byte {
	if rest := p.entries[p.at:]; len(rest) >= 2 {
		if length := int(rest[0] ^ 0x80); length < 0x40 && length+2 <= len(rest) { // a short string
			p.at += length + 2
			return rest[1 : 1+length : 1+length]
		}
		if rest[0] < 0x80 { // a small integer
			p.at += 2
			return smallIntegers[rest[0]]
		}
	}
	if number, ok := p.shortInteger(); ok {
		return p.slow.slab.decimal(number)
	}
	r, before := &p.slow, p.left()
	r.data = p.entries[p.at:]
	text := r.listpackEntry()
	r.take(listpack.BacklenSize(before - len(r.data)))
	p.at = len(p.entries) - len(r.data)
	return text
}

// shortInteger is a fast path that reads an entry if it is an integer of up to 24 bits.
func (p *listpackCursor) shortInteger() (int64, bool) {
	number, size := leadingPackedInteger(p.entries[p.at:])
	p.at += size
	return number, size > 0
}

// leadingPackedInteger decodes an entry that is an integer of up to 24 bits. The size is 0 for any
// other, and at the end of a listpack.
func leadingPackedInteger(entries []byte) (number int64, size int) {
	if len(entries) < 5 {
		return 0, 0
	}
	return packedInteger(binary.LittleEndian.Uint32(entries))
}

// packedInteger is leadingPackedInteger for the first four bytes of an entry, little-endian.
func packedInteger(word uint32) (number int64, size int) {
	switch {
	case word&0x80 == 0:
		return int64(byte(word)), 2
	case word&0xe0 == 0xc0:
		return int64(int32(bits.ReverseBytes32(word)<<3) >> 19), 3
	case byte(word) == 0xf1:
		return int64(int16(word >> 8)), 4
	case byte(word) == 0xf2:
		return int64(int32(word) >> 8), 5
	}
	return 0, 0
}

// integer reads an entry that must be an integer.
func (p *listpackCursor) integer() int64 {
	if at := p.at; at+1 < len(p.entries) && p.entries[at] < 0x80 { // the common case
		p.at += 2
		return int64(p.entries[at])
	}
	return p.otherInteger()
}

// score reads an entry that must be a score.
func (p *listpackCursor) score() keyspace.Score {
	if number, ok := p.shortInteger(); ok { // the common case
		return keyspace.IntegerScore(int32(number))
	}
	score, ok := parseScore(p.text())
	if !ok {
		p.fail()
	}
	return score
}

func (p *listpackCursor) otherInteger() int64 {
	if number, ok := p.shortInteger(); ok {
		return number
	}
	number, ok := keyspace.ParseInteger(p.text())
	if !ok {
		p.fail()
	}
	return number
}

func (r *reader) listpackEntry() []byte {
	first := r.byte()
	switch {
	case first < 0x80: // 7 bits
		return smallIntegers[first]
	case first < 0xc0: // a string with a 6-bit length
		return r.take(int(first & 0x3f))
	case first < 0xe0: // 13 bits, signed
		return r.slab.decimal(int64(int16(uint16(first)<<11|uint16(r.byte())<<3) >> 3))
	case first < 0xf0: // a string with a 12-bit length
		return r.take(int(first&0x0f)<<8 | int(r.byte()))
	case first == 0xf0: // a string with a 32-bit length
		return r.longText(binary.LittleEndian)
	case first <= 0xf4:
		return r.packedInteger([...]int{2, 3, 4, 8}[first-0xf1])
	}
	r.fail()
	return nil
}

func (r *reader) longText(order binary.ByteOrder) []byte {
	length := r.take(4)
	if r.failed || uint64(order.Uint32(length)) > uint64(len(r.data)) {
		r.fail()
		return nil
	}
	return r.take(int(order.Uint32(length)))
}

// ziplist appends the elements of a ziplist.
func (r *reader) ziplist(elements [][]byte) [][]byte {
	size := len(r.data)
	if header := r.take(10); r.failed || int(binary.LittleEndian.Uint32(header)) != size {
		r.fail()
		return nil
	}
	for !r.failed && len(r.data) > 0 && r.data[0] != endOfPack {
		if r.byte() == 0xfe { // a long previous-entry size follows
			r.take(4)
		}
		elements = append(elements, r.ziplistEntry())
	}
	if len(r.data) != 1 {
		r.fail()
	}
	return elements
}

func (r *reader) ziplistEntry() []byte {
	first := r.byte()
	switch {
	case first < 0x40: // a string with a 6-bit length
		return r.take(int(first))
	case first < 0x80: // a string with a 14-bit length
		return r.take(int(first&0x3f)<<8 | int(r.byte()))
	case first == 0x80: // a string with a 32-bit length
		return r.longText(binary.BigEndian)
	case first == 0xc0:
		return r.packedInteger(2)
	case first == 0xd0:
		return r.packedInteger(4)
	case first == 0xe0:
		return r.packedInteger(8)
	case first == 0xf0:
		return r.packedInteger(3)
	case first == 0xfe:
		return r.packedInteger(1)
	case first > 0xf0 && first < 0xfe: // 0 to 12
		return r.slab.decimal(int64(first - 0xf1))
	}
	r.fail()
	return nil
}

// intset appends the elements of an intset.
func (r *reader) intset(elements [][]byte) [][]byte {
	width := r.intsetHeader()
	for len(r.data) > 0 {
		elements = append(elements, r.packedInteger(width))
	}
	return elements
}

// intsetHeader reads the header of an intset, and returns the width of the integers that remain.
func (r *reader) intsetHeader() int {
	header := r.uint64()
	width, count := header&math.MaxUint32, header>>32
	if width != 2 && width != 4 && width != 8 || width*count != uint64(len(r.data)) {
		r.fail()
		return 0
	}
	return int(width)
}

// zipmap appends the fields and values of a zipmap.
func (r *reader) zipmap(elements [][]byte) [][]byte {
	r.byte() // the count, which is unreliable if large
	for !r.failed && len(r.data) > 0 && r.data[0] != endOfPack {
		elements = append(elements, r.take(r.zipmapLength()))
		length := r.zipmapLength()
		free := int(r.byte())
		elements = append(elements, r.take(length))
		r.take(free)
	}
	if len(r.data) != 1 {
		r.fail()
	}
	return elements
}

func (r *reader) zipmapLength() int {
	length := int(r.byte())
	if length < 254 {
		return length
	}
	long := r.take(4)
	if r.failed || length == endOfPack || uint64(binary.LittleEndian.Uint32(long)) > uint64(len(r.data)) {
		r.fail()
		return 0
	}
	return int(binary.LittleEndian.Uint32(long))
}
