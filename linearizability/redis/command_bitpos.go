package redis

import "math/bits"

// byteRange resolves the byte range of BITCOUNT and BITPOS, in which negative offsets count from
// the end. The range is empty if last < first.
func byteRange(start, end int64, length int) (first, last int64) {
	size := int64(length)
	if start < 0 {
		start = max(start+size, 0)
	}
	if end < 0 {
		end = max(end+size, 0)
	}
	return start, min(end, size-1)
}

// parseBitCount parses BITCOUNT, with or without a byte range.
func parseBitCount(args []string) command {
	if len(args) == 1 {
		return reading(bitCount)(args)
	}
	if len(args) != 3 {
		return rejected(args[:1], errSyntax)
	}
	start, ok := parseInteger(args[1])
	end, alsoOK := parseInteger(args[2])
	if !ok || !alsoOK {
		return rejected(args[:1], errNotInteger)
	}
	return reading(func(x *step, w world, pos int) {
		text, count := w.text(pos), 0
		if start >= 0 || end >= 0 || start <= end {
			first, last := byteRange(start, end, len(text))
			for i := first; i <= last; i++ {
				count += bits.OnesCount8(text[i])
			}
		}
		x.emit(integerReply(int64(count)), w)
	})(args)
}

// parseBitPos parses BITPOS. Without an explicit end, the string counts as padded with zeros.
func parseBitPos(args []string) command {
	if len(args) < 2 || len(args) > 4 {
		return rejected(args[:1], errSyntax) // BIT ranges are not modelled
	}
	start, end := int64(0), int64(-1)
	for i, bound := range []*int64{&start, &end}[:len(args)-2] {
		var ok bool
		if *bound, ok = parseInteger(args[2+i]); !ok {
			return rejected(args[:1], errNotInteger)
		}
	}
	if args[1] != "0" && args[1] != "1" {
		return rejected(args[:1], errBitPos)
	}
	wanted, padWithZeros := int64(args[1][0]-'0'), len(args) < 4
	return reading(func(x *step, w world, pos int) {
		if w[pos] == nil {
			x.emit(integerReply(-wanted), w)
			return
		}
		text := w.text(pos)
		first, last := byteRange(start, end, len(text))
		position := int64(-1)
		if wanted == 0 && padWithZeros && first <= last {
			position = 8 * int64(len(text))
		}
		for i := 8 * first; i < 8*(last+1); i++ {
			if bit(text, i) == wanted {
				position = i
				break
			}
		}
		x.emit(integerReply(position), w)
	})(args)
}

const errBitPos = "ERR The bit argument must be 1 or 0."
