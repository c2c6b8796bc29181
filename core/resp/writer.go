package resp

import (
	"fmt"
	"strconv"

	"github.com/ember-cluster/ember/core/internal/preempt"
)

// Writer appends replies to Buf in the connection's protocol version. Where RESP2 lacks a type, it
// substitutes the same one as Redis, so commands need not check the version.
//
//	             RESP3          RESP2
//	Null         _              $-1
//	NullArray    _              *-1
//	Map(n)       %n             *2n
//	Set(n)       ~n             *n
//	Push(n)      >n             *n
//	Double       ,1.5           $3 1.5
//	Bool         #t             :1
//	Verbatim     =8 txt:text    $4 text
//	BigNumber    (123           $3 123
type Writer struct {
	Buf      []byte
	Protocol int // 3, or anything else for RESP2
	// PieceSize, unless 0, is the size beyond which the output continues in a new Buf. Buf is then
	// only its end, so the caller must use Len and From.
	PieceSize int
	// Limit, unless 0, is the size beyond which Buf does not grow for a string. The writer omits
	// that string and sets Overflowed, so the caller must discard the output.
	Limit      int
	Overflowed bool

	// pieces are the output that precedes Buf, and before is their size.
	pieces [][]byte
	before int
	// inserting is set while Insert writes a header, whose elements need no more room.
	inserting bool
}

// Simple appends a status, as in "+OK". It is one line: a CR or LF in it becomes a space.
func (w *Writer) Simple(status string) {
	w.Buf = append(w.Buf, '+')
	w.Buf = appendOneLine(w.Buf, status)
	w.endLine()
}

// OK appends the status "+OK".
func (w *Writer) OK() { w.Buf = append(w.Buf, "+OK\r\n"...) }

// Error appends an error. text starts with a code such as "ERR" and has no leading '-'. As in
// Redis, leading and trailing line breaks are trimmed, and any other CR or LF becomes a space.
func (w *Writer) Error(text string) {
	w.Buf = append(w.Buf, '-')
	w.Buf = appendOneLine(w.Buf, trimLineEnds(text))
	w.endLine()
}

// Err appends err like Error. It uses err's AppendText method, if any, to avoid an allocation.
func (w *Writer) Err(err error) {
	appender, ok := err.(interface{ AppendText(dst []byte) []byte })
	if !ok {
		w.Error(err.Error())
		return
	}
	w.Buf = append(w.Buf, '-')
	start := len(w.Buf)
	w.Buf = appender.AppendText(w.Buf)
	replaceLineBreaks(w.Buf[start:])
	w.endLine()
}

// Int appends an integer.
func (w *Writer) Int(value int64) { w.number(':', value) }

// Bulk appends a bulk string.
func (w *Writer) Bulk(value []byte) {
	start, length := len(w.Buf), uint(len(value))
	if length >= 100 || w.lacks(len(value)) {
		w.anyBulk(value)
		return
	}
	// A short string needs only the one check for room above.
	room, at := (*[margin]byte)(w.Buf[start:start+margin]), uint(4)
	if length < 10 {
		*(*[4]byte)(room[:]) = [4]byte{'$', byte('0' + length), '\r', '\n'}
	} else {
		*(*[5]byte)(room[:]) = [5]byte{'$', byte('0' + length/10), byte('0' + length%10), '\r', '\n'}
		at = 5
	}
	end := at + length
	room[end], room[end+1] = '\r', '\n'
	w.Buf = w.Buf[:start+int(end)+lineEnd]
	copy(room[at:], value)
}

func (w *Writer) anyBulk(value []byte) {
	if w.lacks(len(value)) && !w.grow(len(value)) {
		w.Overflowed = true
		return
	}
	buf := appendLongNumber(w.Buf, '$', int64(len(value)))
	if len(value) > preempt.Piece {
		buf = preempt.Append(buf, value)
	} else {
		buf = append(buf, value...)
	}
	w.Buf = append(buf, '\r', '\n')
}

// BulkString is like Bulk, for a string.
func (w *Writer) BulkString(value string) {
	if w.lacks(len(value)) && !w.grow(len(value)) {
		w.Overflowed = true
		return
	}
	buf := appendNumber(w.Buf, '$', int64(len(value)))
	buf = append(buf, value...)
	w.Buf = append(buf, '\r', '\n')
}

// Null appends a null.
func (w *Writer) Null() {
	if w.resp3() {
		w.Buf = append(w.Buf, "_\r\n"...)
		return
	}
	w.Buf = append(w.Buf, "$-1\r\n"...)
}

// NullArray appends a null array.
func (w *Writer) NullArray() {
	if w.resp3() {
		w.Buf = append(w.Buf, "_\r\n"...)
		return
	}
	w.Buf = append(w.Buf, "*-1\r\n"...)
}

// Array starts an array of the next n replies. Like the other aggregate methods, it panics if n is
// negative.
func (w *Writer) Array(n int) { w.aggregate('*', n, 1) }

// Map starts a map. The next 2n replies are its alternating keys and values.
func (w *Writer) Map(n int) {
	if w.resp3() {
		w.aggregate('%', n, 1)
		return
	}
	w.aggregate('*', n, 2)
}

