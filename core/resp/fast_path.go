package resp

import "slices"

// Almost all requests are small, ordinary and complete at the first call of Next. The fast path
// parses those in one loop, in about half the time of the general path. It leaves anything unusual
// to the general path, which then starts from the beginning of the request. It accepts nothing that
// the general path would reject.

// maxFastArguments limits the work that is repeated when a request turns out to be incomplete.
const maxFastArguments = 64

// parseFast parses the request at the start of buf and appends its arguments to args. It returns
// the request's size, or 0 if the general path is needed.
func (p *Parser) parseFast(args [][]byte, buf []byte) (extended [][]byte, size int) {
	count, at := shortNumber('*', buf, 0)
	if count == 0 || count > maxFastArguments || !p.canUseFastPath(count) {
		return nil, 0
	}
	extended = slices.Grow(args, count)[:len(args)+count]
	dst := extended[len(args):]
	if size = p.parseArgumentsFast(dst, buf, at); size == 0 {
		clear(dst)
		return nil, 0
	}
	return extended, size
}

// parseArgumentsFast fills dst with the arguments that start at offset at. It returns the offset
// after the last one, or 0 if the general path is needed.
func (p *Parser) parseArgumentsFast(dst [][]byte, buf []byte, at int) (end int) {
	for i := range dst {
		length, start := shortNumber('$', buf, at)
		end := start + length
		if start == 0 || end > len(buf)-lineEnd || p.Limits.MaxBulk != 0 && length > p.Limits.MaxBulk {
			return 0
		}
		dst[i] = buf[start:end:end]
		at = end + lineEnd
	}
	return at
}

// canUseFastPath reports whether the parser is between requests and its limits allow count
// arguments.
func (p *Parser) canUseFastPath(count int) bool {
	return p.missing == 0 && p.at == 0 && !p.unauthenticated && p.failed == nil && p.Limits.allowShort(count)
}

// allowShort reports whether the limits allow the given number of arguments and every line that
// shortNumber accepts.
func (l *Limits) allowShort(arguments int) bool {
	return (l.MaxInline == 0 || l.MaxInline >= longestShort) && (l.MaxArguments == 0 || arguments <= l.MaxArguments)
}

// longestShort is the longest line that shortNumber reads: a type byte, six digits and the line's
// end.
const longestShort = 1 + 6 + lineEnd

// shortNumber parses the line at offset at: a type byte and a short number without sign or leading
// zero. It returns the offset after the line, or 0 if the line is incomplete or has another form.
func shortNumber(kind byte, buf []byte, at int) (n, end int) {
	const least = 3 + lineEnd // even a request's last length line is followed by at least a CRLF
	if at > len(buf)-least {
		return 0, 0
	}
	// Most numbers have one digit or two, and are read without a loop.
	line := (*[least]byte)(buf[at : at+least : at+least])
	first, second := line[1]-'0', line[2]-'0'
	switch {
	case line[0] != kind || first > 9:
		return 0, 0
	case line[2] == '\r':
		return int(first), at + 2 + lineEnd
	case first == 0 || second > 9:
		return 0, 0
	case line[3] == '\r':
		return int(first)*10 + int(second), at + 3 + lineEnd
	}
	return longerNumber(int(first)*10+int(second), buf, at)
}

// longerNumber continues shortNumber after the first two digits, whose value is n.
func longerNumber(n int, buf []byte, at int) (_, end int) {
	for i := at + 3; i < min(len(buf), at+longestShort)-1; i++ {
		digit := buf[i] - '0'
		if digit > 9 {
			if buf[i] == '\r' {
				return n, i + lineEnd
			}
			return 0, 0
		}
		n = n*10 + int(digit)
	}
	return 0, 0
}
