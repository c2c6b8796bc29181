package resp

import (
	"fmt"
	"math"
)

// Limits bounds a request. A zero field selects Redis's default.
type Limits struct {
	MaxBulk int // bytes of one argument; default 512 MiB (proto-max-bulk-len)
	// bytes of an inline request, or of the line that holds a count or a length; default 64 KiB
	MaxInline    int
	MaxArguments int // arguments of one request; default 2^31-1, as in Redis since 7.0
}

const (
	defaultMaxBulk      = 512 << 20
	defaultMaxInline    = 64 << 10
	defaultMaxArguments = math.MaxInt32

	// These tighter limits apply before a client has authenticated.
	unauthenticatedMaxArguments = 10
	unauthenticatedMaxBulk      = 16384

	// keptArguments limits the capacity that a parser keeps between requests, so that a connection
	// does not hold on to the memory of its largest request.
	keptArguments = 1024

	lineEnd = 2 // CRLF, or any two bytes in its place
)

// withDefaults returns the limits with the defaults filled in.
func (l Limits) withDefaults() Limits {
	if l.MaxBulk == 0 {
		l.MaxBulk = defaultMaxBulk
	}
	if l.MaxInline == 0 {
		l.MaxInline = defaultMaxInline
	}
	if l.MaxArguments == 0 {
		l.MaxArguments = defaultMaxArguments
	}
	// so that no sum overflows where int has 32 bits
	l.MaxBulk = min(l.MaxBulk, math.MaxInt-lineEnd)
	return l
}

// Parser parses the requests of one connection. The zero value is ready to use, with Redis's
// default limits.
//
// Parser does not limit a request's total size. The caller that buffers an incomplete request must
// do that (client-query-buffer-limit), because only it knows how much memory is available.
type Parser struct {
	// Limits may be changed between calls. A change does not affect what was already accepted.
	Limits Limits

	unauthenticated bool
	failed          *ProtocolError // sticky: nothing is parsed after an error

	// The remaining fields describe the request in progress. They hold offsets into Next's buffer
	// rather than slices, because the buffer may move between calls.
	at      int    // everything before it is parsed
	scanned int    // Invariant: at <= scanned; buf[at:scanned] holds no end of line.
	missing int    // arguments still to come; 0 until the count has been read
	inBulk  bool   // the next argument's length is known; implies missing > 0
	bulk    int    // that length
	wanted  int    // bytes that the argument lacked at the last call
	spans   []span // the arguments parsed so far

	args [][]byte // Next's result, kept for reuse
}

// span is the position of an argument in the buffer.
type span struct{ start, end int }

// SetAuthenticated(false) enables Redis's tighter limits for unauthenticated connections, and
// SetAuthenticated(true) restores the default. It takes effect at the next count or length, so the
// caller must not parse past an AUTH that it has not executed.
func (p *Parser) SetAuthenticated(authenticated bool) { p.unauthenticated = !authenticated }

// Needs returns how many bytes the current argument, including its CRLF, still lacked at the last
// call of Next, or 0 if its length was unknown. The caller may use it to size its buffer, but must
// not trust it, because the client chose it.
func (p *Parser) Needs() int { return p.wanted }

// Next parses the request at the start of buf. There are three outcomes:
//
//   - n > 0: the request is buf[:n]. The args slice is valid until the next call. The arguments
//     alias buf, except for quoted inline words, and are valid as long as its bytes are. A request
//     may have no arguments (a blank line, or a count of 0), and then gets no reply.
//   - n == 0 and no error: the request is incomplete. Call again with the same bytes followed by
//     more. They may have moved to another array.
//   - a *ProtocolError: reply with its text and close the connection. All further calls return the
//     same error.
//
// Next allocates only if the request has quotes, or more arguments than earlier ones. Calling it
// with an empty buf between requests drops its references to the previous buffer.
func (p *Parser) Next(buf []byte) (args [][]byte, n int, err error) {
	p.release()
	args, n, err = p.AppendNext(p.args, buf)
	if n > 0 {
		p.args = args
	}
	return args, n, err
}

// AppendNext is like Next, but appends the arguments to args, so that the caller can collect those
// of many requests.
func (p *Parser) AppendNext(args [][]byte, buf []byte) (extended [][]byte, n int, err error) {
	p.wanted = 0
	if extended, n = p.parseFast(args, buf); n > 0 {
		p.scanned = 0 // an earlier call may have scanned a part of this request
		return extended, n, nil
	}
	if len(buf) < p.scanned {
		panic(fmt.Sprintf("resp: %d bytes, but an earlier call had already scanned %d", len(buf), p.scanned))
	}
	extended, complete, size, failure := p.advance(args, buf)
	switch {
	case failure != nil:
		p.failed = failure
		return nil, 0, failure
	case !complete:
		return nil, 0, nil
	}
	p.at, p.scanned, p.spans = 0, 0, p.spans[:0]
	if cap(p.spans) > keptArguments {
		p.spans = nil
	}
	return extended, size, nil
}

// release drops the previous call's arguments and any oversized memory.
func (p *Parser) release() {
	clear(p.args)
	p.args = p.args[:0]
	if cap(p.args) > keptArguments && p.missing == 0 {
		p.args = nil
	}
}

