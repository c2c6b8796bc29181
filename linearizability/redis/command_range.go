package redis

import (
	"math/bits"
)

const (
	errOffset    = "ERR offset is out of range"
	errBitOffset = "ERR bit offset is not an integer or out of range"
	errBit       = "ERR bit is not an integer or out of range"
	errTooLong   = "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
)

// maxString is the maximum length of a string in bytes (proto-max-bulk-len).
const maxString = 512 << 20

// text returns the value of a key, or "" if the key does not exist.
func (w world) text(pos int) string {
	if e := w[pos]; e != nil {
		return e.value
	}
	return ""
}

// padded returns text extended with zero bytes to at least length.
func padded(text string, length int) []byte {
	bytes := make([]byte, max(length, len(text)))
	copy(bytes, text)
	return bytes
}

// parseGetRange parses GETRANGE. Negative offsets count from the end, and the range is clamped to
// the string.
func parseGetRange(args []string) command {
	start, ok := parseInteger(args[1])
	end, alsoOK := parseInteger(args[2])
	if !ok || !alsoOK {
		return rejected(args[:1], errNotInteger)
	}
	return reading(func(x *step, w world, pos int) {
		text := w.text(pos)
		length := int64(len(text))
		from, to := start, end
		if from < 0 {
			from = max(length+from, 0)
		}
		if to < 0 {
			to = max(length+to, 0)
		}
		to = min(to, length-1)
		backwards := start < 0 && end < 0 && start > end
		if backwards || from > to {
			x.emit(bulkReply(""), w)
		} else {
			x.emit(bulkReply(text[from:to+1]), w)
		}
	})(args)
}

// parseSetRange parses SETRANGE, which extends the string as needed.
func parseSetRange(args []string) command {
	offset, ok := parseInteger(args[1])
	value := args[2]
	switch {
	case !ok:
		return rejected(args[:1], errNotInteger)
	case offset < 0:
		return rejected(args[:1], errOffset)
	case value == "":
		return reading(strlen)(args)
	case offset > maxString-int64(len(value)):
		return rejected(args[:1], errTooLong)
	}
	return command{keys: args[:1], changed: anyReply, run: func(x *step, w world) {
		pos := x.positions[0]
		bytes := padded(w.text(pos), int(offset)+len(value))
		copy(bytes[offset:], value)
		x.emit(integerReply(int64(len(bytes))), x.arena.with(w, pos, x.arena.withValue(w[pos], string(bytes))))
	}}
}

// parseBitOffset parses a bit offset, counted from the most significant bit of the first byte.
func parseBitOffset(text string) (offset int64, ok bool) {
	offset, ok = parseInteger(text)
	return offset, ok && offset >= 0 && offset < 8*maxString
}

// bit returns one bit of text. Bits past the end are 0.
func bit(text string, offset int64) int64 {
	if offset/8 >= int64(len(text)) {
		return 0
	}
	return int64(text[offset/8]>>(7-offset%8)) & 1
}

func parseGetBit(args []string) command {
	offset, ok := parseBitOffset(args[1])
	if !ok {
		return rejected(args[:1], errBitOffset)
	}
	return reading(func(x *step, w world, pos int) { x.emit(integerReply(bit(w.text(pos), offset)), w) })(args)
}

func parseSetBit(args []string) command {
	offset, ok := parseBitOffset(args[1])
	if !ok {
		return rejected(args[:1], errBitOffset)
	}
	if args[2] != "0" && args[2] != "1" {
		return rejected(args[:1], errBit)
	}
	set := int64(args[2][0] - '0')
	flipped := func(r Reply) bool { return r.Int != set }
	return command{keys: args[:1], changed: flipped, run: func(x *step, w world) {
		pos := x.positions[0]
		old := bit(w.text(pos), offset)
		bytes := padded(w.text(pos), int(offset/8)+1)
		bytes[offset/8] = bytes[offset/8]&^(1<<(7-offset%8)) | byte(set<<(7-offset%8))
		x.emit(integerReply(old), x.arena.with(w, pos, x.arena.withValue(w[pos], string(bytes))))
	}}
}

func bitCount(x *step, w world, pos int) {
	count := 0
	for _, b := range []byte(w.text(pos)) {
		count += bits.OnesCount8(b)
	}
	x.emit(integerReply(int64(count)), w)
}
