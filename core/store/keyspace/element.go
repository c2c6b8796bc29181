package keyspace

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"

	"github.com/ember-cluster/ember/core/internal/decimal"
)

// An element of a collection is stored as a one-byte code and its data:
//
//	0–191     a string of that length
//	192–239   the integers 0–47; no data
//	240–245   an integer of 1, 2, 3, 4, 6 or 8 B
//	248       a score that is not an integer, 8 B
//	253       a string of up to 1 KiB, preceded by its length (2 B)
//	254       the index (4 B) of a longer, external string
//	255       the value of a hash field with its expiry time; see field_time.go
//
// The encoding is canonical: a string that is the decimal form of an int64 is stored as that
// integer. Two elements that are not external are therefore equal if and only if their codes and
// data are. Numbers are little-endian.
const (
	maxShortText     = 191
	codeSmallInteger = 192
	smallIntegers    = 48
	codeInteger      = codeSmallInteger + smallIntegers
	codeScore        = 248
	codeLongText     = 253
	codeExternal     = 254
	codeTimed        = 255
	// maxElementText is the longest string stored inside a run.
	maxElementText = 1 << 10
)

// integerSizes holds the data sizes of the codes from codeInteger on.
var integerSizes = [...]uint8{1, 2, 3, 4, 6, 8}

// dataSizes maps a code to the size of its data. For codeLongText and codeTimed the size is in the
// data instead.
var dataSizes = func() (sizes [256]uint8) {
	for length := range maxShortText + 1 {
		sizes[length] = uint8(length)
	}
	for i, size := range integerSizes {
		sizes[codeInteger+i] = size
	}
	sizes[codeScore] = 8
	sizes[codeExternal] = 4
	return sizes
}()

// dataSize returns the size of the element data at offset at.
func dataSize(code uint8, data []byte, at int) int {
	if code|(codeLongText^codeTimed) == codeTimed { // the two codes differ in one bit
		return 2 + int(binary.LittleEndian.Uint16(data[at:]))
	}
	return int(dataSizes[code])
}

// cell is a decoded element: one that was read, is being searched for, or is about to be written.
type cell struct {
	code uint8
	// number is an integer's value, a score's bits, or a stored external string's index.
	number uint64
	text   []byte
}

// cellOf returns the cell for a string. The cell aliases text.
func cellOf(text []byte) (c cell) {
	c.set(text)
	return c
}

// set is cellOf for hot loops. It is faster because copying a cell whose fields were just written
// stalls the CPU.
func (c *cell) set(text []byte) {
	if len(text) > 0 && text[0] <= '9' { // a digit or a minus sign, among others
		if n, ok := ParseInteger(text); ok {
			c.code, c.number, c.text = integerCode(n), uint64(n), nil
			return
		}
	}
	c.code, c.number, c.text = textCode(len(text)), 0, text
}

// textCode returns the code of a string that is not encoded as an integer.
func textCode(length int) uint8 {
	switch {
	case length <= maxShortText:
		return uint8(length)
	case length <= maxElementText:
		return codeLongText
	}
	return codeExternal
}

// integerCodes maps the bytes that an integer needs to its code, relative to codeInteger.
var integerCodes = [...]uint8{0, 0, 1, 2, 3, 4, 4, 5, 5}

func integerCode(n int64) uint8 {
	if n >= 0 && n < smallIntegers {
		return codeSmallInteger + uint8(n)
	}
	return codeInteger + integerCodes[bits.Len64(uint64(n^n>>63))/8+1] // including a sign bit
}

func integerCell(n int64) cell { return cell{code: integerCode(n), number: uint64(n)} }

// size returns the size of the cell's code and data.
func (c *cell) size() int {
	if c.code == codeLongText {
		return 3 + len(c.text)
	}
	return 1 + int(dataSizes[c.code])
}

// appendData appends the data of the cell to dst.
func (c *cell) appendData(dst []byte) []byte {
	switch {
	case c.code <= maxShortText:
		return append(dst, c.text...)
	case c.code == codeLongText:
		return append(binary.LittleEndian.AppendUint16(dst, uint16(len(c.text))), c.text...)
	}
	number := c.number
	for range dataSizes[c.code] {
		dst = append(dst, byte(number))
		number >>= 8
	}
	return dst
}