// Set starts a set: the next n replies are its members.
func (w *Writer) Set(n int) {
	if w.resp3() {
		w.aggregate('~', n, 1)
		return
	}
	w.aggregate('*', n, 1)
}

// Push starts an out-of-band message of the next n replies.
func (w *Writer) Push(n int) {
	if w.resp3() {
		w.aggregate('>', n, 1)
		return
	}
	w.aggregate('*', n, 1)
}

// Attribute starts n key-value pairs that annotate the following reply. It panics in RESP2, which
// has no attributes.
func (w *Writer) Attribute(n int) {
	if !w.resp3() {
		panic(fmt.Sprintf("resp: attribute in protocol version %d", w.Protocol))
	}
	w.aggregate('|', n, 1)
}

// Double appends a floating-point number, formatted by AppendDouble.
//
// float: formatted for the client only
func (w *Writer) Double(value float64) {
	var scratch [longestDouble]byte
	text := AppendDouble(scratch[:0], value)
	if w.resp3() {
		w.Buf = append(w.Buf, ',')
		w.Buf = append(w.Buf, text...)
		w.endLine()
		return
	}
	w.Bulk(text)
}

// Bool appends a boolean.
func (w *Writer) Bool(value bool) {
	switch {
	case w.resp3() && value:
		w.Buf = append(w.Buf, "#t\r\n"...)
	case w.resp3():
		w.Buf = append(w.Buf, "#f\r\n"...)
	case value:
		w.Int(1)
	default:
		w.Int(0)
	}
}

// Verbatim appends a verbatim string. format is "txt", or "mkd" for Markdown. Verbatim panics
// unless it has three bytes.
func (w *Writer) Verbatim(format, text string) {
	if len(format) != verbatimFormat {
		panic(fmt.Sprintf("resp: verbatim format %q", format))
	}
	if !w.resp3() {
		w.BulkString(text)
		return
	}
	w.number('=', int64(verbatimFormat+1+len(text)))
	w.Buf = append(w.Buf, format...)
	w.Buf = append(w.Buf, ':')
	w.Buf = append(w.Buf, text...)
	w.endLine()
}

// verbatimFormat is the length of a verbatim string's format.
const verbatimFormat = 3

// BigNumber appends a decimal integer of any length.
func (w *Writer) BigNumber(text string) {
	if !w.resp3() {
		w.BulkString(text)
		return
	}
	w.Buf = append(w.Buf, '(')
	w.Buf = appendOneLine(w.Buf, text)
	w.endLine()
}

// Raw appends already encoded replies or elements. PieceSize and Limit treat them as one string.
func (w *Writer) Raw(reply []byte) {
	if w.lacks(len(reply)) && !w.grow(len(reply)) {
		w.Overflowed = true
		return
	}
	w.Buf = append(w.Buf, reply...)
}

func (w *Writer) resp3() bool { return w.Protocol == 3 }

func (w *Writer) endLine() { w.Buf = append(w.Buf, '\r', '\n') }

// number appends a line of a type byte and a number.
func (w *Writer) number(kind byte, value int64) {
	w.Buf = appendNumber(w.Buf, kind, value)
}

// aggregate appends the start of n times width elements.
func (w *Writer) aggregate(kind byte, n, width int) {
	if n < 0 {
		panic(fmt.Sprintf("resp: aggregate %q of %d elements", kind, n))
	}
	elements := int64(n) * int64(width)
	if size := int(min(elements, maxReserved/usualElement)) * usualElement; w.lacks(size) {
		w.grow(size)
	}
	w.number(kind, elements)
}

// AppendCommand appends a request, as clients send it.
func AppendCommand[T []byte | string](dst []byte, args ...T) []byte {
	dst = appendNumber(dst, '*', int64(len(args)))
	for _, arg := range args {
		dst = appendNumber(dst, '$', int64(len(arg)))
		dst = append(dst, arg...)
		dst = append(dst, '\r', '\n')
	}
	return dst
}

// appendNumber appends a line of a type byte and a number.
func appendNumber(dst []byte, kind byte, value int64) []byte {
	switch { // most lengths have one digit or two
	case uint64(value) < 10:
		return append(dst, kind, byte('0'+value), '\r', '\n')
	case uint64(value) < 100:
		return append(dst, kind, byte('0'+value/10), byte('0'+value%10), '\r', '\n')
	}
	return appendLongNumber(dst, kind, value)
}

func appendLongNumber(dst []byte, kind byte, value int64) []byte {
	dst = append(dst, kind)
	dst = strconv.AppendInt(dst, value, 10)
	return append(dst, '\r', '\n')
}

// appendOneLine appends text with every CR and LF made a space.
func appendOneLine(dst []byte, text string) []byte {
	start := len(dst)
	dst = append(dst, text...)
	replaceLineBreaks(dst[start:])
	return dst
}

// replaceLineBreaks makes every CR and LF a space.
func replaceLineBreaks(text []byte) {
	for i, b := range text {
		if b == '\r' || b == '\n' {
			text[i] = ' '
		}
	}
}

// trimLineEnds cuts CR and LF off both ends.
func trimLineEnds(text string) string {
	start, end := 0, len(text)
	for start < end && (text[start] == '\r' || text[start] == '\n') {
		start++
	}
	for start < end && (text[end-1] == '\r' || text[end-1] == '\n') {
		end--
	}
	return text[start:end]
}
