package resp

import (
	"encoding/binary"
	"math"
	"slices"
)

// Opening is a request's prefix, up to the start of its second argument. Clients use few commands
// and few key lengths, so most requests have the same prefix as an earlier one:
//
//	*3\r\n$3\r\nSET\r\n$16\r\n | key:000000000042\r\n$5\r\nhello\r\n
//	└────── opening ─────────┘
//
// A caller that caches openings can compare the prefix instead of parsing it, and can skip the
// command lookup.
type Opening struct {
	// words holds the opening's bytes, padded with zeros. masks selects the significant bits of the
	// last two words.
	words [openingWords]uint64
	masks [2]uint64
	// size is the opening's length in bytes, and count the request's number of arguments.
	size, count int
	// name is the position of the first argument.
	name span
	// second is the length of the second argument. longest is at least the length of either.
	second, longest int
}

const (
	openingWords = 4
	// An opening is compared as four words, of which the first two must be full. Almost all
	// openings have such a length.
	minOpening, maxOpening = 16, 8 * openingWords
)

// NewOpening returns the opening of a request that Next has parsed. It returns false if the request
// is too unusual to have one.
func NewOpening(request []byte) (o Opening, ok bool) {
	count, line := shortNumber('*', request, 0)
	if line == 0 || count < 2 || count > maxFastArguments {
		return Opening{}, false
	}
	length, name := shortNumber('$', request, line)
	o = Opening{count: count, name: span{start: name, end: name + length}}
	if name == 0 || o.name.end > maxOpening || len(request) < o.name.end+lineEnd {
		return Opening{}, false
	}
	o.second, o.size = shortNumber('$', request, o.name.end+lineEnd)
	o.longest = max(o.second, o.name.end)
	if o.size < minOpening || o.size > maxOpening {
		return Opening{}, false
	}
	var bytes [maxOpening]byte
	copy(bytes[:], request[:o.size])
	o.words = wordsOf(&bytes)
	for i := range o.masks {
		if rest := o.size - minOpening - 8*i; rest >= 8 {
			o.masks[i] = math.MaxUint64
		} else if rest > 0 {
			o.masks[i] = 1<<(8*uint(rest)) - 1
		}
	}
	return o, true
}

func wordsOf(b *[maxOpening]byte) [openingWords]uint64 {
	return [openingWords]uint64{
		binary.LittleEndian.Uint64(b[:]), binary.LittleEndian.Uint64(b[8:]), binary.LittleEndian.Uint64(b[16:]), binary.LittleEndian.Uint64(b[24:]),
	}
}

// Begins reports whether request starts with the opening. The zero Opening matches nothing.
func (o *Opening) Begins(request []byte) bool {
	if len(request) >= maxOpening {
		return o.size > 0 && o.begins((*[maxOpening]byte)(request))
	}
	var bytes [maxOpening]byte
	copy(bytes[:], request)
	return o.size > 0 && len(request) >= o.size && o.begins(&bytes)
}

func (o *Opening) begins(b *[maxOpening]byte) bool {
	first, second := binary.LittleEndian.Uint64(b[:]), binary.LittleEndian.Uint64(b[8:])
	third, fourth := binary.LittleEndian.Uint64(b[16:]), binary.LittleEndian.Uint64(b[24:])
	return (first^o.words[0])|(second^o.words[1])|(third^o.words[2])&o.masks[0]|(fourth^o.words[3])&o.masks[1] == 0
}

// Digest returns a DigestBits-bit hash of a request's first bytes, for indexing a cache of
// openings. It returns false if the request is too short.
func Digest(request []byte) (digest uint64, ok bool) {
	if len(request) < minOpening {
		return 0, false
	}
	const multiplier = 0x9e37_79b9_7f4a_7c15 // Knuth, TAOCP 6.4
	first, second := binary.LittleEndian.Uint64(request), binary.LittleEndian.Uint64(request[8:])
	return (first ^ second) * multiplier >> (64 - DigestBits), true
}

// DigestBits is the size of a digest.
const DigestBits = 5

// AppendAlike parses up to len(ends) consecutive requests that start with o, and appends their
// arguments to args as AppendNext does. It stores each request's end offset in ends and returns the
// number of requests. It stops at a request that is incomplete or needs the general path, which the
// caller should pass to AppendNext.
func (p *Parser) AppendAlike(o *Opening, args [][]byte, buf []byte, ends []int) (extended [][]byte, requests int) {
	second := o.size + o.second // the offset at which a request's second argument ends
	if !p.canUseFastPath(o.count) || p.Limits.MaxBulk != 0 && o.longest > p.Limits.MaxBulk || len(buf) < second+lineEnd {
		return args, 0
	}
	name := buf[o.name.start:o.name.end:o.name.end] // identical in all these requests
	args = slices.Grow(args, o.count*min(len(ends), len(buf)/minOpening))
	dst, used := args[len(args):cap(args)], 0
	at, last, lastWide := 0, len(buf)-second-lineEnd, len(buf)-maxOpening
	for requests < len(ends) && at <= last {
		if at > lastWide {
			if !o.Begins(buf[at:]) {
				break
			}
		} else if !o.begins((*[maxOpening]byte)(buf[at : at+maxOpening : at+maxOpening])) {
			break
		}
		end := at + second
		dst[used], dst[used+1] = name, buf[at+o.size:end:end]
		end += lineEnd
		if o.count > 2 {
			if end = p.parseArgumentsFast(dst[used+2:used+o.count], buf, end); end == 0 {
				clear(dst[used : used+o.count])
				break
			}
		}
		used += o.count
		at = end
		ends[requests] = at
		requests++
	}
	if requests > 0 {
		p.wanted, p.scanned = 0, 0
	}
	return args[:len(args)+used], requests
}