// readNumber decodes an element's data into the form of cell.number.
func readNumber(code uint8, data []byte, at int) uint64 {
	if code < codeInteger {
		return uint64(code - codeSmallInteger)
	}
	data = data[at:]
	switch code {
	case codeInteger:
		return uint64(int8(data[0]))
	case codeInteger + 1:
		return uint64(int16(binary.LittleEndian.Uint16(data)))
	case codeInteger + 2:
		return uint64(binary.LittleEndian.Uint16(data)) | uint64(int8(data[2]))<<16
	case codeInteger + 3:
		return uint64(int32(binary.LittleEndian.Uint32(data)))
	case codeInteger + 4:
		return uint64(binary.LittleEndian.Uint32(data)) | uint64(int16(binary.LittleEndian.Uint16(data[4:])))<<32
	case codeExternal:
		return uint64(binary.LittleEndian.Uint32(data))
	}
	return binary.LittleEndian.Uint64(data)
}

// shortInteger decodes an integer of up to 32 bits, given its code and the word at its data. It
// also returns the size of the data. It branches, because the CPU predicts a branch but must wait
// for a load from dataSizes.
func shortInteger(code uint8, word uint64) (number int32, size uint8) {
	switch {
	case code == codeInteger+1:
		return int32(int16(word)), 2
	case code == codeInteger+2:
		return int32(word) << 8 >> 8, 3
	case code < codeInteger:
		return int32(code - codeSmallInteger), 0
	case code == codeInteger:
		return int32(int8(word)), 1
	}
	return int32(word), 4
}

// isShortInteger reports whether shortInteger decodes the elements with a code.
func isShortInteger(code uint8) bool { return code-codeSmallInteger <= smallIntegers+3 }

// storedInteger returns the code and the data of a number below 2³¹, in a little-endian word, and
// their size. It branches for the same reason as shortInteger.
func storedInteger(number uint32) (word uint64, size uint8) {
	switch word = uint64(number) << 8; {
	case number >= 1<<23:
		return word | (codeInteger + 3), 5
	case number >= 1<<15:
		return word | (codeInteger + 2), 4
	case number >= 1<<7:
		return word | (codeInteger + 1), 3
	case number >= smallIntegers:
		return word | codeInteger, 2
	}
	return codeSmallInteger + uint64(number), 1
}

// is reports whether the element at offset at, which has the same code as c, equals c.
func (s *store) is(c *cell, data []byte, at int) bool {
	switch {
	case c.code <= maxShortText:
		return string(data[at:at+int(c.code)]) == string(c.text)
	case c.code == codeLongText:
		size := int(binary.LittleEndian.Uint16(data[at:]))
		return string(data[at+2:at+2+size]) == string(c.text)
	case c.code == codeExternal:
		return bytes.Equal(s.outside.at(uint32(readNumber(codeExternal, data, at))).value, c.text)
	}
	return readNumber(c.code, data, at) == c.number
}

// hashCell returns the keyed hash of an element. An integer is hashed in binary, which avoids
// formatting it.
func (s *store) hashCell(c *cell) uint64 {
	if c.code <= maxShortText || c.code >= codeLongText {
		return s.secret.sum(c.text)
	}
	var number [8]byte
	binary.LittleEndian.PutUint64(number[:], c.number)
	return s.secret.sum(number[:])
}

// hashElement is hashCell for the element at offset at.
func (s *store) hashElement(code uint8, data []byte, at int) uint64 {
	if code <= maxShortText { // the common case
		return s.secret.sum(within(data, at, int(code)))
	}
	if code < codeLongText {
		return s.hashCell(&cell{code: code, number: readNumber(code, data, at)})
	}
	return s.secret.sum(s.longTextOf(code, data[at:], nil))
}

// cellAt decodes the element at offset at. The cell's text is borrowed.
func (s *store) cellAt(code uint8, data []byte, at int) (c cell) {
	switch c.code = code; {
	case code <= maxShortText:
		c.text = within(data, at, int(code))
	case code == codeLongText:
		c.text = within(data, at+2, int(binary.LittleEndian.Uint16(data[at:])))
	case code == codeExternal:
		c.number = readNumber(code, data, at)
		c.text = s.outside.at(uint32(c.number)).value
	default:
		c.number = readNumber(code, data, at)
	}
	return c
}

// read sets the cell to the first element of a row. Like set, it avoids copying a cell.
func (c *cell) read(row Row) {
	code, data := row.first()
	if code <= maxShortText {
		c.code, c.number, c.text = code, 0, data[:code]
		return
	}
	if code < codeScore {
		c.code, c.number, c.text = code, readNumber(code, data, 0), nil
		return
	}
	*c = row.store.cellAt(code, data, 0)
}

// textOf returns the element whose data begin at data[0]. An integer is formatted into scratch.
func (s *store) textOf(code uint8, data []byte, scratch *[MaxIntegerLength]byte) []byte {
	if code <= maxShortText {
		return data[:code:code]
	}
	return s.longTextOf(code, data, scratch)
}

