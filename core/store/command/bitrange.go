package command

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// bitUnit documents the choice between counting bytes and counting bits.
var bitUnit = Argument{Name: "unit", Type: OneOf, Since: "7.0.0", Optional: true, Arguments: []Argument{
	token("BYTE", ""), token("BIT", ""),
}}

var bitcountSpec = &Spec{
	Name: "bitcount", Arity: -2, Flags: ReadOnly, Categories: BitmapCategory, Keys: oneKey("RO access"),
	Group: "bitmap", Since: "2.6.0", Summary: "Counts the set bits in a string, or in a range of it.",
	Complexity: "O(N) in the length of the range",
	Arguments: []Argument{
		{Name: "key", Type: KeyArgument},
		{Name: "range", Type: Block, Optional: true, Arguments: []Argument{
			{Name: "start", Type: IntegerArgument}, {Name: "end", Type: IntegerArgument}, bitUnit,
		}},
	},
	Run: bitCount,
}

var bitposSpec = &Spec{
	Name: "bitpos", Arity: -3, Flags: ReadOnly, Categories: BitmapCategory, Keys: oneKey("RO access"),
	Group: "bitmap", Since: "2.8.7", Summary: "Finds the first set or clear bit in a string.",
	Complexity: "O(N) in the length of the range",
	Arguments: []Argument{
		{Name: "key", Type: KeyArgument},
		{Name: "bit", Type: IntegerArgument},
		{Name: "range", Type: Block, Optional: true, Arguments: []Argument{
			{Name: "start", Type: IntegerArgument},
			{Name: "end-unit-block", Type: Block, Optional: true, Arguments: []Argument{
				{Name: "end", Type: IntegerArgument}, bitUnit,
			}},
		}},
	},
	Run: bitPosition,
}

const errBitArgument Error = "ERR The bit argument must be 1 or 0."

// bitRange is an inclusive range of bits.
type bitRange struct{ first, last int64 }

// parseBitUnit reports whether a range counts bits rather than bytes.
func parseBitUnit(word []byte) (isBit, ok bool) {
	isBit = isWord(word, "bit")
	return isBit, isBit || isWord(word, "byte")
}

// bitRangeOf converts bit or byte indexes to a range of bits. It reports false if the range is
// empty.
func bitRangeOf(start, end int64, isBit bool, text []byte) (bitRange, bool) {
	if isBit {
		first, last, ok := clampRange(start, end, int64(len(text))*8)
		return bitRange{first, last}, ok
	}
	first, last, ok := clampRange(start, end, int64(len(text)))
	return bitRange{first * 8, last*8 + 7}, ok
}

// bitIndexes are the optional arguments of BITCOUNT and BITPOS.
type bitIndexes struct {
	start, end int64
	isBit      bool
}

// parseBitIndexes parses a start, an end and a unit, or as many of them as there are, or writes an
// error reply.
func (c *Context) parseBitIndexes(args [][]byte) (x bitIndexes, ok bool) {
	x.end, ok = -1, true
	if len(args) > 3 {
		c.fail(errSyntax)
		return x, false
	}
	if len(args) > 0 {
		x.start, ok = c.integer(args[0])
	}
	if ok && len(args) > 1 {
		x.end, ok = c.integer(args[1])
	}
	if ok && len(args) > 2 {
		if x.isBit, ok = parseBitUnit(args[2]); !ok {
			c.fail(errSyntax)
		}
	}
	return x, ok
}

func bitCount(c *Context) {
	if len(c.Args) == 3 { // a start needs an end
		c.fail(errSyntax)
		return
	}
	x, ok := c.parseBitIndexes(c.Args[2:])
	if !ok {
		return
	}
	value, found, ok := c.readString(c.Args[1])
	switch {
	case !ok:
		return
	case !found, x.start < 0 && x.end < 0 && x.start > x.end:
		c.Reply.Int(0)
		return
	}
	text := value.Bytes(&c.scratch)
	part, ok := bitRangeOf(x.start, x.end, x.isBit, text)
	if !ok {
		c.Reply.Int(0)
		return
	}
	c.chargeBytes(int((part.last - part.first) / 8))
	c.Reply.Int(part.count(text))
}

