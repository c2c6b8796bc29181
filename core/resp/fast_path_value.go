package resp

// Most replies, and most elements of aggregates, are short and ordinary. The fast path parses those
// in one step and leaves anything unusual to the general path. It accepts nothing that the general
// path would reject.

// parseValueFast parses the value at the start of buf into v. It returns the value's size, or 0 if
// the general path is needed.
func parseValueFast(buf []byte, v *Value) (size int) {
	if len(buf) < 1+lineEnd {
		return 0
	}
	switch buf[0] {
	case '$':
		return parseBulkFast(buf, v)
	case '+', ':':
		end := shortLine(buf)
		if end == 0 {
			return 0
		}
		text := buf[1:end:end]
		if buf[0] == '+' {
			*v = Value{Kind: KindSimple, Str: text}
			return end + lineEnd
		}
		number, ok := ParseInteger(text)
		if !ok {
			return 0
		}
		*v = Value{Kind: KindInteger, Int: number}
		return end + lineEnd
	case '_':
		if buf[1] == '\r' && buf[2] == '\n' {
			*v = Value{Kind: KindNull}
			return 1 + lineEnd
		}
	}
	return 0
}

// parseBulkFast reads a bulk string, or RESP2's null.
func parseBulkFast(buf []byte, v *Value) (size int) {
	length, line := shortNumber('$', buf, 0)
	if line == 0 {
		const null = "$-1\r\n"
		if len(buf) < len(null) || string(buf[:len(null)]) != null {
			return 0
		}
		*v = Value{Kind: KindNull}
		return len(null)
	}
	end := line + length
	if buf[line-1] != '\n' || len(buf)-end < lineEnd || buf[end] != '\r' || buf[end+1] != '\n' {
		return 0
	}
	*v = Value{Kind: KindBulk, Str: buf[line:end:end]}
	return end + lineEnd
}

// shortLine returns the offset of the CRLF that ends a short line without other control characters,
// or 0.
func shortLine(buf []byte) (end int) {
	const longest = 24
	for i := 1; i < min(len(buf)-1, longest); i++ {
		if buf[i] >= ' ' {
			continue
		}
		if buf[i] == '\r' && buf[i+1] == '\n' {
			return i
		}
		return 0
	}
	return 0
}

// allowShort reports whether the limits are the defaults, which no value on the fast path exceeds.
func (l *ReplyLimits) allowShort() bool { return l.MaxLine == 0 && l.MaxBulk == 0 }