// longTextOf is textOf for an element that is not a short string. It builds no cell for an integer,
// because copying one would cost more than the formatting.
func (s *store) longTextOf(code uint8, data []byte, scratch *[MaxIntegerLength]byte) []byte {
	if code < codeScore {
		return decimal.Format(int64(readNumber(code, data, 0)), scratch)
	}
	return s.cellAt(code, data, 0).text
}

// Element is a borrowed element of a collection. It is valid until the next Apply.
type Element struct{ cell cell }

// Integer returns the element as an integer, if it is one according to ParseInteger.
func (e Element) Integer() (int64, bool) {
	return int64(e.cell.number), e.cell.code >= codeSmallInteger && e.cell.code < codeScore
}

// Bytes returns the element as a string. An integer is formatted into scratch; any other result is
// borrowed.
func (e Element) Bytes(scratch *[MaxIntegerLength]byte) []byte { return e.cell.bytes(scratch) }

func (c *cell) bytes(scratch *[MaxIntegerLength]byte) []byte {
	if c.code >= codeSmallInteger && c.code < codeScore {
		return decimal.Format(int64(c.number), scratch)
	}
	return c.text
}

// Append appends the element, as a string, to dst.
func (e Element) Append(dst []byte) []byte {
	if n, ok := e.Integer(); ok {
		return strconv.AppendInt(dst, n, 10)
	}
	return append(dst, e.cell.text...)
}

// Len returns the length of the element as a string.
func (e Element) Len() int {
	if n, ok := e.Integer(); ok {
		return decimal.Length(n)
	}
	return len(e.cell.text)
}

// Score is the score of a sorted set's member: the bits of a float64, transformed so that integer
// order matches numeric order. NaN has no Score, and both zeros have the same one.
type Score uint64

const scoreSign Score = 1 << 63

// valid reports whether ScoreOf can return s.
func (s Score) valid() bool {
	const infinity = 0x7ff << 52
	return s >= ^(scoreSign|infinity) && s <= scoreSign|infinity && s != ^scoreSign
}

// ScoreOf returns the score for a number, which must not be NaN.
//
// float: no arithmetic, only the bits of a number that a client has sent
func ScoreOf(number float64) Score {
	if number == 0 {
		return scoreSign
	}
	bits := Score(math.Float64bits(number))
	if bits&scoreSign != 0 {
		return ^bits
	}
	return bits | scoreSign
}

// IntegerScore returns the score for a small integer.
//
// float: integers of this size convert exactly
func IntegerScore(n int32) Score { return ScoreOf(float64(n)) }

// Float returns the score as a number.
//
// float: no arithmetic, only the bits of a number that a client has sent
func (s Score) Float() float64 {
	if s&scoreSign != 0 {
		return math.Float64frombits(uint64(s &^ scoreSign))
	}
	return math.Float64frombits(uint64(^s))
}

// bits returns the IEEE 754 bits of the score.
//
// float: no arithmetic, only the bits of a number that a client has sent
func (s Score) bits() uint64 { return math.Float64bits(s.Float()) }

// exactIntegers is the bound below which a float64 represents every integer exactly.
const exactIntegers = 1 << 53

// floor returns the score rounded down, and clamped to the integers that scoreCell encodes as such.
//
// float: rounding down is exact, and so is the conversion
func (s Score) floor() int64 {
	return int64(math.Floor(min(max(s, leastExact), greatestExact).Float()))
}

// leastExact and greatestExact enclose the integers that a float64 represents exactly.
//
// float: constants that convert exactly
var leastExact, greatestExact = ScoreOf(-exactIntegers), ScoreOf(exactIntegers)

// scoreCell encodes a score, using the shorter integer encoding if possible.
func scoreCell(s Score) (c cell) {
	c.code, c.number = encodeScore(s)
	return c
}

// encodeScore returns the code and the number of scoreCell.
//
// float: the conversion is exact, or its result is not used
func encodeScore(s Score) (code uint8, number uint64) {
	if float := s.Float(); float > -exactIntegers && float < exactIntegers && float == math.Trunc(float) {
		return integerCode(int64(float)), uint64(int64(float))
	}
	return codeScore, uint64(s)
}

// score decodes a cell made by scoreCell.
func (c *cell) score() Score { return scoreFrom(c.code, c.number) }

// scoreFrom is the inverse of encodeScore.
//
// float: integers of this size convert exactly
func scoreFrom(code uint8, number uint64) Score {
	if code == codeScore {
		return Score(number)
	}
	return ScoreOf(float64(int64(number)))
}