// count returns how many bits of the range are set.
func (r bitRange) count(text []byte) int64 {
	part := text[r.first>>3 : r.last>>3+1]
	count, rest := countBlocks(part)
	for ; len(rest) >= 32; rest = rest[32:] {
		count += bits.OnesCount64(binary.LittleEndian.Uint64(rest)) + bits.OnesCount64(binary.LittleEndian.Uint64(rest[8:])) +
			bits.OnesCount64(binary.LittleEndian.Uint64(rest[16:])) + bits.OnesCount64(binary.LittleEndian.Uint64(rest[24:]))
	}
	for ; len(rest) >= 8; rest = rest[8:] {
		count += bits.OnesCount64(binary.BigEndian.Uint64(rest))
	}
	for _, b := range rest {
		count += bits.OnesCount8(b)
	}
	before, after := r.outside()
	count -= bits.OnesCount8(part[0]&before) + bits.OnesCount8(part[len(part)-1]&after)
	return int64(count)
}

// outside returns the masks of the bits before the range in its first byte, and after it in its
// last byte.
func (r bitRange) outside() (before, after byte) {
	return ^byte(0xff >> (r.first & 7)), byte(0x7f) >> (r.last & 7)
}

func bitPosition(c *Context) {
	bit, ok := c.integer(c.Args[2])
	switch {
	case !ok:
		return
	case bit != 0 && bit != 1:
		c.fail(errBitArgument)
		return
	}
	if len(c.Args) == 6 { // Redis checks the unit before the end
		_, hasStart := keyspace.ParseInteger(c.Args[3])
		if _, hasUnit := parseBitUnit(c.Args[5]); hasStart && !hasUnit {
			c.fail(errSyntax)
			return
		}
	}
	x, ok := c.parseBitIndexes(c.Args[3:])
	if !ok {
		return
	}
	value, found, ok := c.readString(c.Args[1])
	switch {
	case !ok:
		return
	case !found: // an absent key is an endless run of zeros
		c.Reply.Int(-bit)
		return
	}
	text := value.Bytes(&c.scratch)
	part, ok := bitRangeOf(x.start, x.end, x.isBit, text)
	if !ok {
		c.Reply.Int(-1)
		return
	}
	position, found := part.find(text, bit == 1)
	if found {
		part.last = position
	}
	c.chargeBytes(int((part.last - part.first) / 8))
	switch {
	case found:
		c.Reply.Int(position)
	case bit == 0 && len(c.Args) < 5: // without an explicit end, zeros follow the string
		c.Reply.Int(part.last + 1)
	default:
		c.Reply.Int(-1)
	}
}

// sameBytes is the length of the runs of equal bytes that find skips at once. It compares a run
// with itself one byte later, because bytes.Equal uses vector instructions.
const sameBytes = 256

// find returns the position of the first bit in the range that is set, or clear.
func (r bitRange) find(text []byte, set bool) (position int64, found bool) {
	var flip byte      // turns the wanted bits into ones
	var nothing uint64 // eight bytes without a wanted bit
	if !set {
		flip, nothing = 0xff, math.MaxUint64
	}
	before, after := r.outside()
	firstByte, lastByte := r.first>>3, r.last>>3
	for i := firstByte; i <= lastByte; i++ {
		for i+sameBytes < lastByte && text[i] == flip && bytes.Equal(text[i:i+sameBytes], text[i+1:i+1+sameBytes]) {
			i += sameBytes
		}
		for i+8 <= lastByte && binary.BigEndian.Uint64(text[i:]) == nothing {
			i += 8
		}
		b := text[i] ^ flip
		if i == firstByte {
			b &^= before
		}
		if i == lastByte {
			b &^= after
		}
		if b != 0 {
			return i*8 + int64(bits.LeadingZeros8(b)), true
		}
	}
	return 0, false
}
