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
	var buf []byte
	if length := uint(len(value)); length-10 < 90 { // as appendNumber, without the call
		buf = append(w.Buf, '$', byte('0'+length/10), byte('0'+length%10), '\r', '\n')
	} else if length < 10 {
		buf = append(w.Buf, '$', byte('0'+length), '\r', '\n')
	} else {
		buf = appendLongNumber(w.Buf, '$', int64(length))
		if length > preempt.Piece {
			buf, value = preempt.Append(buf, value), nil
		}
	}
	buf = append(buf, value...)
	w.Buf = append(buf, '\r', '\n')
}

// BulkString is like Bulk, for a string.
func (w *Writer) BulkString(value string) {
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

// Raw appends already encoded replies or elements.
func (w *Writer) Raw(reply []byte) { w.Buf = append(w.Buf, reply...) }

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
	if elements >= manyElements || len(w.Buf) >= preempt.Piece {
		w.reserve(elements)
	}
	w.number(kind, elements)
}

const (
	// usualElement is a guess at the size of an element, and manyElements of them fill a piece.
	usualElement = 16
	manyElements = preempt.Piece / usualElement
	// maxReserved limits the bytes that reserve adds beyond what append would.
	maxReserved = 64 << 20
)

// reserve makes room for the elements of a large reply. append grows a large buffer by only a
// quarter, so it would copy the reply about five times.
func (w *Writer) reserve(elements int64) {
	const margin = 4 << 10
	wanted := int(min(elements, maxReserved/usualElement))*usualElement + margin
	if cap(w.Buf)-len(w.Buf) >= wanted {
		return
	}
	added := max(wanted, min(len(w.Buf), maxReserved), len(w.Buf)/4)
	w.Buf = preempt.Append(make([]byte, 0, len(w.Buf)+added), w.Buf)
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