// advance parses as much as buf allows. If the request is complete, it appends the arguments to
// args and returns the request's size.
func (p *Parser) advance(args [][]byte, buf []byte) (extended [][]byte, complete bool, size int, failure *ProtocolError) {
	if p.failed != nil {
		return nil, false, 0, p.failed
	}
	limits := p.Limits.withDefaults()
	if p.missing == 0 {
		if len(buf) == 0 {
			return nil, false, 0, nil
		}
		if buf[0] != '*' {
			return p.inline(args, buf, limits)
		}
		if ok, failure := p.count(buf, limits); !ok {
			return nil, false, 0, failure
		}
	}
	for p.missing > 0 {
		if ok, failure := p.argument(buf, limits); !ok {
			return nil, false, 0, failure
		}
	}
	// Slice the arguments only now, because earlier calls may have had a different array.
	for _, s := range p.spans {
		args = append(args, buf[s.start:s.end:s.end])
	}
	return args, true, p.at, nil
}

// count reads the line "*n".
func (p *Parser) count(buf []byte, limits Limits) (ok bool, failure *ProtocolError) {
	n, ok, failure := p.number('*', buf, limits, TooBigMultibulkCount, InvalidMultibulkLength)
	switch {
	case !ok:
		return false, failure
	case n > int64(limits.MaxArguments):
		return false, &ProtocolError{Kind: InvalidMultibulkLength}
	case p.unauthenticated && n > unauthenticatedMaxArguments:
		return false, &ProtocolError{Kind: UnauthenticatedMultibulkLength}
	}
	p.missing = int(max(n, 0)) // a count of 0 or less is a complete, empty request
	return true, nil
}

// argument parses an argument's "$n" line, unless it already has, and the bytes after it.
func (p *Parser) argument(buf []byte, limits Limits) (ok bool, failure *ProtocolError) {
	if !p.inBulk {
		if ok, failure := p.length(buf, limits); !ok {
			return false, failure
		}
	}
	// The argument's bytes are not scanned, so waiting for a long one costs one comparison per
	// call.
	if left := len(buf) - p.at; left < p.bulk+lineEnd {
		p.wanted = p.bulk + lineEnd - left
		return false, nil
	}
	p.spans = append(p.spans, span{start: p.at, end: p.at + p.bulk})
	p.at += p.bulk + lineEnd
	p.scanned = p.at
	p.inBulk = false
	p.missing--
	return true, nil
}

// length reads the line "$n".
func (p *Parser) length(buf []byte, limits Limits) (ok bool, failure *ProtocolError) {
	n, ok, failure := p.number('$', buf, limits, TooBigBulkCount, InvalidBulkLength)
	switch {
	case !ok:
		return false, failure
	case n < 0 || n > int64(limits.MaxBulk):
		return false, &ProtocolError{Kind: InvalidBulkLength}
	case p.unauthenticated && n > unauthenticatedMaxBulk:
		return false, &ProtocolError{Kind: UnauthenticatedBulkLength}
	}
	p.inBulk, p.bulk = true, int(n)
	return true, nil
}

// number parses the line at p.at, which must be the type byte kind followed by an integer.
func (p *Parser) number(kind byte, buf []byte, limits Limits, tooLong, invalid ProtocolErrorKind) (
	n int64, ok bool, failure *ProtocolError) {
	line, ok, failure := p.line(buf, limits, tooLong)
	switch {
	case !ok:
		return 0, false, failure
	case len(line) == 0: // the line's CR is where the '$' should be
		return 0, false, &ProtocolError{Kind: ExpectedDollar, Got: '\r'}
	case line[0] != kind:
		return 0, false, &ProtocolError{Kind: ExpectedDollar, Got: line[0]}
	}
	if n, ok = ParseInteger(line[1:]); !ok {
		return 0, false, &ProtocolError{Kind: invalid}
	}
	return n, true, nil
}

// line returns the line at p.at without its CR and the byte after it, and advances p.at past both.
// A line that exceeds the limit is an error of the given kind.
func (p *Parser) line(buf []byte, limits Limits, kind ProtocolErrorKind) (line []byte, ok bool, failure *ProtocolError) {
	end, found := p.find('\r', buf, limits)
	switch {
	case found && end+lineEnd <= len(buf):
		line = buf[p.at:end]
		p.at = end + lineEnd
		p.scanned = p.at
		return line, true, nil
	case !found && len(buf)-p.at > limits.MaxInline:
		return nil, false, &ProtocolError{Kind: kind}
	}
	return nil, false, nil
}

// find returns the offset of the first byte equal to end at or after p.at. Like the C string
// functions that Redis uses, it stops at a NUL. It also stops at the maximum line length. The next
// search resumes where this one stopped, so a line that arrives byte by byte is scanned once.
func (p *Parser) find(end byte, buf []byte, limits Limits) (place int, found bool) {
	bound := len(buf)
	if bound-p.at > limits.MaxInline {
		bound = p.at + limits.MaxInline + 1
	}
	for i := p.scanned; i < bound; i++ {
		if b := buf[i]; b == end || b == 0 {
			p.scanned = i
			return i, b == end
		}
	}
	p.scanned = bound
	return 0, false
}
